"""Tabulate a measure against an axis. Plots, text tables and data frames only render the result.

Each algorithm is a curve, and so is each setting of its parameters. Any further axis gives panels.
"""

import math
import re
from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Sequence
from dataclasses import replace
from typing import NamedTuple

from bench.report.data.axes import Axis, Coordinates, Value, find_axes, has_option
from bench.report.data.grouping import CellKey, Variant
from bench.report.data.measures import (
    DOWNTIME,
    FAILOVER,
    LATENCY,
    MESSAGES,
    SHOWN_TIME,
    SPURIOUS,
    TIME,
    Caveat,
    Measure,
)
from bench.report.data.results import Results
from bench.report.data.statistic import MEAN, MEDIAN, Statistic
from bench.report.data.theory_bounds import predict_cells
from bench.report.table.cells import Cell, list_cells
from bench.report.table.effects import differ
from bench.report.table.sections import Section, list_sections, order_algorithms
from bench.trial.format_names_and_units import disambiguating_files, fault_title

CASE_ORDER: dict[Value, int] = {"best": -1, "worst": 1}  # the average case lies between them


class Point(NamedTuple):
    """A cell at its place on the axis."""

    x: Value | None  # None if it has no number there: see `Curve.is_level`
    cell: Cell
    key: CellKey
    theorem: float = math.nan  # the messages that a theorem gives for its ids

    @property
    def has_failures(self) -> bool:
        return self.cell.ending.outcome.is_failure


class Curve(NamedTuple):
    """The points of one algorithm, in the order of the axis."""

    name: str  # which decides its colour
    label: str
    points: list[Point]
    is_default: bool = False  # whether it is level, but ran with a value of its own, such as `auto`

    @property
    def is_level(self) -> bool:
        """Return whether it has no place on the axis. Unless `is_default`, it holds everywhere."""
        return self.points[0].x is None

    def at(self, x: Value) -> Point | None:
        if self.is_default:
            return None
        return next((point for point in self.points if point.x in (x, None)), None)


class Panel(NamedTuple):
    """The curves that share the values of all further axes."""

    words: tuple[str, ...]  # the parts of its title
    measure: Measure
    x: Axis
    curves: list[Curve]
    sections: list[Section]  # from which its cells come
    statistic: Statistic = MEDIAN
    is_measured: bool = True  # or else projected
    shows_trials: bool = False  # whether it draws each of them, and not only the statistic
    is_distribution: bool = False  # whether it does so in a curve for each cell, or else as dots

    @property
    def title(self) -> str:
        return ", ".join(self.words)

    @property
    def points(self) -> list[Point]:
        return [point for curve in self.curves for point in curve.points]

    @property
    def x_values(self) -> list[Value]:
        values = dict.fromkeys(point.x for point in self.points if point.x is not None)
        return sorted(values) if self.x.is_numeric else list(values)

    @property
    def columns(self) -> dict[Value, dict[str, Cell]]:
        """Return the cells that are compared at each value of the axis, by their curves' labels."""
        if self.x.name == "algorithm":
            return {"": {curve.label: curve.points[0].cell for curve in self.curves}}
        return {
            x: {curve.label: point.cell for curve in self.curves if (point := curve.at(x))}
            for x in self.x_values
        }

    @property
    def has_lines(self) -> bool:
        """Return whether it has a line along its axis for each curve."""
        return self.x.is_numeric and len(self.x_values) > 1 and not self.is_distribution

    @property
    def is_idle(self) -> bool:
        """Return whether its trials only watched a cluster, in which no node failed."""
        return all(section.conditions.spec.only_watches for section in self.sections)

    @property
    def has_legend(self) -> bool:
        """Return whether its curves need a legend. Otherwise it is a dot plot with named rows."""
        return self.has_lines or self.is_distribution

    @property
    def has_values(self) -> bool:
        return any(point.cell.quantity for point in self.points)

    @property
    def has_intervals(self) -> bool:
        """Return whether it draws a confidence interval that has a width."""
        return not self.is_distribution and any(point.cell.interval for point in self.points)

    @property
    def awaits_fault_end(self) -> bool:
        """Return whether a latency is missing, because it would be the length of a fault."""
        return any(point.cell.caveat is Caveat.AWAITS_FAULT_END for point in self.points)

    @property
    def has_only_failures(self) -> bool:
        return all(point.has_failures for point in self.points)

    @property
    def omission(self) -> str:
        """Say what its values leave out, or return an empty string if that is nothing."""
        return self.measure.omission if any(it.cell.omitted for it in self.points) else ""

    @property
    def is_flat(self) -> bool:
        """Return whether the axis clearly changes none of its curves."""
        return not any(differ(point.cell for point in curve.points) for curve in self.curves)

    def map_points(self, change: Callable[[Point], Point]) -> "Panel":
        curves = [it._replace(points=[*map(change, it.points)]) for it in self.curves]
        return self._replace(curves=curves)


