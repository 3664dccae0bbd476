"""Lay out the panels of a figure, scale their axes and label their lines."""

import math
import re
import textwrap
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any, NamedTuple

import matplotlib as mpl
import numpy as np
import pandas as pd
from matplotlib.artist import Artist
from matplotlib.axes import Axes
from matplotlib.axis import Axis
from matplotlib.figure import Figure
from matplotlib.font_manager import FontProperties
from matplotlib.lines import Line2D
from matplotlib.text import Text
from matplotlib.ticker import FixedLocator, LogLocator, NullLocator
from matplotlib.transforms import offset_copy

from bench._support.shared_paths import share_text
from bench.plotting.figure_style_and_save import GREY
from bench.report.data.aggregates import tally_trials
from bench.report.data.grouping import CELL_COLUMNS
from bench.report.data.results import Results
from bench.report.narrative.clocks import name_clocks
from bench.report.plots.drawing.style import Style, algorithm_style, darken
from bench.report.table.by_axis import AxisTable
from bench.trial.format_names_and_units import ENGINE_LABELS, capitalize, format_trial_counts

ALGORITHM_GID_PREFIX = "of:"  # prefix of the SVG id of whatever belongs to an algorithm
POINTS = 72  # per inch
LABEL_SPACING = 1.28  # font sizes
X_LABEL_GAP = 0.28  # inches between a panel and its axis label, like the next
Y_LABEL_GAP = 0.6
TITLE_INDENT = 0.02  # inches from the left of a panel's margin
LABEL_FONT_SIZE = 10.3  # the largest for which those gaps suffice
Box = tuple[float, float, float, float]  # left, top, width and height in points
Size = tuple[float, float]  # width and height in inches


class Margins(NamedTuple):
    """Inches around a panel."""

    left: float
    below: float
    right: float
    above: float


MARGINS = Margins(left=0.75, below=0.5, right=1.85, above=0.36)  # lines are labelled on the right
PANEL: Size = (4.6, 3.2)  # narrow enough to be legible on a phone

# -- figures -------------------------------------------------------------------------------------


class Heading(NamedTuple):
    """The texts above the panels of a figure."""

    title: str
    subtitle: str


class PanelInfo(NamedTuple):
    """What the page needs to show a panel apart from its figure."""

    title: str  # of a figure with only this panel
    keys: list[str]  # what its unusual marks mean
    table: AxisTable  # with only this panel
    compares: bool  # whether it has several values
    coincides: bool  # whether most of its curves are the same


