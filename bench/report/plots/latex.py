"""Write the captions and tables of `report --paper` as LaTeX."""

import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import zip_longest
from typing import NamedTuple

import pandas as pd

from bench._support.escaping import escape_latex
from bench.report.all_cells import EMPTY_CELL, TableLine
from bench.report.data.classification import Outcome
from bench.report.data.grouping import read_cells
from bench.report.data.measures import DOWNTIME, FAILOVER, LATENCY, MESSAGES, Measure
from bench.report.data.results import Results
from bench.report.narrative.hosts_network import describe_network
from bench.report.table.by_axis import AxisTable
from bench.report.table.captions import format_caption, name_measure
from bench.report.table.caveats import list_caveats, list_omissions
from bench.report.table.condition_phrases import describe_conditions
from bench.report.table.grids import Entry, Grid, Tone, make_axis_grid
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
MAX_CHARACTERS = 56  # of a row, so that it fits a column
SMALL = 0.8  # the width of a letter of a note, in digits of a value
# Suffixes of the keys of a line
INTERVAL = ", interval"
BEST = ", best"
IN_WORDS = ", in words"
BELOW = "below"  # the key of a note in a row of its own
FAULT_TIMES = {FAILOVER, DOWNTIME}
SUBJECTS = {MESSAGES: "Messages per election", LATENCY: "Election latency"}
STALE_NOTE = (
    "Two leaders are split brain, unless the old one is stale: it has no quorum. "
    "Their time is the median of the trials that had them."
)
ELECTED_NOTE = "Elected: trials that ended with one leader, of all valid ones."


class Column(NamedTuple):
    """A column, by the keys that its texts have in a line."""

    value: str
    interval: str | None = None  # printed in brackets after the value


SYSTEM_COLUMNS = (Column("Leaderless, s", "Range"), Column("Two leaders, s"))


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
    columns = [Column(measure.head, measure.name + INTERVAL) for measure in measures]
    has_outcomes = not FAULT_TIMES.isdisjoint(measures)
    if has_outcomes:
        columns.append(Column("Outcome"))
    lines = []
    for section in sections:
        lines += [_make_line(sheet, section, name, measures) for name in section.endings]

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
    return LatexTable(stem, _format_tabular(lines, columns), " ".join(caption))


def _make_line(sheet: Sheet, section: Section, name: str, measures: Sequence[Measure]) -> TableLine:
    ending = section.endings[name]
    line = {
        "Algorithm": sheet.label(name),
        "Election": section.title,
        "Elected": f"{ending.elected:,}/{ending.trials:,}",
        "Outcome": _shorten(ending.details[-1]),
    }
    # A column of a paper has room for one outcome, and beside two measures for none
    below = ending.details[:-1]
    if FAULT_TIMES.isdisjoint(measures):
        below = ending.details if section.conditions.is_first and not ending.is_uneventful else []
    if any(section.columns[measure][name].is_leaderless for measure in measures):
        below = below[1:]
    if below:
        line[BELOW] = "; ".join(map(_shorten, below))
    for measure in measures:
        cell = section.columns[measure][name]
        line[measure.head] = cell.text
        line[measure.name + INTERVAL] = cell.interval
        if cell.is_best:
            line[measure.head + BEST] = "yes"
        if cell.is_leaderless:
            line[measure.head + IN_WORDS] = "yes"
    return line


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
        tables.append(LatexTable(own_stem, _format_grid(grid), caption))
    return tables


def _format_grid(grid: Grid) -> str:
    entries = [entry for column in grid.columns for entry in column.entries]
    widths: list[float] = [len(column.head) for column in grid.columns]
    for entry in entries:
        widths += [len(entry.text), *(SMALL * len(line) for line in entry.second.splitlines())]
    step = max(1, int((MAX_CHARACTERS - max(map(len, grid.labels))) / (1 + max(widths))))
    rows = []
    for first in range(0, len(grid.columns), step):
        columns = grid.columns[first : first + step]
        heads = [escape_latex(column.head) for column in columns]
        if first:
            rows.append(r"\midrule")
        rows += [_format_row(["", *heads]), r"\midrule"]
        for place, label in enumerate(grid.labels):
            cells = [_list_lines(column.entries[place]) for column in columns]
            rows += map(_format_row, zip_longest([escape_latex(label)], *cells, fillvalue=""))
    return _enclose_rows(rows, "l" + r"@{\enspace}r" * min(step, len(grid.columns)))


