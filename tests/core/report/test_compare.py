"""`compare` takes no lost row for a change, and its intervals of a ratio hold."""

import csv
import shutil
import tracemalloc
from collections.abc import Callable
from pathlib import Path

import numpy as np
import pytest
import scipy  # whose modules are loaded when a test needs them
from click.testing import CliRunner, Result

from bench import api
from bench.cli import cli
from bench.report.diff.compare import compare_runs
from bench.report.diff.significance import find_ratio, hodges_lehmann

LOSSY = "leader-crash+loss:0.05"  # whose counts the schedule decides
Row = dict[str, str]


def simulate(folder: Path, seed: int = 1) -> Path:
    grid = {"algorithms": "bully,randomized", "nodes": "3,5", "trials": 8, "faults": f"none,{LOSSY}"}
    api.run(**grid, engine="simulate", seed=seed, out=folder)
    return folder


@pytest.fixture(scope="module")
def first(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return simulate(tmp_path_factory.mktemp("compare") / "first")


@pytest.fixture
def second(first: Path, tmp_path: Path) -> Path:
    """A copy of the first run, which a test may change."""
    return Path(shutil.copytree(first, tmp_path / "second"))


def change(folder: Path, name: str, edit: Callable[[Row], object]) -> None:
    with (folder / name).open(newline="") as file:
        rows = list(csv.DictReader(file))
    for row in rows:
        edit(row)
    with (folder / name).open("w", newline="") as file:
        writer = csv.DictWriter(file, rows[0], lineterminator="\n")
        writer.writeheader()
        writer.writerows(rows)


def add(column: str, more: int, **where: str) -> Callable[[Row], object]:
    """Add to a column in the rows where other columns have these values."""

    def edit(row: Row) -> None:
        if all(row[key] == value for key, value in where.items()):
            row[column] = str(int(row[column]) + more)

    return edit


def compare(first: Path, second: Path, *words: str) -> Result:
    return CliRunner().invoke(cli, ["compare", str(first), str(second), *words])


@pytest.mark.parametrize("lost", ["one row"])
def test_counts_that_kinds_csv_has_lost_are_not_zero(first: Path, second: Path, lost: str) -> None:
    path = second / "kinds.csv"
    header, *rows = path.read_text().splitlines(keepends=True)
    path.write_text(header + "".join(rows[1:] if lost == "one row" else rows[len(rows) // 2 :]))
    if lost == "the file":
        path.unlink()
    comparison = compare_runs(second, first)
    assert {it.verdict for it in comparison.changes} == {"same"}
    assert any(note.startswith("kinds.csv of second lacks counts of ") for note in comparison.notes)
    change(second, "trials.csv", add("messages", 1, trial="0"))
    assert compare(first, second).exit_code == 1


def test_a_finished_run_that_has_lost_trials_is_refused_as_by_report(first: Path, second: Path) -> None:
    lines = (second / "trials.csv").read_text().splitlines(keepends=True)
    (second / "trials.csv").write_text("".join(lines[:12]))
    refusal = str(CliRunner().invoke(cli, ["report", str(second)]).exception)
    assert "has only 11 of 64 trials" in refusal
    assert [str(compare(*pair).exception) for pair in ((first, second), (second, first))] == [refusal] * 2


def test_the_interval_covers_the_truth_as_often_as_it_says() -> None:
    rng = np.random.default_rng(1)
    inside = 0
    for _ in range(400):
        ratio, low, high = hodges_lehmann(rng.lognormal(size=20), 2 * rng.lognormal(size=20))
        assert low <= ratio <= high
        inside += low <= 2 <= high
    assert scipy.stats.binomtest(inside, 400, 0.95).pvalue > 0.001
    assert hodges_lehmann(np.ones(5), 3 * np.ones(5)) == (3, 3, 3)


def test_a_ratio_is_found_without_a_list_of_all() -> None:
    rng = np.random.default_rng(2)
    before, after = np.sort(rng.lognormal(size=30)), np.sort(rng.integers(1, 9, 40).astype(float))
    ratios = np.sort((after[:, None] / before).ravel())
    assert [find_ratio(before, after, rank) for rank in range(0, 1200, 7)] == pytest.approx(list(ratios[::7]))
    tracemalloc.start()
    hodges_lehmann(rng.lognormal(size=20_000), rng.lognormal(size=20_000))
    most = tracemalloc.get_traced_memory()[1]
    tracemalloc.stop()
    assert most < 200 * 20_000, "not all 400 million ratios, of 8 bytes each"
