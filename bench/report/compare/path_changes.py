"""Say why a time has changed: find the part of its critical path that changed most."""

from dataclasses import replace

from bench.errors import BadInputError
from bench.report.compare.comparison import ComparedValue, Difference, PathChange
from bench.report.data.grouping import CellKey
from bench.report.data.measures import DOWNTIME, LATENCY
from bench.report.data.points import list_points
from bench.report.data.results import Results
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
            old, new = (_list_parts(run, change) for run in (before, after))
            change = replace(change, cause=_find_cause(change, old, new))
        explained.append(change)
    return explained


def _find_cause(change: ComparedValue, old: list[Part], new: list[Part]) -> PathChange | None:
    """Return the part that moved furthest with the time, or None if the paths do not explain it."""
    shift = change.after - change.before
    if not old or not new or not shift:
        return None
    explained = (_add_up(new) - _add_up(old)) / shift
    if not 1 / MAX_MISMATCH <= explained <= MAX_MISMATCH:
        return None
    names = dict.fromkeys(map(_name_part, [*old, *new]))
    parts = [_compare_part(name, old, new) for name in names]
    return max(parts, key=lambda part: (part.after - part.before) / shift)


def _compare_part(name: str, old_path: list[Part], new_path: list[Part]) -> PathChange:
    old, new = ([it for it in path if _name_part(it) == name] for path in (old_path, new_path))
    change = PathChange(name, _add_up(old), _add_up(new))
    if (old or new)[0].kind in (PartKind.TIMER, PartKind.LINK):
        return change._replace(repeats=(len(old), len(new)))
    return change


def _add_up(parts: list[Part]) -> float:
    return sum(part.seconds for part in parts)


def _list_parts(run: Results, change: ComparedValue) -> list[Part]:
    """List the parts of a time in a cell's typical trial; none if its events are not stored."""
    parts = _read_path(run, change.cell)
    if change.what == LATENCY.column:  # which leaves out the first timeout
        return [part for part in parts if part.kind is not PartKind.DETECTION]
    return parts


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