def _list_lines(entry: Entry) -> list[str]:
    text = escape_latex(entry.text)
    notes = [rf"{{\scriptsize {escape_latex(line)}}}" for line in entry.second.splitlines()]
    return [rf"\textbf{{{text}}}" if entry.tone is Tone.BEST else text, *notes]


def make_systems_table(chosen: Mapping[str, pd.DataFrame], labels: Mapping[str, str]) -> LatexTable:
    """Tabulate the real systems under each fault of `chosen`, which `labels` names."""
    lines = []
    for fault, cells in chosen.items():
        for name, cell in read_cells(cells).items():
            line = {
                "Algorithm": name,
                "Election": f"{labels[fault]}, n = {cell['n']}",
                "Elected": f"{cell['elected']:,}/{cell['valid']:,}",
                "Leaderless, s": FAILS if cell["fails"] else format_value(cell["leaderless"]),
                "Range": format_span(cell["least"], cell["most"], format_value),
                "Two leaders, s": cell["two_leaders"],
            }
            lines.append(line)
    caption = f"Median leaderless time [minimum–maximum] and time with two leaders. {STALE_NOTE}"
    caption += f" {ELECTED_NOTE}"
    return LatexTable("table-systems", _format_tabular(lines, SYSTEM_COLUMNS), caption)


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


def _format_tabular(lines: Iterable[TableLine], columns: Sequence[Column]) -> str:
    """Format a booktabs table that fits one column, with a section for each election."""
    headers = ["", "Elected"]
    alignment = "lr"
    for column in columns:
        if column.interval:
            headers.append(rf"\multicolumn{{2}}{{c}}{{{column.value}}}")
            alignment += r"r@{\,}l"
        else:
            headers.append(column.value)
            alignment += "r"
    sections: dict[str, list[str]] = {}
    for line in lines:
        sections.setdefault(line["Election"], []).append(_format_line(line, columns))
    width = _count_columns(columns)
    body = []
    for election, rows in sections.items():
        title = rf"\multicolumn{{{width}}}{{@{{}}l}}{{\emph{{{escape_latex(election)}}}}}"
        body += [r"\addlinespace", _format_row([title]), *rows]
    return _enclose_rows([_format_row(headers), r"\midrule", *body], alignment)


def _count_columns(columns: Sequence[Column]) -> int:
    """Count the columns that LaTeX sees: the algorithm, Elected, and each value and interval."""
    return 2 + sum(2 if column.interval else 1 for column in columns)


def _enclose_rows(rows: Iterable[str], alignment: str) -> str:
    return "\n".join(
        [
            r"\begingroup\footnotesize\setlength{\tabcolsep}{1.5pt}%",
            rf"\begin{{tabular}}{{@{{}}{alignment}@{{}}}}",
            r"\toprule",
            *rows,
            r"\bottomrule",
            r"\end{tabular}\endgroup",
            "",
        ]
    )


def _format_line(line: TableLine, columns: Sequence[Column]) -> str:
    cells = [escape_latex(line["Algorithm"]), line["Elected"]]
    for column in columns:
        text = escape_latex(line.get(column.value, EMPTY_CELL))
        if column.value + IN_WORDS in line:  # they need the room of the interval, too
            cells.append(rf"\multicolumn{{2}}{{c}}{{\scriptsize {text}}}")
            continue
        cells.append(rf"\textbf{{{text}}}" if column.value + BEST in line else text)
        if column.interval:
            span = line.get(column.interval) or EMPTY_CELL
            cells.append("" if span == EMPTY_CELL else rf"{{\scriptsize[{escape_latex(span)}]}}")
    if BELOW in line:
        below = escape_latex(line[BELOW])
        note = rf"\multicolumn{{{_count_columns(columns) - 1}}}{{r@{{}}}}{{\scriptsize {below}}}"
        return "\n".join([_format_row(cells), _format_row(["", note])])
    return _format_row(cells)


def _format_row(cells: Iterable[str]) -> str:
    return " & ".join(cells) + r" \\"
