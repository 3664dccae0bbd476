"""Plot the hops of elections on slow links, and the failure patterns by size."""

from matplotlib.figure import Figure

from bench._support.stats import fit_line
from bench.report.data.measures import LATENCY
from bench.report.data.results import Results
from bench.report.plots.drawing.page_figure import MAX_PANELS, plot_table, split_by_topology
from bench.report.table.by_axis import Curve, Panel, tabulate
from bench.report.table.questions import list_size_rows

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
