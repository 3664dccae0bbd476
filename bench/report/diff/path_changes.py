"""Say why a time has changed: find the part of its critical path that changed most."""

from collections import defaultdict
from dataclasses import replace

from bench.errors import BadInputError
from bench.report.data.grouping import CellKey
from bench.report.data.measures import DOWNTIME, LATENCY
from bench.report.data.points import list_points
from bench.report.data.results import Results
from bench.report.diff.comparison import ComparedValue, Difference, PathChange
from bench.report.table.explained import list_stored, read_log
from bench.trial.critical_path import Part, PartKind, find_critical_path

# Two stored trials stand for their cells only if they differ as the medians do, within this factor
MAX_MISMATCH = 2


def explain_times(
    changes: list[ComparedValue], before: Results, after: Results
) -> list[ComparedValue]:
    """Return the changes, with a cause for each changed time whose cell has events in both runs."""
    explained = []
    for change in changes:
        has_changed = change.verdict in (Difference.SLOWER, Difference.FASTER, Difference.UNCLEAR)
        # Under a fault, the path is that of the downtime
        is_latency = change.what == LATENCY.column and after.conditions(change.cell.fault).is_first
        if has_changed and (is_latency or change.what == DOWNTIME.column):
            old, new = (_sum_parts(run, change) for run in (before, after))
            change = replace(change, cause=_find_cause(change, old, new))
        explained.append(change)
    return explained


def _find_cause(
    change: ComparedValue, old: dict[str, float], new: dict[str, float]
) -> PathChange | None:
    """Return the part that moved furthest with the time, or None if the paths do not explain it."""
    shift = change.after - change.before
    if not old or not new or not shift:
        return None
    explained = (sum(new.values()) - sum(old.values())) / shift
    if not 1 / MAX_MISMATCH <= explained <= MAX_MISMATCH:
        return None
    parts = [PathChange(name, old.get(name, 0.0), new.get(name, 0.0)) for name in old | new]
    return max(parts, key=lambda part: (part.after - part.before) / shift)


def _sum_parts(run: Results, change: ComparedValue) -> dict[str, float]:
    """Return the seconds of each part of a time in a cell's typical trial, if that has events."""
    seconds = defaultdict[str, float](float)
    for part in _read_path(run, change.cell):
        # The election latency leaves out the first timeout
        if change.what == DOWNTIME.column or part.kind is not PartKind.DETECTION:
            seconds[_name_part(part)] += part.seconds
    return seconds


def _read_path(run: Results, cell: CellKey) -> list[Part]:
    """Return the critical path of the stored trial that is nearest to the median of a cell."""
    stored = list_stored(run)
    numbers = run.trials["trial"].iloc[run.cell_rows[cell]]
    if stored.isdisjoint(numbers):
        return []
    # A real system has no point
    points = list_points(run.select(run.trials["trial"].isin(numbers)))
    trial = points[0].choose_stored(stored) if points else None
    if trial is None:
        return []
    try:
        return find_critical_path(read_log(run, trial)).parts
    except BadInputError:  # a damaged log costs only the explanation
        return []


def _name_part(part: Part) -> str:
    """Name a part so that it can stand alone, as in `Election hops` or `objection timer`."""
    match part.kind:
        case PartKind.TIMER:
            return part.name
        case PartKind.DETECTION:
            return "detection"
        case PartKind.LINK:
            return f"{part.name.removeprefix('rest of ')} hops"
        case _:
            return f"{part.kind} {part.name}"
