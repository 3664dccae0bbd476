"""The store: what is read from a run's folder, whatever wrote it, and what is refused."""

import shutil
from pathlib import Path

import msgspec
import pytest

from bench import BadInputError
from bench.runs.storage.reader import read_kinds, read_rows
from bench.runs.storage.writer import Run
from bench.trial.row import SCHEMA, KindCount
from tests import ROOT
from tests.helpers.fake_runs import make_trial
from tests.helpers.in_process import invoke, succeed


def test_the_runs_in_the_repository_are_whole() -> None:
    """A new column without a default would make all of their rows unreadable."""
    for name in ("reference", "studies/classics"):
        folder = ROOT / "results" / name
        assert len(read_rows(folder)) == len((folder / "trials.csv").read_bytes().splitlines()) - 1


def test_a_row_is_read_back_as_it_was_written(tmp_path: Path) -> None:
    row = make_trial(3, leader=None, error='raised "it, \0 and \udcff";\r\nthe rest', elect_s=-1e-9, fault_log="é")
    run = Run.create(tmp_path / "run", {"schema": SCHEMA})
    run.append(row, [KindCount(3, "Election", "election", 2, 9)])
    run.close()
    assert read_rows(run.folder) == [msgspec.structs.replace(row, error='raised "it, \0 and ?";  the rest')]
    assert read_kinds(run.folder) == [KindCount(3, "Election", "election", 2, 9)]


SMALL = ("run", "-a", "ring,bully", "-n", "3,5", "-t", "10", "-f", "none", "-e", "simulate", "--no-report", "-o")


@pytest.fixture(scope="module")
def whole(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A finished run of 40 trials; not to be changed."""
    folder = tmp_path_factory.mktemp("whole") / "run"
    succeed(*SMALL, str(folder))
    return folder


@pytest.fixture
def run(whole: Path, tmp_path: Path) -> Path:
    """The same, to be changed."""
    return shutil.copytree(whole, tmp_path / "run")


def cut_off(folder: Path, lines: int) -> int:
    """Leave only so many lines of `trials.csv`, as a kill does in the middle of the next; returns the size of the file."""
    kept = (folder / "trials.csv").read_bytes().splitlines(keepends=True)[: lines + 1]
    (folder / "trials.csv").write_bytes(b"".join(kept)[:-5])
    return (folder / "trials.csv").stat().st_size


def test_a_resumed_run_counts_the_messages_of_a_lost_row_once(run: Path, whole: Path) -> None:
    cut_off(run, 30)
    succeed("run", "--resume", "--no-report", "-o", str(run))
    assert (run / "kinds.csv").read_bytes() == (whole / "kinds.csv").read_bytes()


def test_a_page_with_fewer_trials_replaces_none_that_has_all(run: Path) -> None:
    cut_off(run, 30)
    (run / "report.html").write_text("all")
    assert "only 29 of 40 trials" in str(invoke("report", str(run)).exception)
    assert (run / "report.html").read_text() == "all"


@pytest.mark.parametrize(
    ("good", "bad"), [('"ring"', '"rung"'), ('"none"', '"nine"'), ('"trials": 10', '"trials": -1')]
)
def test_settings_that_cannot_be_are_refused(run: Path, good: str, bad: str) -> None:
    manifest = (run / "manifest.json").read_text()
    assert good in manifest
    (run / "manifest.json").write_text(manifest.replace(good, bad))
    for words in (("replay", str(run), "0"), ("run", "--resume", "-o", str(run))):
        refused = invoke(*words).exception
        assert isinstance(refused, BadInputError)
        assert str(refused).startswith("the run's manifest.json contains impossible settings: ")
