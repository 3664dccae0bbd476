"""Write the captions and tables of `report --paper` as LaTeX."""

import re
from collections.abc import Iterable, Iterator, Sequence
from typing import NamedTuple

import pandas as pd

from bench._support.escaping import escape_latex
from bench.report.data.classification import Outcome
from bench.report.data.grouping import read_cells
from bench.report.data.measures import DOWNTIME, FAILOVER, LATENCY, MESSAGES, Measure
from bench.report.data.results import Results
from bench.report.narrative.hosts_network import describe_network
from bench.report.plots.latex_tabular import format_tabular, format_wrapped
from bench.report.table.by_axis import AxisTable
from bench.report.table.captions import format_caption, name_measure
from bench.report.table.caveats import list_caveats, list_omissions
from bench.report.table.cells import Cell
from bench.report.table.condition_phrases import describe_conditions
from bench.report.table.grids import Entry, Grid, GridColumn, Tone, make_axis_grid
from bench.report.table.outcomes import Ending
from bench.report.table.sections import Section
from bench.report.table.sheets import Sheet, list_sheets
from bench.report.table.system_cells import SystemCell
from bench.report.table.warnings import list_warnings
from bench.trial.format_names_and_units import (
    FAILS,
    capitalize,
    format_span,
    format_trial_counts,
    format_value,
)

DIRECTORY = r"\benchdir"  # the macro by which a document says where the files are
PREAMBLE = rf"\providecommand{{{DIRECTORY}}}{{.}}"
MAX_ROWS = 36  # of a table, so that it fits on a page with its caption
FAULT_TIMES = {FAILOVER, DOWNTIME}
SUBJECTS = {MESSAGES: "Messages per election", LATENCY: "Election latency"}
STALE_NOTE = (
    "Two leaders are split brain, unless the old one is stale: it has no quorum. "
    "Their time is the median of the trials that had them."
)
ELECTED_NOTE = "Elected: trials that ended with one leader, of all valid ones."


class LatexTable(NamedTuple):
    """A table with its caption."""

    stem: str  # of its file
    tabular: str
    caption: str  # plain text

    def format_float(self) -> str:
        """Return the `table` environment that includes its file."""
        parts = [
            _format_caption(self.caption, f"tab:{self.stem}"),
            rf"\input{{{DIRECTORY}/{self.stem}}}",
        ]
        return _format_float("table", parts)

    def format_whole(self) -> str:
        """Return the `table` environment with the rows in it."""
        caption = _format_caption(self.caption, f"tab:{self.stem}")
        return _format_float("table", [caption, self.tabular.rstrip()])


def format_figure(stem: str, caption: str) -> str:
    """Return the `figure` environment that includes a PDF file."""
    parts = [
        rf"\includegraphics{{{DIRECTORY}/{stem}.pdf}}",
        _format_caption(caption, f"fig:{stem}"),
    ]
    return _format_float("figure", parts)


def format_wide_figure(stem: str, caption: str) -> str:
    """Return a float across both columns, in which a PDF file is scaled to fit the page."""
    size = r"width=\textwidth,height=0.75\textheight,keepaspectratio"
    parts = [
        rf"\includegraphics[{size}]{{{DIRECTORY}/{stem}.pdf}}",
        _format_caption(caption, f"fig:{stem}"),
    ]
    return _format_float("figure*", parts)


def _format_float(kind: str, parts: Iterable[str]) -> str:
    return "\n".join([rf"\begin{{{kind}}}[tp]\centering", *parts, rf"\end{{{kind}}}", ""])


def _format_caption(text: str, label: str) -> str:
    return rf"\caption{{{escape_latex(text)}}}\label{{{label}}}"


# -- captions ------------------------------------------------------------------------------------


def caption_figure(table: AxisTable) -> str:
    """Say what the figure of a table with one panel shows, and what its error bars are."""
    panel = table.panels[0]
    results = table.results
    faults = [section.conditions.name for section in panel.sections]
    part = results.select(results.trials["fault"].isin(faults))
    subject = SUBJECTS.get(panel.measure) or capitalize(name_measure(panel.measure))
    sentences = [
        f"{subject} by {table.x.words} ({panel.title}).",
        format_caption(table),
        "Error bars show 95% confidence intervals.",
    ]
    if panel.shows_trials:
        sentences.append("Each dot is a trial.")
    if panel.has_lines and len(panel.curves) > 1:
        sentences.append("Series are shifted horizontally so that equal ones stay visible.")
    if panel.measure.is_time:
        sentences += describe_network(part)
    return " ".join(sentences)


