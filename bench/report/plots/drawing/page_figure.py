"""Lay out a table by axis as a figure of the report, whose lines are labelled at their ends."""

import math
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Any, NamedTuple

import matplotlib as mpl
from matplotlib.axes import Axes
from matplotlib.figure import Figure

from bench.report.plots.drawing.layout import (
    ALGORITHM_GID_PREFIX,
    LineEnd,
    Margins,
    ReportFigure,
    Size,
    label_line_ends,
    make_panel_figure,
    wrap_text,
)
from bench.report.plots.drawing.panel import (
    CROSS,
    HOLLOW,
    Look,
    draw_panel,
    is_crossed,
    list_extents,
    list_failure_handles,
    list_rows,
)
from bench.report.plots.drawing.style import distinct_styles
from bench.report.table.by_axis import AxisTable, Curve, Panel
from bench.report.table.captions import format_caption, format_title
from bench.report.table.estimators import FRACTIONS, Statistic, estimate
from bench.trace.figure_style_and_save import FIGURE_STYLE, GREY

# Two panels fill a page, and on a phone one still has letters of 10 px
FONT_SIZE = 10.3
DATA_SIZE = (2.7, 3.3)  # inches, like the next five
MARGINS = Margins(left=0.77, below=0.5, right=0.22, above=0.3)  # without the labels of lines
MIN_WIDTH = 4.9
CHARACTER = 0.083
LINE_HEIGHT = 0.19
ROW_HEIGHT = 0.3  # of a dot plot
MAX_LINES = 8  # of a panel; more are split by topology
MAX_PANELS = 24
CAPTION = (
    "Whiskers are 95% intervals. A value with a mark, or on a dotted line, cannot be compared with "
    "the others; a dashed line lies on another, or does not depend on the axis."
)
MARKS = {HOLLOW: "Hollow marker", CROSS: "×"}
OLDER_RUN = {"alpha": 0.3, "linewidth": 5, "marker": "o", "markersize": 9, "markeredgewidth": 0}
THEOREM = {"linestyle": "none", "marker": "_", "markersize": 16, "markeredgewidth": 1.2}


class Guide(NamedTuple):
    """A line behind the curves, such as a bound."""

    name: str  # of its curve; an empty string if it has none, but a label
    x: Sequence[Any]
    values: Sequence[float]
    style: dict[str, Any]
    label: str = ""


def label_with_value(panel: Panel, curve: Curve) -> str:
    """Label a line with its algorithm and its last value."""
    last = curve.points[-1]
    if is_crossed(last):
        return f"{curve.label} fails"
    cells = [point.cell for point in curve.points if point.cell.has_value] or [last.cell]
    unit = "%" if panel.measure in FRACTIONS else ""
    return f"{curve.label} {cells[-1].text}{unit}"


def plot_table(
    table: AxisTable,
    title: str = "",
    subtitle: str = "",
    label: Callable[[Panel, Curve], str] = label_with_value,
    guides: Callable[[Panel], Iterable[Guide]] | None = None,
) -> Figure:
    """Draw the panels of a table, two in a row. Those of one measure share their scale."""
    panels = [part for panel in table.panels for part in _split_by_topology(table, panel)]
    notes = [subtitle or format_caption(table)]
    if len(panels) > MAX_PANELS:
        notes.append(f"Shown: {MAX_PANELS} of {len(panels)} panels; report --where selects others.")
        panels = panels[:MAX_PANELS]
    failures = list_failure_handles(panels)
    notes += [f"{MARKS[str(mark.get_label())]}: {mark.get_label()}." for mark in failures]
    behind = [[*_list_older(table, panel), *(guides(panel) if guides else ())] for panel in panels]
    if not guides and table.statistic is Statistic.MEAN:
        theorems = [[*_list_theorems(panel)] for panel in panels]
        behind = [own + more for own, more in zip(behind, theorems, strict=True)]
        if any(theorems):
            notes.append("A short bar marks the theorem's value.")

    extents = defaultdict[str, list[float]](list)
    ends = []
    for panel, own in zip(panels, behind, strict=True):
        extents[panel.measure.name] += list_extents(panel)
        extents[panel.measure.name] += [value for guide in own for value in guide.values]
        ends.append(_list_ends(panel, own, label))

    look = Look(distinct_styles(table.names), is_on_page=True)
    size, margins, titles = _measure(panels, ends)
    with mpl.rc_context(_enlarge_fonts()):
        shown = [panel.sections[0].setup.name for panel in panels]
        heading = (title or format_title(table), " ".join(notes))
        figure, boxes = make_panel_figure(*heading, shown, size, 2, margins)
        for axes, panel, own, labels, text in zip(boxes, panels, behind, ends, titles, strict=True):
            draw_panel(axes, panel, look, extents[panel.measure.name])
            _draw_guides(axes, panel, own, look)
            axes.set_title(text)
            label_line_ends(axes, labels, look.styles)
    assert isinstance(figure, ReportFigure)
    figure.compares = any(len(panel.points) > 1 for panel in panels)
    return figure


