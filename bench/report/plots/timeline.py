"""Draw who leads over time: a strip for each stored trial, in the colours of the outcomes."""

from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence
from typing import Any, NamedTuple

import matplotlib as mpl
import pandas as pd
from matplotlib.axes import Axes
from matplotlib.figure import Figure
from matplotlib.patches import Patch, Rectangle
from matplotlib.transforms import offset_copy

from bench._support.shared_paths import share_text
from bench.plotting.figure_style_and_save import GREY
from bench.report.data.results import Results
from bench.report.plots.drawing.layout import make_panel_figure
from bench.report.plots.drawing.page_figure import (
    CHARACTER,
    MARGINS,
    ROW_HEIGHT,
    enlarge_fonts,
    fit_panels,
    measure_labels,
)
from bench.report.plots.drawing.style import ON_OUTCOME, OUTCOME_COLOURS
from bench.report.table.outcomes import Outcome
from bench.report.table.sections import list_sections
from bench.runs.storage.reader import read_events
from bench.trial.events import FAULT_EVENTS, Log
from bench.trial.execution_record import StopReason
from bench.trial.format_names_and_units import ENGINE_LABELS, format_time, join_names
from bench.trial.leader_periods import Period, list_periods

PADDING = 0.15  # before the fault and after the last change, as a fraction of the time between
MIN_WINDOW_NS = 1e6
STRIP_HEIGHT = 0.76  # of a row
LEGEND_HEIGHT = 0.5  # inches
MAX_NAMED_LEADERS = 3
LEGEND = {
    Outcome.ONE_LEADER: "a majority follows one leader",
    Outcome.NO_LEADER: "downtime",
    Outcome.STALE_LEADER: "stale leader",
    Outcome.SPLIT_BRAIN: "split brain",
}


class Strip(NamedTuple):
    """A stored trial, as a row of a panel."""

    label: str
    log: Log
    has_quorum: bool  # whether a leader cannot commit without a majority

    def list_periods(self) -> list[Period]:
        return list(list_periods(self.log, self.has_quorum))

    def classify(self, period: Period) -> Outcome:
        if period.two_leaders:
            return Outcome(period.two_leaders)
        return Outcome.ONE_LEADER if period.is_served else Outcome.NO_LEADER


class Window(NamedTuple):
    """The part of a trial that a panel shows (ns)."""

    zero: float  # the fault, or the start
    begin: float
    end: float

    def place(self, time: float) -> float:
        """Return the axis position (ms) of a time, clamped to the window."""
        seen = min(max(time, self.begin), self.end)
        return (seen - self.zero) / 1e6

    def shows(self, time: float) -> bool:
        return self.begin < time < self.end


def plot_timelines(panels: Mapping[str, Sequence[Strip]], subtitle: str) -> Figure:
    """Plot the leaders against the time (ms) since the fault, with a panel for each title."""
    labels = [strip.label for strips in panels.values() for strip in strips]
    margins = MARGINS._replace(left=measure_labels(labels), below=MARGINS.below + LEGEND_HEIGHT)
    height = ROW_HEIGHT * max(map(len, panels.values()))
    size, margins, titles = fit_panels(list(panels), margins, height)
    with mpl.rc_context(enlarge_fonts()):
        figure, boxes = make_panel_figure("Who leads over time", subtitle, titles, size, 2, margins)
        for axes, title, strips in zip(boxes, titles, panels.values(), strict=True):
            _draw_panel(axes, strips)
            axes.set_title(title)
    return figure


def _list_fault_times(log: Log) -> list[int]:
    return sorted({event.time for event in log.events if event.what in FAULT_EVENTS})


def _draw_panel(axes: Axes, strips: Sequence[Strip]) -> None:
    """Draw strips on one time axis, which reaches beyond the last change in any of them."""
    histories = [strip.list_periods() for strip in strips]
    length = MIN_WINDOW_NS
    for strip, periods in zip(strips, histories, strict=True):
        changes = [period.begin for period in periods] + _list_fault_times(strip.log)
        length = max(length, max(changes, default=0) - strip.log.began)
    before = PADDING * length
    after = length + before

    axes.set_yticks(range(len(strips)), [share_text(strip.label) for strip in strips])
    axes.set(xlim=(-before / 1e6, after / 1e6), ylim=(len(strips) - 0.5, -0.5))
    axes.set_xlabel(strips[0].log.clock if strips[0].log.settled else "time (ms)")
    axes.locator_params(axis="x", nbins=5, steps=[1, 2, 5, 10])
    axes.xaxis.set_major_formatter("{x:,g}")
    axes.grid(visible=False)

    shown = set[Outcome]()
    for row, (strip, periods) in enumerate(zip(strips, histories, strict=True)):
        zero = strip.log.began
        window = Window(zero, zero - before, zero + after)
        for period in _list_visible(strip.log, periods, window):
            outcome = strip.classify(period)
            shown.add(outcome)
            if not period.is_served:
                shown.add(Outcome.NO_LEADER)
            _draw_period(axes, row, period, outcome, window)
        _mark_faults(axes, row, strip.log, window)
    _add_legend(axes, shown)


