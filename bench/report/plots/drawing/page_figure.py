"""Lay out a table by axis as a figure of the report, whose lines are labelled at their ends."""

import math
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Any, NamedTuple

import matplotlib as mpl
from matplotlib.axes import Axes
from matplotlib.font_manager import FontProperties
from matplotlib.textpath import text_to_path

from bench._support.text_files import escape_controls
from bench.plotting.figure_style_and_save import FIGURE_STYLE, GREY
from bench.report.data.grouping import own_topologies
from bench.report.data.measures import IDLE_MESSAGES, LATENCY
from bench.report.data.statistic import MEAN
from bench.report.narrative.run_metadata import format_heartbeats
from bench.report.plots.drawing.layout import (
    ALGORITHM_GID_PREFIX,
    POINTS,
    Heading,
    LineEnd,
    Margins,
    PanelInfo,
    ReportFigure,
    Size,
    label_line_ends,
    make_panel_figure,
    wrap_text,
)
from bench.report.plots.drawing.panel import (
    CROSS,
    HOLLOW,
    LEADERLESS,
    MANY_DOTS,
    MAX_DOTS,
    UNTESTED,
    Look,
    compare_curves,
    draw_panel,
    is_crossed,
    list_extents,
    list_failure_handles,
    list_rows,
    list_trials,
)
from bench.report.plots.drawing.style import distinct_styles
from bench.report.table.by_axis import AxisTable, Curve, Panel
from bench.report.table.captions import (
    format_subtitle,
    format_title,
    label_measure,
)
from bench.trial.format_names_and_units import capitalize_title, name_some
from bench.trial.network.topology import shorten

# Two panels fill a page, and on a phone one still has letters of 10 px
FONT_SIZE = 10.3
SMALL_MARKERS = {"lines.markersize": 3}
DATA_HEIGHT = 2.7  # inches, like the next seven
MARGINS = Margins(left=0.77, below=0.5, right=0.22, above=0.34)  # without the labels of lines
PHONE_WIDTH = 5.27  # beyond it, letters would shrink, so long labels first take room from the data
MIN_DATA_WIDTH = 2.2
CHARACTER = 0.083
TITLE_CHARACTER = 0.076
LINE_HEIGHT = 0.19
ROW_HEIGHT = 0.3  # of a dot plot
SMALL_PANEL: Size = (2.4, 2.45)  # two fit a phone, and five the page
SMALL_MARGINS = Margins(left=0.77, below=0.5, right=0.08, above=0.5)  # for a title of two lines
MAX_LINES = 8  # of a panel; more are split by topology
MAX_PANELS = 24
MARKS = {
    HOLLOW: "Hollow marker: some trials had two leaders, or no agreed one.",
    UNTESTED: f"?: {UNTESTED}, as when the fault ended too soon.",
    **{cross: f"×: {cross}." for cross in (CROSS, LEADERLESS)},
}
OLDER_RUN = {"alpha": 0.3, "linewidth": 5, "marker": "o", "markersize": 9, "markeredgewidth": 0}
THEOREM = {"linestyle": "none", "marker": "_", "markersize": 16, "markeredgewidth": 1.2}


class Guide(NamedTuple):
    """A line behind the curves, such as a bound."""

    name: str  # of its curve; an empty string if it has none, but a label
    x: Sequence[Any]
    values: Sequence[float]
    style: dict[str, Any]
    label: str = ""


Label = Callable[[Panel, Curve], str]
ListGuides = Callable[[Panel], Iterable[Guide]]


class Drawing(NamedTuple):
    """A panel, with what is drawn behind and beside it."""

    panel: Panel
    guides: list[Guide]
    ends: list[LineEnd]


def label_with_value(panel: Panel, curve: Curve) -> str:
    """Label a line with its algorithm and its last value."""
    last = curve.points[-1]
    if is_crossed(last):
        # To wait for a majority is what such an algorithm must do
        ending = last.cell.ending
        return curve.label + (": no quorum" if 0 < ending.waiting == ending.trials else " fails")
    cells = [point.cell for point in curve.points if point.cell.has_value] or [last.cell]
    unit = "%" if panel.measure.is_fraction else ""
    remark = " (not swept)" if curve.is_level else ""
    return f"{curve.label} {cells[-1].text}{unit}{remark}"