def _enlarge_fonts() -> Any:
    """Return the font sizes of these figures, unless a user has chosen others."""
    names: Any = ("font.size", "axes.titlesize")
    return {name: FONT_SIZE for name in names if mpl.rcParams[name] == FIGURE_STYLE[name]}


def _split_by_topology(table: AxisTable, panel: Panel) -> list[Panel]:
    if len(panel.curves) <= MAX_LINES or not panel.has_lines:
        return [panel]
    topologies = table.results.trials.groupby("algorithm")["topology"].first()
    groups = defaultdict[str, list[Curve]](list)
    for curve in panel.curves:
        algorithm, _, _ = curve.points[0].key
        groups[topologies[algorithm]].append(curve)
    # The rarest topologies share a panel, as long as they fit
    rarest = sorted(groups, key=lambda topology: len(groups[topology]))
    while sum(len(groups[topology]) for topology in rarest) > MAX_LINES:
        rarest.pop()
    if len(rarest) > 1:
        groups["other topologies"] = [curve for name in rarest for curve in groups.pop(name)]
    parts = [
        panel._replace(words=(*panel.words, topology), curves=curves)
        for topology, curves in groups.items()
    ]
    return parts if len(parts) > 1 and all(part.has_lines for part in parts) else [panel]


def _list_ends(
    panel: Panel, guides: Sequence[Guide], label: Callable[[Panel, Curve], str]
) -> list[LineEnd]:
    if not panel.has_lines:
        return []
    ends = [LineEnd("", guide.label, guide.values[-1]) for guide in guides if guide.label]
    for curve in panel.curves:
        values = [point.cell.value for point in curve.points if point.cell.has_value] or [0.0]
        height = math.inf if is_crossed(curve.points[-1]) else values[-1] * panel.measure.scale
        ends.append(LineEnd(curve.name, label(panel, curve), height, curve.label))
    return ends


def _measure(
    panels: Sequence[Panel], ends: Sequence[Sequence[LineEnd]]
) -> tuple[Size, Margins, list[str]]:
    """Return the size and the margins that suit all panels, and their wrapped titles."""
    left, right, height = MARGINS.left, MARGINS.right, 2 * ROW_HEIGHT
    for panel, own in zip(panels, ends, strict=True):
        if panel.has_lines:
            right = max(right, MARGINS.right + CHARACTER * max(len(end.text) for end in own))
            height = max(height, DATA_SIZE[1], LINE_HEIGHT * len(own))
        else:
            rows = [label for label, _, _ in list_rows(panel)]
            left = max(left, MARGINS.right + CHARACTER * max(map(len, rows)))
            height = max(height, ROW_HEIGHT * len(rows))
    width = max(MIN_WIDTH, left + DATA_SIZE[0] + right)
    room = int((width - left) / CHARACTER)
    titles = [wrap_text(panel.title, room) for panel in panels]
    above = MARGINS.above + LINE_HEIGHT * max(title.count("\n") for title in titles)
    margins = Margins(left, MARGINS.below, right, above)
    return (width, margins.below + height + above), margins, titles


# -- guides --------------------------------------------------------------------------------------


def _list_older(table: AxisTable, panel: Panel) -> Iterator[Guide]:
    """Yield the values of the baseline run, if there is one."""
    if table.results.before is None or not panel.is_measured:
        return
    older = estimate(table.results.before, panel.measure, table.statistic)
    for curve in panel.curves:
        points = [point for point in curve.points if point.key in older and point.x is not None]
        values = [older[point.key][0] * panel.measure.scale for point in points]
        yield Guide(curve.name, [point.x for point in points], values, OLDER_RUN)


def _list_theorems(panel: Panel) -> Iterator[Guide]:
    for curve in panel.curves:
        points = [point for point in curve.points if not math.isnan(point.theorem)]
        if points and not curve.is_level:
            values = [point.theorem for point in points]
            yield Guide(curve.name, [point.x for point in points], values, THEOREM)


def _draw_guides(axes: Axes, panel: Panel, guides: Iterable[Guide], look: Look) -> None:
    rows = {(curve.name, point.x): row for row, (_, curve, point) in enumerate(list_rows(panel))}
    for name, x, values, style, _ in guides:
        ink: Any = {"color": GREY, "zorder": 1, **style}
        if name:
            ink |= {"color": look.styles[name].colour, "gid": ALGORITHM_GID_PREFIX + name}
        if panel.has_lines:
            axes.plot(x, values, **ink)
        else:
            ink |= {"linestyle": "none", "marker": "o" if style is OLDER_RUN else "|"}
            axes.plot(values, [rows[name, value] for value in x], **ink)
