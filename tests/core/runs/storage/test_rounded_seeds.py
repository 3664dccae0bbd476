"""Seeds that a spreadsheet has rounded are restored, or else a warning says so."""

from pathlib import Path
from shutil import copytree

import pytest

from bench.api import run
from bench.errors import ElectionBenchWarning
from bench.report.data.load import load_results
from bench.runs.storage.reader import read_rows


@pytest.fixture(scope="module")
def stored(tmp_path_factory: pytest.TempPathFactory) -> Path:
    folder = tmp_path_factory.mktemp("seeds") / "run"
    return run(algorithms="ring", engine="simulate", nodes=3, faults="none", trials=3, seed=7, out=folder).folder


def write_rounded(stored: Path, folder: Path, form: str, shift: int = 0) -> list[int]:
    """Copy a run with its seeds in another `form`, and return the true ones."""
    copytree(stored, folder)
    seeds = [row.seed for row in read_rows(folder)]
    table = folder / "trials.csv"
    for seed in seeds:
        table.write_text(table.read_text().replace(str(seed), format(seed + shift, form)))
    return seeds


@pytest.mark.parametrize("form", [".5E", ".2E", ".10e"])
def test_rounded_seeds_are_restored(stored: Path, tmp_path: Path, form: str) -> None:
    seeds = write_rounded(stored, tmp_path / "run", form)
    assert [row.seed for row in read_rows(tmp_path / "run")] == seeds
    assert list(load_results(tmp_path / "run").trials["seed"]) == seeds


def test_seeds_that_the_manifest_does_not_give_are_kept_with_a_warning(stored: Path, tmp_path: Path) -> None:
    write_rounded(stored, tmp_path / "run", ".5E", shift=10**12)
    with pytest.warns(ElectionBenchWarning, match=r"the seed of trial 0 is rounded to \d\.\d+E\+1"):
        assert read_rows(tmp_path / "run")
