"""Tabulate a measure against an axis. Plots, text tables and data frames only render the result.

Each algorithm is a curve, and so is each setting of its parameters. Any further axis gives panels.
"""

import math
import re
from collections import defaultdict
from collections.abc import Collection, Iterable, Sequence
from dataclasses import replace
from functools import cache, partial
from typing import NamedTuple

from bench.report.data.axes import Axis, CellKey, Coordinates, Place, Value, find_axes
from bench.report.data.grouping import Variant
from bench.report.data.results import Results
from bench.report.data.theory_bounds import predict_cells
from bench.report.table.cells import NO_ESTIMATE, Cell
from bench.report.table.effects import differ
from bench.report.table.estimators import SHOWN_TIME, SPURIOUS, TIME, Statistic, estimate, key_of
from bench.report.table.measures import DOWNTIME, FAILOVER, LATENCY, MESSAGES, Caveat, Measure
from bench.report.table.sections import Section, list_sections, order_algorithms
from bench.report.table.setups import describe_initiators
from bench.trial.format_names_and_units import disambiguating_files, fault_title

CASE_ORDER: dict[Value, int] = {"best": -1, "worst": 1}  # the average case lies between them


class Point(NamedTuple):
    """A cell at its place on the axis."""

    x: Value | None  # None if the option does not apply to it, so that it holds for every value
    cell: Cell
    key: CellKey
    theorem: float = math.nan  # the messages that a theorem gives for its ids
    sample: Sequence[float] = ()  # the value of each trial, if a plot shows them

    @property
    def has_failures(self) -> bool:
        return self.cell.ending.outcome.is_failure


class Curve(NamedTuple):
    """The points of one algorithm, in the order of the axis."""

    name: str  # which decides its colour
    label: str
    points: list[Point]

    @property
    def is_level(self) -> bool:
        """Return whether the axis does not apply to it."""
        return self.points[0].x is None

    def at(self, x: Value) -> Point | None:
        return next((point for point in self.points if point.x in (x, None)), None)


class Panel(NamedTuple):
    """The curves that share the values of all further axes."""

    words: tuple[str, ...]  # the parts of its title
    measure: Measure
    x: Axis
    curves: list[Curve]
    sections: list[Section]  # from which its cells come
    is_measured: bool = True  # or else projected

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
        """Return whether it is drawn as lines. Otherwise it is a dot plot."""
        return self.x.is_numeric and len(self.x_values) > 1

    @property
    def has_values(self) -> bool:
        return any(point.cell.quantity for point in self.points)

    @property
    def is_flat(self) -> bool:
        """Return whether the axis clearly changes none of its curves."""
        return not any(differ(point.cell for point in curve.points) for curve in self.curves)


class AxisTable(NamedTuple):
    """Some measures against one axis."""

    results: Results
    coordinates: Coordinates
    x: Axis
    statistic: Statistic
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
        return key_of(measures.pop() if len(measures) == 1 else TIME)

    @property
    def stem(self) -> str:
        """Return a name for its files. A stored run may give a parameter any name."""
        return "_".join([self.measure_key, "by", *re.findall("[A-Za-z0-9]+", self.x.name)])

    def keep(self, panels: Iterable[Panel]) -> "AxisTable":
        return self._replace(panels=list(panels))


Member = tuple[str, Section]  # an algorithm and its section: a cell with all its measures


def tabulate(
    results: Results,
    measures: Sequence[Measure],
    x: str,
    statistic: Statistic = Statistic.MEDIAN,
    asked: Collection[str] = (),
) -> AxisTable:
    """Tabulate measures of `results.textbook`, or of a part of it, against the option `x`.

    The options in `asked` are kept apart from their faults, as in `find_axes`.
    """
    coordinates = find_axes(results, (x, *asked))
    table = AxisTable(results, coordinates, coordinates.options[x], statistic, [])
    maker = PanelMaker(table)
    groups = maker.group_cells()
    return table.keep(maker.make(members, measure) for measure in measures for members in groups)


def _key(member: Member) -> CellKey:
    name, section = member
    return name, section.setup.name, section.n


