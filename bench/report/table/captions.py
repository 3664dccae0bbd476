"""Say in words what a table by axis shows, and which of its trials failed."""

from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence

from bench.report.data.axes import Axis
from bench.report.data.grouping import CellKey
from bench.report.data.measures import (
    ELECTED,
    FRACTIONS,
    SPURIOUS,
    SUCCEEDED,
    Caveat,
    Measure,
)
from bench.report.table.by_axis import AxisTable, Point
from bench.report.table.caveats import list_caveats
from bench.report.table.conditions import describe_conditions
from bench.report.table.outcomes import Ending
from bench.trial.format_names_and_units import capitalize, format_ms, format_range, join_names

MAX_LISTED = 3  # values of an axis; of more, a caption gives the range


def name_measure(measure: Measure) -> str:
    """Return the name of a measure within a sentence."""
    if measure is ELECTED:
        return "completed elections"
    if measure is SUCCEEDED:
        return "successful elections"
    is_abbreviation = measure.name[:2].isupper()
    return measure.name if is_abbreviation else measure.name.lower()


def label_measure(measure: Measure) -> str:
    """Return the name of a measure with its unit."""
    if measure in FRACTIONS:
        return f"{measure.name.lower()} (% of trials)"
    name = name_measure(measure)
    return name if name == measure.unit else f"{name} ({measure.unit})"


def format_title(table: AxisTable) -> str:
    """Return a title such as `Messages by cluster size`."""
    names = dict.fromkeys(name_measure(panel.measure) for panel in table.panels)
    return f"{capitalize(join_names(names))} by {table.x.words}"


def format_whole_caption(table: AxisTable) -> str:
    """Return the title and the caption, for a plot that has no heading."""
    setup = f" ({table.panels[0].title})" if len(table.panels) == 1 else ""
    return f"{format_title(table)}{setup}. {format_caption(table)}"


def format_caption(table: AxisTable) -> str:
    """Return the conditions of a table, its failed trials, and what explains its values."""
    notes = [*describe_failures(table), *describe_timeouts(table), *describe_caveats(table)]
    return " ".join([describe_trials(table), *notes])


def describe_trials(table: AxisTable) -> str:
    """Say which statistic of how many trials a table has, and under which conditions."""
    averaged = [panel for panel in table.panels if panel.measure not in (*FRACTIONS, SPURIOUS)]
    statistic = f"{capitalize(table.statistic.words)}s" if averaged else "Cells"
    counts = [point.cell.trials for panel in averaged or table.panels for point in panel.points]
    sentences = [describe_conditions(table.results, table.sections, statistic, counts)]
    if followers := table.coordinates.list_followers(table.x):
        names = join_names(axis.words for axis in followers)
        sentences.append(f"Varied together with {table.x.words}: {names}.")
    return " ".join(sentences)


def describe_timeouts(table: AxisTable) -> Iterator[str]:
    """Yield a sentence on the parts of the times in which algorithms waited, if any did."""
    waits = defaultdict[str, list[float]](list)
    for curve in (it for panel in table.panels if panel.measure.is_time for it in panel.curves):
        waits[curve.label] += [it.cell.extra for it in curve.points if it.cell.explanation]
    parts = [f"{name} {format_range(own, format_ms)} ms" for name, own in waits.items() if own]
    if parts:
        yield f"Spent in its own timeout: {'; '.join(parts)}."


def describe_caveats(table: AxisTable) -> list[str]:
    """Say why some values of a table are not ranked."""
    columns = [column for panel in table.panels for column in panel.columns.values()]
    points = [point for panel in table.panels for point in panel.points]
    where = _describe_places(table.x, [it for it in points if it.cell.caveat is Caveat.CPU_BOUND])
    return list(list_caveats(table.results, columns, str, where))


def describe_failures(table: AxisTable) -> Iterator[str]:
    """Yield for each kind of failure which algorithms had it, how often and where."""
    if failed := _list_failures(table, lambda ending: ending.trials - ending.elected):
        yield f"Trials that failed to end with one leader: {failed}."
    if split := _list_failures(table, lambda ending: ending.split_brains):
        yield f"Trials with split brain: {split}."
    if stale := _list_failures(table, lambda ending: ending.stale - ending.split_brains):
        yield f"Trials with a stale leader: {stale}."
    if unstable := _list_failures(table, lambda ending: ending.livelocks):
        yield f"Trials with a livelock, in which no leader was stable: {unstable}."
    for panel in table.panels:
        if any(point.has_failures and not point.cell.quantity for point in panel.points):
            yield f"Where most trials failed, there is no {table.statistic.words}."
            return


def _list_failures(table: AxisTable, count: Callable[[Ending], int]) -> str:
    """Sum the failures of each curve over the cells that have some, as in `Ring 3 of 40 (…)`."""
    # A cell is in the panel of each measure, and counts once
    affected = defaultdict[str, dict[CellKey, Point]](dict)
    for curve in (curve for panel in table.panels for curve in panel.curves):
        for point in curve.points:
            if count(point.cell.ending) > 0:
                affected[curve.label][point.key] = point
    parts = []
    for label, points in affected.items():
        endings = [point.cell.ending for point in points.values()]
        failed = sum(map(count, endings))
        trials = sum(ending.trials for ending in endings)
        where = _describe_places(table.x, list(points.values()))
        parts.append(f"{label} {failed:,} of {trials:,}{where}")
    return "; ".join(parts)


def _describe_places(x: Axis, points: Sequence[Point]) -> str:
    values = sorted({point.x for point in points if point.x is not None})
    if not values or x.name == "algorithm":
        return ""
    first, *others = values
    if x.is_numeric and len(values) > MAX_LISTED:
        return f" ({x.describe(first)} to {x.format(others[-1])})"
    return f" ({join_names([x.describe(first), *map(x.format, others)])})"
