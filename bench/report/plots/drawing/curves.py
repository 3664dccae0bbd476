"""Draw panels with one curve of points and error bars for each algorithm."""

import math
from collections.abc import Callable, Sequence
from typing import Any, NamedTuple

import numpy as np
import pandas as pd
from matplotlib.axes import Axes
from matplotlib.figure import Figure

from bench.report.data.grouping import pick
from bench.report.data.results import Results
from bench.report.plots.drawing.layout import (
    ALGORITHM_GID_PREFIX,
    MARGINS,
    PANEL,
    LineEnd,
    Margins,
    Size,
    add_tooltips,
    label_line_ends,
    make_panel_figure,
    min_log_gap,
    set_node_axis,
    set_value_axis,
)
from bench.report.plots.drawing.style import DASHED, algorithm_style, line_weight
from bench.report.table.measures import Measure
from bench.trace.figure_style_and_save import GREY
from bench.trial.format_names_and_units import format_value

SEE_THROUGH = (0, (3, 3))  # a line that lies on another one
MAX_LINES = 8  # algorithms per panel; more are split into a panel per topology


def dodge_factors(results: Results, algorithms: Sequence[str] = ()) -> dict[str, float]:
    """Return a factor on n for each algorithm, so that their markers do not overlap.

    `algorithms` are those of one panel, if it does not have all.
    """
    algorithms = algorithms or results.algorithms
    count = len(algorithms)
    step = min(0.04, 0.5 * min_log_gap(results.sizes) / count)
    middle = (count - 1) / 2
    return {name: math.exp((place - middle) * step) for place, name in enumerate(algorithms)}


def group_algorithms(results: Results) -> dict[str, list[str]]:
    """Return the algorithms of each panel by its topology; few share one, without a name."""
    if len(results.algorithms) <= MAX_LINES:
        return {"": results.algorithms}
    kinds = results.trials.groupby("topology", sort=False)["algorithm"].unique()
    return {str(kind): list(names) for kind, names in kinds.items()}


def panel_size(lines: int) -> Size:
    """Return the size of a panel that has room for the labels of so many lines."""
    return PANEL[0], max(PANEL[1], 1.5 + 0.16 * lines)


def last_value(values: "pd.Series[float]") -> float:
    """Return the last value, or NaN if there is none."""
    if len(values):
        return float(values.iloc[-1])
    return math.nan


def error_lengths(
    middle: "pd.Series[float]", low: "pd.Series[float]", high: "pd.Series[float]"
) -> "np.ndarray[Any, Any]":
    """Return the lengths of error bars below and above; 0 if missing, or negative by rounding."""
    lengths = np.nan_to_num(np.array([middle - low, high - middle], dtype=float))
    return np.asarray(lengths.clip(min=0))


