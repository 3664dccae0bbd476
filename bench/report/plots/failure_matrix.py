"""Plot the failure patterns: a matrix for each size."""

import textwrap
from collections.abc import Callable, Sequence
from operator import attrgetter

from matplotlib.axes import Axes
from matplotlib.figure import Figure
from matplotlib.patches import Patch, Rectangle

from bench.report.data.measures import DOWNTIME, MESSAGES, Measure
from bench.report.data.results import Results
from bench.report.plots.drawing.layout import make_figure
from bench.report.plots.drawing.style import OUTCOME_COLOURS, report_figure
from bench.report.table.caveats import list_caveats
from bench.report.table.condition_phrases import summarise_conditions
from bench.report.table.outcomes import Outcome
from bench.report.table.sections import Section, list_sections

CELL_SIZE = (1.35, 0.5)  # inches, like the next
LABEL_WIDTH = 2.4
CAPTION = "The colour is the worst outcome of a cell's trials. An empty cell was not run."

WriteCell = Callable[[Section, str], str]
ChooseTime = Callable[[Section], Measure]


@report_figure("patterns", CAPTION)
def plot_failover_by_pattern(results: Results) -> Figure:
    """Plot the median failover time by failure pattern, algorithm and size."""

    def write(section: Section, name: str) -> str:
        return section.columns[section.election_time][name].quantity

    return _plot(results, "Failover time by failure pattern", write, attrgetter("election_time"))


@report_figure("patterns", CAPTION, time=DOWNTIME)
def plot_downtime_by_pattern(results: Results) -> Figure:
    """Plot the median downtime by failure pattern, algorithm and size."""

    def write(section: Section, name: str) -> str:
        return section.columns[DOWNTIME][name].quantity

    return _plot(results, "Downtime by failure pattern", write, attrgetter("time"))


@report_figure("patterns", CAPTION)
def plot_messages_by_pattern(results: Results) -> Figure:
    """Plot the median number of messages by failure pattern, algorithm and size."""

    def write(section: Section, name: str) -> str:
        return section.columns[MESSAGES][name].quantity

    return _plot(results, f"Messages by failure pattern, {MESSAGES.omission}", write)


@report_figure("patterns", CAPTION)
def plot_verdicts_by_fault(results: Results) -> Figure:
    """Plot how many trials ended with one leader, by failure pattern, algorithm and size."""

    def write(section: Section, name: str) -> str:
        ending = section.endings[name]
        return f"{ending.elected:,} of {ending.trials:,}"

    return _plot(results, "Trials that ended with one leader, by failure pattern", write)


@report_figure("simulated_patterns", CAPTION)
def plot_simulated_failover_by_pattern(results: Results) -> Figure:
    """Plot the failover time of the simulated trials of a run that also has measured ones."""
    return plot_failover_by_pattern(results)


@report_figure("simulated_patterns", CAPTION)
def plot_simulated_messages_by_pattern(results: Results) -> Figure:
    """Plot the messages of the simulated trials of a run that also has measured ones."""
    return plot_messages_by_pattern(results)


def _plot(results: Results, title: str, write: WriteCell, time: ChooseTime | None = None) -> Figure:
    sections = list_sections(results)
    sizes = sorted({section.n for section in sections})
    faults = {section.conditions for section in sections}
    notes = [summarise_conditions(results, sections)]
    if time:
        notes += list_caveats(results, [it.columns[time(it)] for it in sections], has_advice=False)
    seen = {outcome for section in sections for outcome in section.outcomes}
    handles = [Patch(color=OUTCOME_COLOURS[it], label=it.value) for it in Outcome if it in seen]
    width = LABEL_WIDTH + CELL_SIZE[0] * len(results.algorithms)
    size = (width, 0.8 + CELL_SIZE[1] * len(faults))
    figure, axes = make_figure(title, " · ".join(notes), handles, len(sizes), size)
    for axis, n in zip(axes, sizes, strict=True):
        own = [section for section in sections if section.n == n]
        _draw(axis, results, own, write)
        titles = [it.format_row_title(time(it) if time else MESSAGES) for it in own]
        axis.set_yticks(range(len(own)), [textwrap.fill(title, 32) for title in titles])
        axis.set_title(f"{n:,} nodes")
    return figure


def _draw(axis: Axes, results: Results, sections: Sequence[Section], write: WriteCell) -> None:
    names = results.algorithms
    for y, section in enumerate(sections):
        for name, ending in section.endings.items():
            x = names.index(name)
            colour = OUTCOME_COLOURS[ending.outcome]
            axis.add_patch(Rectangle((x - 0.48, y - 0.46), 0.96, 0.92, facecolor=colour))
            lines = [write(section, name)]
            if not ending.is_uneventful:
                lines += ending.details
            text = "\n".join(textwrap.fill(line, 22) for line in dict.fromkeys(lines) if line)
            axis.text(x, y, text, ha="center", va="center", size=7.5)
    labels = [textwrap.fill(results.variant(name).label, 15) for name in names]
    axis.set_xticks(range(len(names)), labels)
    axis.set(xlim=(-0.5, len(names) - 0.5), ylim=(len(sections) - 0.5, -0.5))
    axis.tick_params(length=0)
    axis.grid(visible=False)
    axis.spines[:].set_visible(False)