class AxisTable(NamedTuple):
    """Some measures against one axis."""

    results: Results
    coordinates: Coordinates
    x: Axis
    statistic: Statistic  # that was asked for; see also `with_mean_messages`
    panels: list[Panel]

    @property
    def names(self) -> list[str]:
        """Return the names of its curves."""
        return list(dict.fromkeys(curve.name for panel in self.panels for curve in panel.curves))

    @property
    def sections(self) -> list[Section]:
        return [section for panel in self.panels for section in panel.sections]

    @property
    def measure_key(self) -> str:
        """Return the key of its measure, for a table that was made for one."""
        measures = {panel.measure for panel in self.panels}
        return (measures.pop() if len(measures) == 1 else TIME).key

    @property
    def stem(self) -> str:
        """Return a name for its files. A stored run may give a parameter any name."""
        return "_".join([self.measure_key, "by", *re.findall("[A-Za-z0-9]+", self.x.name)])

    @property
    def is_distribution(self) -> bool:
        return any(panel.is_distribution for panel in self.panels)

    def keep(self, panels: Iterable[Panel]) -> "AxisTable":
        return self._replace(panels=list(panels))

    def with_mean_messages(self) -> "AxisTable":
        """Return the table as the page shows it: messages are means, as in `Section.show`."""

        def average(point: Point) -> Point:
            return point._replace(cell=list_cells(self.results, MESSAGES, MEAN)[point.key])

        return self.keep(
            it.map_points(average)._replace(statistic=MEAN) if it.measure is MESSAGES else it
            for it in self.panels
        )

    def as_distribution(self) -> "AxisTable":
        """Return the table for a CDF, whose cells also have the trials that failed."""
        measures = {panel.measure: panel.measure.count_failures() for panel in self.panels}

        def complete(point: Point) -> Point:
            if point.cell.caveat in (Caveat.PERIODIC, Caveat.AWAITS_FAULT_END):
                return point
            # Only the sample is drawn. Unlike a median, a mean brings no note on timeouts
            cell = list_cells(self.results, measures[point.cell.measure], MEAN)[point.key]
            return point._replace(cell=cell._replace(caveat=point.cell.caveat))

        panels = (panel.map_points(complete) for panel in self.panels)
        return self.keep(it._replace(shows_trials=True, is_distribution=True) for it in panels)


def tabulate(
    results: Results,
    measures: Sequence[Measure],
    x: str,
    statistic: Statistic = MEDIAN,
    asked: Collection[str] = (),
) -> AxisTable:
    """Tabulate measures of `results.textbook`, or of a part of it, against the option `x`.

    The options in `asked` are kept apart from their faults, as in `find_axes`.
    """
    coordinates = find_axes(results, x, *asked)
    table = AxisTable(results, coordinates, coordinates.options[x], statistic, [])
    maker = PanelMaker(table)
    groups = maker.group_cells()
    return table.keep(maker.make(keys, measure) for measure in measures for keys in groups)


