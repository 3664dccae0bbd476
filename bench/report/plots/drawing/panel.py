"""Draw one panel of a table by axis into matplotlib axes. Sizes and fonts come from `rcParams`."""

import math
from collections.abc import Iterator, Mapping, Sequence
from itertools import pairwise
from textwrap import fill
from typing import Any, NamedTuple

import matplotlib as mpl
import numpy as np
from matplotlib.axes import Axes
from matplotlib.collections import LineCollection
from matplotlib.font_manager import FontProperties
from matplotlib.lines import Line2D
from matplotlib.path import Path
from matplotlib.textpath import TextPath
from matplotlib.transforms import ScaledTranslation

from bench.plotting.figure_style_and_save import GREY
from bench.report.data.grouping import Values
from bench.report.data.measures import ELECTED, SUCCEEDED, Caveat
from bench.report.data.statistic import MEAN, MEDIAN
from bench.report.plots.drawing.cell_distributions import draw_cells
from bench.report.plots.drawing.layout import ALGORITHM_GID_PREFIX, POINTS
from bench.report.plots.drawing.scales import (
    MARGIN,
    add_option_ticks,
    autoscale,
    is_unused,
    place_rows,
    set_measure_scale,
    set_option_scale,
    set_percent_scale,
)
from bench.report.plots.drawing.style import Style, line_weight
from bench.report.plots.drawing.tooltips import add_tooltips
from bench.report.table.by_axis import Curve, Panel, Point
from bench.report.table.captions import label_measure

FAILED_HEIGHT = 0.96  # of the crosses for cells without a value, as a fraction of the axes
MAX_SHIFT = 16  # points between the first and the last of curves that stand side by side
# The ratio of the largest to the smallest value from which a scale is logarithmic
LOG_BESIDE_SIZES = 0  # always, since on a linear scale a linear growth would look exponential
LOG_BESIDE_LOG = 3
LOG_FOR_TIMES = 10
LOG_BESIDE_LINEAR = 30
MAX_DOTS = 200  # trials in a row; more would only make the file larger
MANY_DOTS = f"Of more than {MAX_DOTS} trials, the dots are evenly spaced ranks."
MIN_HOLLOW_SIZE = 5  # points; a smaller marker would look filled
MIN_QUESTION_SIZE = 9  # points
SAME = 0.03  # the relative difference below which two curves look like one
STRIPE = 6  # points of each colour, where curves lie on one another
GOLDEN_RATIO = (1 + 5**0.5) / 2
HOLLOW = "some trials failed"
CROSS = "most trials failed"
UNTESTED = "not tested for split brain"
LEADERLESS = "too many trials ended without a leader"


class Look(NamedTuple):
    """How the panels of one figure are drawn."""

    styles: Mapping[str, Style]  # by the name of a curve
    is_on_page: bool = (
        False  # then marks have tooltips, and lines are solid unless they hide others
    )
    is_shifted: bool = False  # whether curves stand side by side, so that equal ones stay visible
    is_guest: bool = False  # whether the axes are a user's, who may draw more into them


