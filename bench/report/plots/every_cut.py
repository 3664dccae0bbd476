"""Plot the outcomes of `cut:every`: a bar for each algorithm."""

from matplotlib.axes import Axes
from matplotlib.figure import Figure
from matplotlib.patches import Patch

from bench._support.shared_paths import share_text
from bench.report.data.results import Results
from bench.report.plots.drawing.layout import ReportFigure, make_figure
from bench.report.table.cut_chart import (
    LOOKS,
    Bar,
    list_cut_charts,
    list_cut_notes,
)
from bench.report.table.ideas import explain_reruns

WIDTH = 10.0  # inches, like the next
ROW_HEIGHT = 0.4
DIGIT = 0.011  # the fraction of a bar that a digit needs


def plot_every_cut(cuts: Results, number: int = -1) -> Figure:
    """Draw one of the charts, by default that of the largest size."""
    chart = list_cut_charts(cuts)[number]
    handles = [Patch(color=look.fill, label=outcome) for outcome, look in chart.looks.items()]
    reruns = explain_reruns(bar.label for bar in chart.bars)
    subtitle = " ".join([f"{chart.subtitle}.", *chart.overlaps, *reruns, *list_cut_notes(cuts)])
    size = (WIDTH, ROW_HEIGHT * (len(chart.bars) + 1))
    figure, (axes,) = make_figure(chart.title, subtitle, handles, 1, size)
    for row, bar in enumerate(chart.bars):
        _draw_bar(axes, row, bar)
    axes.set_yticks(range(len(chart.bars)), [share_text(bar.label) for bar in chart.bars])
    axes.set(xlim=(0, 1), ylim=(len(chart.bars) - 0.5, -0.5), xticks=[], frame_on=False)
    axes.tick_params(length=0)
    axes.grid(False)
    assert isinstance(figure, ReportFigure)
    figure.notes = chart.notes
    return figure


def _draw_bar(axes: Axes, row: int, bar: Bar) -> None:
    total = sum(bar.counts.values())
    left = 0.0
    for outcome, count in bar.counts.items():
        look = LOOKS[outcome]
        width = count / total
        axes.barh(row, width, 0.7, left, color=look.fill)
        if width >= DIGIT * len(str(count)):
            axes.text(left + width / 2, row, str(count), ha="center", va="center", color=look.ink)
        left += width