class PanelMaker:
    """Sorts the cells of a run into the panels and curves of one table."""

    def __init__(self, table: AxisTable) -> None:
        self.results = table.results
        self.x = table.x
        self.statistic = table.statistic
        self.coordinates = table.coordinates
        self.options = table.coordinates.cells
        self.sections = {key: it for it in list_sections(table.results) for key in it.keys}
        algorithms = list(map(str, table.coordinates.list_values("algorithm")))
        self.files = disambiguating_files(algorithms, table.results.metadata.labels)

        taken = [table.coordinates.options["algorithm"], self.x]
        taken += table.coordinates.list_followers(self.x)
        options = table.coordinates.options.values()
        # A fault's value that was asked for is no longer in the fault, so a title must have it
        shown = [axis for axis in options if axis.name in table.coordinates.axes or axis.is_numeric]
        shown = [axis for axis in shown if axis.name not in table.coordinates.implied]
        further = [axis for axis in shown if axis not in taken]
        self.curve_axes = [axis for axis in further if axis.is_parameter]
        self.panel_axes = [axis for axis in further if not axis.is_parameter]

    def group_cells(self) -> list[list[CellKey]]:
        """Return the cells of each panel, in the order of the overview, but numbers ascending."""
        groups = defaultdict[tuple[Value | None, ...], list[CellKey]](list)
        for key in self.sections:
            groups[tuple(self.options[key].get(axis.name) for axis in self.panel_axes)].append(key)

        def order(keys: list[CellKey]) -> list[Value]:
            options = self.options[keys[0]]
            numbers = [options.get(axis.name, 0) for axis in self.panel_axes if axis.is_numeric]
            stage = self.sections[keys[0]].conditions.stage
            return [stage, CASE_ORDER.get(options["ids"], 0), *numbers]

        return sorted(groups.values(), key=order)

    def make(self, keys: Sequence[CellKey], measure: Measure) -> Panel:
        sections = list({(key.fault, key.n): self.sections[key] for key in keys}.values())
        if measure in (TIME, SHOWN_TIME):
            measure = _choose_time(sections, allows_downtime=measure is SHOWN_TIME)
        algorithms = order_algorithms(self.results)
        by_variant = defaultdict[Variant, list[Point]](list)
        for key in sorted(keys, key=lambda key: algorithms.index(key.algorithm)):
            by_variant[self._name_curve(key)].append(self._make_point(key, measure))

        curves = []
        for variant, points in by_variant.items():
            levels = [point for point in points if point.x is None]
            placed = [point for point in points if point.x is not None]
            if self.x.is_numeric:
                placed.sort(key=lambda point: point.x or 0)
            if placed:
                curves.append(Curve(variant.name, variant.label, placed))
            label = f"{variant.label} ({self.x.default_name})" if placed else variant.label
            for point in levels:
                is_default = has_option(self.results, self.coordinates, variant.algorithm, self.x)
                curves.append(Curve(variant.name, label, [point], is_default))
        words = self._list_words(sections, self.options[keys[0]])
        return Panel(words, measure, self.x, curves, sections, self.statistic)

    def _name_curve(self, key: CellKey) -> Variant:
        """Return the algorithm of a cell, with those of its settings that are not on the axis."""
        variant = self.results.variant(key.algorithm)
        if not self.x.is_parameter:
            return variant
        options = self.options[key]
        words = [self.files[variant.algorithm]]
        words += [it.describe(options[it.name]) for it in self.curve_axes if it.name in options]
        return replace(variant, settings=", ".join(filter(None, words)))

    def _make_point(self, key: CellKey, measure: Measure) -> Point:
        cell = list_cells(self.results, measure, self.statistic)[key]
        if measure in self.sections[key].columns:
            ranked = self.sections[key].columns[measure][key.algorithm]
            # A section ranks medians, and on another axis than these, among other cells
            is_ranked = self.statistic == MEDIAN and self.x.name in ("n", "algorithm")
            cell = cell._replace(caveat=ranked.caveat, is_best=ranked.is_best and is_ranked)
        # If the axis sets the timeouts, their effect is the question, and no caveat
        is_setting = self.x.is_parameter or self.x.name.startswith("heartbeat.")
        if is_setting and cell.caveat is Caveat.DETECTION:
            cell = cell._replace(caveat=None)
        theorem = math.nan
        if measure is MESSAGES and cell.caveat is not Caveat.PERIODIC:
            theorem = predict_cells(self.results.whole).get(key, math.nan)
        absent = None if self.x.is_numeric else "default"
        return Point(self.options[key].get(self.x.name, absent), cell, key, theorem)

    def _list_words(self, sections: list[Section], options: dict[str, Value]) -> tuple[str, ...]:
        """Name what the cells of a panel share. `options` are those of the first."""
        first = sections[0].conditions
        # No option chooses which nodes of a real system start
        is_real = self.results.trials["real"].all()
        if all(section.conditions == first for section in sections) and not is_real:
            words = first.heading.split(", ")
            if first.has_random_ids and any(axis.name == "ids" for axis in self.panel_axes):
                words.append("random ids")
            unnamed = [axis for axis in self.panel_axes if axis.name == "n"]
        else:
            words = [] if self.x.name == "fault" else [fault_title(str(options["fault"]))]
            is_implied = first.beats and first.initiators == "all"
            if self.x.name != "initiators" and not is_implied and not is_real:
                words.append(first.describe_initiators())
            unnamed = [axis for axis in self.panel_axes if axis.name not in ("fault", "initiators")]
        words += [axis.describe(options[axis.name]) for axis in unnamed if axis.name in options]
        return tuple(words)


def _choose_time(sections: Sequence[Section], allows_downtime: bool) -> Measure:
    """Return what a panel asks about time. An observation has only a rate of elections."""
    if all("observe" in section.conditions.spec.names for section in sections):
        return SPURIOUS
    faulty = [section for section in sections if not section.conditions.is_first]
    if allows_downtime and any(section.has_downtime for section in faulty):
        return DOWNTIME
    if any(section.has_values(FAILOVER) for section in faulty):
        return FAILOVER
    return LATENCY
