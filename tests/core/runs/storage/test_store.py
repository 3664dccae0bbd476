"""The store: what is read from a run's folder, whatever wrote it, and what is refused."""

import os
import signal
import warnings
from pathlib import Path

import msgspec
import pytest

from bench.errors import BadInputError
from bench.runs.storage.reader import read_kinds, read_rows
from bench.runs.storage.writer import Run
from bench.trial.row import SCHEMA, KindCount
from tests import ROOT
from tests.helpers.fake_runs import make_trial
from tests.helpers.in_process import invoke, succeed
from tests.helpers.stored_runs import cut_off
from tests.helpers.stored_runs import run as run
from tests.helpers.stored_runs import whole as whole


def test_the_runs_in_the_repository_are_whole() -> None:
    """A new column without a default would make all of their rows unreadable."""
    for name in ("results/reference", "tests/stored_runs/classics"):
        folder = ROOT / name
        assert len(read_rows(folder)) == len((folder / "trials.csv").read_bytes().splitlines()) - 1


def test_a_row_is_read_back_as_it_was_written(tmp_path: Path) -> None:
    row = make_trial(3, leader=None, error='raised "it, \0 and \udcff";\r\nthe rest', elect_s=-1e-9, fault_log="é")
    run = Run.create(tmp_path / "run", {"schema": SCHEMA})
    run.append(row, [KindCount(3, "Election", "election", 2, 9)])
    run.close()
    assert read_rows(run.folder) == [msgspec.structs.replace(row, error='raised "it, \0 and ?";  the rest')]
    assert read_kinds(run.folder) == [KindCount(3, "Election", "election", 2, 9)]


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


def test_a_child_that_outlives_its_command_does_not_hold_the_run(tmp_path: Path) -> None:
    run = Run.create(tmp_path / "run", {})
    reader, writer = os.pipe()
    with warnings.catch_warnings():
        warnings.simplefilter("ignore", DeprecationWarning)  # of other threads: this child only waits
        child = os.fork()
    if not child:
        os.write(writer, b"started")
        signal.pause()
    try:
        os.read(reader, 7)
        with pytest.raises(BadInputError, match="is in use"):
            Run(run.folder)
        run.close()
        Run(run.folder).close()
    finally:
        os.kill(child, signal.SIGKILL)
        os.waitpid(child, 0)
