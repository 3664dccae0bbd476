"""Tabulate the real systems of a run as text, for the terminal, Markdown and the notebook."""

from typing import Any

import pandas as pd

from bench.report.data.grouping import needs_quorum, read_cells
from bench.report.data.results import Results
from bench.trial.format_names_and_units import FAILS, NOT_TESTED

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
    cells = read_cells(results.systems.system_summary)
    lines = []
    for (name, settings, n, fault), cell in cells.items():
        line = [f"{name} {settings}".strip(), fault, str(n), f"{cell['elected']}/{cell['valid']}"]
        if cell["fails"]:
            line.append(FAILS)
        elif cell["finished"]:
            line += _list_costs(name, cell)
        lines.append(line)
    return lines


def _list_costs(name: str, cell: dict[Any, Any]) -> list[str]:
    """Return the columns from the fifth on for a real system that elected leaders."""
    late = _format_rounded(cell["late"])
    if not pd.isna(cell["late"]):
        late += f" / {_format_rounded(cell['accepted'])}"
    overlap = _format_times(cell["overlap"])
    if cell["untested"] == cell["finished"]:
        overlap = NOT_TESTED
    elif cell["overlap"] > 0 and needs_quorum(name):
        overlap += " (stale leader)"
    return [
        _format_times(cell["failover_time"]),
        _format_times(cell["leaderless"], cell["least"], cell["most"]),
        overlap,
        late,
        _format_rounded(cell["requests"]),
        _format_rounded(cell["outage"]),
        _format_rounded(cell["lost"]),
    ]


def _format_times(time: float, *ends: float) -> str:
    """Format a time (s) with its range, or a dash if all trials ran on another host."""
    if pd.isna(time):
        return "—"
    span = "–".join(f"{end:.2f}" for end in ends)
    return f"{time:.2f} ({span})" if span else f"{time:.2f}"


def _format_rounded(value: float) -> str:
    if pd.isna(value):
        return "—"
    return f"{round(value, 2):,g}"
