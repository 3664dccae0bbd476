"""Read the catalogues and the table of verdicts in the manual."""

from bench.tools.docs.pages import DOCS
from tests import ROOT

CATALOGUES = [DOCS / f"{name}.md" for name in ("adapters", "algorithms", "faults")]


def read_table() -> dict[str, dict[str, str]]:
    """Return the verdicts by algorithm and options."""
    page = (ROOT / "bench/docs/studies/verdicts.md").read_text()
    table, _, _ = page[page.index("| algorithm |") :].partition("\n\n")
    header, _, *rows = ([cell.strip(" `") for cell in line.split("|")[1:-1]] for line in table.splitlines())
    return {name: dict(zip(header[1:], cells, strict=True)) for name, *cells in rows}
