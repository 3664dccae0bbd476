"""Printed: what a report prints of a run, as sentences and lines that can be read again."""

from collections.abc import Iterator
from typing import Any
from unittest.mock import patch

from rich.text import Text

from bench.report import terminal_summary as brief
from bench.report.data.results import Results
from bench.report.narrative.findings import describe_violations
from bench.report.narrative.run_metadata import format_unfinished
from bench.report.narrative.tables import list_everything
from bench.report.plots.drawing import layout
from bench.report.plots.render import list_figures
from tests.tools.fuzz_claims.lines import Line
from tests.tools.fuzz_claims.rows import name_one
from tests.tools.fuzz_claims.sentences import Conditions, Sentence

Printed = Sentence | Conditions | Line


class HeadIsKnown(Exception):
    """A figure has its title, which is all that is read of it. To draw it would take longer than all else."""


def list_printed(results: Results) -> Iterator[tuple[str, Printed]]:
    """Each sentence and line, with what shows where it stands."""
    for figure, head in list_heads(results):
        yield f"{figure}: {head.title}", Sentence(head.title)
        yield f"{figure}: {head.subtitle}", Conditions(head.subtitle)
    if results.textbook.trials["broken"].any():
        promises = describe_violations(results.textbook)
        yield f"page: {promises}", Sentence(promises)
    unfinished = format_unfinished(results)
    yield f"page: {unfinished}", Sentence(unfinished)
    for line in (*list_summary(results), *list_page(results), *list_services(results)):
        yield str(line), line


def list_heads(results: Results) -> Iterator[tuple[str, layout.Heading]]:
    """The texts above each figure of a run."""

    def stop(head: layout.Heading, *_: Any, **__: Any) -> None:
        raise HeadIsKnown(head)

    with patch.object(layout, "_start_figure", stop):
        for shown, part in list_figures(results):
            try:
                shown.plot(part)
            except HeadIsKnown as known:
                yield shown.stem, known.args[0]


# -- tables --------------------------------------------------------------------------------------


def list_summary(results: Results) -> Iterator[Line]:
    """The lines of the table on the terminal. A title stands above the lines that it is for."""
    if results.projections is not None:  # then it is the scorecard, whose values `list_bars` has
        return
    with patch.object(brief, "_format_caption", return_value=""):  # the answers are read elsewhere
        table = brief.summary_table(results)
    heads = [str(column.header).replace("\n", " ") for column in table.columns]
    label, n = "", ""
    for row in zip(*(column.cells for column in table.columns), strict=True):
        name, *cells = (Text.from_markup(str(cell)).plain for cell in row)
        if not any(cells):
            label, _, n = name.rpartition(", n = ")
        elif n.isdecimal():
            yield Line(name, label, int(n), dict(zip(heads[1:], cells, strict=True)))
        else:  # below "all algorithms"
            yield Line("", name, None, dict(zip(heads[1:], cells, strict=True)))


def list_page(results: Results) -> Iterator[Line]:
    """The lines of the table that the page has of everything."""
    table = list_everything(results)
    for row in table.rows:
        cells = dict(zip(table.heads, row, strict=True))
        name = name_one(cells["Algorithm"], cells.get("Settings", "—").strip("—"))
        yield Line(name, cells["Election"], int(cells["Nodes"].replace(",", "")), cells)


def list_services(results: Results) -> Iterator[Line]:
    """The lines of the table of real systems."""
    for row in brief.list_systems(results):
        cells = dict(zip(brief.SYSTEM_COLUMNS, row, strict=False))
        name, _, settings = cells["real system"].partition(" ")
        yield Line(name_one(name, settings), cells["fault"], int(cells["n"]), cells)
