"""Define tables of plain text, and lay out a panel of a table by axis as one.

A table is a `Grid`, which `text/terminal_summary.py`, `text/markdown_summary.py`,
`templates/tables.html.j2` and `plots/latex_tabular.py` render. The heat map of real systems has its
own template. The rows of `compare`, and those of real systems in the terminal, use
`_support/text_tables.py`.
"""

import math
from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from enum import Enum, auto
from itertools import groupby, zip_longest
from typing import NamedTuple, Self

from bench.report.data.axes import Value
from bench.report.data.measures import SPLIT_BRAIN, SUCCEEDED, Caveat, Measure
from bench.report.data.statistic import MEAN
from bench.report.table.by_axis import AxisTable, Curve, Panel, Point
from bench.report.table.captions import label_measure
from bench.report.table.cells import Cell
from bench.report.table.outcomes import Outcome
from bench.trial.format_names_and_units import capitalize, capitalize_title


class Tone(Enum):
    """The emphasis of a text."""

    PLAIN = auto()
    BEST = auto()
    FAILURE = auto()
    NOTE = auto()
    TITLE = auto()


class Entry(NamedTuple):
    """A cell of a grid, or a paragraph."""

    text: str = ""
    tone: Tone = Tone.PLAIN
    second: str = ""  # a second line
    tooltip: str = ""
    bar: float = 0.0  # the length of a bar before the text, as a fraction of the longest one
    interval: str = ""  # of the value in `text`

    @property
    def lines(self) -> list[str]:
        """Return the text with its interval, and the lines below it."""
        first = f"{self.text} ({self.interval})" if self.interval else self.text
        return [first, *self.second.splitlines()]


class Definition(str):
    """A note that explains a word. The page shows it as a tooltip of that `term`."""

    term: str

    @classmethod
    def of(cls, term: str, text: str) -> Self:
        definition = cls(text)
        definition.term = term
        return definition


class GridColumn(NamedTuple):
    """A column of a grid."""

    group: str  # the heading above it and its neighbours
    head: str
    entries: list[Entry]
    is_left: bool = False  # whether its entries line up on the left, unlike numbers

    @property
    def title(self) -> str:
        """Return both headings in one."""
        return f"{self.group}: {self.head}" if self.group else self.head


class Grid(NamedTuple):
    """A table of texts."""

    title: str
    labels: list[str]  # of the rows
    columns: list[GridColumn]
    ideas: Mapping[str, str] = {}  # a few words beside some labels
    headings: Mapping[int, str] = {}  # of groups of rows, by the place of each group's first row

    @property
    def groups(self) -> list[list[GridColumn]]:
        """Return the columns under each heading."""
        return [list(own) for _, own in groupby(self.columns, lambda it: it.group or it.head)]

    def get_idea(self, place: int) -> str:
        """Return the idea of a row, or an empty string. A label that recurs has it only once."""
        label = self.labels[place]
        return self.ideas.get(label, "") if self.labels.index(label) == place else ""

    @property
    def rows(self) -> list[tuple[str, tuple[Entry, ...]]]:
        """Return the label and the entries of each row."""
        entries = zip(*(column.entries for column in self.columns), strict=True)
        return list(zip(self.labels, entries, strict=True))


def make_grid(heads: Sequence[str], rows: Sequence[Sequence[str]]) -> Grid:
    """Make a grid of plain rows that begin with their labels. The first head is its title."""
    title, *others = heads
    columns = [GridColumn("", head, []) for head in others]
    for _, *texts in rows:
        for column, text in zip_longest(columns, texts):
            column.entries.append(Entry(text or ""))
    return Grid(title, [row[0] for row in rows], columns)


def place_headings(groups: Iterable[tuple[str, int]]) -> dict[int, str]:
    """Return `Grid.headings` for groups of so many rows. A single group needs no heading."""
    headings = {}
    place = 0
    for heading, rows in groups:
        headings[place] = capitalize_title(heading)
        place += rows
    return headings if len(headings) > 1 else {}