def describe_run(results: Results) -> str:
    """Return the warnings of a run, and the simulated trials that a paper's tables leave out."""
    sentences = [warning.text for warning in list_warnings(results)]
    if simulated := len(results.textbook.simulation.trials):
        sentences.append(f"The run's {simulated:,} simulated trials are not shown.")
    return " ".join(sentences)


def caption_systems(fault: str, cells: pd.DataFrame) -> str:
    """Say what the figure of real systems under one fault shows."""
    return (
        f"Leaderless time and two leaders of real systems ({fault}, n = {cells['n'].iloc[0]}). "
        f"Bars are medians over those of {format_trial_counts(cells['valid'])} that ended with "
        f"one leader; the table of systems gives the ranges. {STALE_NOTE}"
    )


# -- tables --------------------------------------------------------------------------------------


def list_algorithm_tables(results: Results, time: Measure | None = None) -> list[LatexTable]:
    """List for each size a table of the elections' costs, and one of the times of faults.

    That time is the downtime, unless the run lacks it or another `time` is given.
    """
    elections = list[LatexTable]()
    failovers = list[LatexTable]()
    for sheet in list_sheets(results):
        stem = f"table-{sheet.n}-nodes"
        plain = [it for it in sheet.sections if it.is_scored or it.conditions.is_first]
        elections += _make_tables(sheet, plain, stem, [MESSAGES, LATENCY])
        shown = time or sheet.time
        faulty = [it for it in sheet.sections if shown is DOWNTIME or not it.conditions.is_first]
        failovers += _make_tables(sheet, faulty, f"{stem}-{shown.name.lower()}", [shown])
    return [*elections, *failovers]


