"""Lay out the panels of a figure, scale their axes and label their lines."""

import itertools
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
from matplotlib.collections import CircleCollection
from matplotlib.figure import Figure
from matplotlib.ticker import FixedLocator, LogLocator, NullLocator

from bench.report.data.results import Results
from bench.report.narrative.run_metadata import format_delta
from bench.report.plots.drawing.style import algorithm_style
from bench.trace.figure_style_and_save import GREY
from bench.trial.format_names_and_units import format_trial_counts

ALGORITHM_GID_PREFIX = "of:"  # prefix of the SVG id of whatever belongs to an algorithm
POINTS = 72  # per inch
LABEL_SPACING = 1.28  # font sizes
X_LABEL_GAP = 0.28  # inches between a panel and its axis label, like the next
Y_LABEL_GAP = 0.6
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


class ReportFigure(Figure):
    """A figure that keeps what the page needs to show its panels separately."""

    heading: Heading
    boxes: dict[Axes, Box]  # empty if the figure is shown whole


def describe_conditions(
    results: Results, *words: str, delta: str | None = None, count: str = "finished"
) -> str:
    """Return the subtitle of a figure: what is drawn, δ, the trial count and the engine.

    `delta` replaces the δ of the trials. `count` is the column of the summary that counts them.
    """
    counts = results.summary[count]
    trials = format_trial_counts(counts[counts > 0])
    engine = f"engine: {results.engine}"
    if results.simulated:
        engine += " (times of a network, not of a machine)"
    parts = [*words, delta or format_delta(results.finished), f"{trials} each", engine]
    return " · ".join(filter(None, parts))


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
    per_row = _fit_legend(labels, width)
    legend = 0.24 * math.ceil(len(handles) / per_row)
    figure, top = _start_figure(Heading(title, subtitle), width, legend + rows * size[1])
    height = figure.get_figheight()
    below = 1 - (top + legend) / height
    figure.set_layout_engine("constrained", rect=(0, 0, 1, below), w_pad=0.08, h_pad=0.08)
    if handles:
        figure.legend(
            handles=handles,
            loc="upper left",
            bbox_to_anchor=(0.02 / width, 1 - (top - 0.02) / height),
            ncols=per_row,
            frameon=False,
        )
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
    figure, top = _start_figure(Heading(title, subtitle), width, gap + rows * size[1])
    height = figure.get_figheight()
    across = size[0] - margins.left - margins.right
    down = size[1] - margins.below - margins.above
    axes = []
    for place, label in enumerate(labels):
        row, column = divmod(place, columns)
        left = column * size[0]
        above = top + gap + row * size[1]
        below = height - above - size[1] + margins.below
        rect = ((left + margins.left) / width, below / height, across / width, down / height)
        axis = figure.add_axes(rect, label=label)
        # At fixed places, axis labels line up, and drawing measures no ticks for them
        axis.xaxis.set_label_coords(0.5, -X_LABEL_GAP / down)
        axis.yaxis.set_label_coords(-Y_LABEL_GAP / across, 0.5)
        axes.append(axis)
        box = (POINTS * left, POINTS * above, POINTS * size[0], POINTS * size[1])
        figure.boxes[axis] = box
    return figure, axes


def _start_figure(head: Heading, width: float, body: float) -> tuple[ReportFigure, float]:
    """Return a figure with `body` inches below its heading, and the heading's height."""
    if not head.title:
        raise ValueError("a figure needs a title: what it shows")
    title = _wrap(head.title, int(width * 9.8))
    small = _wrap(head.subtitle, int(width * 14))
    under_title = 0.12 + 0.24 * len(title)
    top = under_title + 0.19 * len(small)
    height = top + body
    figure = ReportFigure(figsize=(width, height))
    figure.heading = head
    figure.boxes = {}
    left = 0.1 / width
    figure.text(left, 1 - 0.1 / height, "\n".join(title), va="top", weight="bold", size=12)
    figure.text(
        left,
        1 - under_title / height,
        "\n".join(small),
        va="top",
        size=9,
        color=GREY,
        linespacing=1.25,
    )
    return figure, top


def _wrap(text: str, width: int) -> list[str]:
    """Wrap a text to `width` characters.

    There is no break around an equals sign, or between a number and its unit.
    """
    inseparable = r" = |(?<=\d) (?=ms)|: (?=processes|simulate)"
    joined = re.sub(inseparable, lambda found: found[0].replace(" ", "\xa0"), text)
    lines = textwrap.wrap(joined, width, break_on_hyphens=False)
    return [line.replace("\xa0", " ") for line in lines]


def _fit_legend(labels: Sequence[str], width: float) -> int:
    """Return how many legend columns fit into `width` inches, filled column by column."""
    widths = [0.58 + 0.075 * len(label) for label in labels]
    fitting = 1
    for columns in range(1, len(labels) + 1):
        taken = sum(max(column) for column in np.array_split(widths, columns))
        if taken <= width:
            fitting = columns
    return fitting