class ReportFigure(Figure):
    """A figure that keeps what the page needs to show its panels separately."""

    def __init__(self, heading: Heading, width: float, body: float) -> None:
        """Create a figure with `body` inches below its heading."""
        super().__init__(figsize=(width, body))
        if not heading.title:
            raise ValueError("a figure needs a title: what it shows")
        self.heading = heading
        self.caption = ""  # on the page, unless its `FigureSpec` has one
        self.has_pairs = False  # whether the two panels of a row belong together
        self.has_small_panels = False  # of which the page puts five in a row
        self.notes = list[str]()  # on the page, besides those of its panels
        self.panel_infos = list[PanelInfo]()  # one for each box, if it shows a table by axis
        self.boxes = dict[Axes, Box]()  # empty if the figure is shown whole
        self.end_labels = list[Artist]()
        self.handles = dict[str, Artist]()  # of the legend, or of the one for `end_labels`
        self._legend_font = FontProperties(size=mpl.rcParams["legend.fontsize"])
        self._title = self.suptitle(heading.title, ha="left", weight="bold", size=12)
        self._subtitle = self.text(0, 0, heading.subtitle, size=9, color=GREY, linespacing=1.25)
        self.top = self._place_heading()  # inches
        super().set_size_inches(width, self.top + body)
        self._place_heading()

    def _place_heading(self) -> float:
        """Wrap the heading to the width of the figure, and return its height in inches."""
        width, height = self.get_size_inches()

        def place(text: Text, top: float, characters_per_inch: float) -> int:
            wrapped = wrap_text(text.get_text(), max(10, int(width * characters_per_inch)))
            position = (TITLE_INDENT / width, 1 - top / height)
            text.set(text=wrapped, position=position, ha="left", va="top", in_layout=False)
            return len(wrapped.splitlines()) if text.get_visible() else 0

        under_title = 0.12 + 0.24 * place(self._title, 0.1, 9.8)
        return under_title + 0.19 * place(self._subtitle, under_title, 14)

    def stack(self, heights: Mapping[Axes, float]) -> None:
        """Put axes of so many inches below one another, each across the whole width."""
        width = self.get_figwidth()
        total = self.top + sum(heights.values())
        super().set_size_inches(width, total)
        top = self._place_heading()
        grid = self.add_gridspec(len(heights), height_ratios=list(heights.values()))
        for place, (axes, height) in enumerate(heights.items()):
            axes.set_subplotspec(grid[place])  # for `rearrange`
            axes.set_position((0, 1 - (top + height) / total, 1, height / total))
            self.boxes[axes] = (0, POINTS * top, POINTS * width, POINTS * height)
            top += height

    def set_size_inches(self, *size: Any, **options: Any) -> None:
        before = tuple(self.get_size_inches())
        super().set_size_inches(*size, **options)
        if tuple(self.get_size_inches()) != before:
            self.rearrange()

    def rearrange(self) -> None:
        """Fit everything into the figure, whatever its size and fonts. This makes drawing slower.

        Labels beside the lines need the room that they were made for, so a legend replaces them.
        """
        width, height = self.get_size_inches()
        top = self._place_heading()
        while self.end_labels:
            self.end_labels.pop().remove()
        for axis in self.boxes:
            axis.set_in_layout(True)
            room = POINTS * (width / min(2, len(self.boxes)) - MARGINS.left)
            for text in axis.get_children():
                if isinstance(text, Text) and text not in axis.texts:  # a title
                    characters = int(room / (0.65 * text.get_fontproperties().get_size()))
                    text.set_text(wrap_text(text.get_text(), max(10, characters)))
                    text.set_x(max(0, text.get_position()[0]))
        self.legends.clear()
        if self.handles:
            columns = fit_legend(list(self.handles), width, self._legend_font.get_size())
            place = (0.02 / width, 1 - (top - 0.02) / height)
            look: Any = {"ncols": columns, "frameon": False, "prop": self._legend_font}
            self.legend(
                handles=self.handles.values(), loc="upper left", bbox_to_anchor=place, **look
            )
            top += (
                1.9 * self._legend_font.get_size() / POINTS * math.ceil(len(self.handles) / columns)
            )
        rect = (0, 0, 1, max(0.2, 1 - top / height))
        self.set_layout_engine("constrained", rect=rect, w_pad=0.08, h_pad=0.08)


def describe_conditions(
    results: Results, *words: str, delta: str | None = None, count: str = "finished"
) -> str:
    """Return the subtitle of a figure: what is drawn, how many trials, and where they ran.

    `count` is the column of `tally_trials` that counts them.
    """
    counts = tally_trials(results.trials, CELL_COLUMNS)[count]
    engines = results.trials.loc[~results.trials["real"], "engine"].unique()
    where = " and ".join(ENGINE_LABELS[engine] for engine in engines)
    trials = f"{format_trial_counts(counts[counts > 0])} each {where}".strip()
    return capitalize(
        " · ".join(filter(None, [*words, delta, trials, name_clocks(results.trials)]))
    )


def make_figure(
    title: str,
    subtitle: str,
    handles: Sequence[Artist],
    panels: int,
    size: Size,
) -> tuple[Figure, list[Axes]]:
    """Create a figure with a heading, a legend, and panels of `size`, two per row."""
    columns = min(panels, 2)
    rows = math.ceil(panels / columns)
    width = max(7.2, columns * size[0])
    labels = [str(handle.get_label()) for handle in handles]
    legend = 0.24 * math.ceil(len(handles) / fit_legend(labels, width))
    figure = ReportFigure(Heading(title, subtitle), width, legend + rows * size[1])
    figure.handles = dict(zip(labels, handles, strict=True))
    figure.rearrange()
    axes = figure.subplots(rows, columns, squeeze=False)
    for unused in axes.flat[panels:]:
        unused.set_visible(False)
    return figure, list(axes.flat[:panels])


