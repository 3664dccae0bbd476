"""Plot who won: the graph, with each node's fraction of wins."""

from collections.abc import Sequence
from typing import Any

import numpy as np
import pandas as pd
from matplotlib.axes import Axes
from matplotlib.collections import LineCollection
from matplotlib.figure import Figure
from matplotlib.patheffects import withStroke

from bench.plotting.figure_style_and_save import GREY
from bench.plotting.missing_glyphs import has_glyphs
from bench.report.data.results import Results
from bench.report.data.winners import count_wins, get_one_graph, label_nodes
from bench.report.plots.drawing.graph_layout import Points, lay_out
from bench.report.plots.drawing.layout import (
    Margins,
    make_panel_figure,
)
from bench.report.plots.drawing.page_figure import MAX_PANELS
from bench.report.plots.drawing.style import (
    algorithm_style,
)
from bench.report.plots.drawing.tooltips import add_tooltips
from bench.report.table.sections import order_algorithms
from bench.trial.format_names_and_units import format_trial_counts
from bench.trial.network.graph import Graph
from bench.trial.network.topology import shorten

PANEL = (4.6, 3.2)
MARGINS = Margins(left=0.2, below=0.1, right=0.2, above=0.36)
WINNER_AREA = 500  # square points, of a node that wins every trial
MAX_LABELLED_NODES = 12  # of a larger graph, only those that win most often have a label
MAX_LABELLED_WINNERS = 5
MAX_LABEL_LENGTH = 18


def plot_wins_by_node(results: Results) -> Figure:
    """Draw the graph once for each algorithm, with the fraction of trials that each node won."""
    first = results.trials.iloc[0]
    graph, given = get_one_graph(results)
    points = lay_out(graph, given)
    labels = label_nodes(results)
    names = order_algorithms(results)[:MAX_PANELS]
    title = f"Who won on {shorten(first['topology'])}: {results.conditions(first['fault']).heading}"
    trials = format_trial_counts(results.valid["algorithm"].value_counts())
    subtitle = f"The fraction of {trials} that each node won; by chance, {1 / len(labels):.0%}."
    figure, axes = make_panel_figure(title, subtitle, names, PANEL, margins=MARGINS)
    for name, axis in zip(names, axes, strict=True):
        _draw_graph(axis, graph, points)
        wins = count_wins(results, name)
        _draw_wins(axis, points, labels, name, wins)
        axis.set_title(results.variant(name).label + (": no winner" if wins.empty else ""))
    return figure


def _draw_graph(axis: Axes, graph: Graph, points: Points) -> None:
    ends = [points[[a, b]] for a, peers in enumerate(graph.neighbours) for b in peers if a < b]
    axis.add_collection(LineCollection(ends, color="0.8", linewidth=0.8, zorder=1))
    axis.scatter(points[:, 0], points[:, 1], s=9, color=GREY, zorder=3)
    axis.margins(0.13)
    axis.set_aspect("equal", "datalim")
    axis.set_axis_off()


def _draw_wins(
    axis: Axes, points: Points, labels: Sequence[str], name: str, wins: "pd.Series[float]"
) -> None:
    """Draw a disc on each node that won. `wins` has the fractions, the largest first."""
    colour, _, _ = algorithm_style(name)
    xs, ys = points[wins.index].T
    areas = WINNER_AREA * wins.to_numpy()
    axis.scatter(xs, ys, s=areas, color=colour, alpha=0.6, linewidth=0, zorder=2)
    texts = [f"{labels[position]}: {wins[position]:.0%}" for position in wins.index]
    add_tooltips(axis, xs, ys, texts)

    is_small = len(labels) <= MAX_LABELLED_NODES
    halo: Any = [withStroke(linewidth=2, foreground="w")]
    for position in range(len(labels)) if is_small else wins.index[:MAX_LABELLED_WINNERS]:
        fraction = wins.get(position, 0.0)
        label = labels[position][:MAX_LABEL_LENGTH]
        above = 3 + np.sqrt(WINNER_AREA * fraction) / 2
        axis.annotate(
            f"{label}: {fraction:.0%}" if fraction else label,
            tuple(points[position]),
            (0, max(4, above)),
            textcoords="offset points",
            color="black" if fraction else GREY,
            parse_math=False,
            size=8,
            ha="center",
            # With a halo, even an SVG has outlines, and a browser cannot fill in a missing glyph
            path_effects=halo if has_glyphs(label) else [],
        )
