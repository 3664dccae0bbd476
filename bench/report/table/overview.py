"""Make the table with which the page, the terminal and Markdown open: a row for each algorithm.

To add a column, add a `Group`. All three outputs then have it.
"""

import math
from collections.abc import Iterable, Iterator, Sequence
from typing import NamedTuple

from bench._support.plural import pluralize
from bench.report.data.measures import DOWNTIME, HOPS, LATENCY, MESSAGES, Caveat, Measure
from bench.report.data.results import Results, once
from bench.report.data.winners import list_winner_measures
from bench.report.table.baseline import Baseline
from bench.report.table.caveats import list_caveats, name_those
from bench.report.table.condition_phrases import describe_overlays, format_headline
from bench.report.table.entries import (
    IDLE_HEAD,
    Entries,
    ListEntries,
    define_terms,
    fill_columns,
    list_suspicions,
    list_values,
    list_with_older,
    note_symptoms,
)
from bench.report.table.grids import Definition, Grid
from bench.report.table.ideas import (
    describe_idea,
    explain_options,
    explain_reruns,
    list_options,
    mark_rerun,
)
from bench.report.table.idle import explain_delta, list_idle_sections, list_traffic
from bench.report.table.isolation import list_isolations, list_outcomes, split_heading
from bench.report.table.sections import Column, Section
from bench.report.table.sheets import Sheet, default_sheet, list_sheets
from bench.trial.format_names_and_units import capitalize_title, format_trial_counts, name_some


class Group(NamedTuple):
    """The columns under one heading."""

    title: str
    columns: dict[str, Entries]  # by their own headings
    times: Column = {}  # the cells of its time, if it shows one


class Overview(NamedTuple):
    """The main results at one size."""

    book: Results
    sheet: Sheet
    is_digest: bool  # whether the profile asks for only the main columns
    scored: list[Section]  # its first elections and leader crashes
    idle: list[Section]  # whose traffic it shows
    names: list[str]  # of the algorithms in its rows
    groups: dict[tuple[str, int], Group]  # by the keys of their sections

    def format_headline(self, shown: Iterable[Section]) -> str:
        """Say where it ran, and how many trials its algorithms have in the sections `shown`."""
        endings = [item for section in shown for item in section.endings.items()]
        counts = [it.trials for name, it in endings if name in self.sheet.results.algorithms]
        where = format_headline(self.sheet.results, self.sheet.sections)
        return f"{where} · mean messages and median times of {format_trial_counts(counts)}"

    def label(self, name: str) -> str:
        """Return the label of an algorithm, with a mark if a fault made the suite rerun it."""
        has_faults = not all(it.is_first for it in self.book.list_conditions())
        return mark_rerun(self.sheet.label(name), has_faults and self.book.is_one_shot(name))

    @property
    def grid(self) -> Grid:
        columns = []
        for group in self.groups.values():
            columns += fill_columns(capitalize_title(group.title), group.columns, self.names)
        variants = {self.label(name): self.book.variant(name) for name in self.names}
        ideas = {label: idea for label, it in variants.items() if (idea := describe_idea(it))}
        return Grid(pluralize(self.sheet.n, "node"), list(variants), columns, ideas)

    @property
    def notes(self) -> list[str]:
        """Return the lines below it: what its words mean, and its caveats."""
        grid = self.grid
        notes = []
        if grid.columns:
            notes += explain_reruns(grid.labels)
            notes += explain_options(grid.ideas.values())
            notes += define_terms(self.book, [column.head for column in grid.columns])
            for section in self.idle[:1]:
                notes += explain_delta(self.book.main, section)
        else:
            notes += self._name_variants()
        return [*notes, *self.list_caveats()]

    def _name_variants(self) -> Iterator[str]:
        """Yield how each algorithm with options ran, for a run that has no row to say so."""
        for variant in map(self.book.variant, self.names):
            if list_options(variant):
                yield f"{variant.label}: {describe_idea(variant)}."

    def list_caveats(self) -> list[str]:
        """Say why some of its values cannot be compared."""
        sheet = self.sheet
        scored = self.scored
        times = {it.short_title: self.groups[it.key].times for it in scored}
        if not self.is_digest:
            times |= {it.short_title: it.columns[sheet.time] for it in sheet.patterns}
        busy = [title for title, own in times.items() if name_those([own], Caveat.CPU_BOUND)]
        columns = [*(section.columns[MESSAGES] for section in scored), *times.values()]
        caveats = list_caveats(sheet.results, columns, where=f" ({name_some(busy)})")
        return [*caveats, *self.explain_own_timers()]

    def explain_own_timers(self) -> list[str]:
        """Name the algorithms for which a heading such as `one node notices` does not hold."""
        conditions = [section.conditions for section in self.sheet.sections]
        if all(it.is_first or it.initiators == "all" for it in conditions):
            return []
        who = name_some([self.label(name) for name in self.names if self.book.has_pulse(name)])
        return [f"In {who}, timers decide who notices a fault, not --initiators."] if who else []


