"""Draw where the time goes: the critical path of each algorithm's median trial, as a bar."""

import math
from collections.abc import Iterator, Sequence
from itertools import groupby

from matplotlib.figure import Figure
from matplotlib.patches import Patch

from bench._support.plural import pluralize
from bench.report.data.results import Results, once
from bench.report.plots.drawing.bars import NO_BREAK, Bar, BarPanel, Block, plot_bars
from bench.report.plots.drawing.layout import Heading, ReportFigure
from bench.report.table.explained import (
    list_explained,
    order_rows,
    read_log,
    select_cells,
    select_median_trials,
)
from bench.report.table.sections import Section, list_sections
from bench.trace.causes import SUMMED_KINDS, Group, group_parts, sum_parts
from bench.trial.critical_path.find_path import find_critical_path
from bench.trial.critical_path.parts import CriticalPath, Part, PartKind
from bench.trial.format_names_and_units import (
    ENGINE_LABELS,
    format_time,
    format_whole_ms,
    join_names,
)

COLOURS = {
    PartKind.DETECTION: "#C9CEDA",
    PartKind.TIMER: "#F3D08A",
    PartKind.POLL: "#FAEBC8",
    PartKind.LINK: "#8FC4E6",
    PartKind.DISK: "#8FD3B0",
    PartKind.CPU: "#B5651D",
    PartKind.NODE: "#F0A8BE",
    PartKind.FAULT: "#6F7F95",
    PartKind.IN_OFFICE: "#CDE7C4",
}
MAX_SINGLE_STEPS = 12  # more hops or ticks in a row are one block, with their number
MIN_SHOWN_FRACTION = 0.04  # of its path, below which an outage or the CPU time is not named
MAX_NAMED_GROUPS = 4  # of a run of hops
MAX_PANELS = 6
SAME_TIME = 0.05  # paths with the same steps are alike if their times differ by less

Paths = dict[str, CriticalPath]  # by algorithm


def plot_critical_paths(cells: Results) -> Figure:
    """Plot the parts of the time (ms) of each algorithm, with a panel for each fault."""
    return _plot_sections(cells, list_sections(cells), "Where the time goes")


def plot_other_critical_paths(cells: Results) -> Figure:
    """Plot them under further faults. One that only repeats the open page is named instead."""
    book = cells.whole
    usual = select_cells(book, list_explained(book, True)[-1:], needs_events=True)
    (reference,) = list_sections(usual)
    sections = []
    alike = []
    harmless = []
    for section in list_sections(cells):
        paths = _read_paths(cells, section.conditions.name)
        if all(map(_is_harmless, paths.values())):
            harmless.append(section.title)
        elif _are_alike(paths, _read_paths(usual, reference.conditions.name)):
            alike.append(section.title)
        else:
            sections.append(section)
    title = "Where the time goes under other faults and conditions"
    figure = _plot_sections(cells, sections[:MAX_PANELS] or list_sections(cells)[:1], title)
    if alike:
        figure.notes.append(f"The same steps as under {reference.title}: {'; '.join(alike)}.")
    if harmless:
        figure.notes.append(f"No downtime in the median trials: {'; '.join(harmless)}.")
    if len(sections) > MAX_PANELS:
        figure.notes.append(f"Shown: {MAX_PANELS} of {len(sections)} faults; trace shows others.")
    return figure


@once
def _read_paths(cells: Results, fault: str) -> Paths:
    trials = select_median_trials(cells).trials
    own = trials.loc[trials["fault"] == fault, ["algorithm", "trial"]].itertuples(index=False)
    return {name: find_critical_path(read_log(cells, trial)) for name, trial in own}


def _is_harmless(path: CriticalPath) -> bool:
    """Return whether a trial is known to have had no downtime, and ended with agreement."""
    return not (path.outages or path.why_unknown or path.lacks_agreement)


def _are_alike(paths: Paths, others: Paths) -> bool:
    def name_steps(path: CriticalPath) -> list[str]:
        return [group.label for it in _list_visible(path) for group in _list_named(it, path)]

    return paths.keys() == others.keys() and all(
        name_steps(path) == name_steps(others[name])
        and path.lacks_agreement == others[name].lacks_agreement
        and math.isclose(path.seconds, others[name].seconds, rel_tol=SAME_TIME)
        for name, path in paths.items()
    )


def _plot_sections(cells: Results, sections: Sequence[Section], title: str) -> ReportFigure:
    engines = join_names(ENGINE_LABELS[engine] for engine in cells.trials["engine"].unique())
    subtitle = f"The critical path of the stored trial nearest to the median, {engines}"
    figure = plot_bars(Heading(title, subtitle), [_make_panel(cells, it) for it in sections])
    assert isinstance(figure, ReportFigure)
    paths = [path for it in sections for path in _read_paths(cells, it.conditions.name).values()]
    if any(path.lead_in for path in paths):
        figure.notes.append("Left of zero: a first timeout, which the election latency leaves out.")
    if cells.trials.index.isin(cells.past.without_waits).any():
        figure.notes.append("In this older run, a hop includes writes and the wait for its node.")
    return figure