def draw_panel(axes: Axes, panel: Panel, look: Look, further: Sequence[float] = ()) -> None:
    """Draw a measure against its axis: as lines if that is numeric, or else as a dot plot.

    The scale also covers the `further` values, such as those of a neighbouring panel.
    """
    extents = [*list_extents(panel), *further]
    if panel.is_distribution:
        draw_cells(axes, panel, _choose_styles(panel, look), np.array(extents))
        return
    option, measure = (axes.xaxis, axes.yaxis) if panel.has_lines else (axes.yaxis, axes.xaxis)
    # A guest scales only an axis that holds nothing yet, and that its owner has not set up
    free = [ruler for ruler in (option, measure) if not look.is_guest or is_unused(ruler)]
    if panel.has_lines:
        places = [float(value) for value in panel.x_values]
        if option in free:
            set_option_scale(axes, panel.x, places)
        else:
            add_option_ticks(axes, places)
        _draw_lines(axes, panel, look)
        if not panel.has_values and (text := _explain_empty(panel)):
            axes.text(0.5, 0.5, text, transform=axes.transAxes, ha="center", color=GREY)
        headroom = 0.16 if any(map(is_crossed, panel.points)) else MARGIN
    else:
        rows = _draw_dots(axes, panel, look)
        places = [min(rows) - 0.5, max(rows) + 0.5]
        if option in free:
            axes.set_ylim(places[1], places[0])
            axes.grid(axis="y", visible=False)
        # For the value beside the last dot, and the count of trials without a leader
        headroom = 0.9 if panel.shows_trials and math.inf in extents else 0.3

    if measure in free:
        _scale_measure(axes, panel, extents, headroom)
    if not measure.get_label_text():
        measure.set_label_text(_label_axis(panel, look, measure.get_scale()))
    if panel.has_lines and not option.get_label_text():
        option.set_label_text(panel.x.label)
    if look.is_guest:
        autoscale(option, places, option in free)
        autoscale(measure, extents, measure in free)


def _explain_empty(panel: Panel) -> str | None:
    """Say why a panel has no values, unless the crosses of its failed trials do."""
    if short := [it for it in panel.points if it.cell.lacks_trials]:
        return f"{panel.statistic.name} {short[0].cell.shortfall}"
    return fill(Caveat.AWAITS_FAULT_END.value, 20) if panel.awaits_fault_end else None


def _label_axis(panel: Panel, look: Look, scale: str) -> str:
    """Name the measure, and what it leaves out. On the page, the panel's title says the latter."""
    label = label_measure(panel.measure, panel.statistic)
    if look.is_on_page:
        if panel.statistic == MEAN and not panel.measure.is_pooled:
            label = f"mean {label}"
        return label if scale == "linear" else f"{label}, log scale"
    return f"{label},\n{panel.omission}" if panel.omission else label


def _scale_measure(axes: Axes, panel: Panel, extents: Sequence[float], headroom: float) -> None:
    which = "y" if panel.has_lines else "x"
    if panel.measure.is_fraction:
        set_percent_scale(axes, which, headroom)
    elif panel.has_lines and panel.x.name == "n":
        set_measure_scale(axes, which, extents, LOG_BESIDE_SIZES, headroom)
    else:
        ratio = LOG_BESIDE_LINEAR if axes.get_xscale() == "linear" else LOG_BESIDE_LOG
        if panel.measure.is_time:
            ratio = max(ratio, LOG_FOR_TIMES)
        set_measure_scale(axes, which, extents, ratio, headroom)


def list_extents(panel: Panel) -> Iterator[float]:
    """Yield the values that the scale of a panel must cover, in its unit."""
    for value, low, high in map(_scale, [] if panel.is_distribution else panel.points):
        yield from (value, high)
        # An interval that reaches nearly 0 would squeeze a log scale
        yield max(low, value / 10) if value > 0 else low
    for point in panel.points:
        yield from list_trials(panel, point)


def list_trials(panel: Panel, point: Point) -> Values:
    """Return the value of each trial of a point in the measure's unit, if the panel shows them."""
    sample = point.cell.sample
    return panel.measure.scale * sample.values if sample and panel.shows_trials else np.empty(0)


def is_crossed(point: Point) -> bool:
    """Return whether a point has no value because too many of its trials failed."""
    return point.cell.has_failed


def _is_hollow(point: Point) -> bool:
    return (point.has_failures or point.cell.ending.has_two_leaders) and point.cell.has_value


def _is_untested(point: Point) -> bool:
    """Return whether no trial of a point could have shown the failure that a hollow one has."""
    return point.cell.has_value and not point.cell.ending.is_tested


def _scale(point: Point) -> tuple[float, float, float]:
    cell = point.cell
    factor = cell.measure.scale
    if cell.is_leaderless:
        return math.nan, math.nan, math.nan
    # A whisker cannot reach a trial without a leader, and the marker is hollow then
    high = cell.value if math.isinf(cell.high) else cell.high
    return factor * cell.value, factor * cell.low, factor * high


