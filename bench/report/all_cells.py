"""Tabulate every cell of a run, for the page."""

from collections.abc import Callable, Iterator, Sequence
from typing import Any, NamedTuple

import pandas as pd

from bench.report.data.aggregates import SUMMARY_COLUMNS
from bench.report.data.grouping import depends_on_delta, needs_quorum, read_cells
from bench.report.data.results import Results
from bench.report.table.baseline import Baseline
from bench.report.table.outcomes import name_two_leaders
from bench.report.table.sections import Section, list_sections
from bench.trial.format_names_and_units import (
    FAILS,
    NOT_TESTED,
    format_count,
    format_ms,
    format_span,
)

MAX_TRIALS_NAMED = 3  # of those that went wrong
EMPTY_CELL = "—"  # an empty cell
TableLine = dict[str, str]  # by column


class Table(NamedTuple):
    """A table that sorts and filters: its id, its heads, and as many cells as heads in each row."""

    name: str
    heads: Sequence[str]
    rows: list[list[str]]


def _make_table(name: str, lines: list[TableLine]) -> Table:
    """Build a table from lines, leaving out columns that are empty in all of them."""
    known = dict.fromkeys(head for line in lines for head in line)
    used = {head for line in lines for head, cell in line.items() if cell}
    heads = [head for head in known if head in used]
    rows = [[line.get(head) or EMPTY_CELL for head in heads] for line in lines]
    return Table(name, heads, rows)


# -- every cell ----------------------------------------------------------------------------------


def list_everything(results: Results) -> Table:
    """Tabulate every algorithm or system under every fault at every size."""
    lines = [*_list_algorithms(results.textbook), *_list_systems(results.systems)]
    return _make_table("everything", lines)


def _list_algorithms(book: Results) -> Iterator[TableLine]:
    counts = read_cells(book.summary)
    baseline = Baseline(book.before)
    trials = book.trials
    had_two = trials["violations"] > 0
    wrong = trials["broken"] | had_two | ~trials["elected"] | trials["livelock"].isin([True])
    numbers = trials.loc[wrong, [*SUMMARY_COLUMNS, "trial"]].groupby(SUMMARY_COLUMNS)["trial"]
    odd = numbers.agg(list).to_dict()
    waited = trials.loc[depends_on_delta(trials), [*SUMMARY_COLUMNS, "delta_s"]]
    deltas = waited.groupby(SUMMARY_COLUMNS)["delta_s"].max().to_dict()
    for section in list_sections(book):
        for name, ending in section.endings.items():
            key = (name, section.setup.name, section.n)
            yield {
                "Algorithm": book.variant(name).label,
                "Election": section.setup.election.label,
                "Nodes": f"{section.n:,}",
                "Elected": f"{ending.elected:,}/{ending.trials:,}",
                "Outcome": ending.text,
                **_format_measures(section, baseline, name),
                "Two leaders, ms": _format_optional(ending.overlap_s or None),
                "δ, ms": _format_optional(deltas.get(key)),
                "What went wrong": _format_failures(counts[key], odd.get(key, [])),
            }


def _format_measures(section: Section, baseline: Baseline, name: str) -> TableLine:
    """Format each measure of an algorithm, with its interval and the value of an older run."""
    line = {}
    for measure, column in section.columns.items():
        cell = column[name]
        change = baseline.compare(section, measure, name)
        line[measure.head] = _format_optional(cell.value, measure.format)
        line[f"{measure.name}, interval"] = cell.interval
        line[f"{measure.name}, before"] = change.was if change else ""
    return line


def _list_systems(systems: Results) -> Iterator[TableLine]:
    cells = read_cells(systems.system_summary)
    past = {}
    if systems.before:
        past = read_cells(systems.before.system_summary)
    for key, cell in cells.items():
        name, settings, n, fault = key
        accepted = ""
        if cell["late"] > 0:
            accepted = f"{cell['accepted']:,.0f} of {cell['late']:,.0f}"
        wrong = f"{cell['untested']:,.0f} {NOT_TESTED}" if cell["untested"] > 0 else ""
        if cell["elected"] < cell["valid"]:
            wrong = f"{cell['valid'] - cell['elected']:,} had no single leader when the trial ended"
        yield {
            "Algorithm": name,
            "Settings": settings,
            "Election": systems.election(fault).label,
            "Nodes": f"{n:,}",
            "Elected": f"{cell['elected']:,}/{cell['valid']:,}",
            "Failover, ms": _format_optional(cell["failover_time"]),
            "Leaderless, ms": _format_median(cell, "leaderless"),
            "Leaderless, before": _format_optional(past.get(key, {}).get("leaderless")),
            "Leaderless range": format_span(cell["least"], cell["most"]),
            "Outcome": name_two_leaders(needs_quorum(name)).value if cell["overlap"] > 0 else "",
            "Two leaders, ms": _format_optional(cell["overlap"] or None),
            "Writes fail, ms": _format_optional(cell["outage"]),
            "Writes lost": _format_optional(cell["lost"] or None, format_count),
            "Stale operations accepted": accepted,
            "Requests/s, idle": _format_optional(cell["requests"], format_count),
            "What went wrong": wrong,
        }


def _format_median(cell: dict[Any, Any], column: str) -> str:
    """Format a median time, or say that most trials of the cell failed."""
    if cell["fails"]:
        return FAILS
    return _format_optional(cell[column])


def _format_optional(value: float | None, write: Callable[[float], str] = format_ms) -> str:
    """Format a value, or return an empty string if it is missing."""
    if value is None or pd.isna(value):
        return ""
    return write(value)


FAILURE_TEMPLATES = {
    "broken": "✗ {:,} violated a property",
    "no_quorum": "{:,} had no quorum left",
    "horizon": "{:,} reached the horizon",
    "error": "{:,} ended in an error",
    "invalid": "{:,} invalid",
    "livelock": "{:,} in a livelock",
    "no_leader": "{:,} elected no leader",
    "split": "{:,} ended in disagreement",
}


def _format_failures(cell: dict[Any, Any], odd: list[int]) -> str:
    """Format the failures of a cell, with the numbers of some trials."""
    parts = []
    for column, words in FAILURE_TEMPLATES.items():
        if count := cell[column]:
            parts.append(words.format(count))
    if cell["violations"]:
        parts.append("split brain within one election")
    if not parts:
        return ""
    named = [str(trial) for trial in odd[:MAX_TRIALS_NAMED]]
    if len(odd) > MAX_TRIALS_NAMED:
        named.append("…")
    trials = "trials" if len(odd) > 1 else "trial"
    flaws = "; ".join(parts)
    return f"{flaws} ({trials} {', '.join(named)})"
