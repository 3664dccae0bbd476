"""Lay out the table of a run as paragraphs and grids of plain text.

The terminal, Markdown and the notebook format these blocks, and add nothing to them.
"""

import re
from collections.abc import Iterator, Sequence

from bench._support.formula_finder import CANNOT_TELL
from bench._support.plural import pluralize
from bench.report.data.measures import DOWNTIME, LATENCY, MESSAGES
from bench.report.data.results import Results
from bench.report.data.winners import list_winner_measures
from bench.report.narrative.hosts_network import describe_network
from bench.report.systems.advice import answer_service
from bench.report.table.axis_summary import AxisSummary, list_size_grids, summarise_sweep
from bench.report.table.captions import describe_trials
from bench.report.table.cells import Cell
from bench.report.table.condition_phrases import describe_overlays, format_headline
from bench.report.table.findings import Finding, list_findings
from bench.report.table.grids import Entry, Grid, GridColumn, Tone
from bench.report.table.growth import explain_growth
from bench.report.table.outcomes import Ending, Outcome
from bench.report.table.sections import Section
from bench.report.table.sheets import Sheet, default_sheet, list_sheets
from bench.report.table.warnings import list_warnings

# The outcomes that a reader does not understand without a note
UNFAMILIAR = (Outcome.DISAGREEMENT, Outcome.STALE_LEADER, Outcome.NOT_TESTED)
LATENCY_NOTE = "Latency: from the start of an election until all nodes know the leader."
DOWNTIME_NOTE = "Downtime: all time without a leader that a majority follows, detection included."

Block = Entry | Grid | Finding


def list_blocks(results: Results, is_brief: bool = False) -> list[Block]:
    """List the grids of a run's sweep and default size, and then its findings, notes and warnings.

    A brief summary follows the command that has the conditions, so it only has a headline. It has
    no intervals. If the profile asks for it, it has only the main columns.
    """
    sweep = summarise_sweep(results, is_brief)
    sheets = [] if sweep.is_complete else list_sheets(results.textbook.main)
    settings = results.metadata.settings
    is_digest = is_brief and bool(settings and settings.brief and sheets)
    blocks = list(_list_sweep_blocks(sweep, is_brief))
    if sheets:
        blocks += _list_sheet_blocks(default_sheet(sheets), is_brief, is_digest)
    if is_brief:  # otherwise the conditions and the method say it
        blocks += [Entry(note, Tone.NOTE) for note in _explain_graph(results.textbook.main)]
    findings = list_findings(results.textbook)
    blocks = [*blocks, *findings] if is_brief else [*findings, *blocks]
    blocks += [Entry(note, Tone.NOTE) for note in describe_network(results)]
    if not results.systems.trials.empty:
        blocks.append(Entry(f"For a service: {answer_service(results).sentence}."))
    # In the terminal, the findings say who failed
    is_said = is_brief and (results.systems.trials.empty or sweep.is_complete)
    warnings = list_warnings(results, counts_failures=not is_said)
    return blocks + [Entry(warning.text, Tone.FAILURE) for warning in warnings]


def _explain_graph(results: Results) -> Iterator[str]:
    """Yield what the measures of the winners mean, and who ran as an overlay."""
    for measure in list_winner_measures(results):
        yield measure.definition
    if overlays := describe_overlays(results):
        yield f"{overlays}."


def _list_sweep_blocks(sweep: AxisSummary, is_brief: bool) -> Iterator[Block]:
    table = sweep.table
    if table is None:
        return
    if not is_brief:
        yield Entry(describe_trials(table), Tone.NOTE)
    elif not table.results.trials["real"].any():
        yield Entry(format_headline(table.results, table.sections), Tone.TITLE)
    yield from sweep.grids
    yield from (Entry(note, Tone.NOTE) for note in sweep.notes)


def _list_sheet_blocks(sheet: Sheet, is_brief: bool, is_digest: bool) -> Iterator[Block]:
    scored = sheet.scorecard
    patterns = sheet.patterns
    by_size = [] if is_digest and scored else list_size_grids(sheet)
    if is_digest and scored:
        scored = [*sheet.leading, *filter(None, [sheet.worst_pattern])]
        patterns = []

    if is_brief:
        yield Entry(f"{sheet.headline} (medians)", Tone.TITLE)
    if scored:
        yield make_scorecard(sheet, scored, is_brief, has_growth=not (is_brief or by_size))
    if patterns:
        yield make_matrix(sheet, is_brief)
    yield from by_size

    notes = _list_notes(sheet, [*scored, *patterns], has_growth=bool(by_size) or not is_brief)
    yield from (Entry(note, Tone.NOTE) for note in notes)
    if is_digest and {LATENCY, DOWNTIME} <= {it for own in scored for it in own.telling}:
        yield Entry(f"{LATENCY_NOTE} {DOWNTIME_NOTE}", Tone.NOTE)
    if not is_brief:
        yield Entry(sheet.conditions, Tone.NOTE)


