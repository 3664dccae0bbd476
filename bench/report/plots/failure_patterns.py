"""Plot the three properties of an election and its cost, with a column for each failure pattern.

Columns that do not fit side by side continue in a further *band* below. Each band is one pair of
axes whose unit is an inch of the figure, because axes for each cell would be slow to draw.
"""

import math
from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import product
from typing import Any, NamedTuple

from matplotlib.axes import Axes
from matplotlib.figure import Figure
from matplotlib.patches import Rectangle

from bench._support.plural import pluralize
from bench.plotting.figure_style_and_save import GREY
from bench.report.data.results import Results
from bench.report.plots.drawing.layout import (
    ALGORITHM_GID_PREFIX,
    POINTS,
    Heading,
    ReportFigure,
    wrap_text,
)
from bench.report.plots.drawing.page_figure import FONT_SIZE, MARGINS, measure_labels
from bench.report.plots.drawing.style import FAILURE_COLOUR, Style, distinct_styles
from bench.report.table.entries import define_terms, explain_unseen
from bench.report.table.ideas import explain_reruns
from bench.report.table.outcomes import MEANINGS, TO_THE_END, Outcome
from bench.report.table.overview import make_overview
from bench.report.table.pattern_cells import (
    NO_FAULT,
    NO_MAJORITY,
    NO_MEAN,
    NO_RATE,
    NOT_RUN,
    NOT_SEEN,
    SAME_TERM,
    UNTESTED,
    Mark,
    PatternCell,
    Property,
)
from bench.report.table.pattern_grids import explain_gap
from bench.report.table.patterns import Pattern, PatternChart, make_pattern_chart

TEXT_SIZE = 9.3  # points
PAGE_WIDTH = 10.7  # inches, like the next eight
PHONE_WIDTH = 4.6
MIN_COLUMN = 1.1
MAX_COLUMN = 2.6
LINE = 0.185
BAR = 0.125
GAP = 0.06
CHARACTER = 0.073
TITLE_CHARACTER = 0.083
RULE_COLOUR = "#e4e4e4"
KEYS = {  # to the words in cells
    TO_THE_END: "two still led when a trial ended",
    SAME_TERM: "two nodes won one term, one after the other",
    NO_MAJORITY: "too few nodes are left for a quorum, so the algorithm correctly waits",
    UNTESTED.text: MEANINGS[Outcome.NOT_TESTED],
    NO_MEAN.text: "most trials did not terminate",
    NO_RATE.text: "no heartbeats were measured after the last election",
    "heartbeats": "they decide the election, and are not counted",
}


class Layout(NamedTuple):
    """What all bands of a figure share. Lengths are in inches."""

    chart: PatternChart
    labels: Mapping[str, str]
    styles: Mapping[str, Style]
    width: float
    left: float  # of the first column
    column: float

    def scale(self, row: Property) -> float:
        """Return the inches for a length of 1, so that every bar of a row fits with its text."""
        limits = []
        for cell in _list_cells(self.chart, row):
            if cell.length:
                room = self.column - 3.5 * GAP - CHARACTER * len(_format_cell(cell))
                limits.append(
                    max(room, 2 * GAP) / (1 if row is Property.TERMINATION else cell.length)
                )
        return min(limits, default=0.0)