def _list_visible(log: Log, periods: Sequence[Period], window: Window) -> list[Period]:
    """Return the periods in a window. The last one goes on if nothing more could change."""
    if periods and log.stop in (StopReason.QUIESCENT, StopReason.SETTLED) and not log.left_out:
        periods = [*periods[:-1], periods[-1]._replace(end=window.end)]
    # Of the set-up before a fault, only the leader that it hit is of interest
    return [it for it in periods if it.end > (window.begin if it.is_served else window.zero)]


def _list_names(leaders: Sequence[int]) -> list[str]:
    """Return the ways to name some leaders, longest first."""
    if not leaders:
        return []
    if len(leaders) > MAX_NAMED_LEADERS:
        return [f"{len(leaders)} nodes"]
    ids = join_names(map(str, leaders))
    noun = "nodes" if len(leaders) > 1 else "node"
    return [f"{noun} {ids}", ids]


def _describe_period(period: Period, outcome: Outcome) -> str:
    if not period.leaders:
        return outcome.value
    names, *_ = _list_names(period.leaders)
    if period.is_served:
        return f"{outcome.value}: {names}"
    word = LEGEND[outcome] if outcome is Outcome.NO_LEADER else outcome.value
    return f"{word}: {names} without a majority"


def _choose_look(outcome: Outcome) -> dict[str, Any]:
    return {"facecolor": OUTCOME_COLOURS[outcome], "edgecolor": GREY, "linewidth": 0.4}


def _draw_period(axes: Axes, row: int, period: Period, outcome: Outcome, window: Window) -> None:
    """Draw a period, with the ids of its leaders if they fit."""
    left = window.place(period.begin)
    width = window.place(period.end) - left
    tooltip = _describe_period(period, outcome)
    if window.shows(period.begin) and window.shows(period.end):
        tooltip += f", for {format_time(period.seconds)}"
    look = _choose_look(outcome)
    corner = (left, row - STRIP_HEIGHT / 2)
    axes.add_artist(Rectangle(corner, width, STRIP_HEIGHT, url=tooltip, **look))
    # Two leaders of which neither has a majority are also downtime, so they get both colours
    if len(period.leaders) > 1 and not period.is_served:
        grey = OUTCOME_COLOURS[Outcome.NO_LEADER]
        half = Rectangle((left, row), width, STRIP_HEIGHT / 2, url=tooltip, facecolor=grey)
        axes.add_artist(half)

    first, last = axes.get_xlim()
    inches = width / (last - first) * axes.bbox.width / axes.figure.dpi
    fitting = [it for it in _list_names(period.leaders) if inches > CHARACTER * (len(it) + 0.5)]
    if fitting:
        label: Any = {"ha": "center", "va": "center_baseline", "color": ON_OUTCOME}
        axes.text(left + width / 2, row, fitting[0], url=tooltip, **label)


def _mark_faults(axes: Axes, row: int, log: Log, window: Window) -> None:
    times = [window.place(time) for time in _list_fault_times(log) if window.shows(time)]
    top = row - 0.4 * STRIP_HEIGHT
    axes.plot(times, [top] * len(times), "v", color=ON_OUTCOME, markersize=4)


def _add_legend(axes: Axes, shown: Collection[Outcome]) -> None:
    """Explain the colours below the panel, which a phone shows alone."""
    handles = [Patch(label=LEGEND[it], **_choose_look(it)) for it in LEGEND if it in shown]
    below = offset_copy(axes.transAxes, axes.get_figure(root=True), y=-MARGINS.below)
    place: Any = {"loc": "upper right", "bbox_to_anchor": (1, 0), "bbox_transform": below}
    tight: Any = {"borderpad": 0, "borderaxespad": 0.2, "handlelength": 1.2, "columnspacing": 1}
    axes.legend(handles=handles, ncols=2, frameon=False, **place, **tight)


def plot_median_trials(results: Results) -> Figure:
    """Plot the leaders of one trial of each algorithm against the time (ms) since the fault."""
    trials = results.trials
    panels = defaultdict[str, list[Strip]](list)
    titles = {section.key: section.title for section in list_sections(results)}

    def order(names: "pd.Series[str]") -> "pd.Series[int]":
        return names.map(list(results.variants).index)

    for conditions in results.list_conditions():
        own = trials.loc[
            trials["fault"] == conditions.name, ["trial", "algorithm", "n", "has_quorum"]
        ]
        for trial, name, n, has_quorum in own.sort_values("algorithm", key=order).itertuples(
            index=False
        ):
            log = read_events(results.folder, trial)
            strip = Strip(results.variant(name).label, log, has_quorum)
            panels[f"{titles[conditions.name, n]}, n = {n:,}"].append(strip)
    time = "downtime" if results.has_downtime else "failover time"
    engines = join_names(ENGINE_LABELS[engine] for engine in trials["engine"].unique())
    return plot_timelines(panels, f"The stored trial nearest to the median {time}, {engines}")