def list_failure_handles(panels: Sequence[Panel]) -> list[Line2D]:
    """Return the legend's entries for the marks of failed trials, as far as some occur."""
    points = [point for panel in panels if not panel.is_distribution for point in panel.points]
    mark: Any = {"color": GREY, "linestyle": "none", "markerfacecolor": "none"}
    handles = []
    if any(map(_is_hollow, points)):
        handles.append(Line2D([], [], marker="o", label=HOLLOW, **mark))
    if any(map(_is_untested, points)):
        handles.append(Line2D([], [], label=UNTESTED, color=GREY, **_style_question_mark()))
    # A row of trials shows those that it has, in place of a cross
    summed = [it for own in panels for it in own.points if not len(list_trials(own, it))]
    if crossed := [point.cell for point in summed if points and is_crossed(point)]:
        # A few trials without a leader make a mean or a percentile infinite
        are_few = any(cell.is_leaderless and cell.statistic != MEDIAN for cell in crossed)
        handles.append(Line2D([], [], marker="x", label=LEADERLESS if are_few else CROSS, **mark))
    return handles


# -- lines ---------------------------------------------------------------------------------------


def _draw_lines(axes: Axes, panel: Panel, look: Look) -> None:
    if look.is_on_page:
        axes.grid(axis="x", visible=False)
    count = len(panel.curves)
    step = min(mpl.rcParams["lines.markersize"] / 2, MAX_SHIFT / count) / POINTS
    # Fractions mostly coincide, at 0 and 100%
    is_shifted = look.is_shifted or panel.measure.is_fraction
    styles = _choose_styles(panel, look)
    for place, curve in enumerate(panel.curves):
        style = styles[curve.name]
        # Only the picture shifts: the data of a line stay those of the table
        inches = step * (place - (count - 1) / 2)
        shift = ScaledTranslation(inches, 0, axes.figure.dpi_scale_trans)
        if is_level := curve.is_level:
            curve = curve._replace(points=[curve.points[0]._replace(x=x) for x in panel.x_values])
            style = style._replace(marker="", line="dotted" if curve.is_default else style.line)
        transform = axes.transData + shift if is_shifted else axes.transData
        _draw_curve(axes, curve, style, transform)
        if look.is_on_page and not is_level:
            _fill_stripes(axes, curve, panel.curves[:place], _ink(curve, style, transform))
        if failed := [point.x for point in curve.points if is_crossed(point)]:
            top = axes.get_xaxis_transform() + shift
            _draw_crosses(axes, failed, [FAILED_HEIGHT] * len(failed), _ink(curve, style, top))
        if look.is_on_page:
            across = [float(point.x or 0) for point in curve.points]
            values = [_scale(point)[0] for point in curve.points]
            texts = [_describe(panel, curve, point) for point in curve.points]
            add_tooltips(axes, across, values, texts, transform)


def compare_curves(curve: Curve, other: Curve) -> float:
    """Return at which fraction of their common places two curves look like one."""
    values = {point.x: point.cell.value for point in other.points}
    pairs = [(point.cell.value, values[point.x]) for point in curve.points if point.x in values]
    return sum(math.isclose(*pair, rel_tol=SAME) for pair in pairs) / max(1, len(pairs))


def _choose_styles(panel: Panel, look: Look) -> Mapping[str, Style]:
    """Return the style of each curve. On the page, only one that hides another is dashed."""
    if not look.is_on_page:
        return look.styles
    curves = panel.curves
    if panel.is_distribution:  # each has one point, and their means are compared
        curves = [it._replace(points=[it.points[0]._replace(x=None)]) for it in curves]
    lines = {curve.name: _choose_stripes(curves, place) for place, curve in enumerate(curves)}
    return {name: look.styles[name]._replace(line=line) for name, line in lines.items()}


