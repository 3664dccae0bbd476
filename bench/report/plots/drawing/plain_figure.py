"""Draw a table by axis with a legend and without a heading, for a paper or a user's own figure."""

import math
import warnings
from collections.abc import Mapping, Sequence
from itertools import cycle
from typing import Any

import matplotlib as mpl
from matplotlib.artist import Artist
from matplotlib.axes import Axes
from matplotlib.figure import Figure
from matplotlib.font_manager import FontProperties
from matplotlib.layout_engine import TightLayoutEngine
from matplotlib.transforms import offset_copy

from algorithms import ALGORITHMS
from bench.errors import BadInputError, ElectionBenchWarning
from bench.report.plots.drawing.cell_distributions import split_cells
from bench.report.plots.drawing.layout import POINTS, fit_legend, wrap_text
from bench.report.plots.drawing.panel import Look, draw_panel, list_extents, list_failure_handles
from bench.report.plots.drawing.style import MARKERS, Style, distinct_styles
from bench.report.table.by_axis import AxisTable, Panel
from bench.report.table.query import CDF, find_variants
from bench.report.table.questions import drop_single_values
from bench.trial.algorithm_names import canonical_spelling

OVERLAID_LINES = ("solid", "dashed", "dotted", "dashdot")  # one for each panel
MAX_INSIDE = 4  # entries of a legend within the axes
MAX_LEGEND_ROWS = 10  # of one that must stay there
MAX_LEGEND = 0.45  # of the height of a figure
LEGEND_ROW = 1.5  # font sizes
MIN_FONT_SIZE = 5
MAX_COVERED = 0.25  # of the axes, by a legend within them
MIN_PANEL_HEIGHT = 0.6  # inches


def recolour(
    styles: Mapping[str, Style],
    table: AxisTable,
    palette: Sequence[Any] | Mapping[str, Any],
    order: Sequence[str] = (),
) -> dict[str, Style]:
    """Give the curves of a table a user's colours: by algorithm or label, or in turn.

    A list follows the `order` in which the user has named the algorithms.
    """
    if isinstance(palette, Mapping):
        groups = [(_find_curves(table, word), colour) for word, colour in palette.items()]
        _warn_of_unused([word for word in palette if not _find_curves(table, word)], palette)
    elif len(palette) == len(order):
        groups = [(_find_curves(table, word), it) for word, it in zip(order, palette, strict=True)]
    else:
        named = [name for word in order for name in _find_curves(table, word)]
        each = ([name] for name in dict.fromkeys([*named, *styles]))
        groups = list(zip(each, cycle(palette)))
    recoloured = dict(styles)
    # The colour of one curve overrides that of its algorithm
    for names, colour in sorted(groups, key=lambda group: -len(group[0])):
        for name, marker in zip(names, cycle(MARKERS)):
            recoloured[name] = styles[name]._replace(colour=colour)
            if len(names) > 1:
                recoloured[name] = recoloured[name]._replace(marker=marker)
    return recoloured


def _find_curves(table: AxisTable, word: str) -> list[str]:
    """Return the names of the curves that a user means by an algorithm or a label."""
    variants = find_variants(table.results, word)
    found = []
    for curve in (curve for panel in table.panels for curve in panel.curves):
        if word in (curve.name, curve.label) or curve.points[0].key.algorithm in variants:
            found.append(curve.name)
    return list(dict.fromkeys(found))


def _warn_of_unused(unused: Sequence[str], palette: Mapping[str, Any]) -> None:
    """Warn if a palette colours nothing, or has an unknown key.

    One palette may serve several plots, so it may name a built-in algorithm that this one lacks.
    """
    unknown = [word for word in unused if canonical_spelling(word, ALGORITHMS) not in ALGORITHMS]
    if unknown or (unused and len(unused) == len(palette)):
        what = f"palette: this plot has no {', '.join(map(repr, unknown or unused))}"
        warnings.warn(f"{what}; name an algorithm or a label", ElectionBenchWarning, 4)


