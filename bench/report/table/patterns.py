"""Choose the columns of the figure of the failure patterns, and fill them with their cells.

The figure, its values as text, and the lines on the three properties read only the result.
"""

from collections import Counter
from collections.abc import Hashable, Iterable, Iterator
from typing import NamedTuple

from bench._support.plural import pluralize
from bench.report.data.conditions import Stage
from bench.report.data.figure_subsets import select_simulated_loss
from bench.report.data.measures import Measure
from bench.report.data.results import Results, once
from bench.report.table.outcomes import TO_THE_END, Ending, Symptom
from bench.report.table.overview import Overview, make_overview
from bench.report.table.pattern_cells import (
    NOT_RUN,
    SYMPTOMS,
    Cells,
    Mark,
    PatternCell,
    Property,
    is_fault,
    measure_section,
)
from bench.report.table.sections import Section, list_sections, order_algorithms
from bench.report.table.sheets import list_sheets
from bench.trial.faults.spec import FaultSpec, read_fault
from bench.trial.format_names_and_units import capitalize_title, spell_number


class EarlySymptom(NamedTuple):
    """A symptom that an algorithm had before the fault."""

    name: str
    symptom: Symptom
    is_always: bool


class Pattern(NamedTuple):
    """A column: one failure pattern at one size."""

    title: str  # with its size, if that is not the overview's
    section: Section
    cells: Cells

    @property
    def fault(self) -> FaultSpec:
        return self.section.conditions.spec

    @property
    def has_fault(self) -> bool:
        return is_fault(self.fault)

    def get(self, row: Property, name: str) -> PatternCell:
        return self.cells[row].get(name, NOT_RUN)

    def list_symptoms(self, row: Property, name: str) -> list[Symptom]:
        """List the symptoms that belong to a cell."""
        ending = self.section.endings.get(name, Ending())
        return [symptom for symptom in ending.notable if symptom in SYMPTOMS[row]]

    def list_marks(self, rows: Iterable[Property] = Property) -> set[Hashable]:
        """Return who has a mark in which row. One by design must not stand in for any other."""
        marks = set[Hashable]()
        for row in rows:
            for name, cell in self.cells[row].items():
                if cell.mark and cell.marked:
                    marks.add((row, name, True))
                    marks.add((row, name, cell.mark.is_by_design))
        return marks

    def list_failures(self) -> set[Hashable]:
        """Return the marks, and who failed before the fault, for which it is not to blame."""
        early = [it for row in Property for it in self.list_early(row)]
        return self.list_marks() | {(it.name, it.symptom) for it in early}

    def list_early(self, row: Property) -> Iterator[EarlySymptom]:
        """Yield what failed in a row before the fault."""
        for name, cell in self.cells[row].items():
            for symptom in self.list_symptoms(row, name):
                count = self.section.endings[name].symptoms[symptom].early
                if count and cell.mark not in (None, Mark.NO_QUORUM):
                    yield EarlySymptom(name, symptom, count == cell.trials)


class PatternChart(NamedTuple):
    """All that the figure shows."""

    n: int
    time: Measure  # the downtime; older runs have only the failover time
    labels: dict[str, str]  # of the algorithms, in the order of the overview
    patterns: list[Pattern]
    omits_cuts: bool  # whether the run also has `cut:every`, which has a chart of its own
    has_other_sizes: bool  # whether the run also has sizes other than `n`

    @property
    def is_drawn(self) -> bool:
        return any(pattern.has_fault or pattern.list_failures() for pattern in self.patterns)


