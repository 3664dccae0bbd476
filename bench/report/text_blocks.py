"""Lay out the table of a run as paragraphs and grids of plain text.

The terminal, Markdown and the notebook format these blocks, and add nothing to them.
"""

from collections.abc import Iterator, Sequence

from bench._support.formula_finder import CANNOT_TELL
from bench._support.plural import pluralize
from bench.report.data.results import Results
from bench.report.narrative.hosts_network import describe_network
from bench.report.systems.advice import answer_service
from bench.report.table.axis_summary import list_size_grids, summarise_sweep
from bench.report.table.cells import Cell
from bench.report.table.findings import name_some
from bench.report.table.grids import Entry, Grid, GridColumn, Tone
from bench.report.table.growth import explain_growth
from bench.report.table.measures import FAILOVER, MESSAGES
from bench.report.table.outcomes import Ending, Outcome
from bench.report.table.questions import select_sweep
from bench.report.table.sections import Section
from bench.report.table.sheets import RESTART_MARK, Sheet, default_sheet, list_sheets
from bench.report.table.warnings import describe_failures, describe_livelocks, list_warnings

# For a narrow terminal
SHORT_OUTCOMES = {Outcome.SPLIT_BRAIN: "2 leaders", Outcome.STALE_LEADER: "stale"}


Block = Entry | Grid


def list_blocks(results: Results, is_brief: bool = False) -> list[Block]:
    """List the grids of a run's sweep and default size, with their notes and conclusions.

    A brief summary has no growth, only the intervals of failover times, and shorter words.
    """
    sweep = summarise_sweep(results, has_intervals=not is_brief)
    blocks = list[Block](sweep.grids)
    sheets = [] if sweep.is_complete else list_sheets(results.textbook.primary)
    findings = list(sweep.findings)
    if sheets:
        sheet = default_sheet(sheets)
        blocks += _list_sheet_blocks(results, sheet, is_brief)
        findings += sheet.findings
    blocks += [Entry(note, Tone.NOTE) for note in sweep.notes]
    blocks += [Entry(finding.sentence) for finding in findings]
    if not results.systems.trials.empty:
        blocks.append(Entry(f"For a service: {answer_service(results).sentence}."))
    return blocks + [Entry(warning.text, Tone.FAILURE) for warning in list_warnings(results)]


def list_overview_blocks(results: Results, is_brief: bool = False) -> list[Block]:
    """List what fits one screen: the scorecard with its conditions, findings and errors.

    A run that asks about something else, such as a sweep, gets all of `list_blocks`.
    """
    settings = results.metadata.settings
    is_overview = settings and settings.is_overview and select_sweep(results).trials.empty
    sheets = list_sheets(results.textbook.primary) if is_overview else []
    if not sheets or not default_sheet(sheets).scorecard:
        return list_blocks(results, is_brief)
    sheet = default_sheet(sheets)
    notes = [*_list_marks(sheet, sheet.scorecard), sheet.conditions, *describe_network(results)]
    warnings = [warning.text for warning in list_warnings(results) if not warning.is_tally]
    failures = describe_failures(results, names_faults=False)
    tallies = filter(None, [failures, describe_livelocks(results.textbook), results.left_out])
    return [
        make_scorecard(sheet, is_brief),
        Entry(" ".join(notes), Tone.NOTE),
        *(Entry(finding.sentence) for finding in sheet.findings),
        *(Entry(f"{tally}.") for tally in tallies),
        *(Entry(warning, Tone.FAILURE) for warning in warnings),
    ]


def _list_sheet_blocks(results: Results, sheet: Sheet, is_brief: bool) -> list[Block]:
    blocks = list[Block]()
    if sheet.scorecard:
        blocks.append(make_scorecard(sheet, is_brief))
    if sheet.patterns:
        blocks.append(make_matrix(sheet, is_brief))
    left_out = list(sheet.left_out)
    if by_size := list_size_grids(sheet):
        blocks += by_size
        left_out[0] = f"the other measures of {left_out[0]}"
    if not is_brief:
        growth = [text for it in sheet.scorecard for text in sheet.list_growth(it).values()]
        blocks += [Entry(note, Tone.NOTE) for note in explain_growth(growth)]
    blocks += [Entry(note, Tone.NOTE) for note in _list_notes(results, sheet, left_out)]
    return blocks


def make_scorecard(sheet: Sheet, is_brief: bool) -> Grid:
    """Return the first elections and leader crashes, with a row for each algorithm."""
    names = sheet.list_algorithms(sheet.scorecard)
    columns = []
    for section in sheet.scorecard:
        for head, entries in _list_columns(sheet, section, is_brief):
            filled = [entries.get(name, Entry()) for name in names]
            columns.append(GridColumn(section.setup.title, head, filled))
    return Grid(pluralize(sheet.n, "node"), [*map(sheet.label, names)], columns)


