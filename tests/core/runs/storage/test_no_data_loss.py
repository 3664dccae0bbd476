"""What was written is kept: a table or a page is not replaced by one that holds less."""

import shutil
from pathlib import Path

import pytest

from bench.cli import cli
from bench.errors import BadInputError
from bench.runs.storage.reader import read_rows
from bench.trial.row import SCHEMA
from tests.helpers.damaged_runs import WRITING, add_column, replace_cells
from tests.helpers.damaged_runs import stored as stored
from tests.helpers.in_process import invoke, succeed

# They write to no stored run
OTHERS = {"list", "live", "calibrate", "regress", "verify", "try", "play", "tune"}


def test_a_run_with_a_changed_spare_column_is_whole_but_not_written_again(stored: Path, tmp_path: Path) -> None:
    run = shutil.copytree(stored / "run", tmp_path / "run")
    rows = read_rows(run)
    (run / "trials.csv").write_bytes(replace_cells("load", "1. Feb", 4)((run / "trials.csv").read_bytes()))
    assert read_rows(run) == rows
    refused = invoke("run", "--resume", "--no-report", "-o", str(run)).exception
    reason = "line 2: load is '1. Feb', not a number (and 3 more lines); nothing was written"
    assert str(refused).startswith(f"cannot read '{run / 'trials.csv'}': {reason}")


@pytest.mark.parametrize("left", [None, b"", b"schema,run\n"])
def test_a_finished_run_without_its_table_keeps_its_page(stored: Path, tmp_path: Path, left: bytes | None) -> None:
    run = shutil.copytree(stored / "run", tmp_path / "run")
    manifest = (run / "manifest.json").read_text().replace('"finished": false', '"finished": true')
    (run / "manifest.json").write_text(manifest)
    (run / "trials.csv").unlink()
    if left is not None:
        (run / "trials.csv").write_bytes(left)
    assert isinstance(invoke("report", str(run)).exception, BadInputError)
    assert (run / "report.html").read_text() == "the page of run"


def test_a_copy_keeps_what_a_table_is_written_without(
    stored: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("fcntl.flock", lambda *given: None)  # a command holds its run until its process ends
    run = shutil.copytree(stored / "run", tmp_path / "run")
    former = add_column((run / "trials.csv").read_bytes())
    (run / "trials.csv").write_bytes(former)
    for _ in range(2):
        succeed("run", "--resume", "--no-report", "-o", str(run))
    copies = sorted(run.glob("*.csv.*"))
    assert [copy.name for copy in copies] == ["trials.csv.1"], "and no copy if nothing is lost"
    assert copies[0].read_bytes() == former
    assert f'"schema": {SCHEMA}' in (run / "manifest.json").read_text()


def test_every_command_is_tried_here() -> None:
    assert {name.partition(",")[0] for name in WRITING} | OTHERS == {*cli.commands}