@once
def make_pattern_chart(book: Results) -> PatternChart | None:
    """Return the chart of the overview's algorithms, or None if no algorithm ran."""
    overview = make_overview(book)
    if overview is None:
        return None
    measured = list(_list_patterns(book.main, overview))
    simulated = list(_list_patterns(book.simulation, overview, " (simulated)"))
    everything = [*measured, *simulated, *_list_patterns(book.bare_pipes, overview)]
    shown = _choose_sizes(
        [*_drop_variations(measured, overview), *_drop_repetitions(simulated, book)],
        overview.sheet.n,
    )
    # What only a fold has must not hide that an algorithm failed
    seen = set[Hashable]().union(*(pattern.list_failures() for pattern in shown))
    for pattern in everything:
        if pattern.list_failures() - seen:
            shown.append(pattern)
            seen |= pattern.list_failures()

    names = [*overview.names, *order_algorithms(book.main)]
    settings = book.metadata.settings
    faults = [fault for grid in settings.grids for fault in grid.faults] if settings else []
    return PatternChart(
        n=overview.sheet.n,
        time=overview.sheet.time,
        labels={name: book.variant(name).label for name in names},
        patterns=shown,
        omits_cuts=any(read_fault(fault).is_every_cut for fault in faults),
        has_other_sizes=any(pattern.section.n != overview.sheet.n for pattern in measured),
    )


def format_open_headline(overview: Overview) -> str:
    """Return the subtitle of a report. It counts the trials at every size, and under loss."""
    book = overview.book
    chart = make_pattern_chart(book)
    assert chart is not None
    sections = [section for sheet in list_sheets(book.main) for section in sheet.sections]
    sections += [pattern.section for pattern in chart.patterns]
    return overview.format_headline([*sections, *list_sections(select_simulated_loss(book))])


def count_other_patterns(count: int) -> str:
    """Return `two other patterns`, for those that an opening line does not name."""
    return f"{spell_number(count)} other pattern{'s' if count > 1 else ''}"


def _list_patterns(part: Results, overview: Overview, remark: str = "") -> Iterator[Pattern]:
    """Yield each pattern of a part of the run at each size, for the overview's algorithms."""
    sections = list_sections(part)
    uses = Counter((section.short_title, section.n) for section in sections)
    for section in sections:
        keys = [key for key in section.keys if key.algorithm in overview.book.main.algorithms]
        if not keys:
            continue
        title = section.short_title
        if uses[title, section.n] > 1:
            title = section.title
        if section.n != overview.sheet.n:
            title += f", {pluralize(section.n, 'node')}"
        cells = measure_section(section._replace(keys=keys), overview.sheet.time)
        yield Pattern(capitalize_title(title) + remark, section, cells)


# -- which columns are shown ---------------------------------------------------------------------


def _drop_variations(patterns: list[Pattern], overview: Overview) -> Iterator[Pattern]:
    """Keep one pattern without a fault. The plots by size have the other initiators and ids."""
    leading = [section.conditions for section in overview.sheet.leading]
    has_first = any(conditions.stage is Stage.FIRST_ELECTION for conditions in leading)
    for pattern in patterns:
        if pattern.has_fault or not has_first or pattern.section.conditions in leading:
            yield pattern


def _drop_repetitions(simulated: list[Pattern], book: Results) -> Iterator[Pattern]:
    """Keep the faults that were not measured, too. Of a sweep of the loss, keep the highest."""
    measured = {conditions.fault for conditions in book.main.list_conditions()}
    swept = {it.spec for it in select_simulated_loss(book).list_conditions()}
    highest = max((fault.loss for fault in swept), default=0.0)
    for pattern in simulated:
        is_lower_rate = pattern.fault in swept and 0 < pattern.fault.loss < highest
        if pattern.has_fault and pattern.fault.text not in measured and not is_lower_rate:
            yield pattern


def _choose_sizes(patterns: list[Pattern], n: int) -> list[Pattern]:
    """Keep each pattern at the size `n`, and at any other that adds a failure or an algorithm."""
    shown = []
    seen = set[Hashable]()
    for pattern in sorted(patterns, key=lambda it: abs(it.section.n - n)):
        facts = [*pattern.list_failures(), *pattern.cells[Property.COST]]
        # A brief split brain at one size must not hide one that never ends at another
        overlaps = pattern.cells[Property.UNIQUENESS].items()
        facts += [(name, TO_THE_END) for name, cell in overlaps if cell.text == TO_THE_END]
        # Nor must an occasional one hide one in every trial
        facts += [(name, cell.mark) for name, cell in overlaps if cell.is_always_marked]
        own = {(pattern.section.conditions.name, fact) for fact in facts}
        if own - seen:
            shown.append(pattern)
            seen |= own
    return shown
