"""Say in words what a table by axis shows, and which of its trials failed."""

import math
from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence
from operator import methodcaller

from bench._support.plural import pluralize
from bench.report.data.axes import Axis
from bench.report.data.grouping import CellKey, mark_every_cut
from bench.report.data.measures import ELECTED, SUCCEEDED, Caveat, Measure
from bench.report.data.statistic import MEDIAN, Statistic
from bench.report.table.by_axis import AxisTable, Point
from bench.report.table.caveats import list_caveats, list_omissions
from bench.report.table.condition_phrases import describe_conditions, summarise_conditions
from bench.report.table.outcomes import Ending, Symptom
from bench.trial.format_names_and_units import (
    capitalize,
    format_ms,
    format_range,
    format_trial_counts,
    join_names,
    name_some,
)

SYMPTOMS = {  # that a trial may have although it ends with one leader
    Symptom.SPLIT_BRAIN: "split brain",
    Symptom.STALE_LEADER: "a stale leader",
    Symptom.LIVELOCK: "a livelock, in which no leader was stable",
}
MAX_LISTED = 3  # values of an axis; of more, a caption gives the range


def name_measure(measure: Measure) -> str:
    """Return the name of a measure within a sentence."""
    if measure is ELECTED:
        return "completed elections"
    if measure is SUCCEEDED:
        return "successful elections"
    is_abbreviation = measure.name[:2].isupper()
    return measure.name if is_abbreviation else measure.name.lower()


def label_measure(measure: Measure, statistic: Statistic = MEDIAN) -> str:
    """Return the name of a measure with its unit, and the statistic if that is a percentile."""
    if measure.is_fraction:
        return f"{measure.name.lower()} (% of trials)"
    name = name_measure(measure)
    unit = "" if name.lower().endswith(measure.unit.lower()) else f" ({measure.unit})"
    return f"{name}, {statistic.name}{unit}" if statistic.percent else name + unit


def format_title(table: AxisTable) -> str:
    """Return a title such as `Messages by cluster size`."""
    names = dict.fromkeys(name_measure(panel.measure) for panel in table.panels)
    subject = join_names("election latency" if it == "latency" else it for it in names)
    if table.is_distribution:
        subject = f"distribution of {subject}"
    elif table.statistic.percent:
        subject = f"{table.statistic.words} of {subject}"
    return f"{capitalize(subject)} by {table.x.words}"


def format_whole_caption(table: AxisTable) -> str:
    """Return the title and the caption, for a plot that has no heading."""
    setup = f" ({table.panels[0].title})" if len(table.panels) == 1 else ""
    return f"{format_title(table)}{setup}. {format_caption(table)}"


def format_caption(table: AxisTable) -> str:
    """Return the conditions of a table, its failed trials, and what explains its values."""
    return " ".join([describe_trials(table), *list_notes(table)])


def list_notes(table: AxisTable) -> list[str]:
    """List the sentences on the failed trials of a table, and those that explain its values."""
    notes = [*describe_shortfalls(table), *describe_failures(table), *describe_omissions(table)]
    return [*notes, *describe_timeouts(table), *describe_caveats(table)]


def count_trials(table: AxisTable) -> tuple[str, list[int]]:
    """Return what the values of a table are, such as `Medians`, and the trials behind each."""
    averaged = [panel for panel in table.panels if not panel.measure.is_pooled]
    statistic = f"{capitalize(_name_statistic(table))}s" if averaged else "Cells"
    if len({panel.statistic for panel in averaged}) > 1:
        statistic = "Mean messages, and otherwise medians,"
    return statistic, [it.cell.trials for panel in averaged or table.panels for it in panel.points]


def format_subtitle(table: AxisTable) -> str:
    """Return the one line under the title of a figure."""
    return summarise_conditions(table.results, table.sections, *count_trials(table))


def describe_trials(table: AxisTable) -> str:
    """Say which statistic of how many trials a table has, and under which conditions."""
    conditions = describe_conditions(table.results, table.sections, *count_trials(table))
    return " ".join([conditions, *describe_followers(table)])


def describe_followers(table: AxisTable) -> Iterator[str]:
    """Yield a sentence on the conditions that change along with the axis, if any do."""
    if followers := table.coordinates.list_followers(table.x):
        names = join_names(axis.words for axis in followers)
        yield f"Varied together with {table.x.words}: {names}."


def _name_statistic(table: AxisTable) -> str:
    if table.is_distribution:
        return "distribution"
    statistics = {panel.statistic for panel in table.panels if not panel.measure.is_pooled}
    return (statistics.pop() if len(statistics) == 1 else table.statistic).words


