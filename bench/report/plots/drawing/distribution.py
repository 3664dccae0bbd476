"""Draw the distribution of a measure: for each value, the fraction of trials that took no more."""

from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

import matplotlib as mpl
import numpy as np
from matplotlib.axes import Axes

from bench.report.data.grouping import Values
from bench.report.plots.drawing.layout import ALGORITHM_GID_PREFIX
from bench.report.plots.drawing.scales import MARGIN, autoscale, is_unused, set_measure_scale
from bench.report.plots.drawing.style import COLOURS, MARKERS, Style
from bench.report.table.by_axis import AxisTable, Curve, Panel, Point
from bench.report.table.captions import label_measure
from bench.trace.figure_style_and_save import GREY

MAX_STEPS = 200  # of a curve, besides its tail; more would only make the file larger
TAIL_STEPS = 20
SAME = 0.015  # the fraction of the axis within which two curves hide each other
LOG_RATIO = 30  # of the largest to the smallest value, from which the axis is logarithmic
DASHES = ("solid", "dashed", "dotted", "dashdot", (0, (5, 1, 1, 1, 1, 1)), (0, (8, 2)))
RIM = 2.2  # points by which a curve is wider than one that lies on it


class Distribution(NamedTuple):
    """The trials of one curve, and others that are drawn as dots beside it."""

    name: str  # which decides its colour
    label: str
    curve: Values  # in the unit of the axis; infinite for a trial without a leader
    dots: Values = np.empty(0)
    ink: Mapping[str, Any] = {}  # further properties of its line


def split_cells(
    table: AxisTable, styles: Mapping[str, Style]
) -> tuple[AxisTable, dict[str, Style]]:
    """Return a table of distributions, with a curve for each cell, and the styles of these curves.

    Of the algorithms and the values of the axis, the more numerous get the colours.
    """
    curves = [curve for panel in table.panels for curve in panel.curves]
    placed = [] if table.x.name == "algorithm" else [it for it in curves if not it.is_level]
    names = [*dict.fromkeys(curve.name for curve in placed)]
    values = [*dict.fromkeys(value for panel in table.panels for value in panel.x_values)]
    taken = {styles[curve.name].colour for curve in curves if curve not in placed}
    colours = [colour for colour in COLOURS if colour not in taken] or COLOURS
    own_styles = {}

    def split(curve: Curve, point: Point) -> Curve:
        label, style = curve.label, styles[curve.name]._replace(line="solid")
        if curve in placed and point.x is not None:
            place = values.index(point.x)
            value = table.x.describe(point.x)
            label = f"{curve.label}, {value}" if len(table.names) > 1 else value
            if len(values) > len(names):
                style = Style(colours[place % len(colours)], MARKERS[place % len(MARKERS)], "")
                place = names.index(curve.name)
            style = style._replace(line=DASHES[place % len(DASHES)])
        own_styles[label] = style
        return Curve(label, label, [point])

    panels = []
    for panel in table.panels:
        own = [split(curve, point) for curve in panel.curves for point in curve.points]
        panels.append(panel._replace(curves=own, shows_trials=True, is_distribution=True))
    return table.keep(panels), own_styles


def draw_cells(axes: Axes, panel: Panel, styles: Mapping[str, Style], extents: Values) -> None:
    """Draw the distribution of each cell of a panel, on an axis that covers the `extents`."""
    distributions = [_read_cell(curve, styles[curve.name]) for curve in panel.curves]
    limits = find_limits([Distribution("", "", extents)])
    finite = extents[np.isfinite(extents)]
    # A user's axes keep what the user has set
    is_x_free, is_y_free = is_unused(axes.xaxis), is_unused(axes.yaxis)
    if is_x_free and len(finite) and 0 < LOG_RATIO * finite.min() < finite.max():
        set_measure_scale(axes, "x", finite, LOG_RATIO, MARGIN)
        limits = axes.get_xlim()
    elif is_x_free:
        axes.set_xlim(limits)
        axes.locator_params(axis="x", nbins=5, steps=[1, 2, 2.5, 5, 10])
        axes.xaxis.set_major_formatter("{x:,g}")
    if is_y_free:
        set_fraction_axis(axes)
    draw_distributions(axes, distributions, styles, limits)
    autoscale(axes.xaxis, finite, is_x_free)
    axes.set_xlabel(axes.get_xlabel() or label_measure(panel.measure))
    if percent := panel.statistic.percent:
        axes.axhline(percent / 100, color=GREY, linewidth=0.7, linestyle="dotted", zorder=1)


