"""Tabulate the real systems of a run as text, for the terminal, Markdown and the notebook."""

import pandas as pd

from bench.report.data.classification import Outcome
from bench.report.data.measures import FAILOVER, LEADERLESS, OUTAGE, REQUESTS
from bench.report.data.results import Results
from bench.report.table.system_cells import SystemCell, list_system_cells
from bench.trial.format_names_and_units import FAILS

SYSTEM_COLUMNS = (
    "real system",
    "fault",
    "n",
    "elected",
    "failover, s",
    "leaderless, s",
    "split brain, s",
    "stale operations / accepted",
    "requests/s, idle",
    "writes fail, s",
    "writes lost",
)


LATE_ACTS = (
    "Stale operations are those of a leader that was already replaced. "
    "A store that checks fencing tokens accepts only the second number."
)


def list_systems(results: Results) -> list[list[str]]:
    """Return a row under `SYSTEM_COLUMNS` for each real system, settings, fault and n.

    The list is empty if the run has no real systems.
    """
    lines = []
    for cell in list_system_cells(results.systems):
        name = f"{cell.key.algorithm} {cell.key.parameters}".strip()
        elected = f"{cell.ending.elected}/{cell.ending.trials}"
        line = [name, cell.conditions.name, str(cell.key.n), elected]
        if cell.ending.trials:
            line += _list_costs(cell)
        lines.append(line)
    return lines


def _list_costs(cell: SystemCell) -> list[str]:
    """Return the columns from the fifth on for a cell that has valid trials."""
    stale = _format_rounded(cell.tally.stale_acts)
    if not pd.isna(cell.tally.stale_acts):
        stale += f" / {_format_rounded(cell.tally.stale_accepted)}"
    leaderless = cell.estimates[LEADERLESS]
    return [
        FAILS if cell.fails else _format_times(cell.estimates[FAILOVER].value),
        _format_times(leaderless.value, leaderless.least, leaderless.most),
        format_two_leaders(cell),
        stale,
        _format_rounded(cell.estimates[REQUESTS].value),
        _format_rounded(cell.estimates[OUTAGE].value),
        _format_rounded(cell.tally.acked_lost),
    ]


def format_two_leaders(cell: SystemCell) -> str:
    """Say for how many seconds two led, and in how many trials."""
    ending = cell.ending
    if ending.outcome is Outcome.NOT_TESTED:
        return ending.text
    if not ending.duration:
        return _format_times(0)
    # So that it does not read like none at all
    time = "<0.01" if ending.overlap_s < 0.005 else _format_times(ending.overlap_s)
    stale = f"({Outcome.STALE_LEADER.value})" if cell.has_quorum else ""
    return " ".join(filter(None, [time, ending.frequency, stale]))


def _format_times(time: float, *ends: float) -> str:
    """Format a time (s) with its range, or a dash if there is none."""
    if pd.isna(time):
        return "—"
    span = "–".join(f"{end:.2f}" for end in ends)
    return f"{time:.2f} ({span})" if span else f"{time:.2f}"


def _format_rounded(value: float) -> str:
    if pd.isna(value):
        return "—"
    return f"{round(value, 2):,g}"
