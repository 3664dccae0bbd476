"""Plot what an election costs besides messages: bytes, idle traffic, CPU time and memory."""

from matplotlib.figure import Figure

from bench.report.data import measures
from bench.report.data.measures import Measure
from bench.report.data.results import Results
from bench.report.narrative.run_metadata import format_heartbeats
from bench.report.plots.drawing.page_figure import plot_table
from bench.report.plots.drawing.style import FOLDED, report_figure
from bench.report.table.captions import format_subtitle
from bench.report.table.questions import tabulate_by_size
from bench.trial.format_names_and_units import capitalize


@report_figure(
    "by_size",
    "Encoded payloads, without frames and heartbeats.",
    needs="bytes",
    rank=FOLDED,
)
def plot_bytes_by_n(results: Results) -> Figure:
    """Plot the bytes of an election and of a single message against n."""
    return _plot_costs(results, "Bytes", [measures.BYTES, measures.MESSAGE_SIZE])


@report_figure(
    "idle",
    "What the whole cluster sends while it has a leader and nothing fails.",
    rank=FOLDED,
)
def plot_idle_traffic_by_n(results: Results) -> Figure:
    """Plot the heartbeat traffic of an idle cluster against n."""
    return _plot_costs(results, "Idle traffic", [measures.IDLE_MESSAGES, measures.IDLE_BYTES])


@report_figure(
    "undelayed",
    "Memory is what a node does not share with others (USS). Own heartbeats count, too.",
    rank=FOLDED,
)
def plot_cost_by_n(results: Results) -> Figure:
    """Plot the CPU time, memory, messages and context switches of a node against n."""
    costs = [measures.CPU_TIME, measures.MEMORY, measures.BUSIEST, measures.SWITCHES]
    return _plot_costs(results, "The cost of one node", costs)


def _plot_costs(results: Results, subject: str, costs: list[Measure]) -> Figure:
    """Plot each cost that was measured under the first fault, in a panel of its own."""
    part = results.select(results.trials["fault"] == results.ran[0])
    table = tabulate_by_size(part, costs)
    fault = ", ".join(filter(None, [table.panels[0].title, format_heartbeats(part)]))
    measured = [panel for panel in table.panels if panel.has_values] or table.panels
    table = table.keep(panel._replace(words=(panel.measure.note,)) for panel in measured)
    subtitle = f"{capitalize(fault)} · {format_subtitle(table)}"
    figure = plot_table(table, f"{subject} by {table.x.words}", subtitle)
    figure.notes.append(f"{capitalize(fault)}.")
    return figure
