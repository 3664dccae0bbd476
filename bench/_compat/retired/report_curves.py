"""Helpers of the plots by size, which `plots/drawing/panel.py` now draws."""

import math
from collections.abc import Sequence

import numpy as np
import pandas as pd
from matplotlib.axes import Axes
from matplotlib.figure import Figure

from bench._compat.retired.report_curve_panel import CurvePanel
from bench._compat.retired.report_summary import list_sizes
from bench.report.data.axes import Axis
from bench.report.data.results import Results
from bench.report.plots.drawing.layout import (
    MARGINS,
    PANEL,
    Box,
    Margins,
    ReportFigure,
    Size,
    make_panel_figure,
)
from bench.report.plots.drawing.scales import set_option_scale


def set_node_axis(axis: Axes, nodes: Sequence[int]) -> None:
    """Set a log axis with ticks at the sizes that ran."""
    sizes = sorted(nodes) if len(nodes) > 1 else [nodes[0] / 2, nodes[0], 2 * nodes[0]]
    set_option_scale(axis, Axis("n", is_numeric=True), sizes)


def min_log_gap(nodes: Sequence[int]) -> float:
    """Return the smallest distance between two sizes on a log axis."""
    return float(min(np.diff(np.log(sorted(nodes))), default=1.0))


def last_value(values: "pd.Series[float]") -> float:
    return float(values.iloc[-1]) if len(values) else math.nan


def dodge_factors(results: Results, algorithms: Sequence[str] = ()) -> dict[str, float]:
    """Return a factor on n for each algorithm, so that their markers do not overlap."""
    names = algorithms or results.algorithms
    step = min(0.04, 0.5 * min_log_gap(list_sizes(results)) / len(names))
    middle = (len(names) - 1) / 2
    return {name: math.exp((place - middle) * step) for place, name in enumerate(names)}


def make_growth_panels(
    results: Results, title: str, subtitle: str, margins: Margins = MARGINS
) -> tuple[Figure, list[CurvePanel]]:
    """Create a figure with a panel for each fault that has finished trials."""
    size = panel_size(len(results.algorithms))
    figure, axes = make_panel_figure(title, subtitle, results.ran, size, margins=margins)
    panels = []
    for axis, fault in zip(axes, results.ran, strict=True):
        axis.set_title(results.conditions(fault).title)
        panels.append(CurvePanel(axis, results, dodge_factors(results), fault, results.algorithms))
    return figure, panels


def panel_box(axis: Axes) -> Box:
    """Return the box of a panel of `make_panel_figure`, including its margins."""
    assert isinstance(axis.figure, ReportFigure)
    return axis.figure.boxes[axis]


def panel_size(lines: int) -> Size:
    """Return the size of a panel that has room for the labels of so many lines."""
    return PANEL[0], max(PANEL[1], 1.5 + 0.16 * lines)