def plot_failure_patterns(book: Results, width: float = PAGE_WIDTH) -> Figure:
    """Draw the chart of a run's algorithms, in as many bands as `width` inches take."""
    chart = make_pattern_chart(book)
    overview = make_overview(book)
    assert chart is not None
    assert overview is not None
    labels = {name: overview.label(name) for name in chart.labels}
    left = _measure_widest([*labels.values(), "Fault tolerance    "]) + 2 * GAP
    downtimes = map(_format_cell, _list_cells(chart, Property.FAULT_TOLERANCE))
    narrowest = max(MIN_COLUMN, _measure_widest(downtimes) + GAP)
    width = max(width, left + narrowest)
    bands = _wrap(chart.patterns, max(1, int((width - left) / narrowest)))
    column = min(MAX_COLUMN, (width - left) / len(bands[0]))
    layout = Layout(chart, labels, distinct_styles(book.main.algorithms), width, left, column)

    notes = [*_list_keys(book, chart), *_explain_gaps(book, chart)]
    notes += define_terms(book, [chart.time.key])
    notes += explain_reruns(labels.values())
    title = f"Failure patterns among {pluralize(chart.n, 'node')}"
    headline = overview.format_headline(pattern.section for pattern in chart.patterns)
    figure = ReportFigure(Heading(title, " ".join([f"{headline}.", *notes])), width, 1)
    figure.notes = notes
    heights = {}
    for band in bands:
        axes = figure.add_axes((0, 0, 1, 1))
        heights[axes] = _draw_band(axes, layout, band)
    figure.stack(heights)
    return figure


def _measure_widest(texts: Iterable[str]) -> float:
    """Return the inches of the widest of some texts."""
    return (measure_labels(set(texts)) - MARGINS.right) * TEXT_SIZE / FONT_SIZE


def _wrap(patterns: Sequence[Pattern], most: int) -> list[Sequence[Pattern]]:
    """Split the columns into the fewest bands, of about equal length."""
    step = math.ceil(len(patterns) / math.ceil(len(patterns) / most))
    return [patterns[first : first + step] for first in range(0, len(patterns), step)]


def _list_cells(chart: PatternChart, row: Property) -> list[PatternCell]:
    return [cell for pattern in chart.patterns for cell in pattern.cells[row].values()]


def _list_keys(book: Results, chart: PatternChart) -> Iterator[str]:
    cells = [cell for row in Property for cell in _list_cells(chart, row)]
    texts = {cell.text for cell in cells}
    meanings = {NOT_SEEN.text: explain_unseen(book), **KEYS}
    if keys := [f"“{text}”: {meaning}." for text, meaning in meanings.items() if text in texts]:
        yield " ".join(keys)
    if any(cell.mark is Mark.STALE_LEADER for cell in cells):
        yield f"Stale leader: {MEANINGS[Outcome.STALE_LEADER]}."


def _explain_gaps(book: Results, chart: PatternChart) -> list[str]:
    """Say for each algorithm why the first fault that it lacks does not apply to it."""
    reasons = dict[str, str]()
    for pattern, name in product(chart.patterns, chart.labels):
        if pattern.get(Property.COST, name) is NOT_RUN:
            reason = explain_gap(book, name, pattern.section.conditions.name)
            if reason != NOT_RUN.text:
                reasons.setdefault(chart.labels[name], reason)
    return [f"Not run for {label}: {reason}." for label, reason in reasons.items()]


def _describe_row(chart: PatternChart, row: Property) -> str:
    """Say what the bars of a row measure, and what their further looks mean."""
    cells = _list_cells(chart, row)
    marks = {cell.mark for cell in cells}
    has_idle = any(pattern.fault.only_watches for pattern in chart.patterns)
    measures = {
        Property.FAULT_TOLERANCE: f"{chart.time.name.lower()} in ms, median",
        Property.UNIQUENESS: "time with two leaders in ms, in total, worst trial",
        Property.TERMINATION: "trials that ended without one leader that all follow",
        Property.COST: "mean messages of the elections, without heartbeats and suspicions",
    }
    additions = {
        "; if most trials had none, of those with an outage": any(it.outages for it in cells),
        "; of an idle cluster, only those": row is Property.COST and has_idle,
        "; red: some trials ended without a leader": Mark.NO_LEADER in marks,
        "; red: split brain": Mark.TWO_LEADERS in marks,
        "; hollow: a stale leader": Mark.STALE_LEADER in marks,
        f", or {Mark.UNSTABLE.value}": Mark.UNSTABLE in marks,
        "; not red: no majority is left": Mark.NO_QUORUM in marks and row is Property.TERMINATION,
    }
    return measures[row] + "".join(text for text, is_due in additions.items() if is_due)


