"""Define what an entry in the list of figures says. `page.py` has that list."""

from collections.abc import Callable, Iterable, Sequence
from dataclasses import KW_ONLY, dataclass
from enum import Enum, StrEnum, auto
from typing import NamedTuple, assert_never

from matplotlib.figure import Figure

from bench.report.data.measures import DOWNTIME, TWO_LEADERS, Measure
from bench.report.data.results import Results
from bench.report.plots.drawing.page_figure import MAX_PANELS, plot_table
from bench.report.plots.drawing.style import Plot, in_report_style
from bench.report.table.by_axis import AxisTable, Panel, tabulate
from bench.report.table.questions import tabulate_by_size

Filter = Callable[[Results], Results]  # returns the trials of a figure, of those of a whole run


class Place(StrEnum):
    """A part of the page, from the top down. `templates/report.html.j2` lays them out."""

    TOP = auto()  # above the table
    OPENING = auto()  # below it
    CAUSES = auto()  # of the times and counts
    PATTERNS = auto()
    CUTS = auto()  # the page draws these bars itself, so that they wrap; in a fold unless alone
    FAULTS = auto()  # in a fold, like the next two
    GROWTH = auto()
    RESOURCES = auto()
    FILES = auto()  # not on the page, like the next
    ON_REQUEST = auto()  # only `report --figures` and `draw` have it

    @property
    def is_open(self) -> bool:
        return self in (Place.TOP, Place.OPENING, Place.CAUSES, Place.PATTERNS, Place.CUTS)


class Kind(Enum):
    """How a query is drawn. The value is its usual caption."""

    MEDIANS = ""  # lines along a numeric axis, or else a dot plot; messages are means
    TRIALS = "A dot is a trial, and a marker the median."
    DISTRIBUTION = "Read across at 50% for the median. Trials that failed keep a curve below 100%."


@dataclass(frozen=True)
class FigureSpec:
    """A figure: some measures against an axis, or else what a function draws.

    Attributes:
        stem: its name, and that of its files.
        select: the filter for its trials. Without any, it is not drawn.
        measures: each gets a panel for every value of the other axes, such as the fault.
        axis: as in `report --by`. If only one size ran, `n` gives a row for each algorithm.
        kind: how it is drawn. Only a figure that is no query has a function here.
        place: where it stands.
        when: a condition on its trials, without which it stands in the place `otherwise`.
        replaced_by: the name of an earlier figure that has its panels, too. If that one is drawn,
            this one is only written to its files.
        panels: chooses those that stand in its `place`; the rest go to `otherwise`.
        title, caption: replace those that follow from the measures, the axis and the kind.
        on_phone: draws it for a narrow screen, if its panels are too wide for that.
    """

    stem: str
    select: Filter
    measures: Sequence[Measure] = ()
    axis: str = "n"
    _: KW_ONLY
    kind: Kind | Plot = Kind.MEDIANS
    place: Place = Place.ON_REQUEST
    when: Callable[[Results], bool] | None = None
    replaced_by: str | None = None
    panels: Callable[[list[Panel]], list[Panel]] | None = None
    otherwise: Place = Place.ON_REQUEST
    title: str = ""
    caption: str = ""
    on_phone: Plot | None = None

    def has_trials(self, part: Results) -> bool:
        """Return whether a trial counts for its measures. Without any, each valid one does."""
        if DOWNTIME in self.measures and not part.has_downtime:
            return False
        counts_failures = not self.measures or any(it.counts_failures for it in self.measures)
        return not (part.valid if counts_failures else part.finished).empty

    def plot(self, part: Results) -> Figure:
        """Draw the trials that its filter has selected."""
        return in_report_style(self._draw)(part)

    def _draw(self, part: Results) -> Figure:
        if not isinstance(self.kind, Kind):
            return self.kind(part)
        table = _show_as(self._tabulate(part), self.kind)
        max_panels = None if self.place is Place.ON_REQUEST else MAX_PANELS
        figure = plot_table(table, self.title, max_panels=max_panels)
        figure.caption = self.kind.value
        return figure

    def _tabulate(self, part: Results) -> AxisTable:
        if self.axis == "n":
            table = tabulate_by_size(part, self.measures)
        else:
            table = tabulate(part, self.measures, self.axis)
            table = table.keep(map(_name_size, table.panels))
        return table.keep([*filter(_has_content, table.panels)] or table.panels)


class FigureFamily(NamedTuple):
    """Figures whose names depend on the run, such as one for each node property."""

    select: Filter
    expand: Callable[[Results], Iterable[FigureSpec]]  # is given the selected trials


def _has_content(panel: Panel) -> bool:
    """Return whether a panel is worth drawing. A simulation, for example, measures no memory."""
    if panel.measure is TWO_LEADERS:  # which most faults never cause
        return any(point.cell.most > 0 for point in panel.points)
    return panel.has_values or panel.has_only_failures


def _name_size(panel: Panel) -> Panel:
    size = f"n = {panel.sections[0].n:,}"
    return panel if size in panel.words else panel._replace(words=(*panel.words, size))


def _show_as(table: AxisTable, kind: Kind) -> AxisTable:
    match kind:
        case Kind.MEDIANS:
            return table.with_mean_messages()
        case Kind.TRIALS:
            return table.keep(panel._replace(shows_trials=True) for panel in table.panels)
        case Kind.DISTRIBUTION:
            return table.as_distribution()
        case _:
            assert_never(kind)