def plot_table(  # noqa: PLR0913 (all but the table have defaults)
    table: AxisTable,
    title: str = "",
    subtitle: str = "",
    label: Label = label_with_value,
    guides: ListGuides | None = None,
    max_panels: int | None = MAX_PANELS,
    is_small: bool = False,
) -> ReportFigure:
    """Draw the panels of a table, two in a row. Those of one measure share their scale.

    If they are `is_small`, five stand in a row, and each has one curve, whose label is its title.
    """
    panels = [part for panel in table.panels for part in split_by_topology(table, panel)]
    drawings = [_prepare(table, panel, label, guides) for panel in panels[:max_panels]]
    notes = []
    if len(panels) > len(drawings):
        notes.append(f"Shown: {max_panels} of {len(panels)} panels; report --where selects others.")
    if any(panel.measure is IDLE_MESSAGES for panel in panels) and format_heartbeats(table.results):
        notes.append(f"{capitalize_title(format_heartbeats(table.results))}.")
    if any(panel.measure is IDLE_MESSAGES for panel in panels):
        notes += _name_unmeasured(table)
    if is_small:
        notes += _name_guides(drawings)
    if guides is None and _has_theorems(drawings):
        notes.append("A short bar marks the theorem's value.")
    # A file has no caption, so its subtitle explains any unusual marks
    keys = [key.removesuffix(".") for key in (*notes, *_explain_marks(panels[:max_panels]))]
    keys += {f"latency {it.omission}" for it in panels if it.measure is LATENCY and it.omission}
    subtitle = " · ".join([subtitle or format_subtitle(table), *keys])
    heading = Heading(title or format_title(table), subtitle)
    draw = _draw_small if is_small else _draw
    figure = draw(heading, drawings, Look(distinct_styles(table.names), is_on_page=True))
    figure.notes = notes
    figure.panel_infos = [_describe_panel(table, drawing, title) for drawing in drawings]
    return figure


def _name_guides(drawings: Iterable[Drawing]) -> Iterator[str]:
    """Yield a sentence on the labelled guides, since a small panel has no room beside them."""
    named = [guide for drawing in drawings for guide in drawing.guides if guide.label]
    named.sort(key=lambda guide: guide.values[-1])
    if named:
        yield f"Dotted, from the lowest: {'; '.join(dict.fromkeys(it.label for it in named))}."


def _name_unmeasured(table: AxisTable) -> Iterator[str]:
    """Yield a sentence on the algorithms of the run that a table lacks, if there are any."""
    run = table.results.whole.plotted
    missing = [name for name in run.algorithms if name not in table.results.algorithms]
    if missing:
        yield f"Not measured for {name_some([run.variant(name).label for name in missing])}."


def _describe_panel(table: AxisTable, drawing: Drawing, title: str) -> PanelInfo:
    panel = drawing.panel
    alone = table.keep([panel])
    return PanelInfo(
        title=title or format_title(alone),
        keys=list(_explain_marks([panel])),
        table=alone,
        compares=_has_several_values(panel),
        coincides=_mostly_coincides(
            drawing, len({it.algorithm for it in table.results.variants.values()})
        ),
    )


def _name_fault(panel: Panel) -> str:
    return panel.sections[0].conditions.name


def _prepare(table: AxisTable, panel: Panel, label: Label, guides: ListGuides | None) -> Drawing:
    """Add guides and labels to a panel. Without other guides, a mean gets its theorem."""
    behind = list(_list_older(table, panel))
    if guides:
        behind += guides(panel)
    elif table.statistic == MEAN:
        behind += _list_theorems(panel)
    return Drawing(panel, behind, _list_ends(panel, behind, label))


