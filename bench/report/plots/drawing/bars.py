"""Draw panels with a stacked bar for each algorithm, below a line that names its blocks."""

import math
from collections.abc import Sequence
from functools import cache
from typing import Any, NamedTuple

import matplotlib as mpl
from matplotlib.artist import Artist
from matplotlib.axes import Axes
from matplotlib.figure import Figure
from matplotlib.patches import Rectangle
from matplotlib.transforms import offset_copy

from bench.plotting.figure_style_and_save import GREY
from bench.report.plots.drawing.layout import POINTS, Heading, make_panel_figure
from bench.report.plots.drawing.page_figure import (
    CHARACTER,
    MARGINS,
    PHONE_WIDTH,
    enlarge_fonts,
    fit_panels,
    measure_labels,
)
from bench.report.plots.drawing.style import ON_OUTCOME

SIDE = 0.12  # inches, like the next four: the margin on the left of a panel
LINE_HEIGHT = 0.18
BAR_HEIGHT = 0.16
ROW_GAP = 0.08
LEGEND_ROW = 0.22
LEGEND_COLUMNS = 4
SPACE = 0.055  # inches
NO_BREAK = "\xa0"
BOLD_WIDTH = 1.16  # of bold letters, relative to others
MAX_LEFT = 2  # times the part right of zero; a bar that begins further left is clipped
MAX_LINES = 4  # of the words above a bar


class Block(NamedTuple):
    """A piece of a bar."""

    length: float
    colour: str
    tooltip: str
    text: str = ""  # written inside, if it fits


class Bar(NamedTuple):
    """The row of an algorithm."""

    label: str
    words: str  # a line may break at a space, but not at `NO_BREAK`
    blocks: Sequence[Block] = ()
    start: float = 0.0

    @property
    def end(self) -> float:
        return self.start + sum(block.length for block in self.blocks)

    @property
    def indent(self) -> float:
        """Return the inches that its label takes before the words."""
        return BOLD_WIDTH * _measure_text(self.label) + CHARACTER

    def wrap_words(self) -> list[str]:
        """Return the lines of its words; the first follows the label."""
        lines = [list[str]()]
        taken = self.indent
        for word in self.words.split(" "):
            width = _measure_text(word) + SPACE
            if taken + width > PHONE_WIDTH - SIDE:
                lines.append([])
                taken = 0
            lines[-1].append(word.replace(NO_BREAK, " "))
            taken += width
        if len(lines) > MAX_LINES:
            lines[MAX_LINES - 1 :] = [["…", *lines[-1][1:]]]
        return [" ".join(line) for line in lines]


@cache
def _measure_text(text: str) -> float:
    """Return the width in inches of a text in the font of the labels."""
    return measure_labels([text]) - MARGINS.right


class BarPanel(NamedTuple):
    """The bars under one fault."""

    title: str
    unit: str  # the label of its axis
    bars: Sequence[Bar]
    legend: Sequence[Artist]


def plot_bars(heading: Heading, panels: Sequence[BarPanel]) -> Figure:
    """Draw the panels two in a row."""
    height = max(sum(map(_measure_row, panel.bars)) for panel in panels)
    legend_rows = max(math.ceil(len(panel.legend) / LEGEND_COLUMNS) for panel in panels)
    margins = MARGINS._replace(left=SIDE, below=MARGINS.below + LEGEND_ROW * legend_rows)
    size, margins, titles = fit_panels([panel.title for panel in panels], margins, height)
    with mpl.rc_context(enlarge_fonts()):
        figure, boxes = make_panel_figure(*heading, titles, size, 2, margins)
        for axes, title, panel in zip(boxes, titles, panels, strict=True):
            axes.set_title(title)
            _draw_panel(axes, panel, height)
    return figure


def _measure_row(bar: Bar) -> float:
    """Return the inches of a bar with its words."""
    return LINE_HEIGHT * len(bar.wrap_words()) + BAR_HEIGHT + ROW_GAP


def _draw_panel(axes: Axes, panel: BarPanel, height: float) -> None:
    """Draw the bars from the top down; the vertical axis has inches."""
    right = max(bar.end for bar in panel.bars) or 1.0
    left = max(min(0, *(bar.start for bar in panel.bars)), -MAX_LEFT * right)
    axes.set(xlim=(left, right), ylim=(height, 0), xlabel=panel.unit, yticks=[])
    axes.locator_params(axis="x", nbins=7, steps=[1, 2, 5, 10])
    axes.xaxis.set_major_formatter(lambda value, _: f"{value:,g}".replace("-", "−"))
    axes.grid(visible=False)
    axes.xaxis.set_visible(any(bar.blocks for bar in panel.bars))
    axes.spines["left"].set_visible(False)
    spare = (height - sum(map(_measure_row, panel.bars))) / len(panel.bars)
    top = 0.0
    for bar in panel.bars:
        _draw_words(axes, bar, top)
        top += _measure_row(bar)
        _draw_blocks(axes, bar, top - ROW_GAP - BAR_HEIGHT)
        top += spare
    if panel.legend:  # below the panel, which a phone shows alone
        below = offset_copy(axes.transAxes, axes.get_figure(root=True), y=-MARGINS.below)
        place: Any = {"loc": "upper left", "bbox_to_anchor": (0, 0), "bbox_transform": below}
        tight: Any = {"borderpad": 0, "borderaxespad": 0.2, "handlelength": 1.2, "columnspacing": 1}
        axes.legend(handles=panel.legend, ncols=LEGEND_COLUMNS, frameon=False, **place, **tight)


def _draw_words(axes: Axes, bar: Bar, top: float) -> None:
    figure = axes.get_figure(root=True)
    at_left = axes.get_yaxis_transform()
    baseline = top + 0.72 * LINE_HEIGHT
    axes.text(0, baseline, bar.label, weight="bold", transform=at_left)
    for number, line in enumerate(bar.wrap_words()):
        place = at_left if number else offset_copy(at_left, figure, x=bar.indent)
        y = baseline + number * LINE_HEIGHT
        axes.text(0, y, line, color=GREY, transform=place)


def _draw_blocks(axes: Axes, bar: Bar, top: float) -> None:
    first, last = axes.get_xlim()
    inches = axes.bbox.width / axes.figure.dpi / (last - first)  # of one unit
    inside: Any = {"va": "center_baseline", "color": ON_OUTCOME}
    middle = top + BAR_HEIGHT / 2
    left = bar.start
    for block in bar.blocks:
        # The rim sets blocks apart, but must not hide a thin one
        rim = min(1.0, POINTS * block.length * inches / 4)
        look: Any = {"facecolor": block.colour, "edgecolor": "white", "linewidth": rim}
        axes.add_artist(Rectangle((left, top), block.length, BAR_HEIGHT, url=block.tooltip, **look))
        if block.text and block.length * inches > CHARACTER * len(block.text):
            axes.text(left + block.length / 2, middle, block.text, ha="center", **inside)
        left += block.length
    if bar.start < first:
        axes.text((first + min(0, bar.end)) / 2, middle, "← begins earlier", ha="center", **inside)
