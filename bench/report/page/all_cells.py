"""Tabulate every cell of a run, for the page."""

from collections.abc import Callable, Iterator

import numpy as np
import pandas as pd

from bench.report.data.classification import mark_cut_off, mark_cut_short, mark_shared_terms
from bench.report.data.grouping import CELL_COLUMNS, Values, depends_on_delta, group_trials
from bench.report.data.measures import ALL_MESSAGES, IDLE_MESSAGES, LEADERLESS, MESSAGES, Measure
from bench.report.data.results import Results
from bench.report.table.baseline import Baseline
from bench.report.table.grids import Grid, make_grid
from bench.report.table.outcomes import TO_THE_END, Ending
from bench.report.table.sections import Section, list_sections
from bench.report.table.system_cells import SystemCell, list_system_cells
from bench.runs.storage.reader import stored_events
from bench.trial.execution_record import StopReason
from bench.trial.format_names_and_units import (
    FAILS,
    NOT_TESTED,
    format_count,
    format_ms,
    format_span,
)

MAX_TRIALS_NAMED = 3  # for each symptom
EMPTY_CELL = "—"  # an empty cell
NAME_HEAD = "Election"  # of the column that names the fault
SPELLING = "spelling"  # of the fault on the command line; no column, but the tooltip of its name
TRAFFIC = (MESSAGES, ALL_MESSAGES, IDLE_MESSAGES)  # a row has only the `costs` of its section
HEADS: dict[Measure, str] = {IDLE_MESSAGES: "Idle messages/s"}
TableLine = dict[str, str]  # by column


def tabulate_everything(results: Results) -> Grid:
    """Tabulate every algorithm or system under every fault at every size."""
    lines = list_lines(results)
    spellings = [line.pop(SPELLING) for line in lines]
    heads, rows = align_lines(lines)
    grid = make_grid(heads or [""], rows)
    for column in grid.columns:
        if column.head == NAME_HEAD:
            names = zip(column.entries, spellings, strict=True)
            column.entries[:] = [name._replace(tooltip=spelling) for name, spelling in names]
    return grid


def suggest_filter(everything: Grid) -> str:
    """Return an example for the filter of that table: the algorithm, fault and size of a row."""
    columns = {column.head: column.entries for column in everything.columns}
    examples = []
    for row, algorithm in enumerate(everything.labels):
        fault, _, _ = columns[NAME_HEAD][row].text.partition(", ")
        examples.append(f"{algorithm} {fault} {columns['Nodes'][row].text}".lower())
    return min(examples, key=len, default="")


def align_lines(lines: list[TableLine]) -> tuple[list[str], list[list[str]]]:
    """Return the heads and the rows of some lines, without the columns that are empty in all."""
    known = dict.fromkeys(head for line in lines for head in line)
    used = {head for line in lines for head, cell in line.items() if cell}
    heads = [head for head in known if head in used]
    return heads, [[line.get(head) or EMPTY_CELL for head in heads] for line in lines]


def list_lines(results: Results) -> list[TableLine]:
    """Return the texts of each cell."""
    return [*_list_algorithms(results.textbook), *_list_systems(results.systems)]


def _list_algorithms(book: Results) -> Iterator[TableLine]:
    baseline = Baseline(book.before)
    trials = book.trials
    cells = group_trials(trials)
    numbers = trials["trial"].to_numpy()
    causes = {words: marks.to_numpy() for words, marks in _mark_causes(trials).items()}
    stored = stored_events(book.folder)
    waited = trials.loc[depends_on_delta(trials), [*CELL_COLUMNS, "delta_s"]]
    deltas = waited.groupby(CELL_COLUMNS)["delta_s"].max().to_dict()
    for section in list_sections(book):
        for key, (name, ending) in zip(section.keys, section.endings.items(), strict=True):
            change = baseline.compare_outcome(section, name)
            wrong = _list_symptoms(ending, stored)
            for words, marks in causes.items():
                if len(own := numbers[cells[key]][marks[cells[key]]]):
                    wrong.append(f"{words.format(len(own))} ({_name_trials(own, stored)})")
            yield {
                "Algorithm": book.variant(name).label,
                NAME_HEAD: section.title,
                SPELLING: section.conditions.label,
                "Nodes": f"{section.n:,}",
                "Elected": f"{ending.elected:,}/{ending.trials:,}",
                "Outcome": ending.text,
                "Outcome, before": change or "",
                **_format_measures(section, baseline, name),
                **_format_two_leaders(ending),
                "δ, ms": _format_optional(deltas.get(key)),
                "What went wrong": "; ".join(wrong),
            }


