"""Draw the space-time diagram of an execution (L. Lamport, CACM 21(7), 1978).

Each node has a lane, and each message is an arrow. The content comes from `DiagramData`.
"""

import math
from collections.abc import Iterable, Sequence
from typing import Any, NamedTuple

import matplotlib as mpl
import numpy as np
from matplotlib.artist import Artist
from matplotlib.axes import Axes
from matplotlib.collections import LineCollection, PolyCollection
from matplotlib.figure import Figure
from matplotlib.lines import Line2D
from matplotlib.patches import Patch, Rectangle
from matplotlib.patheffects import withStroke

from algorithms.model import Position
from bench.plotting.figure_style_and_save import FIGURE_STYLE, GREY
from bench.trace.diagram_layout import (
    MARK_TEXTS,
    Arrow,
    DiagramData,
    Mark,
    clamp,
    make_diagram_data,
)
from bench.trace.spans import Span
from bench.trial.events import Log


class MarkStyle(NamedTuple):
    """How a kind of mark is drawn."""

    marker: str
    size: float  # points
    colour: str
    edge: str
    meaning: str  # in the legend


KIND_COLOURS = ("#0072B2", "#D55E00", "#009E73", "#CC79A7", "#E69F00", "#56B4E9", "#000000")
INK = "#222222"
CRASH_COLOUR = "#B00020"
MARK_STYLES = {  # by keys of `MARK_TEXTS`
    "wrong": MarkStyle("o", 21, "none", CRASH_COLOUR, "safety violation"),
    "crash": MarkStyle("X", 11, CRASH_COLOUR, "none", "crash"),
    "recover": MarkStyle("^", 9, "#117733", "none", "recovers"),
    "leads": MarkStyle("*", 14, "#FFC20A", INK, "elects itself"),
    "elect": MarkStyle("*", 9, INK, "none", "follows a leader"),
    "suspect": MarkStyle("D", 6, "#AA4499", "none", "suspects"),
    "trust": MarkStyle("D", 6, "#FFFFFF", "#AA4499", "trusts again"),
    "timer": MarkStyle("s", 6, INK, "none", "timer"),
    "start": MarkStyle("o", 7, INK, "none", "starts"),
    "receive": MarkStyle("o", 3.5, INK, "none", ""),
}
PROMINENT_MARKS = ("wrong", "crash", "recover", "leads")  # never drawn too small to be seen
PATH_STYLE: dict[str, Any] = {"color": INK, "linewidth": 4, "alpha": 0.55}
LEADER_COLOUR = "#FFE08A"
PAUSED_COLOUR = "#999999"
BAND_COLOURS = {"set-up": "#F0F0F0", "cut": "#F6D9D5"}
# In lanes narrower than this (inches), only prominent marks get labels, and names are smaller
NARROW_LANE = 0.3


class DiagramLayout(NamedTuple):
    """The dimensions of a diagram within its figure, in inches."""

    lane: float  # from one lane to the next
    left: float  # room for the names of the lanes
    across: float  # room for the time axis
    head: float
    down: float  # room for all lanes
    foot: float
    legend_rows: int
    end: float  # of the time axis, in its unit
    inch: "np.ndarray"  # inches per unit of time, and per lane
    fine: float  # relative line width of arrows: 1, or less if they are crowded
    scale: float  # relative size of marks: 1, or less if lanes or arrows are crowded

    @property
    def width(self) -> float:
        return self.left + self.across + 0.3

    @property
    def height(self) -> float:
        return self.head + self.down + self.foot


def plot_space_time(log: Log) -> Figure:
    """Draw the space-time diagram of a trial from its event log."""
    return draw_space_time(make_diagram_data(log))


@mpl.rc_context(FIGURE_STYLE)
def draw_space_time(diagram: DiagramData) -> Figure:
    """Draw a space-time diagram, time from left to right."""
    handles = _list_handles(diagram)
    layout = _lay_out(diagram, [str(handle.get_label()) for handle in handles])
    width = layout.width
    height = layout.height
    figure = Figure(figsize=(width, height))
    corner = (layout.left / width, layout.foot / height)
    extent = (layout.across / width, layout.down / height)
    axis = figure.add_axes((*corner, *extent))
    axis.set(
        xlim=(0, layout.end),
        ylim=(len(diagram.lanes) - 0.4, -0.8),
        xlabel=diagram.unit,
    )

    _draw_bands(axis, diagram, layout)
    _draw_lanes(axis, diagram, layout)
    _draw_spans(axis, diagram.spans, layout.end)
    _draw_arrows(axis, diagram, layout)
    for line in diagram.path:  # behind the arrows
        axis.plot(*zip(*line, strict=True), **PATH_STYLE, zorder=1.9)
    _draw_marks(axis, diagram.marks, layout)
    _draw_labels(axis, diagram.marks, layout)
    _draw_notes(axis, diagram.notes, layout)
    if diagram.failure:
        _draw_failure(axis, *diagram.failure, layout)
    _set_axes(axis, diagram, layout)

    figure.legend(
        handles=handles,
        loc="lower left",
        bbox_to_anchor=(0.02 / width, 0),
        ncols=math.ceil(len(handles) / layout.legend_rows),
        frameon=False,
        fontsize=8,
        borderaxespad=0.2,
        columnspacing=1.2,
    )
    left = 0.1 / width
    figure.text(left, 1 - 0.12 / height, diagram.title, va="top", weight="bold", size=11)
    figure.text(left, 1 - 0.36 / height, diagram.subtitle, va="top", color=GREY)
    return figure


