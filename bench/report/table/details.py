"""Tabulate every measure of a section, with intervals."""

from bench._support.plural import pluralize
from bench.report.data.measures import DETECTION, MESSAGES, Measure
from bench.report.table.cells import Cell
from bench.report.table.entries import fill_columns, list_suspicions
from bench.report.table.grids import Entry, Grid, Tone
from bench.report.table.sections import Section
from bench.report.table.sheets import Sheet
from bench.trial.format_names_and_units import capitalize_title


def make_detail_grid(sheet: Sheet, section: Section) -> Grid:
    """Return a row for each algorithm of a section. The best times are marked."""
    columns = {}
    for measure in dict.fromkeys([MESSAGES, DETECTION, *section.scored, section.time]):
        cells = section.show(measure)
        if section.has_values(measure):
            columns[_name_column(section, measure)] = {it: _format_cell(cells[it]) for it in cells}
        if measure is MESSAGES:
            columns["Suspicions"] = list_suspicions(cells)
    if not section.is_uneventful:
        columns["Outcome"] = {
            name: _format_ending(it) for name, it in section.show(MESSAGES).items()
        }
    names = sheet.list_algorithms([section])
    title = f"{capitalize_title(section.format_row_title(MESSAGES))}, {pluralize(sheet.n, 'node')}"
    return Grid(title, [*map(sheet.label, names)], fill_columns("", columns, names))


def _name_column(section: Section, measure: Measure) -> str:
    is_wait = measure is DETECTION and section.conditions.is_first
    return "Initial wait, ms" if is_wait else measure.head


def _format_cell(cell: Cell) -> Entry:
    tone = Tone.BEST if cell.is_best else Tone.PLAIN
    return Entry(cell.format(has_interval=True), tone, tooltip=cell.explanation)


def _format_ending(cell: Cell) -> Entry:
    first, *others = cell.ending.details
    tone = Tone.FAILURE if cell.ending.is_wrong else Tone.PLAIN
    return Entry(first, tone, "\n".join(others))