# The last two arguments are for figures that differ from the usual grid of curves
def make_panel_figure(  # noqa: PLR0913
    title: str,
    subtitle: str,
    labels: Sequence[str],
    size: Size,
    columns: int = 2,
    margins: Margins = MARGINS,
) -> tuple[Figure, list[Axes]]:
    """Create a figure with a heading and a panel of `size`, with margins, for each label.

    The panels have fixed positions, so no layout engine runs when the figure is drawn.
    """
    columns = min(columns, len(labels))
    rows = math.ceil(len(labels) / columns)
    width = columns * size[0]
    gap = 0.08  # inches below the heading
    figure = ReportFigure(Heading(title, subtitle), width, gap + rows * size[1])
    grid = figure.add_gridspec(rows, columns)
    height = figure.get_figheight()
    across = size[0] - margins.left - margins.right
    down = size[1] - margins.below - margins.above
    axes = []
    for place, label in enumerate(labels):
        row, column = divmod(place, columns)
        left = column * size[0]
        above = figure.top + gap + row * size[1]
        below = height - above - size[1] + margins.below
        rect = ((left + margins.left) / width, below / height, across / width, down / height)
        axis = figure.add_subplot(grid[place], label=label)
        axis.set_position(rect)
        axis.set_title("", loc="left", x=(TITLE_INDENT - margins.left) / across)
        # At fixed places, axis labels line up, and drawing measures no ticks for them
        zoom = max(1.0, mpl.rcParams["font.size"] / LABEL_FONT_SIZE)
        axis.xaxis.set_label_coords(
            0.5, 0, offset_copy(axis.transAxes, figure, y=-X_LABEL_GAP * zoom)
        )
        axis.yaxis.set_label_coords(
            0, 0.5, offset_copy(axis.transAxes, figure, x=-Y_LABEL_GAP * zoom)
        )
        axes.append(axis)
        box = (POINTS * left, POINTS * above, POINTS * size[0], POINTS * size[1])
        figure.boxes[axis] = box
    return figure, axes


def wrap_text(text: str, width: int) -> str:
    """Wrap a text to `width` characters.

    There is no break around an equals sign, or between a number and its unit.
    """
    inseparable = r" = |(?<=\d) (?=m?s\b)"
    joined = re.sub(inseparable, lambda found: found[0].replace(" ", "\xa0"), share_text(text))
    lines = textwrap.wrap(joined, width, break_on_hyphens=False)
    return "\n".join(lines).replace("\xa0", " ")


def fit_legend(labels: Sequence[str], width: float, font_size: float | None = None) -> int:
    """Return how many legend columns fit into `width` inches, filled column by column."""
    font_size = font_size or FontProperties(size=mpl.rcParams["legend.fontsize"]).get_size()
    around = mpl.rcParams["legend.handlelength"] + mpl.rcParams["legend.columnspacing"] + 0.6
    widths = [font_size * (around + 0.6 * len(label)) / POINTS for label in labels]
    fitting = 1
    for columns in range(1, len(labels) + 1):
        taken = sum(max(column) for column in np.array_split(widths, columns))
        if taken <= width:
            fitting = columns
    return fitting


# -- labels --------------------------------------------------------------------------------------


class LineEnd(NamedTuple):
    """The right end of a line, where its label stands."""

    algorithm: str  # an empty string for a lower bound
    text: str
    value: float  # NaN if the line does not exist
    short: str = ""  # its label in a legend, if that differs


