"""Draw a panel of a table as a CDF, with a curve for each cell."""

from collections.abc import Mapping
from typing import Any

import numpy as np
from matplotlib.axes import Axes

from bench.plotting.figure_style_and_save import GREY
from bench.report.data.grouping import Values
from bench.report.plots.drawing.layout import ALGORITHM_GID_PREFIX
from bench.report.plots.drawing.scales import MARGIN, autoscale, is_unused, set_measure_scale
from bench.report.plots.drawing.style import COLOURS, MARKERS, Style
from bench.report.table.by_axis import AxisTable, Curve, Panel, Point
from bench.report.table.captions import label_measure

MAX_STEPS = 200  # of a curve, besides its tail; more would only make the file larger
TAIL_STEPS = 20
LOG_RATIO = 30  # of the largest to the smallest value, from which the axis is logarithmic
DASHES = ("solid", "dashed", "dotted", "dashdot", (0, (5, 1, 1, 1, 1, 1)), (0, (8, 2)))


def split_cells(
    table: AxisTable, styles: Mapping[str, Style]
) -> tuple[AxisTable, dict[str, Style]]:
    """Return a table with a curve for each cell that has values, and the styles of these curves.

    Of the algorithms and the values of the axis, the more numerous get the colours.
    """

    def is_swept(curve: Curve) -> bool:
        return table.x.name != "algorithm" and not curve.is_level

    curves = [curve for panel in table.panels for curve in panel.curves]
    names = [*dict.fromkeys(curve.name for curve in curves if is_swept(curve))]
    values = [*dict.fromkeys(value for panel in table.panels for value in panel.x_values)]
    taken = {styles[curve.name].colour for curve in curves if not is_swept(curve)}
    colours = [colour for colour in COLOURS if colour not in taken] or COLOURS
    own_styles = {}

    def choose_style(algorithm: int, value: int, own_colour: str) -> Style:
        """Return the style of a curve by its positions among the algorithms and the values."""
        colour, dashes = own_colour, value
        if len(values) > len(names):
            colour, dashes = colours[value % len(colours)], algorithm
        # The marker repeats the dashes, which a short legend hides, or else the colour
        marker = dashes if len(names) > 1 else value
        return Style(colour, MARKERS[marker % len(MARKERS)], DASHES[dashes % len(DASHES)])

    def split(curve: Curve, point: Point) -> Curve:
        label = curve.label
        style = styles[curve.name]._replace(line="solid")
        if is_swept(curve) and point.x is not None:
            value = table.x.describe(point.x)
            label = f"{label}, {value}" if len(table.names) > 1 else value
            style = choose_style(names.index(curve.name), values.index(point.x), style.colour)
        own_styles[label] = style
        return Curve(label, label, [point])

    panels = []
    for panel in table.panels:
        own = [split(it, point) for it in panel.curves for point in it.points if point.cell.sample]
        panels.append(panel._replace(curves=own))
    return table.keep(panels), own_styles


def draw_cells(axes: Axes, panel: Panel, styles: Mapping[str, Style], extents: Values) -> None:
    """Draw curves of one cell each, on an axis that covers the `extents`."""
    finite = extents[np.isfinite(extents)]
    limits = find_limits(finite)
    is_free = is_unused(axes.xaxis)  # a user's axes keep what the user has set
    if is_free and len(finite) and 0 < LOG_RATIO * finite.min() < finite.max():
        set_measure_scale(axes, "x", finite, LOG_RATIO, MARGIN)
        limits = axes.get_xlim()
    elif is_free:
        axes.set_xlim(limits)
        axes.locator_params(axis="x", nbins=5, steps=[1, 2, 2.5, 5, 10])
        axes.xaxis.set_major_formatter("{x:,g}")
    if is_unused(axes.yaxis):
        set_fraction_axis(axes)

    for place, curve in enumerate(panel.curves, 1):
        sample = curve.points[0].cell.sample
        if sample is None:
            continue
        x, y = list_steps(panel.measure.scale * sample.values, limits)
        colour, marker, line = styles[curve.name]
        # Markers at different heights keep equal curves visible.
        height = y[-1] * place / (len(panel.curves) + 1)
        step = max(1, int(np.searchsorted(y, height)))
        x, y = np.insert(x, step, x[step]), np.insert(y, step, height)
        ink: Any = {"color": colour, "linestyle": line, "marker": marker, "markevery": [step]}
        axes.step(
            x, y, where="post", label=curve.label, gid=ALGORITHM_GID_PREFIX + curve.name, **ink
        )
    autoscale(axes.xaxis, finite, is_free)
    label = ", ".join(filter(None, [label_measure(panel.measure), panel.omission]))
    axes.set_xlabel(axes.get_xlabel() or label)
    if percent := panel.statistic.percent:
        axes.axhline(percent / 100, color=GREY, linewidth=0.7, linestyle="dotted", zorder=1)
        where: Any = {"transform": axes.get_yaxis_transform(), "va": "top", "size": "small"}
        axes.text(0.01, percent / 100 - 0.01, f"{percent:g}%", color=GREY, **where)


def find_limits(values: Values) -> tuple[float, float]:
    """Return the ends of an axis that shows some finite values."""
    if not len(values):
        return 0.0, 1.0
    margin = 0.04 * (np.ptp(values) or values.max() or 1.0)
    return values.min() - margin, values.max() + margin


def set_fraction_axis(axes: Axes) -> None:
    axes.set_ylim(0, 1.02)
    axes.yaxis.set_major_formatter("{x:.0%}")
    axes.set_ylabel(axes.get_ylabel() or "fraction of trials")


def list_steps(values: Values, limits: tuple[float, float]) -> tuple[Values, Values]:
    """Return the corners of a curve. With infinite values it stays below 1, up to the right."""
    finite = np.sort(values[np.isfinite(values)])
    if not len(finite):
        return np.array(limits), np.zeros(2)
    spread = np.linspace(0, len(finite) - 1, MAX_STEPS).astype(int)
    ranks = np.union1d(spread, np.arange(len(finite))[-TAIL_STEPS:])
    x = [finite[0], *finite[ranks]]
    y = [0.0, *((ranks + 1) / len(values))]
    if len(finite) < len(values):
        x.append(limits[1])
        y.append(y[-1])
    return np.array(x), np.array(y)
