"""The parts of the former strip plots, which had a lane of trials for each algorithm."""

import math
import re
import textwrap
from collections.abc import Sequence
from dataclasses import replace
from typing import NamedTuple

import pandas as pd
from matplotlib.artist import Artist
from matplotlib.axes import Axes
from matplotlib.figure import Figure
from matplotlib.lines import Line2D

from bench.report.data.cell_table import GroupedTrials, tabulate_cells
from bench.report.data.figure_subsets import trials_at_largest_n
from bench.report.data.measures import measure_column
from bench.report.data.results import Results
from bench.report.plots.drawing.layout import (
    add_tooltips,
    set_ticks,
)
from bench.report.plots.drawing.panel import draw_trials
from bench.report.plots.drawing.style import algorithm_style
from bench.report.plots.figure_spec import FigureSpec, Kind
from bench.report.plots.filters import largest
from bench.trial.format_names_and_units import format_value

MIXED_DETECTION = "detected as labelled"


def plot_strips(
    results: Results,
    title: str,
    words: str,
    columns: dict[str, str],
    only: str | None = None,
) -> Figure:
    """Plot the trials under each fault as dots, with a marker at the median.

    Parameters:
        columns: for each panel, a column of the trials (s) and its label.
        only: a column; faults in which it is never positive are left out.
    """
    if only:
        faults = trials_at_largest_n(results).query(f"`{only}` > 0")["fault"]
        results = results.select(results.trials["fault"].isin(faults))
    measures = [replace(measure_column(column), name=label) for column, label in columns.items()]
    select = largest(lambda part: part)
    spec = FigureSpec(
        "", select, measures, "algorithm", kind=Kind.TRIALS, title=f"{title}: {words}"
    )
    return spec.plot(select(results))


def describe_detection(results: Results) -> str:
    """Describe how the nodes detect a fault."""
    heartbeats = {results.conditions(fault).beats for fault in results.faults}
    if heartbeats == {True}:
        return "detected by heartbeats"
    return "reported at once by a perfect detector" if heartbeats == {False} else MIXED_DETECTION


def label_fault(results: Results, fault: str) -> str:
    """Return the label of a fault, without the failure detector if all faults have the same."""
    conditions = results.conditions(fault)
    is_mixed = describe_detection(results) == MIXED_DETECTION
    return (conditions if is_mixed else replace(conditions, beats=False)).label


def format_sizes(results: Results) -> str:
    """Format the largest common sizes, which the panels show."""
    sizes = sorted(trials_at_largest_n(results)["n"].unique())
    return "n = " + ", ".join(map(str, sizes))


# -- lanes ---------------------------------------------------------------------------------------


class StripLane(NamedTuple):
    """The place of one algorithm in a row."""

    middle: float
    height: float


def draw_lane(
    axis: Axes,
    results: Results,
    name: str,
    times: "pd.Series[float]",
    lane: StripLane,
) -> None:
    """Draw the times (s) of one algorithm under one fault, if there are any.

    Each trial is a dot. The median has a marker, and its 95% interval a whisker.
    """
    column = str(times.name)
    trials = results.trials.loc[times.index]
    sample = 1e3 * times.dropna()
    if sample.empty:
        return
    colour, marker, _ = algorithm_style(name)
    y = lane.middle
    draw_trials(axis, sample, y, 0.7 * lane.height, {"color": colour})
    cell = tabulate_cells(GroupedTrials(trials, ["algorithm"]), measure_column(column)).iloc[0]
    axis.hlines(y, 1e3 * cell["low"], 1e3 * cell["high"], color="black", linewidth=0.9)
    median = sample.median()
    axis.plot(
        median,
        y,
        marker,
        color=colour,
        markersize=5.5,
        markeredgecolor="white",
        markeredgewidth=0.5,
    )
    label = results.variant(name).label
    least = format_value(sample.min())
    most = format_value(sample.max())
    spread = f"{least} to {most} in {len(sample)} trials"
    text = f"{label}: median {format_value(median)}, {spread}"
    add_tooltips(axis, [median], [y], [text])


# -- axes ----------------------------------------------------------------------------------------


def break_label(label: str) -> str:
    """Wrap a fault label to 26 characters, breaking after commas and plus signs."""
    spaced = re.sub(r"([,+])(?=\S)", r"\1 ", label).replace(" = ", "\u00a0=\u00a0")
    return re.sub(r"([,+]) (?=\S)", r"\1", textwrap.fill(spaced, 26))


def set_fault_axis(axis: Axes, labels: Sequence[str]) -> None:
    """Label the rows from top to bottom, and shade every other one."""
    broken = [break_label(label) for label in labels]
    axis.set_yticks(range(len(labels)), broken)
    axis.set_ylim(len(labels) - 0.5, -0.5)
    axis.tick_params(axis="y", length=0)
    axis.grid(visible=False, axis="y")
    for row in range(0, len(labels), 2):
        axis.axhspan(row - 0.5, row + 0.5, color="#F5F5F3", zorder=0)


def set_strip_axis(axis: Axes, values: "pd.Series[float]") -> None:
    """Scale an axis that starts at 0.

    It is linear, unless the values span several powers of ten: then it is logarithmic above their
    first decile.
    """
    positive = values[values > 0]
    most = 1.0
    tenth = 1.0
    if not positive.empty:
        most = float(positive.max())
        tenth = float(positive.quantile(0.1))
    if most / tenth > 30:
        lowest = math.floor(math.log10(tenth))
        highest = math.ceil(math.log10(most))
        powers = [10.0**power for power in range(lowest, highest + 1)]
        axis.set_xscale("symlog", linthresh=10.0**lowest, linscale=0.5)
        set_ticks(axis.xaxis, [0.0, *powers])
        axis.set_xlim(-0.3 * 10.0**lowest, 1.6 * most)
    else:
        axis.set_xlim(-0.02 * most, 1.05 * most)
        axis.locator_params(axis="x", nbins=5)
    axis.xaxis.set_major_formatter("{x:,g}")


def algorithm_handles(results: Results) -> list[Artist]:
    """Return the legend handles of the algorithms."""
    handles: list[Artist] = []
    for name in results.algorithms:
        colour, marker, line = algorithm_style(name, results.variants)
        handle = Line2D([], [], color=colour, marker=marker, linestyle=line, markersize=5.5)
        handle.set_label(results.variant(name).label)
        handles.append(handle)
    return handles