def label_line_ends(axis: Axes, ends: Sequence[LineEnd], styles: Mapping[str, Style] = {}) -> None:
    """Label lines at their right ends; `axis` must have its final limits."""
    scale = axis.transData + axis.transAxes.inverted()
    named = [end for end in ends if not np.isnan(end.value)]
    heights = []
    for end in named:
        _, height = scale.transform((1, min(end.value, axis.get_ylim()[1])))
        # A log axis has no position for 0, so that label stands at the bottom
        heights.append(max(0.0, height))
    for end, y in zip(named, _keep_apart(heights, _label_spacing(axis)), strict=True):
        _label_line_end(axis, end, y, styles.get(end.algorithm))


def _label_spacing(axis: Axes) -> float:
    """Return the least distance between labels, as a fraction of the height of the axes."""
    inches = axis.get_window_extent().height / axis.figure.dpi
    return float(LABEL_SPACING * mpl.rcParams["font.size"] / (POINTS * inches))


def _label_line_end(axis: Axes, end: LineEnd, y: float, style: Style | None = None) -> None:
    """Label a line at height `y`, a fraction of the height of the axes."""
    look: Any = {"transform": axis.transAxes, "clip_on": False}
    if end.algorithm:
        colour, marker, _ = style or algorithm_style(end.algorithm)
        look["gid"] = ALGORITHM_GID_PREFIX + end.algorithm
        drawn: list[Artist] = [
            *axis.plot([1.02], [y], marker=marker, color=colour, markersize=4, **look)
        ]
        drawn.append(axis.text(1.055, y, end.text, va="center", color=darken(colour), **look))
        handle = Line2D([], [], color=colour, marker=marker, label=end.short or end.text)
    else:
        drawn = [axis.text(1.03, y, end.text, va="center", color=GREY, **look)]
        handle = Line2D([], [], color=GREY, linestyle="dotted", label=end.text)
    if isinstance(axis.figure, ReportFigure):
        axis.figure.end_labels += drawn
        axis.figure.handles[str(handle.get_label())] = handle


def _keep_apart(heights: Sequence[float], least: float) -> list[float]:
    """Move labels at least `least` apart, keeping all within the top of the panel.

    First each makes room for those below it. Then those pushed out at the top move back down.
    """
    moved = list(heights)
    order = sorted(range(len(heights)), key=lambda place: heights[place])
    free = -np.inf
    for place in order:
        moved[place] = max(moved[place], free)
        free = moved[place] + least
    ceiling = 0.97  # below the title, which may reach beyond the axes
    for place in reversed(order):
        moved[place] = min(moved[place], ceiling)
        ceiling = moved[place] - least
    return moved


# -- axes ----------------------------------------------------------------------------------------


def set_ticks(
    ruler: Axis,
    ticks: Iterable[float],
    words: str | Callable[[float, float], str] = "{x:g}",
) -> None:
    """Put ticks at these places, and none between them."""
    ruler.set_major_locator(FixedLocator(list(ticks)))
    ruler.set_minor_locator(NullLocator())
    ruler.set_major_formatter(words)


def set_value_axis(axis: Axes, which: str, values: "pd.Series[float]") -> None:
    """Set a log axis with plain tick labels, or a linear one if the range is narrow."""
    ruler: Axis = axis.yaxis
    set_scale = axis.set_yscale
    if which == "x":
        ruler = axis.xaxis
        set_scale = axis.set_xscale
    span = 1.0
    top = 1.0
    positive = values[values > 0]
    if not positive.empty:
        span = positive.max() / positive.min()
        top = 1.1 * positive.max()
    if span > 3:
        # Labels on the x axis stand side by side, so fewer of them fit
        max_span = 500 if which == "y" else 12
        steps = (1, 2, 5) if span < max_span else (1,)
        set_scale("log", nonpositive="mask")
        ruler.set_major_locator(LogLocator(subs=steps))
        ruler.set_minor_locator(NullLocator())
    elif which == "y":
        axis.set_ylim(0, top)
    ruler.set_major_formatter(lambda value, _: format_tick(value))


def format_tick(value: float) -> str:
    if value < 1e6:
        return f"{value:,g}"
    return f"{value / 1e6:,g} M"
