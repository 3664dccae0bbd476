"""Plot what the TTL of a lease costs a real system."""

import pandas as pd
from matplotlib.axes import Axes
from matplotlib.figure import Figure

from bench.report.data.grouping import mark_faults
from bench.report.data.results import Results
from bench.report.plots.drawing.layout import make_figure, set_ticks
from bench.report.plots.drawing.style import COLOURS, algorithm_style
from bench.trial.faults.spec import read_fault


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
    axis.set(title="leader crash", ylabel="leaderless time (s)", yscale="log")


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