def prepare_plot(table: AxisTable, kind: str) -> tuple[AxisTable, dict[str, Style]]:
    """Return the panels that a kind of plot shows of a table, and the styles of their curves."""
    if kind == CDF:
        return split_cells(table.as_distribution(), distinct_styles(table.names))
    table = drop_single_values(table)
    return table, distinct_styles(table.names)


def _count_rows_and_columns(panels: int) -> tuple[int, int]:
    return math.ceil(panels / 2), min(panels, 2)


def choose_size(panels: Sequence[Panel]) -> tuple[float, float]:
    """Return the `figure.figsize`, enlarged for several panels and for long dot plots."""
    rows, columns = _count_rows_and_columns(len(panels))
    width, height = mpl.rcParams["figure.figsize"]
    dots = max(0 if panel.has_legend else len(panel.points) for panel in panels)
    needed = 1 + dots * 1.5 * mpl.rcParams["font.size"] / POINTS
    return width * columns, max(height, rows * max(0.75 * height, needed))


def fill_figure(figure: Figure, panels: Sequence[Panel], look: Look) -> list[Axes]:
    """Draw panels into an empty figure with constrained layout, and one legend below them."""
    rows, columns = _count_rows_and_columns(len(panels))
    boxes = [figure.add_subplot(rows, columns, place + 1) for place in range(len(panels))]
    if entries := fill_panels(boxes, panels, look):
        labels = [str(entry.get_label()) for entry in entries]
        fitting = _size_legend(labels, figure.get_figwidth(), figure.get_figheight())
        figure.legend(handles=entries, loc="outside lower center", frameon=False, **fitting)
    return figure.axes


def fill_panels(boxes: Sequence[Axes], panels: Sequence[Panel], look: Look) -> list[Artist]:
    """Draw each panel into axes of its own, and return the entries of their legend."""
    _, columns = _count_rows_and_columns(len(panels))
    # A character is about 0.6 times as wide as the font is large, and the ticks take some room
    inches = boxes[0].figure.bbox.width / boxes[0].figure.dpi
    room = int(inches * POINTS / columns / mpl.rcParams["font.size"] / 0.85)
    handles = dict[object, Artist]()
    for axes, panel in zip(boxes, panels, strict=True):
        alike = [other for other in panels if other.measure == panel.measure]
        draw_panel(axes, panel, look, [value for other in alike for value in list_extents(other)])
        if len(panels) > 1:
            axes.set_title(wrap_text(panel.title, max(room, 10)))
        handles |= _find_lines(axes, panel)
    return [*handles.values(), *list_failure_handles(panels)]


def fill_axes(axes: Axes, table: AxisTable, styles: Mapping[str, Style]) -> None:
    """Draw all panels of a table into one pair of axes, with a legend.

    Raises:
        BadInputError: if their lines could not be told apart.
    """
    panel, *others = table.panels
    if others:
        panel, styles = _overlay(table, styles)
    before, labels = axes.get_legend_handles_labels()
    if (
        panel.statistic.percent
        and panel.has_lines
        and any(it.label in labels for it in panel.curves)
    ):
        panel, styles = _mark_percentile(panel, styles)
    legend = axes.get_legend()
    entries = [*zip(before, labels, strict=True)] if panel.has_legend else []
    if legend is not None:
        texts = [text.get_text() for text in legend.get_texts()]
        entries = [(it, text) for it, text in zip(legend.legend_handles, texts, strict=True) if it]
    draw_panel(axes, panel, Look(styles, is_guest=True))
    # The rows of a dot plot need no legend
    drawn = axes.get_legend_handles_labels()[0] if panel.has_legend else []
    added = [it for it in drawn if it not in before]
    for mark in list_failure_handles([panel]):
        if mark.get_label() not in labels:
            # It is an empty line, so that a user's own call of `legend` finds it, too
            added.append(axes.add_line(mark))
    if added:
        _add_legend(axes, [*entries, *((it, str(it.get_label())) for it in added)])
    _keep_inside(axes)


def _mark_percentile(panel: Panel, styles: Mapping[str, Style]) -> tuple[Panel, dict[str, Style]]:
    """Set the lines of a percentile apart from earlier ones of the same algorithms."""
    curves = [it._replace(label=f"{it.label}, {panel.statistic.name}") for it in panel.curves]
    dotted = {name: style._replace(line="dotted") for name, style in styles.items()}
    return panel._replace(curves=curves), dotted