def _read_cell(curve: Curve, style: Style) -> Distribution:
    """Return the values of a cell. A trial that failed never got there, and so is infinite."""
    cell = curve.points[0].cell
    if cell.sample is None:
        why = "most trials failed" if curve.points[0].has_failures else "not measured"
        return Distribution(curve.name, f"{curve.label}: {why}", np.empty(0), ink={"ls": "none"})
    failed = 0 if cell.measure.counts_failures else cell.ending.trials - cell.ending.elected
    values = np.append(cell.measure.scale * cell.sample.values, [np.inf] * failed)
    # A marker halfway up tells the curves apart in greyscale, too
    middle = min(len(cell.sample.values), MAX_STEPS) // 2 + 1
    ink = {"linestyle": style.line, "marker": style.marker, "markevery": [middle]}
    return Distribution(curve.name, curve.label, values, ink=ink)


def find_limits(distributions: Sequence[Distribution]) -> tuple[float, float]:
    """Return the ends of an axis that shows all finite values."""
    values = np.concatenate([part for it in distributions for part in (it.curve, it.dots)])
    values = values[np.isfinite(values)]
    if not len(values):
        return 0.0, 1.0
    margin = 0.04 * (np.ptp(values) or values.max() or 1.0)
    return values.min() - margin, values.max() + margin


def draw_distributions(
    axes: Axes,
    distributions: Sequence[Distribution],
    styles: Mapping[str, Style],
    limits: tuple[float, float],
) -> None:
    """Draw a curve for each distribution. One that lies under another is wider, and so visible."""
    left, right = limits
    tolerance = SAME * (right - left) if axes.get_xscale() == "linear" else 0
    for place, own in enumerate(distributions):
        style = styles[own.name]
        ink: Any = {"color": style.colour, "gid": ALGORITHM_GID_PREFIX + own.name}
        above = distributions[place + 1 :]
        hiding = sum(_coincide(own.curve, it.curve, tolerance) for it in above)
        width = mpl.rcParams["lines.linewidth"] + RIM * hiding
        x, y = _list_steps(own.curve, limits)
        axes.step(x, y, where="post", lw=width, label=own.label, **ink, **own.ink)
        if len(own.dots):
            # Each in the middle of its step
            heights = (np.arange(len(own.dots)) + 0.5) / len(own.dots)
            rim: Any = {"markeredgecolor": axes.get_facecolor(), "markeredgewidth": 0.5}
            axes.plot(
                np.sort(own.dots), heights, style.marker, markersize=5, zorder=3, **rim, **ink
            )


def set_fraction_axis(axes: Axes) -> None:
    axes.set_ylim(0, 1.02)
    axes.yaxis.set_major_formatter("{x:.0%}")
    axes.set_ylabel(axes.get_ylabel() or "fraction of trials")


def _list_steps(values: Values, limits: tuple[float, float]) -> tuple[Values, Values]:
    """Return the corners of a curve. With infinite values it stays below 1, up to the right."""
    finite = np.sort(values[np.isfinite(values)])
    if not len(values):
        return values, values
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


def _coincide(one: Values, other: Values, tolerance: float) -> bool:
    """Return whether two distributions agree in most of their deciles."""
    if not (len(one) and len(other)):
        return False
    deciles = np.linspace(0.1, 0.9, 9)
    first, second = (np.quantile(it, deciles, method="inverted_cdf") for it in (one, other))
    return bool(np.isclose(first, second, rtol=0, atol=tolerance).mean() > 0.5)