def group_panels(panels: Iterable[Panel]) -> list[list[Panel]]:
    """Group the panels that share a table: those of one measure, apart from first elections."""
    groups = defaultdict[tuple[Measure, bool], list[Panel]](list)
    for panel in panels:
        section = panel.sections[0]
        groups[panel.measure, section.is_scored and section.conditions.is_first].append(panel)
    return list(groups.values())


def make_grouped_grid(
    table: AxisTable, panels: Sequence[Panel], has_intervals: bool, has_outcomes: bool = True
) -> Grid:
    """Return a group of rows for each panel of one measure. The title has what they share."""
    first = panels[0]
    shared = [word for word in first.words if all(word in panel.words for panel in panels)]
    curves = [curve for panel in panels for curve in panel.curves]
    joined = first._replace(words=tuple(shared), curves=curves)
    groups = []
    for panel in panels:
        own = [word for word in panel.words if word not in shared]
        groups.append((", ".join(own) or panel.title, len(panel.curves)))
    grid = make_axis_grid(table, joined, has_intervals, has_outcomes)
    return grid._replace(title=grid.title.removesuffix(": "), headings=place_headings(groups))


def make_axis_grid(
    table: AxisTable, panel: Panel, has_intervals: bool = True, has_outcomes: bool = True
) -> Grid:
    """Return a row for each curve of a panel, and a column for each value of its axis."""
    is_mean = panel.statistic == MEAN and not panel.measure.is_pooled
    name = label_measure(panel.measure, panel.statistic)
    name = capitalize(f"mean {name}" if is_mean else name)
    name = ", ".join(filter(None, [name, panel.omission]))

    def make_entry(curve: Curve, x: Value | None) -> Entry:
        point = curve.points[0] if x is None else curve.at(x)
        if point is None:
            return Entry()
        return _format_point(point, has_intervals, has_outcomes, table.statistic == MEAN)

    heads: dict[Value | None, str]
    match panel.x.name:
        case "algorithm":
            title = capitalize(panel.title)
            heads = {None: name}
        case "n":
            title = f"{name}: {panel.title}"
            heads = {n: f"n={int(n)}" for n in panel.x_values}
        case _:
            title = f"{name} by {panel.x.words}: {panel.title}"
            heads = {x: panel.x.format(x) for x in panel.x_values}
    columns = []
    for x, head in heads.items():
        columns.append(GridColumn("", head, [make_entry(curve, x) for curve in panel.curves]))
    if any(curve.is_default for curve in panel.curves):
        entries = [make_entry(it, None) if it.is_default else Entry() for it in panel.curves]
        columns.append(GridColumn("", panel.x.default_name, entries))
    return Grid(title, [curve.label for curve in panel.curves], columns)


def _format_point(point: Point, has_interval: bool, has_outcomes: bool, has_theorem: bool) -> Entry:
    """Format a value, and below it its failed trials and the theorem's value."""
    cell = point.cell
    ending = cell.ending
    if cell.measure in (SUCCEEDED, SPLIT_BRAIN):
        return _format_fraction(cell, has_interval)
    notes = cell.remarks if has_outcomes else []
    if cell.measure.is_fraction:  # it counts the trials that failed
        notes = notes[-1:] if ending.duration else []
    if ending.lacks_majority:
        notes.append(Caveat.NO_MAJORITY.value)
    if has_theorem and not math.isnan(point.theorem):
        notes.append(f"theorem {cell.format_value(point.theorem)}")
    tone = Tone.BEST if cell.is_best else Tone.PLAIN
    text = cell.format(has_interval)
    return Entry(text, Tone.FAILURE if cell.ending.is_wrong else tone, "\n".join(notes))


def _format_fraction(cell: Cell, has_interval: bool) -> Entry:
    """Format a percentage of outcomes, which needs no note on them."""
    if not cell.ending.is_tested:
        return Entry(Outcome.NOT_TESTED.value)
    is_wrong = cell.ending.is_wrong if cell.measure is SUCCEEDED else cell.value != 0
    return Entry(cell.format(has_interval), Tone.FAILURE if is_wrong else Tone.PLAIN)