def warn_if_crowded(figure: Figure) -> None:
    """Warn if the labels of a figure that was laid out leave little room for the data."""
    heights = [axes.get_position().height * figure.get_figheight() for axes in figure.axes]
    if min(heights) < MIN_PANEL_HEIGHT:
        advice = "select fewer panels or curves with --where, or choose a larger --size"
        warnings.warn(f"the plot has little room for its data; {advice}", ElectionBenchWarning, 2)


def _add_legend(axes: Axes, entries: Sequence[tuple[Artist, str]]) -> None:
    """Add a legend. A long one would hide data, so it goes below if that takes nobody's room."""
    handles, labels = zip(*entries, strict=True)
    figure = axes.get_figure(root=True)
    assert figure is not None
    inside = axes.legend(handles, labels, ncols=math.ceil(len(labels) / MAX_LEGEND_ROWS))
    covered = math.prod(inside.get_window_extent().size) / math.prod(axes.bbox.size)
    is_long = len(labels) > MAX_INSIDE and (figure.get_layout_engine() or covered > MAX_COVERED)
    if not is_long or len(figure.axes) > 1:
        return
    below = offset_copy(axes.transAxes, figure, y=-3 * mpl.rcParams["font.size"], units="points")
    width = axes.get_position().width * figure.get_figwidth()
    place: Any = {"loc": "upper center", "bbox_to_anchor": (0.5, 0), "bbox_transform": below}
    axes.legend(
        handles,
        labels,
        frameon=False,
        **place,
        **_size_legend(labels, width, figure.get_figheight()),
    )


def _size_legend(labels: Sequence[str], width: float, height: float) -> dict[str, Any]:
    """Return the columns of a legend in a figure of so many inches, and a font that fits."""
    size = FontProperties(size=mpl.rcParams["legend.fontsize"]).get_size()
    while True:
        ncols = fit_legend(labels, width, size)
        inches = math.ceil(len(labels) / ncols) * LEGEND_ROW * size / POINTS
        if inches <= MAX_LEGEND * height or size <= MIN_FONT_SIZE:
            return {"ncols": ncols, "fontsize": size}
        size -= 0.5


def _keep_inside(axes: Axes) -> None:
    """Widen the margins of a figure that has only these axes, if it would cut their labels."""
    figure = axes.get_figure(root=True)
    assert figure is not None
    if figure.axes == [axes] and axes.get_subplotspec() and figure.get_layout_engine() is None:
        box = axes.get_tightbbox()
        if box and not all(figure.bbox.contains(*corner) for corner in box.corners()):
            TightLayoutEngine().execute(figure)


def _overlay(table: AxisTable, styles: Mapping[str, Style]) -> tuple[Panel, dict[str, Style]]:
    """Merge panels into one, in which each has a line style."""
    panels = table.panels
    if len(panels) > len(OVERLAID_LINES) or len({panel.measure for panel in panels}) > 1:
        further = [
            name for name in table.coordinates.axes if name not in ("algorithm", table.x.name)
        ]
        advice = f"leave out ax, or select a value of {', '.join(further)} by keyword"
        raise BadInputError(f"these {len(panels)} panels do not fit into one ax; {advice}")
    shared = set.intersection(*(set(panel.words) for panel in panels))
    curves = []
    overlaid = {}
    for panel, line in zip(panels, OVERLAID_LINES, strict=False):
        own = [word for word in panel.words if word not in shared]
        for curve in panel.curves:
            label = ", ".join([curve.label, *own])
            overlaid[label] = styles[curve.name]._replace(line=line)
            curves.append(curve._replace(name=label, label=label))
    return panels[0]._replace(curves=curves), overlaid


def _find_lines(axes: Axes, panel: Panel) -> dict[object, Artist]:
    """Return the line of each curve by its label. The rows of a dot plot need no legend."""
    labels = {curve.label for curve in panel.curves} if panel.has_legend else set()
    return {line.get_label(): line for line in axes.lines if line.get_label() in labels}