def _explain_marks(panels: Sequence[Panel]) -> list[str]:
    """Say what the marks of failed trials mean, and whether dots are left out."""
    keys = [MARKS[str(mark.get_label())] for mark in list_failure_handles(panels)]
    dotted = [panel for panel in panels if panel.shows_trials and not panel.is_distribution]
    if any(point.cell.trials > MAX_DOTS for panel in dotted for point in panel.points):
        keys.append(MANY_DOTS)
    return keys


def _has_theorems(drawings: Iterable[Drawing]) -> bool:
    return any(guide.style is THEOREM for drawing in drawings for guide in drawing.guides)


def _has_several_values(panel: Panel) -> bool:
    return sum(len(list_trials(panel, point)) or 1 for point in panel.points) > 1


def _mostly_coincides(drawing: Drawing, algorithms: int) -> bool:
    """Return whether a panel has only curves, of which over two thirds are the same.

    That includes a single curve, if the run has several `algorithms`.
    """
    curves = drawing.panel.curves
    if drawing.guides or drawing.panel.shows_trials or algorithms < 2:
        return False
    alike = max(sum(compare_curves(curve, other) == 1 for other in curves) for curve in curves)
    return 3 * alike > 2 * len(curves)


def _list_shared_extents(drawings: Iterable[Drawing]) -> dict[str, list[float]]:
    """Return the values that the scale of each measure must cover."""
    extents = defaultdict[str, list[float]](list)
    for panel, guides, _ in drawings:
        extents[panel.measure.name] += list_extents(panel)
        extents[panel.measure.name] += [value for guide in guides for value in guide.values]
    return extents


def _draw(heading: Heading, drawings: Sequence[Drawing], look: Look) -> ReportFigure:
    extents = _list_shared_extents(drawings)
    size, margins, titles = _measure(drawings)
    faults = [_name_fault(drawing.panel) for drawing in drawings]
    with mpl.rc_context(enlarge_fonts()):
        figure, boxes = make_panel_figure(*heading, faults, size, 2, margins)
        for axes, (panel, guides, ends), title in zip(boxes, drawings, titles, strict=True):
            with mpl.rc_context(_unless_changed(SMALL_MARKERS if panel.has_lines else {})):
                draw_panel(axes, panel, look, extents[panel.measure.name])
            _draw_guides(axes, panel, guides, look)
            axes.set_title(title)
            label_line_ends(axes, ends, look.styles)
    assert isinstance(figure, ReportFigure)
    return figure


def _draw_small(heading: Heading, drawings: Sequence[Drawing], look: Look) -> ReportFigure:
    extents = _list_shared_extents(drawings)
    faults = [_name_fault(drawing.panel) for drawing in drawings]
    room = int(SMALL_PANEL[0] / TITLE_CHARACTER)
    titles = []
    for panel, _, ends in drawings:
        lines = (ends[-1].text, capitalize_title(_format_panel_title(panel)))
        titles.append("\n".join(wrap_text(line, room) for line in lines))
    more = LINE_HEIGHT * (max(title.count("\n") for title in titles) - 1)
    size = (SMALL_PANEL[0], SMALL_PANEL[1] + more)
    margins = SMALL_MARGINS._replace(above=SMALL_MARGINS.above + more)
    with mpl.rc_context(enlarge_fonts() | _unless_changed(SMALL_MARKERS)):
        figure, boxes = make_panel_figure(*heading, faults, size, 5, margins)
        for axes, (panel, guides, _), title in zip(boxes, drawings, titles, strict=True):
            axes.set_ylabel(f"{panel.statistic.name} {label_measure(panel.measure)}")
            draw_panel(axes, panel, look, extents[panel.measure.name])
            _draw_guides(axes, panel, guides, look)
            axes.set_title(title)
    assert isinstance(figure, ReportFigure)
    figure.has_small_panels = True
    return figure


def enlarge_fonts() -> Any:
    """Return the font sizes of these figures, unless a user has chosen others."""
    return _unless_changed(dict.fromkeys(("font.size", "axes.titlesize"), FONT_SIZE))


def _unless_changed(style: Any) -> Any:
    return {name: it for name, it in style.items() if mpl.rcParams[name] == FIGURE_STYLE[name]}