def _lay_out(diagram: DiagramData, labels: Sequence[str]) -> DiagramLayout:
    """Compute the dimensions of a diagram whose legend has these labels."""
    count = len(diagram.lanes)
    end = _axis_end(diagram)
    lane = clamp(9 / count, 0.15, 0.62)

    unit = 0.62 if diagram.unit == "step" else 0.3  # inches
    widest = 14 + 0.35 * max(0, count - 16)
    title = 0.095 * len(diagram.title) - 1  # it also has the room of the names and the margin
    across = clamp(max(unit * end, title), 6.4, widest)
    names = 0.075 * max(map(len, diagram.lanes))
    if lane <= NARROW_LANE:
        names *= 0.8  # they are written smaller
    left = 0.25 + names

    # The more arrows per inch, the thinner they are drawn
    crowd = len(diagram.arrows) / across
    fine = clamp(12 / crowd, 0.2, 1.0) if crowd else 1.0
    scale = clamp(lane / 0.55, 0.3, 1.0) * (0.6 + 0.4 * fine)

    legend = sum(0.55 + 0.07 * len(label) for label in labels)
    rows = max(1, math.ceil(legend / (across + left)))
    head = 0.4
    if diagram.subtitle:
        head += 0.18
    if diagram.failure:  # it stands above the row of the notes
        head += 0.45
    elif diagram.notes:
        head += 0.2
    down = lane * (count + 0.2)
    return DiagramLayout(
        lane=lane,
        left=left,
        across=across,
        head=head,
        down=down,
        foot=0.62 + 0.2 * rows,
        legend_rows=rows,
        end=end,
        inch=np.array([across / end, down / (count + 0.4)]),
        fine=fine,
        scale=scale,
    )


def _axis_end(diagram: DiagramData) -> float:
    """Return the end of the time axis: one unit after the last item shown."""
    times = [mark.time for mark in diagram.marks]
    times += [arrow.sent for arrow in diagram.arrows]
    times += [arrow.arrived for arrow in diagram.arrows if arrow.arrived is not None]
    times += [time for time, _ in diagram.notes]
    times += [span.end - 1 for span in diagram.spans]
    times += [time for time, _ in diagram.ticks]
    if diagram.failure:
        times.append(diagram.failure[0])
    return max(times, default=1) + 1


def _set_axes(axis: Axes, diagram: DiagramData, layout: DiagramLayout) -> None:
    """Label the lanes and the time axis."""
    lanes = diagram.lanes
    size = 9 if layout.lane > NARROW_LANE else 6.5
    axis.set_yticks(range(len(lanes)), lanes, size=size)
    times = [time for time, _ in diagram.ticks]
    labels = [label for _, label in diagram.ticks]
    axis.set_xticks(times, labels)
    axis.grid(False)
    axis.spines["left"].set_visible(False)
    axis.tick_params(axis="y", left=False)


# -- the legend ----------------------------------------------------------------------------------


def _list_handles(diagram: DiagramData) -> list[Artist]:
    """Return legend handles for the items that the diagram contains."""
    handles: list[Artist] = [
        Line2D([], [], color=colour, label=kind) for kind, colour in _choose_colours(diagram)
    ]
    if any(arrow.arrived is None for arrow in diagram.arrows):
        handles.append(Line2D([], [], color=GREY, linestyle=":", label="not arrived"))
    if diagram.path:
        handles.append(Line2D([], [], **PATH_STYLE, label="critical path"))
    used = {mark.kind for mark in diagram.marks}
    for kind, style in MARK_STYLES.items():
        if kind in used and style.meaning:
            handle = Line2D([], [], linestyle="", marker=style.marker, label=style.meaning)
            handle.set_markersize(min(style.size, 9))
            handle.set_markerfacecolor(style.colour)
            handle.set_markeredgecolor(style.edge)
            handles.append(handle)
    lasting = {span.kind for span in diagram.spans}
    if "leads" in lasting:
        handles.append(Patch(color=LEADER_COLOUR, label="considers itself leader"))
    if "paused" in lasting:
        handles.append(
            Patch(facecolor="#FFFFFF", edgecolor=PAUSED_COLOUR, hatch="////", label="paused")
        )
    return handles