def _choose_stripes(curves: Sequence[Curve], place: int) -> Any:
    """Return a line style that leaves a stripe free for each curve that lies under this one."""
    curve = curves[place]
    are_alike = [compare_curves(curve, other) > 0.5 for other in curves]
    below = sum(are_alike[:place])
    if not below:
        return "solid"
    # Dashes are measured in line widths
    stripe = STRIPE / (mpl.rcParams["lines.linewidth"] * line_weight(curve.name))
    return 0, (stripe * (1 + sum(are_alike[place + 1 :])), stripe * below)


def _fill_stripes(axes: Axes, curve: Curve, below: Sequence[Curve], ink: Mapping[str, Any]) -> None:
    """Draw a striped curve solid where it leaves those `below`, since that is what matters."""
    alike = [other for other in below if compare_curves(curve, other) > 0.5]
    if not alike:
        return
    pieces = []
    for ends in pairwise(curve.points):
        piece = curve._replace(points=list(ends))
        has_values = all(point.cell.has_value for point in ends)
        if has_values and all(compare_curves(piece, other) < 1 for other in alike):
            pieces.append([(float(point.x or 0), _scale(point)[0]) for point in ends])
    if pieces:
        width = mpl.rcParams["lines.linewidth"] * line_weight(curve.name)
        axes.add_collection(LineCollection(pieces, linewidth=width, **ink), autolim=False)


def _draw_curve(axes: Axes, curve: Curve, style: Style, transform: Any) -> None:
    x = np.array([point.x for point in curve.points])
    values, lows, highs = np.array([*map(_scale, curve.points)]).T
    ink = _ink(curve, style, transform)
    width = mpl.rcParams["lines.linewidth"]
    line: Any = {"linestyle": style.line, "linewidth": width * line_weight(curve.name)}
    axes.plot(x, values, marker=style.marker, label=curve.label, **line, **ink)
    axes.vlines(x, lows, highs, linewidth=width / 2, alpha=0.7, zorder=1.5, **ink)
    is_hollow = np.array([*map(_is_hollow, curve.points)])
    if is_hollow.any():
        hollow: Any = {"linestyle": "none", "markerfacecolor": axes.get_facecolor()}
        hollow["markersize"] = max(MIN_HOLLOW_SIZE, mpl.rcParams["lines.markersize"])
        axes.plot(x[is_hollow], values[is_hollow], marker=style.marker or "o", **hollow, **ink)
    is_untested = np.array([*map(_is_untested, curve.points)])
    if is_untested.any():
        _draw_question_marks(axes, x[is_untested], values[is_untested], ink)


def _draw_question_marks(axes: Axes, x: Any, y: Any, ink: Mapping[str, Any]) -> None:
    """Cover the markers of some points with question marks."""
    mark: Any = {**_style_question_mark(), "clip_on": False, **ink}
    axes.plot(x, y, **mark | {"marker": "o", "markerfacecolor": axes.get_facecolor()})
    axes.plot(x, y, **mark)


def _style_question_mark() -> dict[str, Any]:
    """Return the arguments of such a marker. It is a path, since the figures have no math text."""
    glyph = TextPath((0, 0), "?", prop=FontProperties(weight="bold"))
    centre = glyph.get_extents().get_points().mean(axis=0)
    return {
        "marker": Path(glyph.vertices - centre, glyph.codes),
        "markersize": max(MIN_QUESTION_SIZE, mpl.rcParams["lines.markersize"]),
        "markeredgewidth": 0,
        "linestyle": "none",
    }


def _ink(curve: Curve, style: Style, transform: Any) -> dict[str, Any]:
    return {"color": style.colour, "gid": ALGORITHM_GID_PREFIX + curve.name, "transform": transform}


def _draw_crosses(axes: Axes, x: Any, y: Any, ink: Mapping[str, Any]) -> None:
    axes.plot(x, y, marker="x", linestyle="none", markeredgewidth=1.5, **ink)


def _describe(panel: Panel, curve: Curve, point: Point) -> str:
    """Return the tooltip of a point."""
    cell = point.cell
    text = f"{_name_point(panel, curve, point)}: {cell.quantity}"
    if cell.interval:
        text += f" ({cell.interval})"
    if cell.explanation:
        text += f", {cell.explanation}"
    return "; ".join([text, *cell.remarks])


