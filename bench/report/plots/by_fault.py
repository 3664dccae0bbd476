"""Plot the effects of faults, with one row for each fault."""

from collections.abc import Sequence
from itertools import product

import pandas as pd
from matplotlib.axes import Axes
from matplotlib.figure import Figure

from bench.report.data.figure_subsets import name_settings, trials_at_largest_n
from bench.report.data.grouping import map_faults, mark_faults
from bench.report.data.results import Results
from bench.report.plots.drawing.layout import describe_conditions, make_figure, set_ticks
from bench.report.plots.drawing.strips import (
    StripLane,
    draw_lane,
    format_sizes,
    plot_strips,
    set_fault_axis,
    set_strip_axis,
)
from bench.report.plots.drawing.style import COLOURS, algorithm_style, report_figure
from bench.trial.faults.spec import read_fault

# -- times under each fault ----------------------------------------------------------------------


@report_figure(
    "patterns",
    "Zero means that some live node led all the time, even if it was only a leader that was paused "
    "or cut off.",
    needs="leaderless_s",
)
def plot_leaderless_by_fault(results: Results) -> Figure:
    """Plot leaderless time (ms) under each fault at the largest common n."""
    return plot_strips(
        results,
        "Leaderless time by fault",
        "time without a live leader",
        {"leaderless_s": "leaderless time"},
    )


@report_figure(
    "patterns",
    "The timeout of the failure detector decides how fast a fault is detected, not the algorithm. "
    "A node that is dead, paused or cut off agrees only when it is back, so the right-hand side "
    "then contains the rest of the fault. A trial without a new leader after the last crash has no "
    "point.",
    needs="detect_s",
)
def plot_noticing_by_fault(results: Results) -> Figure:
    """Plot detection time and election latency (ms) by fault at the largest common n."""
    return plot_strips(
        results,
        "Detection and election by fault",
        "fault to first suspicion; from there to the last live node's agreement "
        "(after the last crash)",
        {"detect_s": "detection", "latency_s": "election and agreement"},
    )


@report_figure(
    "patterns",
    "A leader that is paused, isolated or falsely suspected goes on leading while the others elect "
    "another one, often for as long as the fault lasts. That is split brain, unless the "
    "algorithm needs a quorum: then the old one is a stale leader, and cannot commit.",
    needs="overlap_s",
)
def plot_overlap_by_fault(results: Results) -> Figure:
    """Plot the time with two leaders (ms) under the faults that cause it."""
    return plot_strips(
        results,
        "Time with two leaders by fault",
        "time in which two live nodes led; faults without it are left out",
        {"overlap_s": "two leaders"},
        only="overlap_s",
    )


# -- real systems --------------------------------------------------------------------------------


@report_figure(
    "systems",
    "Each point is a trial, and a marker their median. Under split brain, a resource that "
    "checks fencing tokens still rejects the old leader, unless the table lists stale operations "
    "that it accepted.",
)
def plot_gaps_by_system(results: Results) -> Figure:
    """Plot leaderless time and split brain (ms) of real systems at the largest common n."""
    words = [format_sizes(results), "marker: median"]
    usual = results.trials["parameters"] == ""
    # The table has the other settings; they are drawn only if no default trial finished
    if not usual.all() and results.trials["finished"][usual].any():
        results = results.select(usual)
        words = [format_sizes(results), "usual settings", "marker: median"]
    results = name_settings(results)
    rows = _shorten_faults(trials_at_largest_n(results))
    names = list(rows["algorithm"].unique())
    gaps = {"leaderless_s": "leaderless", "overlap_s": "two leaders"}
    longest = rows.groupby("fault", sort=False)[list(gaps)].max()
    panels = [
        (str(fault), column)
        for fault, column in product(longest.index, gaps)
        if longest.loc[fault, column] > 0
    ]
    if not panels:
        panels = [(results.ran[0], "leaderless_s")]

    title = "Leaderless time and two leaders, by system"
    subtitle = describe_conditions(results, *words)
    size = (4.8, 0.75 + 0.32 * len(names))
    figure, axes = make_figure(title, subtitle, [], len(panels), size)
    for axis, (fault, column) in zip(axes, panels, strict=True):
        trials = rows[rows["fault"] == fault]
        _draw_gaps(axis, results, trials, column, names)
        axis.set(title=f"{fault}: {gaps[column]}", xlabel="time (ms)")
    return figure


