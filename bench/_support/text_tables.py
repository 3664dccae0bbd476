"""Print tables on a terminal or as Markdown."""

import sys
from collections.abc import Iterable, Iterator, Sequence
from textwrap import wrap

import rich.box
from rich.console import Console
from rich.table import Column, Table

from bench._support.escaping import escape_markdown

MIN_WRAP_WIDTH = 30  # characters; longer cells may wrap, unless they are meant to be copied


class Terminal(Console):
    """A console that raises on a broken pipe instead of exiting."""

    def on_broken_pipe(self) -> None:
        raise BrokenPipeError

    def print_trimmed(self, table: Table) -> None:
        """Print a table without the blanks that pad its lines on the right."""
        with self.capture() as captured:
            self.print(table, markup=False)
        for line in captured.get().splitlines():
            print(line.rstrip(" "), file=self.file)


def console() -> Terminal:
    """Return the console for tables: as wide as the terminal, or 150 columns without one."""
    return Terminal(width=None if sys.stdout.isatty() else 150)


def make_table(columns: Sequence[str | Column], rows: Iterable[Sequence[str]]) -> Table:
    table = Table(*columns)
    for row in rows:
        table.add_row(*row)
    return table


def print_table(table: Table) -> None:
    """Print a table without truncating any cell.

    If the terminal is too narrow, each row is printed as a record. A `no_wrap` column holds text
    that users copy, such as commands.
    """
    terminal = console()
    # The style of a run's summary
    table.box = rich.box.SIMPLE
    table.pad_edge = False
    longest = list[int]()
    for column in table.columns:
        header = str(column.header)
        lines = "\n".join(map(str, column.cells)).splitlines()
        widest = max(map(len, lines), default=0)
        longest.append(max(widest, len(header)))
        least = widest if column.no_wrap else min(widest, MIN_WRAP_WIDTH)
        column.width = max(least, *map(len, header.split()), 1)
    spare = terminal.width - sum(column.width + 3 for column in table.columns if column.width)
    if spare < 0:
        print_as_records(terminal, table)
        return
    # Left to itself, rich may truncate the last columns
    for column, most in zip(table.columns, longest, strict=True):
        assert column.width is not None
        more = min(spare, max(0, most - column.width))
        column.width += more
        spare -= more
    terminal.print_trimmed(table)


def print_as_records(terminal: Console, table: Table) -> None:
    """Print each row as its first cell, followed by one line for each other non-empty cell."""
    for name, *cells in list_rows(table):
        terminal.print(name, style="bold", markup=False, highlight=False, soft_wrap=True)
        for cell, column in zip(cells, table.columns[1:], strict=True):
            if not cell:
                continue
            line = f"  {column.header}: {cell}" if len(cells) > 1 else f"  {cell}"
            if not column.no_wrap:
                parts = wrap(line, terminal.width, subsequent_indent="    ", break_on_hyphens=False)
                line = "\n".join(parts)
            terminal.print(line, markup=False, highlight=False, soft_wrap=True)


def list_rows(table: Table) -> Iterator[tuple[str, ...]]:
    """Return the rows of a table as strings."""
    columns = [map(str, column.cells) for column in table.columns]
    return zip(*columns, strict=True)


def as_markdown(table: Table) -> str:
    heads = [str(column.header) for column in table.columns]
    lines = []
    for row in (heads, ["---"] * len(heads), *list_rows(table)):
        cells = " | ".join(map(escape_markdown, row))
        lines.append(f"| {cells} |")
    return "\n".join(lines)


def print_rows(columns: Sequence[str], rows: Iterable[Sequence[str]]) -> None:
    print_table(make_table(columns, rows))