def split_by_topology(table: AxisTable, panel: Panel) -> list[Panel]:
    """Return a panel in several parts if it has too many lines, or else alone."""
    if len(panel.curves) <= MAX_LINES or not panel.has_lines:
        return [panel]
    trials = table.results.trials
    topologies = own_topologies(trials).groupby(trials["algorithm"]).first().map(shorten)
    topologies = topologies.replace("complete", "complete graph")
    groups = defaultdict[str, list[Curve]](list)
    for curve in panel.curves:
        groups[topologies[curve.points[0].key.algorithm]].append(curve)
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


def _list_ends(panel: Panel, guides: Sequence[Guide], label: Label) -> list[LineEnd]:
    if panel.is_distribution:
        # All end at the top, so their labels stand in the order of the curves from the left
        curves = [curve for _, curve, point in reversed(list_rows(panel)) if point.cell.sample]
        return [LineEnd(curve.name, curve.label, 1.0) for curve in curves]
    if not panel.has_lines:
        return []
    ends = [LineEnd("", guide.label, guide.values[-1]) for guide in guides if guide.label]
    for curve in panel.curves:
        values = [point.cell.value for point in curve.points if point.cell.has_value] or [0.0]
        height = math.inf if is_crossed(curve.points[-1]) else values[-1] * panel.measure.scale
        ends.append(LineEnd(curve.name, label(panel, curve), height, curve.label))
    return ends


def _measure(drawings: Sequence[Drawing]) -> tuple[Size, Margins, list[str]]:
    """Return the size and the margins that suit all panels, and their wrapped titles."""
    left, right, height = MARGINS.left, MARGINS.right, 2 * ROW_HEIGHT
    for panel, _, ends in drawings:
        if panel.has_legend:
            right = max(right, measure_labels(end.text for end in ends))
            height = max(height, DATA_HEIGHT, LINE_HEIGHT * len(ends))
        else:
            rows = [label for label, _, _ in list_rows(panel)]
            left = max(left, measure_labels(rows))
            height = max(height, ROW_HEIGHT * len(rows))
    titles = [_format_panel_title(drawing.panel) for drawing in drawings]
    return fit_panels(titles, MARGINS._replace(left=left, right=right), height)


def _format_panel_title(panel: Panel) -> str:
    """Add to a title what a reader would not expect of the values."""
    remark = "until all know the leader" if panel.measure is LATENCY else panel.omission
    return ", ".join(filter(None, [panel.title, remark]))


def measure_labels(labels: Iterable[str]) -> float:
    """Return the inches that labels need beside a panel."""
    font = FontProperties(size=FONT_SIZE)
    measure = text_to_path.get_text_width_height_descent
    points = max((measure(escape_controls(it), font, ismath=False)[0] for it in labels), default=0)
    return MARGINS.right + points / POINTS


def fit_panels(
    titles: Sequence[str], margins: Margins, height: float
) -> tuple[Size, Margins, list[str]]:
    """Return the size of panels with `height` inches of data, their margins and wrapped titles."""
    beside = margins.left + margins.right
    width = max(PHONE_WIDTH, beside + MIN_DATA_WIDTH)
    room = int(width / TITLE_CHARACTER)
    wrapped = [wrap_text(capitalize_title(title), room) for title in titles]
    above = margins.above + LINE_HEIGHT * max(title.count("\n") for title in wrapped)
    return (width, margins.below + height + above), margins._replace(above=above), wrapped


# -- guides --------------------------------------------------------------------------------------


def _list_older(table: AxisTable, panel: Panel) -> Iterator[Guide]:
    """Yield the values of the baseline run, if there is one."""
    if table.results.before is None or not panel.is_measured or panel.is_distribution:
        return
    older = table.results.before.tabulate(panel.measure, panel.statistic)["value"].to_dict()
    for curve in panel.curves:
        points = [point for point in curve.points if point.key in older and point.x is not None]
        values = [older[point.key] * panel.measure.scale for point in points]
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
