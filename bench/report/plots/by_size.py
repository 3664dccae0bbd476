"""Plot the details of elections: distributions, kinds of messages, phases, delays."""

import math
from typing import Any

import numpy as np
import pandas as pd
from matplotlib.axes import Axes
from matplotlib.figure import Figure
from matplotlib.patches import Patch

from bench._support.stats import fit_line
from bench.report.data.aggregates import PHASES
from bench.report.data.figure_subsets import (
    count_messages_by_kind,
    find_largest_size,
    trials_at_largest_n,
)
from bench.report.data.grouping import pick
from bench.report.data.measures import LATENCY, MESSAGES
from bench.report.data.results import Results
from bench.report.data.statistic import P99
from bench.report.plots.drawing.bars import EDGE, Segment, draw_bars, make_bar_figure
from bench.report.plots.drawing.layout import (
    ALGORITHM_GID_PREFIX,
    MARGINS,
    ReportFigure,
    add_tooltips,
    describe_conditions,
    label_in_order,
    make_panel_figure,
    panel_size,
    set_ticks,
    set_value_axis,
)
from bench.report.plots.drawing.page_figure import measure_labels, plot_table
from bench.report.plots.drawing.style import (
    FOLDED,
    PHASE_STYLES,
    algorithm_style,
    line_weight,
    report_figure,
    tint,
)
from bench.report.table.by_axis import Curve, Panel, tabulate
from bench.report.table.captions import describe_omissions
from bench.trial.format_names_and_units import format_count, format_ms, format_value

# -- how latency is distributed ------------------------------------------------------------------


@report_figure(
    "by_size",
    "Read across at 50% for the median. The tail panels enlarge the slowest trials.",
    rank=FOLDED,
    min_trials=P99.min_trials,
)
def plot_latency_by_share(results: Results) -> Figure:
    """Plot the distribution of election latency (ms) at the largest common n, by fault.

    The ECDF is on the left, and its complement on a log scale on the right.
    """
    faults = results.ran
    omissions = describe_omissions(tabulate(results, [LATENCY], "algorithm"))
    subtitle = describe_conditions(
        results.select(results.trials["fault"].isin(faults)),
        "marker: median",
        *(omission.removesuffix(".") for omission in omissions),
    )
    title = "Distribution of the election latency"
    labels = [fault for fault in faults for _ in ("body", "tail")]
    right = measure_labels(results.variant(name).label for name in results.algorithms)
    width, height = panel_size(len(results.algorithms))
    size = (width + max(0, right - MARGINS.right), height)
    margins = MARGINS._replace(right=max(right, MARGINS.right))
    figure, axes = make_panel_figure(title, subtitle, labels, size, margins=margins)
    for fault, body, tail in zip(faults, axes[::2], axes[1::2], strict=True):
        rows = trials_at_largest_n(results, fault).dropna(subset="latency_s")
        for name, sample in rows.groupby("algorithm", sort=False)["latency_s"]:
            _draw_distribution(body, tail, results, str(name), sample)
        what = f"{results.conditions(fault).title}, n = {find_largest_size(results, fault)}"
        for axis, heading in ((body, what), (tail, f"{what}: tail")):
            set_value_axis(axis, "x", rows["latency_s"] * 1e3)
            axis.set(title=heading, xlabel="election latency (ms)")
        body.set(ylim=(0, 1.01), ylabel="fraction of trials")
        body.yaxis.set_major_formatter("{x:.0%}")
        _set_tail_axis(tail, rows)
        medians = rows.groupby("algorithm")["latency_s"].median().sort_values(kind="stable")
        for axis in (body, tail):
            label_in_order(axis, {str(it): results.variant(str(it)).label for it in medians.index})
    assert isinstance(figure, ReportFigure)
    figure.notes = omissions
    return figure


def _set_tail_axis(tail: Axes, rows: pd.DataFrame) -> None:
    """Give the tail a log scale of fractions that ends at a single trial."""
    most = max([2, *rows["algorithm"].value_counts()])
    tail.set(yscale="log", ylim=(1, 0.7 / most), ylabel="fraction that took longer")
    powers = range(math.ceil(math.log10(most)) + 1)
    tenths = [10.0**-power for power in powers]
    set_ticks(tail.yaxis, [0.5, *tenths], lambda share, _: f"{100 * share:g}%")


def _draw_distribution(
    body: Axes,
    tail: Axes,
    results: Results,
    name: str,
    sample: "pd.Series[float]",
) -> None:
    """Draw the latencies (s) of an algorithm into both panels, with a marker at the median."""
    colour, marker, line = algorithm_style(name)
    values, weights = _downsample(sample)
    look: Any = {
        "weights": weights,
        "color": colour,
        "linestyle": line,
        "linewidth": 1.4 * line_weight(name),
        "gid": ALGORITHM_GID_PREFIX + name,
    }
    body.ecdf(values * 1e3, **look)
    tail.ecdf(values * 1e3, complementary=True, **look)
    median = sample.median() * 1e3
    text = f"{results.variant(name).label}: median {format_value(median)} ms"
    for axis in (body, tail):
        axis.plot(median, 0.5, marker, color=colour, markeredgecolor="white", gid=look["gid"])
        add_tooltips(axis, [median], [0.5], [text], name)


def _downsample(
    sample: "pd.Series[float]",
) -> tuple["np.ndarray[Any, Any]", "np.ndarray[Any, Any]"]:
    """Return a subset of a sample, and how many values each one stands for.

    A curve through thousands of points would look the same and make the file large. About 60 are
    kept, and the largest 20, which the tail shows individually.
    """
    values = np.sort(sample.to_numpy(dtype=float))
    count = len(values)
    kept = np.arange(count)
    if count > 100:
        spread = np.linspace(0, count - 1, 60).astype(int)
        kept = np.unique([*spread, *kept[-20:]])
    return values[kept], np.diff(kept, prepend=-1)


# -- what an election consists of ----------------------------------------------------------------


@report_figure(
    "by_size",
    "The length of a bar is the cost of one election; the hatched part only announces the outcome.",
)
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


@report_figure(
    "by_size",
    "Each bar shows where the time goes, from left to right. Election latency is elect and agree "
    "together.",
)
def plot_phases_by_algorithm(results: Results) -> Figure:
    """Plot the median time (ms) of each phase at the largest common n, a panel per fault.

    The phases of an algorithm are stacked.
    """
    handles = [
        Patch(facecolor=colour, hatch=hatch, edgecolor=EDGE, linewidth=0.5, label=phase)
        for phase, (colour, hatch) in PHASE_STYLES.items()
    ]
    subtitle = describe_conditions(results, "median of each phase, their sum at the bar's end")
    title = "The phases of an election"
    figure, axes = make_bar_figure(results, title, subtitle, handles)
    for axis, fault in zip(axes, results.ran, strict=True):
        cells = _summarise_largest(results, fault).reindex(results.algorithms)
        bars = {}
        for name, row in cells[list(PHASES)].iterrows():
            bars[str(name)] = [
                Segment(str(phase), 1e3 * time, *PHASE_STYLES[str(phase)])
                for phase, time in row.dropna().items()
            ]
        draw_bars(axis, results, bars, _format_ms_with_unit, "time (ms)")
    return figure


def _format_ms_with_unit(value: float) -> str:
    return f"{format_ms(value / 1e3)} ms"


# -- slow links ----------------------------------------------------------------------------------


@report_figure(
    "delayed",
    "Each line ends with its slope: how many messages an election sends one after the other.",
    rank=FOLDED,
)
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
