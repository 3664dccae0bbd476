"""Draw the distribution of a measure: for each value, the fraction of trials that took no more."""

from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

import matplotlib as mpl
import numpy as np
from matplotlib.axes import Axes

from bench.report.data.grouping import Values
from bench.report.plots.drawing.layout import ALGORITHM_GID_PREFIX
from bench.report.plots.drawing.style import Style

MAX_STEPS = 200  # of a curve, besides its tail; more would only make the file larger
TAIL_STEPS = 20
SAME = 0.015  # the fraction of the axis within which two curves hide each other
RIM = 2.2  # points by which a curve is wider than one that lies on it


class Distribution(NamedTuple):
    """The trials of one curve, and others that are drawn as dots beside it."""

    name: str  # which decides its colour
    label: str
    curve: Values  # in the unit of the axis; infinite for a trial without a leader
    dots: Values = np.empty(0)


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
    for place, own in enumerate(distributions):
        style = styles[own.name]
        ink: Any = {"color": style.colour, "gid": ALGORITHM_GID_PREFIX + own.name}
        above = distributions[place + 1 :]
        hiding = sum(_coincide(own.curve, it.curve, SAME * (right - left)) for it in above)
        width = mpl.rcParams["lines.linewidth"] + RIM * hiding
        axes.step(*list_steps(own.curve, limits), where="post", lw=width, label=own.label, **ink)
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


def _coincide(one: Values, other: Values, tolerance: float) -> bool:
    """Return whether two distributions agree in most of their deciles."""
    deciles = np.linspace(0.1, 0.9, 9)
    first, second = (np.quantile(it, deciles, method="inverted_cdf") for it in (one, other))
    return bool(np.isclose(first, second, rtol=0, atol=tolerance).mean() > 0.5)