def panel_box(axis: Axes) -> Box:
    """Return the box of a panel of `make_panel_figure`, including its margins."""
    assert isinstance(axis.figure, ReportFigure)
    return axis.figure.boxes[axis]


# -- labels --------------------------------------------------------------------------------------


class LineEnd(NamedTuple):
    """The right end of a line, where its label stands."""

    algorithm: str  # an empty string for a lower bound
    text: str
    value: float  # NaN if the line does not exist


def label_line_ends(axis: Axes, ends: Sequence[LineEnd]) -> None:
    """Label lines at their right ends; `axis` must have its final limits."""
    scale = axis.transData + axis.transAxes.inverted()
    named = [end for end in ends if np.isfinite(end.value)]
    heights = []
    for end in named:
        _, height = scale.transform((1, end.value))
        # A log axis has no position for 0, so that label stands at the bottom
        heights.append(max(0.0, height))
    for end, y in zip(named, _keep_apart(heights, _label_spacing(axis)), strict=True):
        _label_line_end(axis, end, y)


def label_in_order(axis: Axes, labels: Mapping[str, str]) -> None:
    """List algorithms beside a panel from the top down, for lines that all end at one height."""
    for place, (name, text) in enumerate(labels.items()):
        y = 0.97 - place * _label_spacing(axis)
        _label_line_end(axis, LineEnd(name, text, math.nan), y)


def _label_spacing(axis: Axes) -> float:
    """Return the least distance between labels, as a fraction of the height of the axes."""
    inches = axis.get_window_extent().height / axis.figure.dpi
    return float(LABEL_SPACING * mpl.rcParams["font.size"] / (POINTS * inches))


def _label_line_end(axis: Axes, end: LineEnd, y: float) -> None:
    """Label a line at height `y`, a fraction of the height of the axes."""
    look: Any = {"transform": axis.transAxes, "clip_on": False}
    if not end.algorithm:
        axis.text(1.03, y, end.text, va="center", color=GREY, **look)
        return
    colour, marker, _ = algorithm_style(end.algorithm)
    look["gid"] = ALGORITHM_GID_PREFIX + end.algorithm
    axis.plot([1.02], [y], marker=marker, color=colour, markersize=5, **look)
    axis.text(1.06, y, end.text, va="center", color="#000000", **look)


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


def add_tooltips(
    axis: Axes,
    x: Iterable[float],
    y: Iterable[float],
    texts: Iterable[str],
    name: str = "",
) -> None:
    """Give points a tooltip; `name` is the algorithm to which they belong, if any."""
    places = []
    words = []
    for across, up, text in zip(x, y, texts, strict=True):
        if np.isfinite(across) and np.isfinite(up):
            places.append((across, up))
            words.append(text)
    if not places:
        return
    circles = CircleCollection(
        [150],
        offsets=places,
        offset_transform=axis.transData,
        urls=words,
        alpha=0,
        zorder=5,
    )
    if name:
        circles.set_gid(ALGORITHM_GID_PREFIX + name)
    circles.set_in_layout(False)
    axis.add_collection(circles, autolim=False)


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


def spaced_ticks(values: Iterable[float]) -> list[float]:
    """Return ticks for a linear axis from 0, without those whose labels would touch."""
    first, *others = sorted(values)
    kept = [first]
    for value in others:
        if value - kept[-1] >= 0.15 * others[-1]:
            kept.append(value)
    return kept


def set_node_axis(axis: Axes, nodes: Sequence[int]) -> None:
    """Set a log axis with ticks at the sizes that ran, as many as fit without touching."""
    least = min(nodes)
    most = max(nodes)
    span = math.log(most / least) or 3.0
    ticks: list[int] = []
    for n in sorted(nodes, reverse=True):
        if not ticks or math.log(ticks[-1] / n) > 0.06 * span:
            ticks.append(n)
    margin = 0.05 * span if len(nodes) > 1 else 0.5
    left = least * math.exp(-margin)
    right = most * math.exp(margin)
    axis.set(xscale="log", xlim=(left, right), xlabel="nodes n")
    set_ticks(axis.xaxis, ticks)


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
    ruler.set_major_formatter(lambda value, _: _format_tick(value))


def _format_tick(value: float) -> str:
    if value < 1e6:
        return f"{value:,g}"
    return f"{value / 1e6:,g} M"


def min_log_gap(nodes: Sequence[int]) -> float:
    """Return the smallest distance between two sizes on a log axis."""
    steps = itertools.pairwise(sorted(nodes))
    distances = [math.log(after / before) for before, after in steps]
    return min(distances, default=1.0)
