"""The table in `bench/docs/verdicts.md` is complete, and a cell of each kind is the verdict that `verify` gives."""

from pathlib import Path

import pytest

from algorithms import ALGORITHMS
from bench.verify.rerun import CANNOT_RERUN
from tests import ROOT
from tests.helpers.commands import run_command

VERDICTS = {0: "pass", 1: "violation", 2: "n/a", 3: "open"}  # by exit code
SAMPLE = (
    ("chang_roberts", "-n 2 --crashes 2 --recoveries 1"),
    ("bully", "-n 2 --late-timers"),
    ("bully", "-n 2 --losses 1"),
    ("lamport", "-n 2 --initiators one"),
)


def read_table() -> dict[str, dict[str, str]]:
    """Return the verdicts by algorithm and options."""
    page = (ROOT / "bench/docs/verdicts.md").read_text()
    table, _, _ = page[page.index("| algorithm |") :].partition("\n\n")
    header, _, *rows = ([cell.strip(" `") for cell in line.split("|")[1:-1]] for line in table.splitlines())
    return {name: dict(zip(header[1:], cells, strict=True)) for name, *cells in rows}


def test_the_table_has_every_algorithm() -> None:
    assert list(read_table()) == list(ALGORITHMS)
    assert all(all(row.values()) for row in read_table().values())


@pytest.mark.parametrize(("algorithm", "options"), SAMPLE)
def test_the_verdict_is_that_of_the_table(algorithm: str, options: str, tmp_path: Path) -> None:
    expected, _, own_options = read_table()[algorithm][options].partition(" with `")
    words = f"{options} {own_options}".split()
    done = run_command("election-bench", "verify", "-a", algorithm, *words, "-o", str(tmp_path))
    verdict = VERDICTS[done.returncode]
    if verdict == "pass" and any(tmp_path.glob("*.txt")):
        verdict = "outside"
    assert verdict == expected, done.stdout + done.stderr
    if options == "-n 3":  # the nightly test of the conformance suite leaves this search to the table
        assert CANNOT_RERUN not in done.stdout