def _list_columns(
    sheet: Sheet, section: Section, is_brief: bool
) -> Iterator[tuple[str, dict[str, Entry]]]:
    """Yield the heading and the entries of each column of a section."""
    for measure in section.scored:
        has_interval = measure is FAILOVER or not is_brief
        column = section.columns[measure]
        yield measure.head, {name: _format_cell(it, has_interval) for name, it in column.items()}
        growth = sheet.list_growth(section)
        # A column that tells nothing would only push the intervals out of a terminal
        tells_growth = set(growth.values()) - {CANNOT_TELL}
        if measure is MESSAGES and tells_growth and not is_brief:
            yield "Growth", {name: Entry(order) for name, order in growth.items()}
    if not section.is_uneventful:
        endings = section.endings.items()
        yield "Outcome", {name: Entry(ending.text, _tone(ending)) for name, ending in endings}


def _format_cell(cell: Cell, has_interval: bool) -> Entry:
    text = f"{cell.text} ({cell.interval})" if has_interval and cell.interval else cell.text
    return Entry(text, Tone.BEST if cell.is_best else Tone.PLAIN)


def make_matrix(sheet: Sheet, is_brief: bool) -> Grid:
    """Return the failure patterns, with a column for each algorithm."""
    columns = []
    for name in sheet.list_algorithms(sheet.patterns):
        entries = [_format_pattern(section, name, is_brief) for section in sheet.patterns]
        columns.append(GridColumn("", sheet.label_under_faults(name), entries))
    labels = [section.row_title for section in sheet.patterns]
    return Grid(f"Failover, {pluralize(sheet.n, 'node')}", labels, columns)


def _format_pattern(section: Section, name: str, is_brief: bool) -> Entry:
    """Format the time, and below it the outcome; if that is one leader, the messages instead."""
    if name not in section.endings:
        return Entry()
    ending = section.endings[name]
    time = section.columns[section.time][name].quantity or "—"
    second = " for ".join(filter(None, [ending.text, ending.duration]))
    if ending.outcome is Outcome.ONE_LEADER:
        second = section.describe_messages(name)
        if is_brief:
            second = second.replace("messages", "msgs")
    elif is_brief:
        word = SHORT_OUTCOMES.get(ending.outcome, ending.outcome.value)
        second = "\n".join(filter(None, [word, ending.share, ending.duration]))
    return Entry(time, _tone(ending), second)


def _tone(ending: Ending) -> Tone:
    if ending.outcome is Outcome.ONE_LEADER:
        return Tone.PLAIN
    return Tone.FAILURE if ending.outcome.is_failure else Tone.CAUTION


def _list_marks(sheet: Sheet, sections: Sequence[Section]) -> Iterator[str]:
    """Yield what the marks in the tables of some sections mean."""
    if caveats := sheet.list_caveats(sections):
        yield f"Not ranked: {'. '.join(caveats)}."
    after_faults = [section for section in sections if not section.setup.is_first]
    restarted = list(filter(sheet.is_restarted, sheet.list_algorithms(after_faults)))
    if restarted:
        has_matrix = not all(section.is_scored for section in sections)
        mark = f" ({RESTART_MARK})" if has_matrix else ""
        yield f"Restarted by the suite after a fault{mark}: {name_some(sheet.results, restarted)}."


def _list_notes(results: Results, sheet: Sheet, parts: Sequence[str]) -> Iterator[str]:
    """Yield what the marks and outcomes mean, the conditions, and what is left out."""
    yield from _list_marks(sheet, sheet.sections)
    for outcome, meaning in sheet.list_outcomes(sheet.sections).items():
        if outcome is not Outcome.ONE_LEADER:
            yield f"{outcome.value.capitalize()}: {meaning}."
    yield sheet.conditions
    yield from describe_network(sheet.results)
    if left_out := describe_left_out(results, parts):
        yield left_out


def describe_left_out(results: Results, parts: Sequence[str]) -> str:
    """Say which `parts` an output lacks, and which trials no sheet has; empty if none."""
    parts = list(parts)
    if undelayed := len(results.textbook.bare_pipes.trials):
        parts.append(f"{pluralize(undelayed, 'trial')} on bare pipes")
    if simulated := len(results.textbook.simulation.trials):
        parts.append(pluralize(simulated, "simulated trial"))
    sentences = [f"Only in the report: {'; '.join(parts)}."] if parts else []
    if excluded := len(results.metadata.not_applicable):
        sentences.append(f"Pairs of algorithm and fault that do not apply: {excluded}.")
    return " ".join(sentences)
