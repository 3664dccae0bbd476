"""Plot who won: a measure of the leader, and the graph with each node's fraction of wins."""

from collections.abc import Iterator
from typing import Any

import numpy as np
import pandas as pd
from matplotlib.axes import Axes
from matplotlib.collections import LineCollection
from matplotlib.figure import Figure
from matplotlib.patheffects import withStroke

from bench.report.data.measures import Measure
from bench.report.data.results import Results
from bench.report.data.winners import count_wins, list_winner_measures
from bench.report.plots.drawing.graph_layout import DrawnGraph, lay_out
from bench.report.plots.drawing.layout import (
    Margins,
    add_tooltips,
    describe_conditions,
    make_panel_figure,
)
from bench.report.plots.drawing.page_figure import CAPTION, MAX_PANELS, plot_table
from bench.report.plots.drawing.style import (
    FigureSpec,
    algorithm_style,
    in_report_style,
    report_figure,
)
from bench.report.table.questions import tabulate_by_size
from bench.report.table.sections import order_algorithms
from bench.trace.figure_style_and_save import GREY
from bench.trial.network.measurements import GivenGraph
from bench.trial.network.topology import shorten

PANEL = (4.6, 3.2)
MARGINS = Margins(left=0.2, below=0.1, right=0.2, above=0.36)
WINNER_AREA = 700  # square points, of a node that wins every trial
MAX_LABELLED_NODES = 12  # of a larger graph, only those that win most often have a label
MAX_LABELLED_WINNERS = 5
MAX_LABEL_LENGTH = 18


def list_winner_figures(results: Results) -> Iterator[FigureSpec]:
    """Yield a figure for each measure of the winners, such as `leader_distance_by_n`."""
    for measure in list_winner_measures(results):
        if results.finished[measure.column].notna().any():
            yield _make_spec(measure)


def _make_spec(measure: Measure) -> FigureSpec:
    plot = in_report_style(lambda results: plot_table(tabulate_by_size(results, [measure])))
    plot.__name__ = f"plot_{measure.column.removesuffix('_s')}_by_n"
    return FigureSpec(plot, "main", f"{measure.note} {CAPTION}", "", rank=1)


@report_figure(
    "one_graph", "The area of a disc is the fraction of trials that its node won.", rank=3
)
def plot_wins_by_node(results: Results) -> Figure:
    """Draw the graph once for each algorithm, with the fraction of trials that each node won."""
    first = results.trials.iloc[0]
    given = results.metadata.measurements.get(first["topology"])
    graph = lay_out(given if isinstance(given, GivenGraph) else first["topology"], int(first["n"]))
    names = order_algorithms(results)[:MAX_PANELS]
    title = f"Who won on {shorten(first['topology'])}: {results.conditions(first['fault']).heading}"
    subtitle = describe_conditions(results, "fraction of trials that each node won", count="valid")
    figure, axes = make_panel_figure(title, subtitle, names, PANEL, margins=MARGINS)
    for name, axis in zip(names, axes, strict=True):
        _draw_graph(axis, graph)
        _draw_wins(axis, graph, name, count_wins(results, name))
        axis.set_title(results.variant(name).label)
    return figure


def _draw_graph(axis: Axes, graph: DrawnGraph) -> None:
    ends = [graph.points[[one, other]] for one, other in graph.links]
    axis.add_collection(LineCollection(ends, color="0.8", linewidth=0.8, zorder=1))
    axis.scatter(*graph.points.T, s=9, color=GREY, zorder=3)
    axis.margins(0.13)
    axis.set_aspect("equal", "datalim")
    axis.set_axis_off()


def _draw_wins(axis: Axes, graph: DrawnGraph, name: str, wins: "pd.Series[float]") -> None:
    """Draw a disc on each node that won. `wins` has the fractions, the largest first."""
    colour, _, _ = algorithm_style(name)
    xs, ys = graph.points[wins.index].T
    areas = WINNER_AREA * wins.to_numpy()
    axis.scatter(xs, ys, s=areas, color=colour, alpha=0.6, linewidth=0, zorder=2)
    texts = [f"{graph.labels[position]}: {wins[position]:.0%}" for position in wins.index]
    add_tooltips(axis, xs, ys, texts, name)

    is_small = len(graph.labels) <= MAX_LABELLED_NODES
    look: Any = {
        "size": 8,
        "ha": "center",
        "path_effects": [withStroke(linewidth=2, foreground="w")],
    }
    for position in range(len(graph.labels)) if is_small else wins.index[:MAX_LABELLED_WINNERS]:
        fraction = wins.get(position, 0.0)
        label = graph.labels[position][:MAX_LABEL_LENGTH]
        above = 3 + np.sqrt(WINNER_AREA * fraction) / 2
        axis.annotate(
            f"{label}: {fraction:.0%}" if fraction else label,
            tuple(graph.points[position]),
            (0, max(4, above)),
            textcoords="offset points",
            color="black" if fraction else GREY,
            parse_math=False,
            **look,
        )
