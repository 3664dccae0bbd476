"""The table of verdicts in `bench/docs/studies/verdicts.md` is complete, and each cell is what `verify` says."""

from pathlib import Path

from algorithms import ALGORITHMS
from bench.verify.rerun import CANNOT_RERUN
from tests.helpers.commands import run_command
from tests.helpers.manual import read_table
from tests.helpers.nightly import parametrize

VERDICTS = {0: "pass", 1: "violation", 2: "n/a", 3: "open"}  # by exit code
SAMPLE = (
    ("chang_roberts", "-n 2 --crashes 2 --recoveries 1"),
    ("bully", "-n 2 --late-timers"),
    ("bully", "-n 2 --losses 1"),
    ("lamport", "-n 2 --initiators one"),
)


def test_the_table_has_every_algorithm() -> None:
    assert list(read_table()) == list(ALGORITHMS)
    assert all(all(row.values()) for row in read_table().values())


CELLS = [(algorithm, options) for algorithm, row in read_table().items() for options in row]


@parametrize(("algorithm", "options"), SAMPLE, nightly=CELLS)
def test_the_verdict_is_that_of_the_table(algorithm: str, options: str, tmp_path: Path) -> None:
    expected, _, own_options = read_table()[algorithm][options].partition(" with `")
    words = f"{options} {own_options} --timelines 0".split()
    done = run_command("election-bench", "verify", "-a", algorithm, *words, "-o", str(tmp_path))
    verdict = VERDICTS[done.returncode]
    if verdict == "pass" and any(tmp_path.glob("*.txt")):
        verdict = "outside"
    assert verdict == expected, done.stdout + done.stderr
    if options == "-n 3":  # the nightly test of the conformance suite leaves this search to the table
        assert CANNOT_RERUN not in done.stdout
