"""Draw panels with one stacked bar per algorithm, as older releases did."""

import textwrap
from collections.abc import Callable, Iterable, Sequence
from typing import Any, NamedTuple

from matplotlib.artist import Artist
from matplotlib.axes import Axes
from matplotlib.figure import Figure

from bench.report.data.figure_subsets import find_largest_size
from bench.report.data.results import Results
from bench.report.plots.drawing.layout import make_figure
from bench.trace.figure_style_and_save import GREY

EDGE = "#333333"


class Segment(NamedTuple):
    """A part of a stacked bar."""

    label: str
    value: float
    colour: Any
    hatch: str | None


def make_bar_figure(
    results: Results,
    title: str,
    subtitle: str,
    handles: Sequence[Artist],
) -> tuple[Figure, list[Axes]]:
    """Create a figure with a bar panel for each fault that has finished trials."""
    faults = results.ran
    size = (5.2, 0.85 + 0.56 * len(results.algorithms))
    figure, axes = make_figure(title, subtitle, handles, len(faults), size)
    for axis, fault in zip(axes, faults, strict=True):
        axis.set_title(
            f"{results.conditions(fault).label}, n = {find_largest_size(results, fault)}"
        )
    return figure, axes


def draw_bars(
    axis: Axes,
    results: Results,
    bars: dict[str, list[Segment]],
    write: Callable[[float], str],
    xlabel: str,
) -> None:
    """Draw a stacked bar for each algorithm; one without segments is labelled as empty.

    The total stands at the end of a bar, and its segments are listed below it.
    """
    widest = max(sum(part.value for part in parts) for parts in bars.values()) or 1.0
    for y, parts in enumerate(bars.values()):
        end = _draw_segments(axis, y, parts, write)
        said = write(end) if parts else "no trial to show"
        axis.text(end + 0.012 * widest, y, said, va="center", weight="bold")
        words = _format_segments(parts, write)
        axis.text(0.006 * widest, y + 0.26, words, va="top", size=7.5, color=GREY)
    axis.set_yticks(range(len(bars)), [results.variant(name).label for name in bars])
    axis.set(ylim=(len(bars) - 0.35, -0.45), xlim=(0, widest * 1.2), xlabel=xlabel)
    axis.grid(visible=False)
    axis.tick_params(axis="y", length=0)
    axis.xaxis.set_major_formatter("{x:,g}")


def _draw_segments(
    axis: Axes,
    y: float,
    parts: Iterable[Segment],
    write: Callable[[float], str],
) -> float:
    """Draw the segments of a bar from left to right, and return where it ends."""
    end = 0.0
    for part in parts:
        edge = 0.5 if part.value else 0
        axis.barh(
            y,
            part.value,
            left=end,
            height=0.42,
            color=part.colour,
            hatch=part.hatch,
            url=f"{part.label}: {write(part.value)}",
            edgecolor=EDGE,
            linewidth=edge,
        )
        end += part.value
    return end


def _format_segments(parts: Iterable[Segment], write: Callable[[float], str]) -> str:
    """Format the segments of a bar, wrapping only between them."""
    said = [f"{part.label} {write(part.value)}" for part in parts if part.value]
    inseparable = [words.replace(" ", "\xa0") for words in said]
    return textwrap.fill(" + ".join(inseparable), 66).replace("\xa0", " ")