def _name_point(panel: Panel, curve: Curve, point: Point) -> str:
    if point.x is None or curve.is_default or panel.x.name == "algorithm":
        return curve.label
    return f"{curve.label}, {panel.x.describe(point.x)}"


# -- dots ----------------------------------------------------------------------------------------


def list_rows(panel: Panel) -> list[tuple[str, Curve, Point]]:
    """List the rows of a dot plot with their labels. Algorithms are sorted, the best first."""
    rows = []
    for curve in panel.curves:
        rows += [(_name_point(panel, curve, point), curve, point) for point in curve.points]
    if len(rows) == len(panel.curves):
        sign = -1 if panel.measure in (ELECTED, SUCCEEDED) else 1
        rows.sort(key=lambda row: sign * row[2].cell.value if row[2].cell.has_value else math.inf)
    return rows


def draw_trials(axes: Axes, values: Any, row: float, height: float, ink: Mapping[str, Any]) -> None:
    """Draw a dot for each trial, or for `MAX_DOTS` evenly spaced ranks, across a row's `height`."""
    ranks = np.linspace(0, len(values) - 1, min(len(values), MAX_DOTS)).round().astype(int)
    # Multiples of the golden ratio keep neighbours apart, without random numbers
    offsets = (0.5 + GOLDEN_RATIO * np.arange(len(ranks))) % 1 - 0.5
    dot: Any = {"markersize": 7, "markeredgewidth": 0, "alpha": 0.65, "zorder": 1.8}
    axes.plot(np.sort(values)[ranks], row + height * offsets, ".", **dot, **ink)


def _draw_strip(
    axes: Axes, trials: Values, row: float, median: str, ink: Mapping[str, Any]
) -> None:
    """Draw the trials of a row. Clear of them, write their median, and how many have no dot."""
    finite = trials[np.isfinite(trials)]
    draw_trials(axes, finite, row, 0.7, ink)
    if 0 < len(trials) - len(finite) < len(finite):
        median += f"; no leader in {len(trials) - len(finite):,}"
    axes.text(1, row, median, transform=axes.get_yaxis_transform(), ha="right", va="center")


def _draw_dots(axes: Axes, panel: Panel, look: Look) -> list[float]:
    """Draw a dot plot, and return the positions of its rows."""
    rows = list_rows(panel)
    positions = place_rows(axes, [label for label, _, _ in rows])
    beside: Any = {"xytext": (7, 0), "textcoords": "offset points", "va": "center"}
    for row, (label, curve, point) in zip(positions, rows, strict=True):
        style = look.styles[curve.name]
        cell = point.cell
        ink = _ink(curve, style, axes.transData)
        trials = list_trials(panel, point)
        if len(trials):
            _draw_strip(axes, trials, row, cell.text, ink)
            ink["color"] = "black"  # so that the median stands out from the dots
        if len(trials) and not cell.has_value:
            continue
        if not cell.has_value:
            left = axes.get_yaxis_transform()
            text = f"{cell.text} {cell.shortfall}".strip()
            if is_crossed(point):
                _draw_crosses(axes, [0.03], [row], _ink(curve, style, left))
                text = cell.quantity or cell.ending.text
            axes.annotate(text, (0.03, row), xycoords=left, color=GREY, **beside)
            continue
        value, low, high = _scale(point)
        face = axes.get_facecolor() if _is_hollow(point) else style.colour
        dot: Any = {"marker": style.marker, "markerfacecolor": face, "linestyle": "none"}
        if not panel.shows_trials:
            axes.annotate(cell.text, (np.fmax(value, high), row), **beside)
        axes.hlines(row, low, high, **ink)
        axes.plot([value], [row], label=label, clip_on=False, **dot, **ink)
        if _is_untested(point):
            _draw_question_marks(axes, [value], [row], ink)
        if look.is_on_page:
            add_tooltips(axes, [value], [row], [_describe(panel, curve, point)])
    return positions