def describe_shortfalls(table: AxisTable) -> Iterator[str]:
    """Say which curves have too few trials for a percentile, or for its interval."""
    statistic = table.statistic
    curves = [] if table.is_distribution else [it for own in table.panels for it in own.curves]
    cells = [(curve.label, point.cell) for curve in curves for point in curve.points]
    if short := [(label, cell.trials) for label, cell in cells if cell.lacks_trials]:
        labels, counts = zip(*short, strict=True)
        who = name_some([*dict.fromkeys(labels)])
        have = f"{pluralize(len(counts), 'cell')} of {who} had only {format_trial_counts(counts)}"
        yield f"A {statistic.words} needs {statistic.min_trials:,} trials, but {have}."
    if any(cell.has_value and cell.shortfall for _, cell in cells):
        yield f"A 95% interval needs {statistic.min_interval_trials:,} independent trials."


def describe_omissions(table: AxisTable) -> list[str]:
    """Say what the messages and the latencies of a table leave out."""
    curves = [curve for panel in table.panels for curve in panel.curves]
    return list(list_omissions((it.label, point.cell) for it in curves for point in it.points))


def describe_timeouts(table: AxisTable) -> Iterator[str]:
    """Yield a sentence on the parts of the times in which algorithms waited, if any did."""
    waits = defaultdict[str, list[float]](list)
    for curve in (it for panel in table.panels if panel.measure.is_time for it in panel.curves):
        waits[curve.label] += [it.cell.extra for it in curve.points if it.cell.explanation]
    parts = [f"{name} {format_range(own, format_ms)} ms" for name, own in waits.items() if own]
    if parts:
        yield f"Spent in its own timeout: {'; '.join(parts)}."


def describe_caveats(table: AxisTable, has_advice: bool = True) -> list[str]:
    """Say why some values of a table are not ranked."""
    columns = [column for panel in table.panels for column in panel.columns.values()]
    points = [point for panel in table.panels for point in panel.points]
    where = _describe_places(table.x, [it for it in points if it.cell.caveat is Caveat.CPU_BOUND])
    return list(list_caveats(table.results, columns, str, where, has_advice))


def describe_failures(table: AxisTable) -> Iterator[str]:
    """Yield for each kind of failure which algorithms had it, how often and where."""
    if failed := _list_failures(table, lambda ending: ending.trials - ending.elected):
        yield f"Trials that failed to end with one leader: {failed}."
    for symptom, words in SYMPTOMS.items():
        if found := _list_failures(table, methodcaller("count_trials", symptom)):
            yield f"Trials with {words}: {found}."
    if untested := _list_failures(table, lambda ending: 0 if ending.is_tested else ending.trials):
        yield f"Trials that did not test for split brain: {untested}."
    points = [point for panel in table.panels for point in panel.points]
    if any(point.has_failures and not point.cell.trials for point in points):
        yield f"Where most trials failed, there is no {_name_statistic(table)}."
    if table.is_distribution:
        if any(point.cell.most == math.inf for point in points):
            yield "A curve stays below 100% by the trials that failed."
    elif any(point.cell.omits_failures for point in points):
        yield "The values leave out the trials that failed."
    if any(point.cell.outage_share for point in points):
        yield "All messages leave out the trials without an outage."


def _list_failures(table: AxisTable, count: Callable[[Ending], int]) -> str:
    """Sum the failures of each curve over the cells that have some, as in `Ring 3 of 40 (…)`."""
    # The shapes of `cut:every` are too many to name, so all of them count
    are_shapes = mark_every_cut(table.results.trials).all()
    # A cell is in the panel of each measure, and counts once
    affected = defaultdict[str, dict[CellKey, Point]](dict)
    for curve in (curve for panel in table.panels for curve in panel.curves):
        for point in curve.points:
            if are_shapes or count(point.cell.ending) > 0:
                affected[curve.label][point.key] = point
    parts = []
    for label, points in affected.items():
        endings = [point.cell.ending for point in points.values()]
        failed = sum(map(count, endings))
        trials = sum(ending.trials for ending in endings)
        where = _describe_places(table.x, list(points.values()))
        if failed:
            parts.append(f"{label} {failed:,} of {trials:,}{where}")
    return "; ".join(parts)


def _describe_places(x: Axis, points: Sequence[Point]) -> str:
    values = sorted({point.x for point in points if point.x is not None})
    if not values or x.name == "algorithm":
        return ""
    first, *others = values
    if x.name == "n" and len(values) <= MAX_LISTED:
        return f" ({join_names(map(x.format, values))} nodes)"
    if x.is_numeric and len(values) > MAX_LISTED:
        return f" ({x.describe(first)} to {x.format(others[-1])})"
    return f" ({join_names([x.describe(first), *map(x.format, others)])})"
