"""Each cell of the table in `bench/docs/verdicts.md` is the verdict that `verify` gives."""

from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from algorithms import ALGORITHMS
from tests import ROOT
from tests.helpers.commands import run_command

VERDICTS = {0: "pass", 1: "violation", 2: "n/a", 3: "open"}  # by exit code


def read_table() -> dict[str, dict[str, str]]:
    """Return the verdicts by algorithm and options."""
    page = (ROOT / "bench/docs/verdicts.md").read_text()
    table, _, _ = page[page.index("| algorithm |") :].partition("\n\n")
    header, _, *rows = ([cell.strip(" `") for cell in line.split("|")[1:-1]] for line in table.splitlines())
    return {name: dict(zip(header[1:], cells, strict=True)) for name, *cells in rows}


def list_cells() -> Iterator[Any]:
    """Yield all cells. CI runs one with two nodes in each row, on a diagonal, and the rest runs nightly."""
    for number, (algorithm, row) in enumerate(read_table().items()):
        small = [options for options in row if options.startswith("-n 2")]
        for options, cell in row.items():
            marks = [] if options == small[number % len(small)] else [pytest.mark.slow]
            verdict, _, own_options = cell.partition(" with `")
            yield pytest.param(algorithm, f"{options} {own_options}", verdict, marks=marks, id=f"{algorithm} {options}")


def test_the_table_has_every_algorithm() -> None:
    assert list(read_table()) == list(ALGORITHMS)
    assert all(all(row.values()) for row in read_table().values())


@pytest.mark.one_in(6)
@pytest.mark.parametrize(("algorithm", "options", "expected"), list(list_cells()))
def test_the_verdict_is_that_of_the_table(algorithm: str, options: str, expected: str, tmp_path: Path) -> None:
    done = run_command("election-bench", "verify", "-a", algorithm, *options.split(), "-o", str(tmp_path))
    verdict = VERDICTS[done.returncode]
    if verdict == "pass" and any(tmp_path.glob("*.txt")):
        verdict = "outside"
    assert verdict == expected, done.stdout + done.stderr