def _draw_gaps(
    axis: Axes,
    results: Results,
    trials: pd.DataFrame,
    column: str,
    names: Sequence[str],
) -> None:
    """Draw one column of the trials under a fault, with a lane for each system.

    `names` are the systems of all panels.
    """
    measured = trials.loc[trials[column].notna(), "algorithm"].unique()
    there = [name for name in names if name in measured]
    height = 0.7 * len(there) / len(names)  # so that lanes are equally high in all panels
    for place, name in enumerate(there):
        times = trials.loc[trials["algorithm"] == name, column]
        draw_lane(axis, results, name, times, StripLane(place, height))
    set_strip_axis(axis, 1e3 * trials[column])
    set_fault_axis(axis, there)


def _shorten_faults(rows: pd.DataFrame) -> pd.DataFrame:
    """Drop the duration from fault names, unless a system ran with several durations."""
    kinds = map_faults(rows, lambda fault: fault.kind)
    lengths = rows["fault"].groupby([rows["algorithm"], kinds]).nunique()
    if lengths.max() == 1:
        return rows.assign(fault=kinds)
    return rows


@report_figure(
    "leases",
    "Left: each point is a trial, and the line joins the medians. Right: a spurious failover is "
    "one after which another contender leads although the former leader only paused.",
    rank=0,
)
def plot_outage_by_ttl(results: Results) -> Figure:
    """Plot failover time (s) and the fraction of spurious failovers against the TTL.

    A failover is spurious if a pause unseats a live leader.
    """
    rows = results.finished
    counts = rows.groupby(["algorithm", "ttl", "fault"]).size()
    load = rows["load"]
    trials = f"{counts.min()} to {counts.max()} trials each"
    words = f"{trials} · load of the machine: {load.min():.0f} to {load.max():.0f}"
    title = "Failover time and spurious failovers by TTL"
    figure, (left, right) = make_figure(title, words, [], 2, (4.8, 3.2))
    _draw_outages(left, rows[mark_faults(rows, lambda fault: fault.is_leader_crash)])
    _draw_failovers(right, rows[mark_faults(rows, lambda fault: fault.pauses)])
    for axis in (left, right):
        axis.set(xlabel="TTL (s)", xscale="log")
        set_ticks(axis.xaxis, sorted(rows["ttl"].unique()))
        axis.legend(frameon=False)
    left.yaxis.set_major_formatter("{x:g}")
    return figure


def _draw_outages(axis: Axes, crashed: pd.DataFrame) -> None:
    """Draw the leaderless time after a crash, by TTL."""
    for name, trials in crashed.groupby("algorithm", sort=False):
        colour, marker, _ = algorithm_style(str(name))
        outages = trials["leaderless_s"]
        axis.plot(trials["ttl"], outages, marker, color=colour, markersize=4, alpha=0.5)
        axis.plot(outages.groupby(trials["ttl"]).median(), color=colour, label=name)
    axis.set(title="the leader crashes", ylabel="leaderless time (s)", yscale="log")


def _draw_failovers(axis: Axes, paused: pd.DataFrame) -> None:
    """Draw how often a pause unseats a live leader, by TTL."""
    share = paused.groupby(["fault_spec", "ttl"], sort=False)["unseated"].mean()
    lengths = {fault: read_fault(fault).duration_s for fault in paused["fault_spec"].unique()}
    colours = ("#88CCEE", "#0072B2", "#E69F00", "#D55E00", *COLOURS)
    faults = sorted(lengths, key=lambda fault: lengths[fault])
    for fault, colour in zip(faults, colours, strict=False):
        label = f"pause of {lengths[fault]:g} s"
        axis.plot(100 * share[fault].sort_index(), "o-", color=colour, label=label)
    axis.set(title="the leader pauses", ylabel="spurious failovers (%)")