class CurvePanel(NamedTuple):
    """A panel, and what its curves show."""

    axis: Axes
    results: Results
    nudges: dict[str, float]  # by algorithm, see `dodge_factors`
    fault: str = ""
    algorithms: list[str] = []
    shifts: dict[str, float] = {}  # added to x instead, on a linear axis

    def draw_points(
        self,
        name: str,
        cells: pd.DataFrame,
        text: str,
        line: str | None = None,
        write: Callable[[float], str] = format_value,
    ) -> None:
        """Draw markers with error bars against the index of `cells`.

        Parameters:
            cells: three columns: centre, low and high.
            text: the tooltip of a marker, with placeholders for the index and the values.
            line: the style of the line that joins them, if it is not the algorithm's own.
            write: formats the values of a tooltip.
        """
        colour, marker, own_line = algorithm_style(name)
        emphasis = line_weight(name)
        x = cells.index * self.nudges.get(name, 1.0) + self.shifts.get(name, 0.0)
        middle, low, high = (cells[column] for column in cells)
        style = line or own_line
        if style not in ("none", "dotted") and self._covers_a_curve(middle):
            style = SEE_THROUGH
        drawn = self.axis.errorbar(
            x,
            middle,
            error_lengths(middle, low, high),
            color=colour,
            linestyle=style,
            linewidth=1.4 * emphasis,
            elinewidth=0.7,
            zorder=1 + emphasis,
            marker=marker,
            markersize=6,
            markeredgecolor="white",
            markeredgewidth=0.5,
        )
        for artist in drawn.get_children():
            artist.set_gid(ALGORITHM_GID_PREFIX + name)

        label = self.results.variant(name).label
        texts = []
        for place, mid, least, most in cells.map(write).itertuples():
            texts.append(f"{label}, {text.format(place, f'{mid} ({least} to {most})')}")
        add_tooltips(self.axis, x, middle, texts, name)

    def _covers_a_curve(self, values: "pd.Series[float]") -> bool:
        """Return whether a line through `values` would hide one that is already drawn."""
        for container in self.axis.containers:
            drawn = np.asarray(container[0].get_ydata(), dtype=float)
            if len(drawn) != len(values):
                continue
            coinciding = np.isclose(drawn, values, rtol=0.1).sum()
            if coinciding > len(values) / 2:
                return True
        return False

    def draw_theory(self, name: str, lines: pd.DataFrame) -> None:
        """Draw the mean of the theorem as a solid line.

        The best and the worst case are dashed, if they differ from the mean.
        """
        x = lines.index * self.nudges.get(name, 1.0)
        look: Any = {"color": algorithm_style(name).colour, "gid": ALGORITHM_GID_PREFIX + name}
        if len(lines) == 1:  # a line through one point would not be seen
            look |= {"marker": "_", "markersize": 18}
        mean = lines["mean"]
        for case in (lines["best"], lines["worst"]):
            if not np.allclose(case, mean, equal_nan=True):
                self.axis.plot(x, case, linewidth=0.7, linestyle=DASHED, alpha=0.6, **look)
        self.axis.plot(x, mean, linewidth=1.2, alpha=0.75, **look)

    def draw_older_run(self, name: str, measure: Measure) -> None:
        """Draw the medians of the baseline run, if any, as a broad pale line underneath."""
        if self.results.before is None:
            return
        trials = pick(self.results.before.finished, algorithm=name, fault=self.fault)
        medians = trials.groupby("n")[measure.column].median() * measure.scale
        medians = medians[medians.index.isin(self.results.sizes)]
        colour = algorithm_style(name).colour
        (line,) = self.axis.plot(medians.index, medians, color=colour, marker="o")
        line.set(
            gid=ALGORITHM_GID_PREFIX + name,
            alpha=0.3,
            linewidth=5,
            markersize=9,
            markeredgewidth=0,
            solid_capstyle="round",
            zorder=1,
        )

    def set_axes(
        self, label: str, values: "pd.Series[float]", ends: list[LineEnd], is_shared: bool = False
    ) -> None:
        """Scale the axes for the sizes and for `values`, which `label` names; label the lines.

        If the scale `is_shared`, the values include those of other panels.
        """
        set_node_axis(self.axis, self.results.sizes)
        set_value_axis(self.axis, "y", values)
        positive = values[values > 0]
        if is_shared and self.axis.get_yscale() == "log":
            self.axis.set_ylim(positive.min() / 1.25, positive.max() * 1.25)
        if not ends:
            middle: Any = {"transform": self.axis.transAxes, "ha": "center", "color": GREY}
            self.axis.text(0.5, 0.5, "no trial to show", **middle)
        self.axis.set_ylabel(label)
        label_line_ends(self.axis, ends)


def make_growth_panels(
    results: Results,
    title: str,
    subtitle: str,
    margins: Margins = MARGINS,
) -> tuple[Figure, list[CurvePanel]]:
    """Create a figure with a panel for each fault that has finished trials.

    With many algorithms, each topology has its own panel.
    """
    groups = group_algorithms(results)
    parts = [(fault, kind) for fault in results.ran for kind in groups]
    most = max(len(names) for names in groups.values())
    figure, axes = make_panel_figure(
        title,
        subtitle,
        [fault for fault, _ in parts],
        panel_size(most),
        columns=max(3, len(groups)),
        margins=margins,
    )
    made = []
    for axis, (fault, kind) in zip(axes, parts, strict=True):
        label = results.election(fault).title
        if kind:
            label += f", {kind}"
        axis.set_title(label)
        nudges = dodge_factors(results, groups[kind])
        made.append(CurvePanel(axis, results, nudges, fault, groups[kind]))
    return figure, made