def _choose_colours(diagram: DiagramData) -> list[tuple[str, str]]:
    """Return each message kind that was sent with its colour, the same in every diagram."""
    sent = dict.fromkeys(arrow.kind for arrow in diagram.arrows)
    order = dict.fromkeys([*diagram.kinds, *sent])
    return [
        (kind, KIND_COLOURS[place % len(KIND_COLOURS)])
        for place, kind in enumerate(order)
        if kind in sent
    ]


# -- intervals -----------------------------------------------------------------------------------


def _draw_bands(axis: Axes, diagram: DiagramData, layout: DiagramLayout) -> None:
    """Shade the set-up and the partitions, and label the idle periods."""
    foot = len(diagram.lanes) - 0.45
    inch = layout.inch[0]
    free = 0.0  # from here on there is room for text
    for band in diagram.bands:
        if band.kind != "silence":
            end = min(band.end, layout.end)
            colour = BAND_COLOURS[band.kind]
            axis.axvspan(band.begin, end, color=colour, linewidth=0, zorder=0)
        middle = (band.begin + band.end) / 2
        half = 0.03 * len(band.text) / inch
        if band.text and middle - half >= free:
            axis.text(
                middle,
                foot,
                band.text,
                size=7,
                color="#777777",
                ha="center",
                va="bottom",
                zorder=5,
            )
            free = middle + half


def _draw_lanes(axis: Axes, diagram: DiagramData, layout: DiagramLayout) -> None:
    """Draw a line for each node, with gaps while it was down."""
    alive = []
    for position in range(len(diagram.lanes)):
        down = sorted(
            (span.begin, span.end)
            for span in diagram.spans
            if span.position == position and span.kind == "down"
        )
        begin = 0.0
        for fell, rose in down:
            alive.append([(begin, position), (fell, position)])
            begin = rose
        alive.append([(begin, position), (layout.end, position)])
    width = 0.4 + 0.8 * layout.scale
    axis.add_collection(LineCollection(alive, colors="#888888", linewidths=width, zorder=1))


def _draw_spans(axis: Axes, spans: Iterable[Span], end: float) -> None:
    """Draw the leadership intervals, and the pauses on top of them."""

    def draw(kind: str, thick: float, **look: Any) -> None:
        for span in spans:
            if span.kind == kind:
                corner = (span.begin, span.position - thick / 2)
                length = min(span.end, end) - span.begin
                axis.add_patch(Rectangle(corner, length, thick, zorder=1.5, **look))

    draw("leads", 0.42, facecolor=LEADER_COLOUR, edgecolor="none")
    draw("paused", 0.3, facecolor="#FFFFFF", edgecolor=PAUSED_COLOUR, hatch="////", linewidth=0.5)


# -- messages ------------------------------------------------------------------------------------


def _draw_arrows(axis: Axes, diagram: DiagramData, layout: DiagramLayout) -> None:
    """Draw all messages.

    Each kind is one collection of lines and one of arrowheads, so that thousands take no longer
    than a few.
    """
    for kind, colour in _choose_colours(diagram):
        mine = [arrow for arrow in diagram.arrows if arrow.kind == kind]
        look: Any = {
            "colors": colour,
            "linewidths": 0.15 + 1.15 * layout.fine,
            "alpha": 0.35 + 0.65 * layout.fine,
            "zorder": 2,
        }
        lost = [_stub_line(arrow) for arrow in mine if arrow.arrived is None]
        axis.add_collection(LineCollection(lost, linestyles=":", **look))
        if len(lost) < len(mine):
            lines, heads = _shape_arrows(mine, layout)
            axis.add_collection(LineCollection(lines, **look))
            axis.add_collection(PolyCollection(heads, facecolors=colour, linewidths=0, zorder=3))


def _stub_line(arrow: Arrow) -> list[tuple[float, float]]:
    """Return the line of an undelivered message, which ends near its source."""
    lanes = clamp(arrow.target - arrow.source, -2, 2)
    begin = (arrow.sent, arrow.source)
    end = (arrow.sent + 0.8, arrow.source + 0.45 * lanes)
    return [begin, end]


