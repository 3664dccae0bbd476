"""Plot the messages of an election against its message delays."""

import pandas as pd
from matplotlib.axes import Axes
from matplotlib.figure import Figure

from bench.report.data.grouping import read_cells
from bench.report.data.results import Results, trials_at_largest_n
from bench.report.plots.drawing.curves import CurvePanel
from bench.report.plots.drawing.layout import (
    MARGINS,
    PANEL,
    describe_conditions,
    make_panel_figure,
    set_value_axis,
)
from bench.report.plots.drawing.style import FOLDED, report_figure
from bench.trial.format_names_and_units import format_count

# In fractions of the panel: between a point and its label, of a character, and of a line
GAP = 0.025
CHARACTER = 0.019
LINE = 0.065


@report_figure(
    "headline",
    "Hops are the message delays until all nodes agree if all links are "
    "equally fast: multiply them by the delay of your network, and add any timeout.",
    needs="message_delays",
    rank=FOLDED,
)
def plot_messages_by_delays(results: Results) -> Figure:
    """Plot the median messages against the median message delays, at the largest n with both."""
    rows = trials_at_largest_n(results).dropna(subset="message_delays")
    fault = rows["fault"].iloc[0]
    n = int(rows["n"].iloc[0])
    results = results.select(results.trials["fault"] == fault)
    cells = results.cells.at(fault, n)
    cells = cells[cells["message_delays"].gt(0) & ~cells["uncounted"]]
    title = "Messages against hops"
    subtitle = describe_conditions(results, "medians; whiskers are 95% intervals")
    margins = MARGINS._replace(right=0.15)
    figure, (axis,) = make_panel_figure(title, subtitle, [fault], PANEL, margins=margins)
    panel = CurvePanel(axis, results, nudges={})
    labels = {}
    for name, cell in read_cells(cells).items():
        point = [[cell["messages"], cell["messages_low"], cell["messages_high"]]]
        points = pd.DataFrame(point, index=[cell["message_delays"]])
        panel.draw_points(name, points, "{:g} hops: {} messages", "none", format_count)
        label = results.variant(name).label + (", after a timeout" if cell["waits"] else "")
        labels[label] = (cell["message_delays"], cell["messages"])
    set_value_axis(axis, "x", cells["message_delays"])
    set_value_axis(axis, "y", cells["messages"])
    axis.margins(0.12)
    axis.set(xlabel="hops until all agree", ylabel="messages")
    axis.set_title(f"{results.election(fault).title}, n = {n}")
    _label_points(axis, labels)
    return figure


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