def _make_tables(
    sheet: Sheet, sections: Sequence[Section], stem: str, measures: Sequence[Measure]
) -> Iterator[LatexTable]:
    """Yield as many tables as it takes for each to fit on a page."""
    rows = len(sheet.list_algorithms(sections))
    if any(section.conditions.is_first and not section.is_uneventful for section in sections):
        rows *= 2  # for the outcomes
    step = max(1, MAX_ROWS // (1 + rows))
    for number, first in enumerate(range(0, len(sections), step), 1):
        own_stem = f"{stem}-{number}" if first else stem
        yield _make_table(sheet, sections[first : first + step], own_stem, measures)


def _make_table(
    sheet: Sheet, sections: Sequence[Section], stem: str, measures: Sequence[Measure]
) -> LatexTable:
    """Tabulate some measures of a sheet."""
    results = sheet.results
    has_outcomes = not FAULT_TIMES.isdisjoint(measures)
    is_shown = results.trials["fault"].isin([section.conditions.name for section in sections])
    part = results.select(is_shown & (results.trials["n"] == sheet.n))
    what = " and ".join(measure.name.lower() for measure in measures).capitalize()
    caption = [f"{what} at n = {sheet.n}. Brackets hold 95% confidence intervals."]
    caption += [describe_conditions(results, sections), ELECTED_NOTE, "Bold marks the best."]
    shown = [section.columns[measure] for section in sections for measure in measures]
    caption += list_omissions((sheet.label(name), it[name]) for it in shown for name in it)
    caption += list_caveats(results, shown)
    if has_outcomes or any(it.conditions.is_first and not it.is_uneventful for it in sections):
        outcomes = sheet.list_outcomes(sections).items()
        caption += [f"{outcome.value.capitalize()}: {meaning}." for outcome, meaning in outcomes]
    caption += describe_network(part)
    grids = [_make_section_grid(sheet, section, measures) for section in sections]
    return LatexTable(stem, format_tabular(grids), " ".join(caption))


def _make_section_grid(sheet: Sheet, section: Section, measures: Sequence[Measure]) -> Grid:
    has_outcomes = not FAULT_TIMES.isdisjoint(measures)
    endings = section.endings
    elected = [Entry(f"{it.elected:,}/{it.trials:,}") for it in endings.values()]
    columns = [GridColumn("", "Elected", elected)]
    for measure in measures:
        entries = [_make_entry(section.columns[measure][name]) for name in endings]
        columns.append(GridColumn("", measure.head, entries))
    if has_outcomes:
        outcomes = [Entry(_shorten(it.details[-1])) for it in endings.values()]
        columns.append(GridColumn("", "Outcome", outcomes))

    # A column of a paper has room for one outcome, and beside two measures for none
    notes = {}
    for name, ending in endings.items():
        below = []
        if has_outcomes:
            below = ending.details[:-1]
        elif section.conditions.is_first and not ending.is_uneventful:
            below = ending.details
        if any(section.columns[measure][name].is_leaderless for measure in measures):
            below = below[1:]
        notes[sheet.label(name)] = "; ".join(map(_shorten, below))
    return Grid(section.title, [*map(sheet.label, endings)], columns, notes)


def _make_entry(cell: Cell) -> Entry:
    if cell.is_leaderless:
        return Entry(cell.text, Tone.NOTE)
    return Entry(cell.text, Tone.BEST if cell.is_best else Tone.PLAIN, interval=cell.interval)


def _shorten(outcome: str) -> str:
    """Write `split brain in 2 of 5 for 1 s` as `split brain 2/5, 1 s`."""
    return re.sub(r" in (\S+) of ", r" \1/", outcome).replace(" for ", ", ")


def _format_ending(ending: Ending) -> str:
    if ending.affected < ending.trials:
        return f"{ending.outcome.value} {ending.affected:,}/{ending.trials:,}"
    return ending.outcome.value


def list_axis_tables(table: AxisTable, stem: str) -> list[LatexTable]:
    """List a table for each panel. Values of the axis that do not fit continue below the others."""
    tables = []
    for number, panel in enumerate(table.panels, 1):
        grid = make_axis_grid(table, panel, has_intervals=False)
        caption = f"{grid.title}. {format_caption(table.keep([panel]))}"
        if any(point.cell.is_best for point in panel.points):
            caption += " Bold marks the best."
        own_stem = f"{stem}-{number}" if number > 1 else stem
        tables.append(LatexTable(own_stem, format_wrapped(grid), caption))
    return tables


def make_systems_table(stem: str, fault: str, cells: pd.DataFrame) -> LatexTable:
    """Tabulate the real systems under one fault, with a caption."""
    caption = f"Median leaderless time [minimum–maximum] and time with two leaders. {STALE_NOTE}"
    caption += f" {ELECTED_NOTE}"
    return LatexTable(stem, format_tabular([make_systems_grid(fault, cells)]), caption)


def make_systems_grid(fault: str, cells: pd.DataFrame) -> Grid:
    """Return a row for each real system under one fault."""
    elected = []
    leaderless = []
    for cell in read_cells(cells).values():
        elected.append(Entry(f"{cell['elected']:,}/{cell['valid']:,}"))
        median = FAILS if cell["fails"] else format_value(cell["leaderless"])
        span = format_span(cell["least"], cell["most"], format_value)
        leaderless.append(Entry(median, interval=span))
    columns = [
        GridColumn("", "Elected", elected),
        GridColumn("", "Leaderless, s", leaderless),
        GridColumn("", "Two leaders, s", [Entry(text) for text in cells["two_leaders"]]),
    ]
    return Grid(f"{fault}, n = {cells['n'].iloc[0]}", list(cells.index), columns)


def describe_two_leaders(cell: SystemCell) -> str:
    """Say in few characters for how many seconds two led, and in how many trials."""
    ending = cell.ending
    if ending.outcome is Outcome.NOT_TESTED:
        return _format_ending(ending)
    if not ending.duration:
        return "0"
    notes = ["stale"] if cell.has_quorum else []
    if ending.share:
        notes.append(f"{ending.affected}/{ending.trials}")
    time = format_value(ending.overlap_s)
    return f"{time} ({' '.join(notes)})" if notes else time
