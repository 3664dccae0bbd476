"""Plot the messages of an election against its message delays."""

from typing import Any

import numpy as np
import pandas as pd
from matplotlib.axes import Axes
from matplotlib.figure import Figure

from bench.report.data.figure_subsets import trials_at_largest_n
from bench.report.data.measures import HOPS, MESSAGES
from bench.report.data.results import Results
from bench.report.data.statistic import MEAN, MEDIAN
from bench.report.plots.drawing.layout import (
    ALGORITHM_GID_PREFIX,
    MARGINS,
    PANEL,
    describe_conditions,
    make_panel_figure,
    set_value_axis,
)
from bench.report.plots.drawing.style import algorithm_style, line_weight
from bench.report.plots.drawing.tooltips import add_tooltips
from bench.report.table.cells import Cell, list_cells

# In fractions of the panel: between a point and its label, of a character, and of a line
GAP = 0.025
CHARACTER = 0.019
LINE = 0.065


def plot_messages_by_delays(results: Results) -> Figure:
    """Plot the mean messages against the median message delays, at the largest n with both."""
    rows = trials_at_largest_n(results).dropna(subset="message_delays")
    fault = rows["fault"].iloc[0]
    n = int(rows["n"].iloc[0])
    results = results.select(results.trials["fault"] == fault)
    hops = list_cells(results, HOPS, MEDIAN)
    messages = list_cells(results, MESSAGES, MEAN)
    keys = [it for it in hops if it.n == n and hops[it].value > 0 and messages[it].has_value]
    title = "Messages against hops"
    subtitle = describe_conditions(results, "mean messages and median hops")
    margins = MARGINS._replace(right=0.15)
    figure, (axis,) = make_panel_figure(title, subtitle, [fault], PANEL, margins=margins)
    labels = {}
    for key in keys:
        label = results.variant(key.algorithm).label
        _draw_point(axis, key.algorithm, label, hops[key].value, messages[key])
        label += ", after a timeout" if hops[key].extra else ""
        labels[label] = (hops[key].value, messages[key].value)
    set_value_axis(axis, "x", pd.Series([hops[key].value for key in keys]))
    set_value_axis(axis, "y", pd.Series([messages[key].value for key in keys]))
    axis.margins(0.12)
    axis.set(xlabel="hops until all agree", ylabel="messages")
    if any(messages[key].omitted for key in keys):
        axis.set_ylabel(f"messages, {MESSAGES.omission}")
    axis.set_title(f"{results.conditions(fault).title}, n = {n}")
    _label_points(axis, labels)
    return figure


def _draw_point(axis: Axes, name: str, label: str, hops: float, cell: Cell) -> None:
    """Draw the messages of an algorithm with their interval, and give them a tooltip."""
    colour, marker, _ = algorithm_style(name)
    weight = line_weight(name)
    lengths = np.nan_to_num([[cell.value - cell.low], [cell.high - cell.value]])
    ink: Any = {"color": colour, "linestyle": "none", "linewidth": 1.4 * weight, "elinewidth": 0.7}
    ink |= {"marker": marker, "markersize": 6, "markeredgecolor": "white", "markeredgewidth": 0.5}
    for artist in axis.errorbar(
        [hops], [cell.value], lengths, zorder=1 + weight, **ink
    ).get_children():
        artist.set_gid(ALGORITHM_GID_PREFIX + name)
    text = f"{label}, {hops:g} hops: {cell.format(has_interval=True)} messages"
    add_tooltips(axis, [hops], [cell.value], [text])


def _label_points(axis: Axes, points: dict[str, tuple[float, float]]) -> None:
    """Label each point on the side of the middle, and lower wherever a label or point is."""
    axis.autoscale_view()
    to_axes = axis.transData + axis.transAxes.inverted()
    places = {label: to_axes.transform(point) for label, point in points.items()}
    taken = {label: (x - GAP / 2, x + GAP / 2, y) for label, (x, y) in places.items()}
    for label, (x, y) in sorted(places.items(), key=lambda it: -it[1][0]):
        width = CHARACTER * len(label)
        left = x + GAP if x < 0.6 else x - GAP - width
        while any(
            start < left + width and left < end and abs(y - height) < LINE
            for start, end, height in taken.values()
        ):
            y -= LINE / 4
        taken[f"{label} text"] = (left, left + width, y)
        anchor, side = (left, "left") if x < 0.6 else (left + width, "right")
        axis.text(anchor, y, label, ha=side, va="center", size=9, transform=axis.transAxes)