class PanelMaker:
    """Sorts the cells of a run into the panels and curves of one table."""

    def __init__(self, table: AxisTable) -> None:
        self.results = table.results
        self.x = table.x
        self.places = table.coordinates.places
        self.is_median = table.statistic is Statistic.MEDIAN
        self.estimate = cache(partial(estimate, table.results, statistic=table.statistic))
        self.theorems = predict_cells(table.results, self.places)
        algorithms = list(map(str, table.coordinates.list_values("algorithm")))
        self.files = disambiguating_files(algorithms, table.results.metadata.labels)

        taken = [table.coordinates.options["algorithm"], self.x]
        taken += table.coordinates.list_followers(self.x)
        options = table.coordinates.options.values()
        # A fault's value that was asked for is no longer in the fault, so a title must have it
        shown = [axis for axis in options if axis.name in table.coordinates.axes or axis.is_numeric]
        further = [axis for axis in shown if axis not in taken]
        self.curve_axes = [axis for axis in further if axis.is_parameter]
        self.panel_axes = [axis for axis in further if not axis.is_parameter]

    def place(self, member: Member) -> Place:
        return self.places[_key(member)]

    def group_cells(self) -> list[list[Member]]:
        """Return the cells of each panel, in the order of the scorecard, but numbers ascending."""
        groups = defaultdict[tuple[Value | None, ...], list[Member]](list)
        for section in list_sections(self.results):
            for name in section.endings:
                place = self.place((name, section))
                values = tuple(place.get(axis.name) for axis in self.panel_axes)
                groups[values].append((name, section))

        def order(members: list[Member]) -> list[Value]:
            place = self.place(members[0])
            numbers = [place.get(axis.name, 0) for axis in self.panel_axes if axis.is_numeric]
            return [members[0][1].setup.stage, CASE_ORDER.get(place["ids"], 0), *numbers]

        return sorted(groups.values(), key=order)

    def make(self, members: Sequence[Member], measure: Measure) -> Panel:
        sections = list({id(section): section for _, section in members}.values())
        if measure in (TIME, SHOWN_TIME):
            measure = _choose_time(sections, allows_downtime=measure is SHOWN_TIME)
        algorithms = order_algorithms(self.results)
        by_variant = defaultdict[Variant, list[Point]](list)
        for member in sorted(members, key=lambda member: algorithms.index(member[0])):
            by_variant[self._name_curve(member)].append(self._make_point(member, measure))

        curves = []
        for variant, points in by_variant.items():
            levels = [point for point in points if point.x is None]
            placed = [point for point in points if point.x is not None]
            if self.x.is_numeric:
                placed.sort(key=lambda point: point.x or 0)
            if placed:
                curves.append(Curve(variant.name, variant.label, placed))
            label = f"{variant.label} (default)" if placed else variant.label
            curves += [Curve(variant.name, label, [point]) for point in levels]
        return Panel(self._list_words(members), measure, self.x, curves, sections)

    def _name_curve(self, member: Member) -> Variant:
        """Return the algorithm of a cell, with those of its settings that are not on the axis."""
        variant = self.results.variant(member[0])
        if not self.x.is_parameter:
            return variant
        place = self.place(member)
        words = [self.files[variant.algorithm]]
        for axis in self.curve_axes:
            if axis.name in place:
                words.append(axis.describe(place[axis.name]))
        return replace(variant, settings=", ".join(filter(None, words)))

    def _make_point(self, member: Member, measure: Measure) -> Point:
        name, section = member
        key = _key(member)
        if measure in section.columns:
            cell = section.columns[measure][name]
        else:
            cell = section.columns[MESSAGES][name]._replace(measure=measure, caveat=None)
        is_computed = measure in section.columns and self.is_median
        if not is_computed and cell.caveat is not Caveat.PERIODIC:
            value, low, high, trials = self.estimate(measure).get(key, NO_ESTIMATE)
            cell = cell._replace(value=value, low=low, high=high, trials=trials)
            cell = cell._replace(is_best=False, extra=0.0, sample=None)
        if self.x.name not in ("n", "algorithm"):
            # The scorecard has ranked it among other cells than those of this table
            cell = cell._replace(is_best=False)
        # If the axis sets the timeouts, their effect is the question, and no caveat
        is_setting = self.x.is_parameter or self.x.name.startswith("heartbeat.")
        if is_setting and cell.caveat is Caveat.DETECTION:
            cell = cell._replace(caveat=None)
        theorem = self.theorems.get(key, math.nan) if measure is MESSAGES else math.nan
        absent = None if self.x.is_numeric else "default"
        return Point(self.place(member).get(self.x.name, absent), cell, key, theorem)

    def _list_words(self, members: Sequence[Member]) -> tuple[str, ...]:
        """Name what the cells of a panel share."""
        setups = [section.setup for _, section in members]
        first = setups[0]
        place = self.place(members[0])
        # No option chooses which nodes of a real system start
        is_real = self.results.trials["real"].all()
        if len(set(setups)) == 1 and not is_real:
            words = first.title.split(", ")
            if first.has_random_ids and any(axis.name == "ids" for axis in self.panel_axes):
                words.append("random ids")
            unnamed = [axis for axis in self.panel_axes if axis.name == "n"]
        else:
            words = [] if self.x.name == "fault" else [fault_title(str(place["fault"]))]
            if self.x.name != "initiators" and not first.election.beats and not is_real:
                words.append(describe_initiators(first.initiators, first.stage))
            unnamed = [axis for axis in self.panel_axes if axis.name not in ("fault", "initiators")]
        words += [axis.describe(place[axis.name]) for axis in unnamed if axis.name in place]
        return tuple(words)


def _choose_time(sections: Sequence[Section], allows_downtime: bool) -> Measure:
    """Return what a panel asks about time. An observation has only a rate of elections."""
    if all("observe" in section.setup.election.spec.names for section in sections):
        return SPURIOUS
    faulty = [section for section in sections if not section.setup.is_first]
    if allows_downtime and any(section.has_downtime for section in faulty):
        return DOWNTIME
    if any(section.has_values(FAILOVER) for section in faulty):
        return FAILOVER
    return LATENCY