def _list_notes(sheet: Sheet, sections: Sequence[Section], has_growth: bool) -> Iterator[str]:
    """Yield why some values are not ranked, and what the unfamiliar words in the tables mean."""
    yield from sheet.list_caveats(sections)
    for outcome, meaning in sheet.list_outcomes(sections).items():
        if outcome in UNFAMILIAR:
            yield f"{outcome.value.capitalize()}: {meaning}."
    if has_growth:
        yield from explain_growth(it for own in sections for it in sheet.list_growth(own).values())


def make_scorecard(
    sheet: Sheet, sections: Sequence[Section], is_brief: bool = False, has_growth: bool = True
) -> Grid:
    """Return a row for each algorithm. Of a failure pattern, it has the time and the outcome."""
    names = sheet.list_algorithms(sections)
    columns = []
    for section in sections:
        for head, entries in _list_columns(sheet, section, is_brief, has_growth):
            filled = [entries.get(name, Entry()) for name in names]
            columns.append(GridColumn(section.title, head, filled))
    return Grid(pluralize(sheet.n, "node"), [*map(sheet.label, names)], columns)


def _list_columns(
    sheet: Sheet, section: Section, is_brief: bool, has_growth: bool
) -> Iterator[tuple[str, dict[str, Entry]]]:
    """Yield the heading and the entries of each column of a section."""
    growth = sheet.list_growth(section) if has_growth else {}
    scored = section.telling if is_brief else section.scored
    for measure in scored or [section.time]:
        cells = section.columns[measure]
        entries = {name: _format_cell(cell, is_brief) for name, cell in cells.items()}
        yield measure.name if is_brief else measure.head, entries
        if measure is MESSAGES and any(cell.explanation for cell in cells.values()):
            yield (
                "Detector",
                {name: Entry(measure.format(it.extra)) for name, it in cells.items()},
            )
        if measure is MESSAGES and set(growth.values()) - {CANNOT_TELL}:
            yield "Growth", {name: Entry(order) for name, order in growth.items()}
    if not section.is_uneventful:
        endings = section.endings.items()
        yield "Outcome", {name: _format_ending(ending) for name, ending in endings}


def _format_cell(cell: Cell, is_brief: bool) -> Entry:
    has_unit = is_brief and cell.measure.is_time and cell.has_value
    text = cell.quantity if has_unit else cell.format(has_interval=not is_brief)
    return Entry(text, Tone.BEST if cell.is_best else Tone.PLAIN)


def _format_ending(ending: Ending) -> Entry:
    """Format how trials ended, with a line for each outcome."""
    first, *others = ending.details
    return Entry(first, _tone(ending), "\n".join(others))


def make_matrix(sheet: Sheet, is_brief: bool = False) -> Grid:
    """Return the failure patterns, with a column for each algorithm."""
    columns = []
    for name in sheet.list_algorithms(sheet.patterns):
        entries = [_format_pattern(section, name, is_brief) for section in sheet.patterns]
        columns.append(GridColumn("", sheet.label(name), entries))
    labels = [section.format_row_title() for section in sheet.patterns]
    return Grid(f"{sheet.time.name}, {pluralize(sheet.n, 'node')}", labels, columns)


def _format_pattern(section: Section, name: str, is_brief: bool) -> Entry:
    """Format the time, and below it the outcome; if that is one leader, the messages instead."""
    if name not in section.endings:
        return Entry()
    ending = section.endings[name]
    cell = section.columns[section.time][name]
    time = cell.quantity or "—"
    if ending.is_uneventful:
        return Entry(time, Tone.PLAIN, "" if is_brief else section.columns[MESSAGES][name].quantity)
    text = "\n".join([time, *cell.remarks])
    if is_brief:  # a column of a terminal is narrow
        text = re.sub(" (?=in |for )", "\n", text)
    first, _, second = text.partition("\n")
    return Entry(first, _tone(ending), second)


def _tone(ending: Ending) -> Tone:
    if ending.outcome is Outcome.ONE_LEADER:
        return Tone.PLAIN
    return Tone.FAILURE if ending.outcome.is_failure else Tone.CAUTION
