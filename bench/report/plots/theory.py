"""Plot the measured messages beside the theorems' cases and the lower bounds."""

import math
import re

import numpy as np
from matplotlib.figure import Figure

from algorithms import ALGORITHMS
from bench.report.data.results import Results
from bench.report.data.theory_bounds import lower_bounds, predict_messages
from bench.report.plots.drawing.curves import CurvePanel, last_value, make_growth_panels
from bench.report.plots.drawing.layout import LineEnd, describe_conditions
from bench.report.plots.drawing.style import FOLDED, report_figure
from bench.trace.figure_style_and_save import GREY


@report_figure(
    "headline",
    "Markers are medians, and whiskers span the range. Lines are the theory: solid for the mean, "
    "dashed for the best and the worst case. Dotted lines are lower bounds; a bound on the mean "
    "does not limit single runs or the median.",
    rank=FOLDED,
)
def plot_bounds_by_n(results: Results) -> Figure:
    """Plot messages against n with the theorems' curves and lower bounds, a panel per fault."""
    subtitle = describe_conditions(results, "median, whiskers from minimum to maximum")
    figure, growth = make_growth_panels(results, "Messages, theorems and lower bounds", subtitle)
    sizes = results.sizes
    between = [round(n) for n in np.geomspace(sizes[0], sizes[-1], 40)]
    grid = sorted({*sizes, *between})
    for panel in growth:
        ends = _draw_bounds(panel, grid)
        for name in panel.algorithms:
            ends.append(_draw_messages(panel, name, grid))
        trials = results.finished
        panel.set_axes("messages", trials.loc[trials["fault"] == panel.fault, "messages"], ends)
    return figure


def _draw_bounds(panel: CurvePanel, grid: list[int]) -> list[LineEnd]:
    """Draw the lower bounds at these numbers of nodes."""
    results = panel.results
    dead = 1 if results.election(panel.fault).fault == "leader-crash" else 0
    ends = []
    for bound in lower_bounds(results, panel.fault, panel.algorithms):
        sizes = [n for n in grid if bound.value(n - dead) > 0]
        values = [bound.value(n - dead) for n in sizes]
        panel.axis.plot(sizes, values, color=GREY, linewidth=1.1, linestyle="dotted", zorder=1)
        end = values[-1] if values else math.nan
        ends.append(LineEnd("", bound.text, end))
    return ends


def _draw_messages(panel: CurvePanel, name: str, grid: list[int]) -> LineEnd:
    """Draw the messages of an algorithm, and the theory at these numbers of nodes."""
    results = panel.results
    variant = results.variant(name)
    cells = results.cells.over_n(name, panel.fault)
    lines = predict_messages(results, name, panel.fault, grid)
    text = variant.label
    end = last_value(cells["messages"])
    if not lines.empty:
        panel.draw_theory(name, lines)
        fault = results.election(panel.fault).name
        text = f"{text} {mean_formula(variant.algorithm, fault)}".strip()
        if not math.isnan(mean := last_value(lines["mean"])):
            end = mean
    if end == 0:
        text = f"{variant.label}: none"
    points = cells[["messages", "messages_min", "messages_max"]]
    line = "none" if lines["mean"].count() else None
    panel.draw_points(name, points, "n = {}: {} messages", line)
    return LineEnd(name, text, end)


def mean_formula(name: str, fault: str) -> str:
    """Return the theorem's mean for a first election if it is short, else an empty string."""
    if fault != "none":
        return ""
    text = ALGORITHMS[name].claims.all.mean.text
    is_short = len(text) <= 12 and "n" in text and not re.search("[a-z]{4}", text)
    is_exact = not text.startswith("≈") and "O" not in text
    return text if is_short and is_exact else ""