def _format_measures(section: Section, baseline: Baseline, name: str) -> TableLine:
    """Format each measure of an algorithm, with its interval and the value of an older run."""
    line: TableLine = {}
    for measure in dict.fromkeys([*TRAFFIC, *section.columns]):
        cell = section.show(measure)[name]
        texts = {
            HEADS.get(measure, measure.head): cell.text if cell.quantity else "",
            f"{measure.name}, interval": cell.interval,
            f"{measure.name}, before": baseline.compare(section, name, cell) or "",
        }
        if measure is MESSAGES:
            texts["Suspicions"] = cell.format_value(cell.omitted) if cell.omitted else ""
        applies = measure in section.costs or measure not in TRAFFIC
        line |= texts if applies else dict.fromkeys(texts, "")
    return line


def _format_two_leaders(ending: Ending) -> TableLine:
    median = _format_optional(ending.overlap_s or None, ending.format_ms)
    longest = _format_optional(ending.longest_overlap_s or None, ending.format_ms)
    return {
        "Two leaders, ms": median and f"≥ {median}" if ending.lasting else median,
        "Two leaders in total, worst trial": TO_THE_END if ending.lasting else longest,
    }


def _list_systems(systems: Results) -> Iterator[TableLine]:
    older = list_system_cells(systems.before) if systems.before else []
    past = {cell.key: cell for cell in older}
    for cell in list_system_cells(systems):
        ending = cell.ending
        tally = cell.tally
        before = past.get(cell.key, cell)
        accepted = ""
        if tally.stale_acts > 0:
            accepted = f"{tally.stale_accepted:,.0f} of {tally.stale_acts:,.0f}"
        wrong = _list_symptoms(ending, stored=[])
        if tally.untested:
            wrong.append(f"{tally.untested:,} {NOT_TESTED}")
        yield {
            "Algorithm": cell.key.algorithm,
            "Settings": cell.key.parameters,
            NAME_HEAD: cell.conditions.title,
            SPELLING: cell.conditions.label,
            "Nodes": f"{cell.key.n:,}",
            "Elected": f"{ending.elected:,}/{ending.trials:,}",
            "Outcome": ending.text,
            "Outcome, before": "" if before.ending.text == ending.text else before.ending.text,
            **_format_two_leaders(ending),
            **_format_estimates(cell, before),
            "Writes lost": _format_optional(tally.acked_lost or None, format_count),
            "Stale operations accepted": accepted,
            "What went wrong": "; ".join(wrong),
        }


def _format_estimates(cell: SystemCell, before: SystemCell) -> TableLine:
    """Format each measure of a real system, and its value in an older run if that differs."""
    line = {}
    for measure, estimate in cell.estimates.items():
        now = _format_optional(estimate.value, measure.format)
        was = _format_optional(before.estimates[measure].value, measure.format)
        line[measure.head] = now
        line[f"{measure.name}, before"] = "" if was == now else was
        if measure is LEADERLESS:
            line["Leaderless range"] = format_span(estimate.least, estimate.most)
    if cell.fails:
        line[LEADERLESS.head] = FAILS
    return line


def _format_optional(value: float | None, write: Callable[[float], str] = format_ms) -> str:
    """Format a value, or return an empty string if it is missing."""
    if value is None or pd.isna(value):
        return ""
    return write(value)


def _mark_causes(trials: pd.DataFrame) -> "dict[str, pd.Series[bool]]":
    """Mark what the symptoms do not say, by the words for its count. Most count valid trials."""
    is_valid = ~trials["invalid"]
    may_be_slow = mark_cut_short(trials) & (trials["violations"] == 0)
    return {
        "✗ {:,} violated a property": trials["broken"] & ~may_be_slow,
        "{:,} had split brain that the safety property forbids": mark_shared_terms(trials),
        "{:,} had no quorum left": is_valid & trials["no_quorum"].isin([True]),
        "{:,} reached the horizon": is_valid & mark_cut_off(trials),
        "{:,} ran into the limit on messages and timers": is_valid & (trials["guard"] != ""),
        "{:,} ended in an error": trials["stop"] == StopReason.ERROR,
        "{:,} invalid": ~is_valid,
    }


def _list_symptoms(ending: Ending, stored: list[int]) -> list[str]:
    """Say how often each symptom of a cell occurred, and in which trials."""
    return [
        f"{ending.describe(it)} ({_name_trials(ending.symptoms[it].numbers, stored)})"
        for it in ending.notable
    ]


def _name_trials(numbers: Values, stored: list[int]) -> str:
    """Name a few trials: first those with stored events, since a repeated one may end otherwise."""
    is_kept = np.isin(numbers, stored)
    named = list(map(str, np.append(numbers[is_kept], numbers[~is_kept])[:MAX_TRIALS_NAMED]))
    if len(numbers) > MAX_TRIALS_NAMED:
        named.append("…")
    return f"{'trials' if len(numbers) > 1 else 'trial'} {', '.join(named)}"
