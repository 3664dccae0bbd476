"""Tabulate the cells of the page for `summary.csv`, which `bench/docs/columns.md` describes."""

import math
import warnings
from collections import Counter
from collections.abc import Iterator
from typing import Any

import pandas as pd

from bench._support.atomic_write import replace_file
from bench._support.escaping import escape_csv, pad_decimals
from bench._support.shared_paths import share_text
from bench.errors import ElectionBenchWarning
from bench.report.data.axes import Value, find_axes
from bench.report.data.classification import TWO_LEADERS
from bench.report.data.figure_subsets import name_settings
from bench.report.data.grouping import CellKey
from bench.report.data.measures import (
    ALL_MESSAGES,
    DOWNTIME,
    FAILOVER,
    IDLE_MESSAGES,
    LATENCY,
    MESSAGES,
    Caveat,
)
from bench.report.data.results import Results
from bench.report.table.cells import Cell
from bench.report.table.outcomes import MEANINGS, Ending, Outcome, Symptom
from bench.report.table.sections import Section, list_sections
from bench.report.text.summary_edits import describe_edit, parse_sheet, read_sheet

Record = dict[str, Any]
KEY = ["pattern", "algorithm", "n"]  # no two rows have the same
ORIGINAL = ".summary.csv"  # the summary as the last report wrote it


def write_summary(results: Results) -> None:
    """Write `summary.csv` into the directory of a run, unless its user has a file of that name.

    If the user has edited an earlier summary, that file is kept as a numbered backup.
    """
    path = results.folder / "summary.csv"
    former = read_sheet(path)
    if former.columns and not set(KEY) <= set(former.columns):
        what = f"{path} has other columns than a report writes, and is left as it is"
        hint = "rename it and repeat the report to get the page's values"
        warnings.warn(f"{what}; {hint}", ElectionBenchWarning, 2)
        return
    table = tabulate_summary(results)
    text = format_csv(table)
    # After more trials, the new values alone could not tell the earlier ones from edits
    original = results.folder / ORIGINAL
    # Without that file, a missing column may be newer than the summary
    comparable = text if original.exists() else format_csv(table.filter(former.columns))
    edit = describe_edit(former, [read_sheet(original), parse_sheet(comparable)])
    if backup := replace_file(path, text.encode(), keep=edit is not None):
        what = f"{path} had {edit}"
        warnings.warn(f"{what}; the old file is kept as {backup}", ElectionBenchWarning, 2)
    replace_file(original, text.encode())


def tabulate_summary(results: Results) -> pd.DataFrame:
    """Return a row for each cell: what names it, its values, and then its conditions."""
    records = [*_list_records(results.textbook), *_list_records(name_settings(results.systems))]
    # The hundreds of shapes of `cut:every` would bury any other cells
    records = records or [*_list_records(results.cuts)]
    return pd.DataFrame(records, columns=None if records else KEY)


def format_csv(frame: pd.DataFrame) -> str:
    """Format a frame so that a spreadsheet takes no text for a formula, and misreads no number."""
    return frame.map(_format_value, na_action="ignore").to_csv(index=False, lineterminator="\n")


def _format_value(value: object) -> object:
    if isinstance(value, float):
        return pad_decimals(f"{value:.10g}")
    return escape_csv(share_text(value)) if isinstance(value, str) else value


def _list_records(part: Results) -> Iterator[Record]:
    if part.trials.empty:
        return
    patterns = _name_patterns(part)
    # The parts of the page in their order, with the plotted cells first
    for section in sorted(list_sections(part), key=lambda it: it.key[0] not in part.main.faults):
        for key in section.keys:
            names = [patterns[key.fault], part.variant(key.algorithm).label, section.n]
            yield {
                **dict(zip(KEY, names, strict=True)),
                **_read_measures(section, key.algorithm),
                **_read_failures(section.endings[key.algorithm]),
                "idle_messages_s": _scale(section.show(IDLE_MESSAGES)[key.algorithm]),
                "note": "; ".join(_explain(section, key.algorithm)),
                **_read_conditions(part, key),
            }


def _name_patterns(part: Results) -> dict[str, str]:
    """Return the page's heading for each value of column `fault`; its label if two read alike."""
    listed = part.list_conditions()
    uses = Counter(it.heading for it in listed)
    return {it.name: it.heading if uses[it.heading] == 1 else it.label for it in listed}


def _read_measures(section: Section, name: str) -> Record:
    plotted = LATENCY if section.conditions.is_first else section.time
    return {
        "mean_messages": _scale(section.show(MESSAGES)[name]),
        "all_messages": _scale(section.show(ALL_MESSAGES)[name]),
        "time_ms": _scale(section.show(plotted)[name]),
        "election_latency_ms": _scale(section.show(LATENCY)[name]),
        "downtime_ms": _scale(section.show(DOWNTIME)[name]),
        "failover_ms": _scale(section.show(FAILOVER)[name]),
        "trials": section.show(MESSAGES)[name].ending.trials,
    }


def _scale(cell: Cell) -> float:
    return round(cell.measure.scale * cell.value, 4)


def _read_overlap(ending: Ending) -> float:
    """Return the worst trial's time (s) with two leaders, or NaN if no trial could show it."""
    if ending.lasting:
        return math.inf
    lengths = (cases.longest_s for it, cases in ending.symptoms.items() if it in TWO_LEADERS)
    overlap = next(lengths, 0.0)
    return overlap if overlap or ending.timed else math.nan


def _read_failures(ending: Ending) -> Record:
    return {
        "unfinished_trials": ending.unfinished,
        **{f"{it.name.lower()}_trials": ending.count_trials(it) for it in Symptom},
        "worst_two_leaders_ms": round(1e3 * _read_overlap(ending), 4),
    }


def _explain(section: Section, name: str) -> Iterator[str]:
    """Say why values of a cell are missing, cover only some trials, or cannot be compared."""
    messages, latency, time = (section.show(it)[name] for it in (MESSAGES, LATENCY, section.time))
    if not messages.ending.reached:
        yield f"{Outcome.NOT_TESTED.value}: {MEANINGS[Outcome.NOT_TESTED]}"
    elif math.isnan(_read_overlap(messages.ending)):
        yield f"two leaders: {Outcome.NOT_TESTED.value}, since {MEANINGS[Outcome.NOT_TESTED]}"
    if messages.has_failed:
        yield messages.failures
    if coverage := section.show(ALL_MESSAGES)[name].coverage:
        yield f"all messages: {coverage}"
    # A table marks who differs from the fastest, but that changes with the size
    if not section.is_comparable:
        time = time._replace(caveat=time.caveat or Caveat.DETECTION)
    for cell in (messages, latency, time):
        if cell.caveat:
            yield f"{cell.measure.name.lower()}: {cell.caveat_text}"


def _read_conditions(part: Results, key: CellKey) -> Record:
    """Return the usual options of a cell, and any other that its run varies."""
    coordinates = find_axes(part)
    options = coordinates.cells[key]
    conditions: dict[str, Value | None] = {
        "fault": part.conditions(key.fault).fault,
        "parameters": key.parameters,
    }
    for name in ("engine", "clock", "initiators", "detector", "latency", *coordinates.axes):
        # In this file, the bare word would pass for the election latency
        column = "link_delay" if name == "latency" else name
        if name in coordinates.options and coordinates.options[name].unit == "ms":
            column += "_ms"
        if column not in KEY:
            conditions.setdefault(column, options.get(name))
    return conditions
