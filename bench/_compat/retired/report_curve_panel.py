"""Draw points with error bars whose x is a measure. `panel.py` draws those along an axis."""

from collections.abc import Callable
from typing import Any, NamedTuple

import numpy as np
import pandas as pd
from matplotlib.axes import Axes

from bench.report.data.results import Results
from bench.report.plots.drawing.layout import (
    ALGORITHM_GID_PREFIX,
    add_tooltips,
)
from bench.report.plots.drawing.style import algorithm_style, line_weight
from bench.trial.format_names_and_units import format_value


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
    nudges: dict[str, float]  # a factor on x, by algorithm
    fault: str = ""
    algorithms: list[str] = []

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
        x = cells.index * self.nudges.get(name, 1.0)
        middle, low, high = (cells[column] for column in cells)
        drawn = self.axis.errorbar(
            x,
            middle,
            error_lengths(middle, low, high),
            color=colour,
            linestyle=line or own_line,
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
