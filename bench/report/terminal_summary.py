"""Summarise a run for the terminal."""

from collections.abc import Iterator
from itertools import groupby, islice, zip_longest
from pathlib import Path
from textwrap import wrap

from rich.table import Table
from rich.text import Text

from bench._support.text_tables import print_rows
from bench.report.data.load import load_results
from bench.report.data.results import Results
from bench.report.narrative.cluster_projection import describe_projections, list_projection_tables
from bench.report.table.findings import Finding
from bench.report.table.grids import Entry, Grid, GridColumn, Tone
from bench.report.text_blocks import list_blocks

STYLES = {Tone.BEST: "bold", Tone.CAUTION: "yellow", Tone.FAILURE: "red", Tone.NOTE: "dim"}
MAX_LABEL_WIDTH = 26  # characters; longer labels wrap, and in a narrow terminal at the next
MIN_LABEL_WIDTH = 14
GAP = " "

Group = list[GridColumn]  # under one heading


def summary_table(run: Path | Results, width: int = 80) -> Table:
    """Return what ends a run, for a terminal of `width` characters.

    The rows are the lines of its grids, and the caption has the notes, findings and warnings.

    Raises:
        BadInputError: if `run` is not the directory of a run, or cannot be read.
    """
    results = run if isinstance(run, Results) else load_results(run.resolve())
    blocks = list_blocks(results, is_brief=True)
    table = Table.grid()
    table.width = width
    table.add_column(overflow="fold")
    findings = []
    remarks = []
    for block in blocks:
        match block:
            case Finding():
                findings.append(block)
            case Entry(tone=Tone.TITLE):
                for heading in (*wrap(block.text, width), ""):
                    table.add_row(Text(heading))
            case Entry():
                remarks.append(Text(block.text, STYLES.get(block.tone, "")))
            case Grid():
                for groups in _split(block, width):
                    for line in (*_format_lines(block, groups, width), Text()):
                        table.add_row(line)
    paragraphs = [list(_format_findings(findings, width)), remarks]
    table.caption = Text("\n").join(
        Text("\n").join([*lines, Text()]) for lines in paragraphs if lines
    )
    table.caption_justify = "left"
    return table


def _format_findings(findings: list[Finding], width: int) -> Iterator[Text]:
    """Yield the lines of some findings, which begin below one another after their topics."""
    left = max((len(finding.topic) for finding in findings), default=0) + 2
    room = max(width - left, MIN_LABEL_WIDTH)
    for topic, text in findings:
        lines = wrap(text, room, break_on_hyphens=False)
        for first, line in zip_longest([topic], lines, fillvalue=""):
            yield Text(first.ljust(left) + line)


def _split(grid: Grid, width: int) -> list[list[Group]]:
    """Split the columns of a grid into parts that each fit beside its labels."""
    groups = []
    for _, columns in groupby(grid.columns, lambda column: column.group or column.head):
        groups.append(list(columns))
    room = width - min(MIN_LABEL_WIDTH, max(map(len, [grid.title, *grid.labels])))
    parts: list[list[Group]] = [[]]
    for group in groups:
        if parts[-1] and sum(map(_measure_group, [*parts[-1], group])) > room:
            parts.append([])
        parts[-1].append(group)
    return parts


def _measure_row(widths: list[int]) -> int:
    return sum(widths) + len(GAP) * (len(widths) - 1)


def _measure_group(group: Group) -> int:
    return sum(len(GAP) + _measure_column(column) for column in group)


def _measure_column(column: GridColumn) -> int:
    lines = [line for entry in column.entries for line in _list_lines(entry)]
    return max(map(len, [*lines, *column.head.split()]))


def _list_lines(entry: Entry) -> list[str]:
    return [entry.text, *entry.second.splitlines()]


def _format_lines(grid: Grid, groups: list[Group], width: int) -> Iterator[Text]:
    """Yield the headings and rows of some columns of a grid."""
    if len(grid.title) > MAX_LABEL_WIDTH:
        yield from map(Text, wrap(grid.title, width))
        grid = grid._replace(title="")
    columns = [column for group in groups for column in group]
    longest = max(map(len, [grid.title, *grid.labels]))
    room = width - sum(map(_measure_group, groups))
    left = min(longest, MAX_LABEL_WIDTH, max(room, MIN_LABEL_WIDTH))
    spare = max(0, min(2, (room - left) // len(columns)))
    widths = [left, *(_measure_column(column) + spare for column in columns)]

    heads = [grid.title, *(column.head for column in columns)]
    unwrapped = [
        left,
        *(max(own, len(GAP + head)) for own, head in zip(widths[1:], heads[1:], strict=True)),
    ]
    if _measure_row(unwrapped) <= width:
        widths = unwrapped

    _widen_for_titles(widths, groups, width)
    column_widths = iter(widths[1:])
    spans = [_measure_row([*islice(column_widths, len(group))]) for group in groups]
    titles = []
    for (first, *_), span in zip(groups, spans, strict=True):
        titles.append([line.center(span) for line in wrap(first.group, span)])
    yield from _join([[], *titles], [left, *spans])
    yield from _join([*map(wrap, heads, widths)], widths)
    yield Text(GAP.join("─" * span for span in (left, *spans)), "dim")
    for place, label in enumerate(grid.labels):
        entries = [column.entries[place] for column in columns]
        styles = ["", *(STYLES.get(entry.tone, "") for entry in entries)]
        yield from _join([wrap(label, left), *map(_list_lines, entries)], widths, styles)


def _widen_for_titles(widths: list[int], groups: list[Group], width: int) -> None:
    """Widen the first column of each group, if its title then takes one line, or else two."""
    first = 1
    for group in groups:
        title = group[0].group
        span = _measure_row(widths[first : first + len(group)])
        spare = width - _measure_row(widths)
        fitting = range(span, span + max(0, spare) + 1) if title else [span]
        # The narrowest of the spans with the fewest lines; other groups need room, too
        limit = 1 if len(groups) == 1 else 2
        widths[first] += min(fitting, key=lambda it: max(limit, len(wrap(title, it)))) - span
        first += len(group)


def _join(
    cells: list[list[str]], widths: list[int], styles: list[str] | None = None
) -> Iterator[Text]:
    """Yield the lines of one row, whose first cell is on the left and the others on the right."""
    for first, *others in zip_longest(*cells, fillvalue=""):
        texts = [first.ljust(widths[0]), *map(str.rjust, others, widths[1:])]
        yield Text(GAP).join(map(Text, texts, styles or [""] * len(texts)))


def print_projections(results: Results) -> None:
    """Print the projected election latencies at the largest n, and how far to trust them."""
    if results.projections is None:
        print("Nothing is projected: no election without a fault or after a leader crash ended.")
        return
    for table in list_projection_tables(results.textbook.main):
        print_rows(*table.as_text())
    print(*describe_projections(results.projections), sep="\n")
