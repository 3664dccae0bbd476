"""Plot failover time against the spurious election rate, one point for each timeout."""

from collections.abc import Sequence
from math import isfinite

import matplotlib as mpl
from matplotlib.artist import Artist
from matplotlib.axes import Axes
from matplotlib.figure import Figure
from matplotlib.lines import Line2D
from matplotlib.ticker import LogLocator, NullFormatter

from bench.plotting.figure_style_and_save import FIGURE_STYLE
from bench.report.plots.drawing.layout import make_figure
from bench.report.plots.drawing.style import COLOURS
from bench.tune.estimates import Candidate
from bench.tune.options import TuneOptions
from bench.tune.units import format_setting

POINTS, TARGET = COLOURS[:2]
Point = tuple[Candidate, float, tuple[float, float]]  # with a failover time and its interval (s)


@mpl.rc_context(FIGURE_STYLE)
def plot_tradeoff(
    candidates: Sequence[Candidate],
    found: Candidate | None,
    options: TuneOptions,
    conditions: str,
) -> Figure:
    """Draw the trade-off. `conditions` names the algorithm and the network."""
    title = "No timeout that was tried is recommended"
    if found:
        title = f"A timeout of {format_setting(found.timeout_s)} is recommended"
    handles: list[Artist] = [
        Line2D([], [], color=POINTS, marker="o", label="measured"),
        Line2D(
            [], [], color=POINTS, marker="v", mfc="white", ls="", label="none seen: upper bound"
        ),
    ]
    if any(map(_expects_more, candidates)):
        handles.append(Line2D([], [], color=POINTS, marker="x", ls="", label="expected"))
    if options.target:
        handles.append(Line2D([], [], color=TARGET, ls="dashed", label=f"target: {options.target}"))
    subtitle = f"{conditions} · labels: timeout · bars: 95% intervals · simulated"
    figure, (left, right) = make_figure(title, subtitle, handles, 2, (4.8, 4.2))
    stable = [one for one in candidates if one.observed_s]
    medians = [(one, one.failover_p50_s, one.failover_p50_interval_s) for one in stable]
    tails = [(one, one.failover_p99_s, one.failover_p99_interval_s) for one in stable]
    right.sharey(left)
    for axis, points, name in ((left, medians, "median"), (right, tails, "99th percentile")):
        axis.set(xscale="log", yscale="log", xlabel=f"failover time, {name} (ms)")
        if options.target:
            axis.axhline(options.target_per_hour, color=TARGET, linestyle="dashed")
        _draw_points(axis, [point for point in points if isfinite(point[1])], found)
        axis.margins(x=0.15, y=0.08)
        axis.xaxis.set_major_locator(LogLocator(subs=(1, 2, 5)))
        for ruler in (axis.xaxis, axis.yaxis):
            ruler.set_major_formatter("{x:,.10g}")
            ruler.set_minor_formatter(NullFormatter())
    left.set_ylabel("spurious elections an hour")
    return figure


def _height(candidate: Candidate) -> float:
    """Return the measured rate, or its upper bound if no election was seen."""
    return candidate.spurious_per_hour or candidate.spurious_per_hour_upper


def _expects_more(candidate: Candidate) -> bool:
    """Return whether the rate of the answer lies above its point."""
    return candidate.charged_per_hour > _height(candidate)


def _draw_points(axis: Axes, points: Sequence[Point], found: Candidate | None) -> None:
    """Draw one quantile of the failover time. Only measured rates are joined by a line."""
    measured = [(time * 1e3, _height(one)) for one, time, _ in points if one.spurious_per_hour]
    if measured:
        axis.plot(*zip(*measured, strict=True), color=POINTS, marker="o", markersize=5)
    for one, time, (low, high) in points:
        height = _height(one)
        ends = (low or time, high if isfinite(high) else time)
        axis.hlines(height, ends[0] * 1e3, ends[1] * 1e3, color=POINTS, linewidth=1)
        if one.spurious_per_hour:
            bounds = (one.spurious_per_hour_lower, one.spurious_per_hour_upper)
            axis.vlines(time * 1e3, *bounds, color=POINTS, linewidth=1)
        else:
            axis.plot(time * 1e3, height, color=POINTS, marker="v", mfc="white", markersize=7)
        if _expects_more(one):
            axis.plot(time * 1e3, one.charged_per_hour, color=POINTS, marker="x")
        is_recommended = found is not None and one.timeout_s == found.timeout_s
        axis.annotate(
            format_setting(one.timeout_s),
            (time * 1e3, height),
            xytext=(4, 5),
            textcoords="offset points",
            fontsize=8,
            rotation=45,
            fontweight="bold" if is_recommended else "normal",
        )
