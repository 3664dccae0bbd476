"""Plot a run over the parameter that it sweeps."""

from collections.abc import Callable
from functools import partial
from itertools import cycle
from typing import NamedTuple

import pandas as pd
from matplotlib.artist import Artist
from matplotlib.axes import Axes
from matplotlib.figure import Figure
from matplotlib.lines import Line2D

from bench._support.stats import quantile_with_interval, rate_per_hour
from bench.report.data.grouping import Variant
from bench.report.data.results import MAX_PANELS, Results
from bench.report.plots.drawing.layout import make_figure, set_ticks, set_value_axis
from bench.report.plots.drawing.style import COLOURS, MARKERS, report_figure
from bench.report.table.measures import FAILOVER, LATENCY, MESSAGES, Measure
from bench.trial.format_names_and_units import disambiguating_files, fault_label

Estimate = tuple[float, float, float]  # a value and its 95% interval


class Panel(NamedTuple):
    """One measure of some trials."""

    title: str
    measure: str  # the label of the y axis
    rows: pd.DataFrame
    estimate: Callable[[pd.DataFrame], Estimate]  # of the trials at one point


def _median(measure: Measure, rows: pd.DataFrame) -> Estimate:
    values = rows[measure.column] * measure.scale
    median, low, high = quantile_with_interval(values.tolist(), 0.5)
    return median, max(low, values.min()), min(high, values.max())


def _spurious_rate(rows: pd.DataFrame) -> Estimate:
    return rate_per_hour(rows["spurious_elections"].tolist(), rows["observed_s"].tolist())


def _list_panels(trials: pd.DataFrame) -> list[Panel]:
    """Return the time or the election rate under each fault, and then the messages."""
    times = []
    messages = []
    for _, rows in trials[~trials["invalid"]].groupby(["swept", "plan"], sort=False):
        title = fault_label(rows["plan"].iloc[0])
        finished = rows[rows["finished"]]
        if rows["is_observation"].all():
            observed = rows[rows["observed_s"] > 0]
            times.append(Panel(title, "spurious elections an hour", observed, _spurious_rate))
        else:
            time = FAILOVER if finished[FAILOVER.column].notna().any() else LATENCY
            timed = finished.dropna(subset=time.column)
            times.append(Panel(title, f"{time.name.lower()} (ms)", timed, partial(_median, time)))
            counted = finished[finished["messages"] > 0]
            messages.append(Panel(title, "messages", counted, partial(_median, MESSAGES)))
    return [panel for panel in (*times, *messages) if len(panel.rows)][:MAX_PANELS]


def _label_algorithms(results: Results) -> dict[str, str]:
    """Return the label of each algorithm, with its file if another one has the same label."""
    labels = results.metadata.labels
    files = disambiguating_files(results.algorithms, labels)
    return {name: Variant(name, file, labels.get(name, "")).label for name, file in files.items()}


@report_figure(
    "swept",
    "The x axis is the parameter that the run sweeps. Points are medians or rates, and bars their "
    "95% intervals. A hollow triangle is an upper bound: no spurious election was seen.",
    rank=0,
)
def plot_by_parameter(results: Results) -> Figure:
    """Plot failover time or latency, spurious elections and messages over the swept parameter."""
    trials = results.trials
    curves = trials["algorithm"].map(_label_algorithms(results)) + ", n=" + trials["n"].astype(str)
    if trials["engine"].nunique() > 1:
        curves += ", " + trials["engine"]
    trials = trials.assign(curve=curves + trials["others"])
    looks = dict(zip(trials["curve"].unique(), cycle(zip(COLOURS, MARKERS, strict=False))))
    handles: list[Artist] = [
        Line2D([], [], color=colour, marker=marker, label=curve)
        for curve, (colour, marker) in looks.items()
    ]
    panels = _list_panels(trials)
    subtitle = f"medians and rates with 95% intervals · engine: {results.engine}"
    title = f"The effect of {panels[0].rows['swept'].iloc[0]}"
    figure, axes = make_figure(title, subtitle, handles, len(panels), (4.6, 3.2))
    for axis, panel in zip(axes, panels, strict=True):
        _draw_panel(axis, panel, looks)
    return figure


def _draw_panel(axis: Axes, panel: Panel, looks: dict[str, tuple[str, str]]) -> None:
    heights = []
    for curve, rows in panel.rows.groupby("curve", sort=False):
        colour, marker = looks[str(curve)]
        estimates = {value: panel.estimate(point) for value, point in rows.groupby("value")}
        points = pd.DataFrame(estimates, index=["y", "low", "high"]).T
        is_bound = (points["y"] == 0) & (panel.estimate is _spurious_rate)
        seen = points[~is_bound]
        axis.plot(seen.index, seen["y"], color=colour, marker=marker, markersize=5)
        axis.vlines(seen.index, seen["low"], seen["high"], color=colour, linewidth=1)
        bounds = points.loc[is_bound, "high"]
        axis.plot(bounds.index, bounds, "v", color=colour, markerfacecolor="white")
        heights += [*seen["y"], *seen["high"], *bounds]

    first = panel.rows.iloc[0]
    unit = " (ms)" if first["is_duration"] else ""
    axis.set(title=panel.title, ylabel=panel.measure, xlabel=first["swept"] + unit)
    values = sorted(panel.rows["value"].unique())
    if values[0] > 0 and values[-1] > 4 * values[0]:
        axis.set_xscale("log")
    set_ticks(axis.xaxis, values[:: 1 + len(values) // 10])
    set_value_axis(axis, "y", pd.Series(heights))