@once
def make_overview(book: Results) -> Overview | None:
    """Summarise the size at which most cells ran, or return None if no algorithm ran."""
    sheets = list_sheets(book.main)
    if not sheets:
        return None
    sheet = default_sheet(sheets)
    settings = book.metadata.settings
    is_digest = bool(settings and settings.brief and sheet.scorecard)
    baseline = Baseline(book.before)
    scored = sheet.leading if is_digest else sheet.scorecard
    idle = _keep_nearest(list_idle_sections(book.main), sheet.n)[: 1 if is_digest else None]
    isolated = _keep_nearest(list_isolations(book.main), sheet.n)[:1]

    groups = {it.key: _score(it, _choose_measures(it, is_digest), baseline) for it in scored}

    def add(section: Section, title: str, head: str, list_entries: ListEntries) -> None:
        if section.n != sheet.n:
            title += f", {pluralize(section.n, 'node')}"
        entries = list_with_older(book.main, section, baseline, list_entries)
        groups[section.key] = Group(title, {head: entries})

    for section in idle:
        add(section, _title_idle(section, len(idle) == 1), IDLE_HEAD, list_traffic)
    for section in isolated:
        add(section, *split_heading(section), list_outcomes)

    names = sheet.list_algorithms([*sheet.sections, *idle, *isolated])
    if is_digest:
        cells = scored[-1].columns[scored[-1].time]
        times = {name: cell.value for name, cell in cells.items() if cell.has_value}
        names.sort(key=lambda name: times.get(name, math.inf))
    return Overview(book, sheet, is_digest, scored, idle, names, groups)


def explain_graph(results: Results) -> Iterator[str]:
    """Yield what the measures of the winners mean, and who ran as an overlay."""
    for measure in list_winner_measures(results):
        yield Definition.of(measure.name, measure.definition)
    if overlays := describe_overlays(results):
        yield f"{overlays}."


def _keep_nearest(sections: Sequence[Section], n: int) -> list[Section]:
    """Keep the sections of the size `n`, or else of the nearest one."""
    nearest = min((it.n for it in sections), key=lambda own: abs(own - n), default=n)
    return [section for section in sections if section.n == nearest]


def _title_idle(section: Section, is_alone: bool) -> str:
    """Return the heading of an idle cluster. A rate does not depend on how long it was watched."""
    conditions = section.conditions
    is_plain = is_alone and not conditions.spec.link_faults and not conditions.phrases
    return "idle" if is_plain else section.short_title


def _choose_measures(section: Section, is_digest: bool) -> list[Measure]:
    """Keep one time. After a crash, messages depend on the detector, so a digest omits them."""
    if section.conditions.is_first:
        return [measure for measure in section.scored if measure not in (HOPS, DOWNTIME)]
    return [measure for measure in section.scored if not (is_digest and measure is MESSAGES)]


def _score(section: Section, measures: Sequence[Measure], baseline: Baseline) -> Group:
    """Return the values of a first election or a leader crash."""
    is_first = section.conditions.is_first
    time = LATENCY if is_first else section.time
    annotated = time if time in measures else next(iter(measures), None)
    columns = dict[str, Entries]()
    for measure in measures:
        entries = list_values(section, measure, baseline)
        if measure is annotated:
            entries = note_symptoms(entries, section.endings)
        if measure is MESSAGES and (suspicions := list_suspicions(section.show(MESSAGES))):
            columns |= {"election messages": entries, "suspicions": suspicions}
        elif measure is LATENCY:
            columns["election latency"] = entries
        elif measure is time:
            columns[measure.name.lower()] = _add_bars(section, entries)
        else:
            columns[measure.name.lower()] = entries
    return Group(section.title, columns, section.columns[time] if time in measures else {})


def _add_bars(section: Section, entries: Entries) -> Entries:
    cells = section.columns[section.time].items()
    times = {name: cell.value for name, cell in cells if 0 < cell.value < math.inf}
    if len(times) < 2:
        return entries
    longest = max(times.values())
    return {name: it._replace(bar=times.get(name, 0) / longest) for name, it in entries.items()}
