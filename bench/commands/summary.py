"""Print the summary of a run, which `run` and `report` show before they draw its figures."""

import sys
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from typing import TYPE_CHECKING

from bench._support.text_files import escape_controls
from bench.commands.exit_codes import discard_stdout

if TYPE_CHECKING:
    from bench.report.data.results import Results

MAX_SUMMARY_WIDTH = 100  # columns


@contextmanager
def drawing_despite_closed_output(draw: Callable[[], object]) -> Iterator[None]:
    """Call `draw` if the block cannot print, so that `run | head` still gets its report."""
    try:
        yield
        sys.stdout.flush()
    except OSError:
        discard_stdout()  # or the fork that draws would try to flush it
        draw()
        raise


def print_systems(results: "Results") -> None:
    """Print the table of the real systems, if the run has any."""
    from bench._support.text_tables import print_rows
    from bench.report.systems.text_table import LATE_ACTS, SYSTEM_COLUMNS, list_systems

    if systems := list_systems(results):
        print_rows(SYSTEM_COLUMNS, systems)
        print(LATE_ACTS)


def print_summary(results: "Results", has_exceptions: bool = True) -> None:
    """Print the findings and tables of a run, and its nodes' exceptions if it `has_exceptions`."""
    from bench._support.text_tables import console
    from bench.report.text.terminal_summary import summary_table

    terminal = console()
    width = min(terminal.width, MAX_SUMMARY_WIDTH)
    terminal.print_trimmed(summary_table(results, width, has_exceptions))
    sys.stdout.flush()


def print_changes(lines: Iterable[str]) -> None:
    """Print what changed since an earlier run, as a paragraph of its own."""
    if text := "\n".join(map(escape_controls, lines)):
        print(text, end="\n\n", flush=True)