def _draw_band(axes: Axes, layout: Layout, band: Sequence[Pattern]) -> float:
    """Draw some columns from the top down, and return their height."""
    room = int((layout.column - GAP) / TITLE_CHARACTER)
    titles = [wrap_text(pattern.title, room).splitlines() for pattern in band]
    for place, lines in enumerate(titles):
        for number, line in enumerate(lines, 1):
            _write(axes, (layout.left + place * layout.column, number * LINE), line, weight="bold")
    y = LINE * max(map(len, titles))
    axes.hlines(y + 0.75 * LINE, 0, layout.width, color=GREY, linewidth=0.6)
    for row in Property:
        y = _draw_row(axes, layout, band, row, y + 1.7 * LINE)
    height = y + 1.7 * LINE
    axes.set(xlim=(0, layout.width), ylim=(height, 0))
    axes.set_axis_off()
    return height


def _draw_row(
    axes: Axes, layout: Layout, band: Sequence[Pattern], row: Property, y: float
) -> float:
    """Draw one property from the height `y` down, and return the height of its last line."""
    _write(axes, (0.01, y), row.value, weight="bold")
    room = int((layout.width - layout.left) / CHARACTER)
    description = _describe_row(layout.chart._replace(patterns=list(band)), row)
    for line in wrap_text(description, room).splitlines():
        _write(axes, (layout.left, y), line, color=GREY)
        y += LINE
    y += GAP

    labels = layout.labels
    if len(labels) > 2 and all(_is_uniform(pattern, row, labels) for pattern in band):
        labels = {next(iter(labels)): f"all {len(labels)}"}
    lefts = [layout.left + place * layout.column for place in range(len(band))]
    ends = (y - LINE / 2, y + LINE * (len(labels) - 0.5))
    axes.vlines(lefts, *ends, color=RULE_COLOUR, linewidth=0.8, zorder=0)
    scale = layout.scale(row)
    for name, label in labels.items():
        _write(axes, (layout.left - GAP, y), label, ha="right")
        ink = {"color": layout.styles[name].colour, "gid": ALGORITHM_GID_PREFIX + name}
        for left, pattern in zip(lefts, band, strict=True):
            cell = pattern.get(row, name)
            if cell is not NO_FAULT or name == next(iter(labels)):  # it holds for all
                _draw_cell(axes, (left, y), cell, scale, ink)
        y += LINE
    return y - LINE


def _is_uniform(pattern: Pattern, row: Property, labels: Mapping[str, str]) -> bool:
    """Return whether all algorithms have the same word and no bar, so that one line says it."""
    first, *others = {pattern.get(row, name) for name in labels}
    return not others and first.length is None


def _draw_cell(
    axes: Axes, start: tuple[float, float], cell: PatternCell, scale: float, ink: dict[str, Any]
) -> None:
    x, y = start
    top = y - BAR / 2
    length = scale * (cell.length or 0)
    is_stale = cell.mark is Mark.STALE_LEADER
    if length:  # its outline keeps the shortest bar visible
        axes.add_artist(Rectangle((x, top), length, BAR, fill=not is_stale, linewidth=0.7, **ink))
    colour = GREY if cell.length is None else "black"
    if cell.is_failure:
        colour = FAILURE_COLOUR
    _write(axes, (x + length + GAP, y), _format_cell(cell), color=colour)


def _format_cell(cell: PatternCell) -> str:
    is_leaderless = cell.mark in (Mark.NO_LEADER, Mark.NO_QUORUM) and cell.length is None
    if is_leaderless and cell.marked < cell.trials:
        return f"{cell.text} {cell.marked:,}/{cell.trials:,}"
    if cell.mark is Mark.STALE_LEADER:
        return f"stale {cell.text}"
    return cell.outages or cell.text


def _write(axes: Axes, place: tuple[float, float], text: str, **look: Any) -> None:
    x, middle = place
    baseline = middle + 0.35 * TEXT_SIZE / POINTS
    axes.text(x, baseline, text, size=TEXT_SIZE, parse_math=False, **look)