def _shape_arrows(arrows: Iterable[Arrow], layout: DiagramLayout) -> tuple[Any, Any]:
    """Return the lines and the arrowheads of delivered messages, as arrays of points.

    Arrowheads have the same shape in every direction, so they are computed in inches: multiplying a
    vector in data coordinates by `inch` converts it.
    """
    inch = layout.inch
    ends = [
        (arrow.sent, arrow.source, arrow.arrived, arrow.target)
        for arrow in arrows
        if arrow.arrived is not None
    ]
    points = np.array(ends, float)
    tail = points[:, :2]
    tip = points[:, 2:]
    way = (tip - tail) * inch
    length = np.hypot(way[:, 0], way[:, 1])
    way /= np.maximum(length, 1e-9)[:, None]  # now each is one inch long
    across = way[:, ::-1] * (-1, 1)

    size = max(0.05, 0.11 * layout.scale) * (0.5 + 0.5 * layout.fine)  # inches
    tip = tip - way * 0.03 * layout.scale / inch  # the mark of the event remains visible
    base = tip - way * size / inch
    side = across * size * 0.33 / inch
    lines = np.stack([tail, base], 1)
    heads = np.stack([tip, base + side, base - side], 1)
    return lines, heads


# -- marks and texts -----------------------------------------------------------------------------


def _draw_marks(axis: Axes, marks: Sequence[Mark], layout: DiagramLayout) -> None:
    """Mark the events at each node, with the most important on top."""
    for kind, style in reversed(MARK_STYLES.items()):
        if kind == "receive" and layout.fine < 0.5:
            continue
        found = [mark for mark in marks if mark.kind == kind]
        if not found:
            continue
        scale = layout.scale
        if kind in PROMINENT_MARKS:
            scale = max(scale, 0.8)
        axis.scatter(
            [mark.time for mark in found],
            [mark.position for mark in found],
            (style.size * scale) ** 2,
            style.colour,
            marker=style.marker,
            edgecolors=style.edge,
            linewidths=1.8 if kind == "wrong" else 0.8 * layout.scale,
            zorder=4,
        )


def _draw_labels(axis: Axes, marks: Iterable[Mark], layout: DiagramLayout) -> None:
    """Label as many marks as fit without overlap, faults first."""
    taken: dict[Position, list[tuple[float, float]]] = {}
    order = list(MARK_TEXTS)
    halo = [withStroke(linewidth=2, foreground="#FFFFFFC0")]
    for mark in sorted(marks, key=lambda mark: (order.index(mark.kind), mark.time)):
        if not mark.text:
            continue
        if layout.lane < NARROW_LANE and mark.kind not in PROMINENT_MARKS:
            continue
        half = (0.03 + 0.028 * len(mark.text)) / layout.inch[0]
        left = max(0, mark.time - half)
        right = max(2 * half, mark.time + half)
        others = taken.setdefault(mark.position, [])
        if any(begin < right and left < end for begin, end in others):
            continue
        others.append((left, right))
        colour = CRASH_COLOUR if mark.kind == "crash" else INK
        axis.text(
            (left + right) / 2,
            mark.position - 0.1 / layout.inch[1],
            mark.text,
            size=7,
            color=colour,
            ha="center",
            va="bottom",
            path_effects=halo,
            zorder=5,
        )


def _draw_notes(axis: Axes, notes: Iterable[tuple[float, str]], layout: DiagramLayout) -> None:
    """Draw as many notes above the lanes as fit without overlap."""
    free = 0.0  # from here on there is room for text
    dotted = (0, (2, 3))
    for time, text in sorted(notes):
        axis.axvline(time, color="#BBBBBB", linewidth=0.7, linestyle=dotted, zorder=0.5)
        if time >= free:
            axis.annotate(
                text,
                (time, 1),
                xycoords=("data", "axes fraction"),
                xytext=(0, 3),
                textcoords="offset points",
                size=7,
                color=GREY,
                ha="left",
                va="bottom",
            )
            free = time + (0.1 + 0.06 * len(text)) / layout.inch[0]


def _draw_failure(axis: Axes, time: float, text: str, layout: DiagramLayout) -> None:
    """Draw a line through all lanes at a failure, with its words on top and inside the figure."""
    top = 1 + 0.22 / layout.down
    axis.axvline(time, ymax=top, color=CRASH_COLOUR, linewidth=1.2, clip_on=False, zorder=1.8)
    half = min(0.036 * len(text) / layout.across, 0.5)  # as a fraction of the time axis
    axis.text(
        clamp(time / layout.end, half, 1 - half),
        top,
        text,
        transform=axis.transAxes,
        size=8.5,
        weight="bold",
        color=CRASH_COLOUR,
        ha="center",
        va="bottom",
    )
