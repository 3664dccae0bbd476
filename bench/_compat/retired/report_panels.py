"""Build the panels that show leaderless time and split brain under each fault."""

import math
from typing import NamedTuple

from bench._compat.retired.todays_table import describe_flaw, largest_sections
from bench.report.data.figure_subsets import (
    select_failure_patterns,
)
from bench.report.data.measures import LEADERLESS
from bench.report.data.results import Results
from bench.report.table.cells import PERFECT_DETECTOR, Cell
from bench.report.table.outcomes import Outcome
from bench.report.table.sections import list_sections
from bench.trial.format_names_and_units import (
    FAILS,
    fault_title,
    format_count,
    format_fault_name,
    format_range,
)

# Titles of the faults that are shown first, in this order
LEADER_FAULT_TITLES = {
    "leader-crash": "Leader crash",
    "pause:leader": "Leader pause",
    "partition:leader-alone": "Leader partition",
}


class OutageRow(NamedTuple):
    """The effect of one fault on the users of one algorithm."""

    name: str
    label: str
    nobody: float  # seconds without a leader
    two: float  # seconds with two
    text: str  # both in words
    flaw: str  # what went wrong beyond that, or an empty string
    before: str  # the text of the older run, if it differed
    idle: bool = False  # whether the second leader had no quorum, and so could commit nothing


class FaultPanel(NamedTuple):
    """The effect of one fault on users, whichever algorithm they have."""

    fault: str
    title: str
    n: int
    trials: str  # how many each algorithm had
    # Whether the nodes had to detect it; otherwise a perfect detector notified all at once
    noticed: bool
    rows: list[OutageRow]


def list_panels(results: Results) -> list[FaultPanel]:
    """Return a panel for each fault of the table, and for each way to detect it."""
    part = select_failure_patterns(results)
    if part.trials.empty:
        part = results.select(results.trials["fault"] == "leader-crash")
    older = list_sections(results.before) if results.before else []
    baseline = {(it.conditions.name, it.n): it.columns[LEADERLESS] for it in older}
    panels = []
    for fault, section in largest_sections(part).items():
        column = section.columns[LEADERLESS]
        before = baseline.get((fault, section.n), {})
        trials = format_range([cell.ending.trials for cell in column.values()], format_count)
        title = format_fault_name(section.conditions.fault, LEADER_FAULT_TITLES)
        if title == section.conditions.fault:
            title = fault_title(title)
        by_detection: dict[bool, list[OutageRow]] = {}
        for name, cell in column.items():
            row = _make_row(name, results.variant(name).label, cell, before.get(name))
            by_detection.setdefault(cell.detection.words != PERFECT_DETECTOR, []).append(row)
        for noticed, rows in by_detection.items():
            rows.sort(key=_measure_harm, reverse=True)
            panels.append(FaultPanel(fault, title, section.n, trials, noticed, rows))
    return sorted(panels, key=_panel_order)


def _make_row(name: str, label: str, cell: Cell, older: Cell | None) -> OutageRow:
    ending = cell.ending
    text = _format_outage(cell)
    before = _format_outage(older) if older else ""
    return OutageRow(
        name=name,
        label=label,
        nobody=cell.value,
        two=ending.overlap_s if ending.duration else 0.0,
        text=text,
        flaw=describe_flaw(ending),
        before="" if before == text else before,
        idle=ending.outcome is Outcome.STALE_LEADER,
    )


def _format_outage(cell: Cell) -> str:
    leaderless = cell.quantity or FAILS
    if cell.ending.duration:
        return f"{leaderless} + {cell.ending.duration} with two leaders"
    return leaderless


def _measure_harm(row: OutageRow) -> float:
    """Return the seconds without a single leader; infinite if most trials failed."""
    if math.isnan(row.nobody):
        return math.inf
    return row.nobody if row.idle else row.nobody + row.two


def _panel_order(panel: FaultPanel) -> int:
    """Return the sort key of a panel: those in `LEADER_FAULT_TITLES` come first."""
    titles = list(LEADER_FAULT_TITLES.values())
    for turn, title in enumerate(titles):
        if panel.title.startswith(title):
            return turn
    return len(titles)
