"""Plot the details of elections: their kinds of messages, and their hops on slow links."""

from typing import Any

import pandas as pd
from matplotlib.figure import Figure
from matplotlib.patches import Patch

from bench._support.stats import fit_line
from bench.report.data.figure_subsets import (
    count_messages_by_kind,
    find_largest_size,
)
from bench.report.data.grouping import pick
from bench.report.data.measures import LATENCY, MESSAGES
from bench.report.data.results import Results
from bench.report.plots.drawing.bars import EDGE, Segment, draw_bars, make_bar_figure
from bench.report.plots.drawing.layout import (
    describe_conditions,
)
from bench.report.plots.drawing.page_figure import MAX_PANELS, plot_table, split_by_topology
from bench.report.plots.drawing.style import (
    algorithm_style,
    tint,
)
from bench.report.table.by_axis import Curve, Panel, tabulate
from bench.report.table.questions import list_size_rows
from bench.trial.format_names_and_units import format_count

# -- what an election consists of ----------------------------------------------------------------


def plot_messages_by_kind(results: Results) -> Figure:
    """Plot mean messages per trial by kind at the largest common n, a panel per fault.

    The kinds are stacked, and announcements are hatched.
    """
    rim: Any = {"edgecolor": EDGE, "linewidth": 0.5}
    handles = [
        Patch(facecolor="#AAAAAA", label="to decide", **rim),
        Patch(facecolor="#E5E5E5", label="to announce", hatch="////", **rim),
    ]
    what = f"means, {MESSAGES.omission}"
    title = "Messages by kind"
    figure, axes = make_bar_figure(results, title, describe_conditions(results, what), handles)
    sent = results.kinds.merge(results.trials[["trial", "algorithm"]], on="trial")
    order = {str(name): list(kinds.unique()) for name, kinds in sent.groupby("algorithm")["kind"]}
    for axis, fault in zip(axes, results.ran, strict=True):
        kinds = count_messages_by_kind(results, fault)
        finished = _summarise_largest(results, fault)["finished"]
        bars = {}
        for name in results.algorithms:
            parts = _list_kinds(name, kinds[kinds["algorithm"] == name], order.get(name, []))
            if not parts and finished.get(name, 0) > 0:  # it elected without a message
                parts = [Segment("", 0.0, "white", None)]
            bars[name] = parts
        draw_bars(axis, results, bars, format_count, "messages per election")
    return figure


def _summarise_largest(results: Results, fault: str) -> pd.DataFrame:
    """Return the summary of a fault at the largest common n, by algorithm."""
    summary = results.summary.reset_index()
    return pick(summary, fault=fault, n=find_largest_size(results, fault)).set_index("algorithm")


def _list_kinds(name: str, kinds: pd.DataFrame, order: list[str]) -> list[Segment]:
    """Return a segment for each message kind of an algorithm.

    They have its colour, ever lighter in the `order` of all its kinds; announcements are hatched.
    """
    colour = algorithm_style(name).colour
    parts = []
    columns = kinds[["kind", "class", "messages"]]
    for kind, kind_class, messages in columns.itertuples(index=False):
        if kind_class == "announcement":
            parts.append(Segment(kind, messages, tint(colour, 0.25), "////"))
        else:
            strength = 0.6 ** order.index(kind)
            parts.append(Segment(kind, messages, tint(colour, strength), None))
    return parts


# -- slow links ----------------------------------------------------------------------------------


def plot_patterns_by_size(results: Results, chosen: slice) -> Figure:
    """Plot a row for each of the `chosen` patterns: its messages by size, and its time."""
    rows = list_size_rows(results)[chosen]
    panels = list[Panel]()
    for row in rows:
        # Many algorithms take several rows, each of which has both measures
        for pair in zip(*(split_by_topology(row, it) for it in row.panels), strict=True):
            panels += pair
    figure = plot_table(rows[0].keep(panels), max_panels=2 * MAX_PANELS)
    figure.has_pairs = True
    return figure


def plot_latency_by_delay(results: Results) -> Figure:
    """Plot the latency (ms) of a first election against the delay of every link (ms).

    It shows medians with their 95% confidence intervals.
    """
    slopes = delay_slopes(results)

    def label(_panel: Panel, curve: Curve) -> str:
        if curve.name not in slopes:
            return curve.label
        return f"{curve.label}, {slopes[curve.name]:.1f} hops"

    return plot_table(tabulate(results, [LATENCY], "delay"), label=label)


def delay_slopes(delayed: Results) -> dict[str, float]:
    """Return each algorithm's latency growth per second of link delay.

    That is the number of sequential hops. It is the slope of a least-squares fit to the medians.
    Algorithms with fewer than three delays are left out.
    """
    cells = delayed.trials.groupby(["algorithm", "delay"], sort=False)["latency_s"]
    medians = cells.median().reset_index()
    slopes = {}
    for name, rows in medians.groupby("algorithm", sort=False):
        if len(rows) >= 3:
            delays = rows["delay"].tolist()
            latencies = rows["latency_s"].tolist()
            slopes[str(name)] = fit_line(delays, latencies).slope
    return slopes
