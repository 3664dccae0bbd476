"""Printed: what a report prints of a run, as lines that can be read again."""

from collections.abc import Iterator

from bench.report.data.results import Results
from bench.report.page.all_cells import tabulate_everything
from bench.report.systems import text_table
from tests.helpers.fake_runs import read_lines
from tests.tools.fuzz_claims.lines import Line
from tests.tools.fuzz_claims.rows import name_one


def list_printed(results: Results) -> Iterator[tuple[str, Line]]:
    """Each line, with what shows where it stands."""
    for line in (*list_page(results), *list_services(results)):
        yield str(line), line


def list_page(results: Results) -> Iterator[Line]:
    """The lines of the table that the page has of everything."""
    grid = tabulate_everything(results)
    labels = [entry.tooltip for column in grid.columns if column.head == "Election" for entry in column.entries]
    for cells, label in zip(read_lines(grid), labels, strict=True):
        name = name_one(cells["Algorithm"], cells.get("Settings", "—").strip("—"))
        yield Line(name, label, int(cells["Nodes"].replace(",", "")), cells)


def list_services(results: Results) -> Iterator[Line]:
    """The lines of the table of real systems."""
    for row in text_table.list_systems(results):
        cells = dict(zip(text_table.SYSTEM_COLUMNS, row, strict=False))
        name, _, settings = cells["real system"].partition(" ")
        yield Line(name_one(name, settings), cells["fault"], int(cells["n"]), cells)