def _make_panel(cells: Results, section: Section) -> BarPanel:
    paths = _read_paths(cells, section.conditions.name)
    bars = []
    kinds = set[PartKind]()
    for name in order_rows(cells, section):
        label = cells.variant(name).label
        path = paths.get(name)
        if path is None:
            bars.append(Bar(label, "no events were stored"))
            continue
        blocks = [block for outage in path.outages for block in _list_blocks(outage)]
        bars.append(Bar(label, _describe_path(path), blocks, -path.lead_in / 1e6))
        kinds.update(part.kind for group in _list_named(path.parts, path) for part in group.parts)
    legend = [Patch(color=COLOURS[it], label=it.value) for it in COLOURS if it in kinds]
    unit = "election latency (ms)" if section.conditions.is_first else "downtime (ms)"
    return BarPanel(f"{section.title}, {pluralize(section.n, 'node')}", unit, bars, legend)


def _list_blocks(outage: Sequence[Part]) -> Iterator[Block]:
    """Yield a block for each part, but for a long run only one for each kind of part."""
    # An outage without an end lasts as long as the trial was watched, which is no result
    parts = [part for part in outage if part.kind is not PartKind.NO_LEADER]
    for kind, run in _split_runs(parts):
        steps = [part for part in run if part.kind is kind]
        if len(steps) <= MAX_SINGLE_STEPS:
            yield from (_make_block(Group(part.name, [part])) for part in run)
            continue
        names = ", ".join(dict.fromkeys(part.name for part in steps))
        text = pluralize(len(steps), "hop") if kind is PartKind.LINK else ""
        yield _make_block(Group(names, steps))._replace(text=text)
        yield from map(_make_block, sum_parts(run))


def _split_runs(parts: Sequence[Part]) -> list[tuple[PartKind, list[Part]]]:
    """Split parts into runs of one kind, such as hops or ticks, with the small pieces between."""
    runs = list[tuple[PartKind, list[Part]]]()
    for part in parts:
        if not runs or part.kind not in (runs[-1][0], *SUMMED_KINDS):
            runs.append((part.kind, []))
        runs[-1][1].append(part)
    return runs


def _make_block(group: Group) -> Block:
    tooltip = f"{group.kinds}, {group.label}: {format_time(group.seconds)}"
    return Block(1e3 * group.seconds, COLOURS[group.parts[0].kind], tooltip)


def _list_visible(path: CriticalPath) -> list[list[Part]]:
    """List the outages that are long enough to be seen beside the others that ended."""
    ended = sum(part.seconds for part in path.parts if part.kind is not PartKind.NO_LEADER)
    least = MIN_SHOWN_FRACTION * ended
    visible = [it for it in path.outages if sum(part.seconds for part in it) >= least]
    return visible or path.outages


def _list_named(parts: Sequence[Part], path: CriticalPath) -> list[Group]:
    """Return the groups of some parts of a path, and the sums that are large enough to be seen."""
    # Without detection and a first timeout, which would dwarf all else on fast links
    election = sum(part.seconds for part in parts if part.kind is not PartKind.DETECTION)
    least = MIN_SHOWN_FRACTION * (election - path.lead_in / 1e9)
    return [*group_parts(parts), *(it for it in sum_parts(parts) if it.seconds >= least)]


def _describe_path(path: CriticalPath) -> str:
    """Name the parts in order, as in `failure detector 245 ms → Coordinator 20 ms`."""
    if path.why_unknown:
        return f"unknown: {path.why_unknown}"
    if not path.parts:  # as on simulated links without a delay
        words = "no time passes" if path.is_first else "no downtime"
    else:
        words = "; then ".join(_describe_outage(outage, path) for outage in _list_visible(path))
    return f"{words}; not all nodes agreed" if path.lacks_agreement else words


def _describe_outage(parts: Sequence[Part], path: CriticalPath) -> str:
    if parts and parts[0].kind is PartKind.NO_LEADER:
        return "no leader until the trial ended"
    steps = list[str]()
    sums = []
    named = _list_named(parts, path)
    for kinds, alike in groupby(named, lambda it: {part.kind for part in it.parts}):
        groups = list(alike)
        if kinds.issubset(SUMMED_KINDS):
            sums += [_format_group(it._replace(name=it.parts[0].kind.value)) for it in groups]
        else:
            steps += map(_format_group, _join_hops(groups) if kinds == {PartKind.LINK} else groups)
    return ", and ".join(filter(None, [" → ".join(steps), ", ".join(sums)]))


def _join_hops(groups: Sequence[Group]) -> Sequence[Group]:
    """Return the groups of a run of hops, or one for all if each is single or they are many."""
    hops = [part for group in groups for part in group.parts]
    if len(hops) == len(groups) <= MAX_SINGLE_STEPS:
        return [Group(", ".join(group.name for group in groups), hops)]
    if len(groups) > MAX_NAMED_GROUPS:
        kinds = join_names(dict.fromkeys(part.name for part in hops))
        return [Group(f"{pluralize(len(hops), 'hop')} of {kinds}", hops)]
    return groups


def _format_group(group: Group) -> str:
    """Format a group as in `Election ×4 (80 ms)`, where no line may break."""
    ms = 1e3 * group.seconds
    number = format_whole_ms(group.seconds) if ms >= 10 else f"{round(ms, 3):.2g}"
    name = group.label.replace(" ×", f"{NO_BREAK}×")
    return f"{name}{NO_BREAK}({number}{NO_BREAK}ms)"
