"""Render grids as a booktabs table for one column of a paper."""

from collections.abc import Iterable, Iterator, Sequence
from itertools import zip_longest

from bench._support.escaping import escape_latex
from bench.report.table.grids import Entry, Grid, Tone

MAX_CHARACTERS = 56  # of a row, so that it fits a column
SMALL = 0.8  # the width of a letter of a note, in digits of a value


def format_wrapped(grid: Grid) -> str:
    """Format a grid without its title. Columns that do not fit continue below the others."""
    entries = [entry for column in grid.columns for entry in column.entries]
    widths: list[float] = [len(column.head) for column in grid.columns]
    for entry in entries:
        widths += [len(entry.text), *(SMALL * len(line) for line in entry.second.splitlines())]
    step = max(1, int((MAX_CHARACTERS - max(map(len, grid.labels))) / (1 + max(widths))))
    starts = range(0, len(grid.columns), step)
    parts = [Grid("", grid.labels, grid.columns[first : first + step]) for first in starts]
    return format_tabular(parts, gap=r"@{\enspace}")


def format_tabular(grids: Sequence[Grid], gap: str = "") -> str:
    """Format grids below one another. Those with a title share the heads of the first."""
    # Intervals have a column of their own, so that the values before them line up
    spans = dict[int, int]()
    for grid in grids:
        for place, column in enumerate(grid.columns):
            has_intervals = any(entry.interval for entry in column.entries)
            spans[place] = 2 if has_intervals else spans.get(place, 1)
    alignment = "".join(gap + ("r" if span == 1 else r"r@{\,}l") for span in spans.values())

    lines = [
        r"\begingroup\footnotesize\setlength{\tabcolsep}{1.5pt}%",
        rf"\begin{{tabular}}{{@{{}}l{alignment}@{{}}}}",
    ]
    for number, grid in enumerate(grids):
        if number == 0 or not grid.title:
            heads = [escape_latex(column.head) for column in grid.columns]
            lines.append(r"\midrule" if number else r"\toprule")
            lines += [_format_row(["", *map(_span, heads, spans.values())]), r"\midrule"]
        lines += _format_body(grid, list(spans.values()))
    return "\n".join([*lines, r"\bottomrule", r"\end{tabular}\endgroup", ""])


def _format_body(grid: Grid, spans: list[int]) -> Iterator[str]:
    if grid.title:
        yield r"\addlinespace"
        yield _format_row([_span(rf"\emph{{{escape_latex(grid.title)}}}", 1 + sum(spans), "@{}l")])
    for label, entries in grid.rows:
        yield _format_row([escape_latex(label), *map(_format_entry, entries, spans)])
        for notes in zip_longest(*(entry.second.splitlines() for entry in entries), fillvalue=""):
            yield _format_row(["", *map(_span, map(_format_note, notes), spans)])
        if note := grid.ideas.get(label):
            yield _format_row(["", _span(_format_note(note), sum(spans), "r@{}")])


def _format_entry(entry: Entry, span: int) -> str:
    # Words need the room of the interval, too
    if entry.tone is Tone.NOTE:
        return _span(_format_note(entry.text), span)
    text = escape_latex(entry.text)
    if entry.tone is Tone.BEST:
        text = rf"\textbf{{{text}}}"
    interval = rf"{{\scriptsize[{escape_latex(entry.interval)}]}}" if entry.interval else ""
    return text if span == 1 else f"{text} & {interval}"


def _format_note(text: str) -> str:
    return rf"{{\scriptsize {escape_latex(text)}}}" if text else ""


def _span(cell: str, columns: int, alignment: str = "c") -> str:
    return cell if columns == 1 else rf"\multicolumn{{{columns}}}{{{alignment}}}{{{cell}}}"


def _format_row(cells: Iterable[str]) -> str:
    return " & ".join(cells) + r" \\"
