"""Lay out the table of a run as paragraphs and grids of plain text.

The terminal, Markdown and the notebook format these blocks, and add nothing to them.
"""

from collections.abc import Iterator

from bench.report.data.results import Results
from bench.report.narrative.hosts_network import describe_network
from bench.report.systems.advice import answer_service, has_locks
from bench.report.table.axis_summary import AxisSummary, list_size_grids, summarise_sweep
from bench.report.table.captions import describe_trials
from bench.report.table.caveats import describe_measured_values
from bench.report.table.cut_chart import list_cut_charts, list_cut_notes
from bench.report.table.entries import explain_outcomes
from bench.report.table.findings import Finding, list_findings
from bench.report.table.grids import Entry, Grid, Tone
from bench.report.table.growth import explain_growth
from bench.report.table.overview import Overview, explain_graph, make_overview
from bench.report.table.pattern_grids import explain_pattern_grids, list_pattern_grids
from bench.report.table.patterns import format_open_headline
from bench.report.table.ratio_grids import explain_ratios, list_ratio_grids
from bench.report.table.warnings import list_warnings

Block = Entry | Grid | Finding


def list_blocks(
    results: Results, is_brief: bool = False, has_exceptions: bool = True
) -> list[Block]:
    """List the tables of a run, its findings, notes and warnings.

    A brief summary follows the command that has the conditions, so it only has a headline. If the
    profile asks for it, its only table is the overview.
    """
    book = results.textbook
    sweep = summarise_sweep(results, is_brief)
    overview = None if sweep.is_complete else make_overview(book)
    blocks = list[Block]()
    if is_brief and (headline := format_open_headline(overview) if overview else sweep.headline):
        blocks.append(Entry(headline, Tone.TITLE))
    findings = list_findings(book)
    blocks += findings
    blocks += list_ratio_grids(book)
    blocks += [Entry(note, Tone.NOTE) for note in explain_ratios(book)]
    blocks += _list_sweep_blocks(sweep, is_brief)
    if overview:
        blocks += _list_overview_blocks(overview, is_brief)
    grids = [block for block in blocks if isinstance(block, Grid)]
    notes = explain_outcomes(grids, [finding.text for finding in findings])
    notes += [*explain_graph(book.main), *describe_network(results)]
    if not is_brief:  # the terminal draws bars instead
        for chart in list_cut_charts(results.cuts):
            blocks.append(chart.grid)
            notes += [f"{chart.subtitle}.", *chart.notes]
        notes += list_cut_notes(results.cuts)
    notes += describe_measured_values(results)
    blocks += [Entry(note, Tone.NOTE) for note in notes]
    # Several tables may need the same note
    blocks = [it for place, it in enumerate(blocks) if it not in blocks[:place]]
    if has_locks(results):
        blocks.append(Entry(f"For a service: {answer_service(results).sentence}."))
    # In the terminal, the findings say who failed
    is_said = is_brief and (results.systems.trials.empty or sweep.is_complete)
    warnings = list_warnings(results, counts_failures=not is_said)
    shown = [it for it in warnings if has_exceptions or not it.is_exception]
    return blocks + [Entry(warning.text, Tone.FAILURE) for warning in shown]


def _list_sweep_blocks(sweep: AxisSummary, is_brief: bool) -> Iterator[Block]:
    if sweep.table and not is_brief:
        yield Entry(describe_trials(sweep.table), Tone.NOTE)
    yield from sweep.grids
    yield from (Entry(note, Tone.NOTE) for note in sweep.notes)


def _list_overview_blocks(overview: Overview, is_brief: bool) -> Iterator[Block]:
    sheet = overview.sheet
    notes = list(overview.notes)
    if overview.grid.columns:
        yield overview.grid
    # Text has no plots, so tables stand in for them
    if not overview.is_digest:
        patterns = list_pattern_grids(overview)
        yield from patterns
        notes += explain_pattern_grids(overview.book, patterns)
        by_size = [*list_size_grids(sheet)]
        yield from by_size
        notes += explain_growth(it.text for grid in by_size for it in grid.columns[-1].entries)
    if not is_brief:
        notes.append(sheet.conditions)
    yield from (Entry(note, Tone.NOTE) for note in notes)
