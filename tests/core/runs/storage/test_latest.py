"""`results/latest` is the newest run, or the run says why not. A finished run is told from a stopped one."""

from contextlib import closing
from pathlib import Path
from shutil import copytree

import pytest

from bench.runs.storage.manifest import Manifest
from bench.runs.storage.reader import find_run, read_manifest
from bench.runs.storage.writer import Run
from bench.trial.row import SCHEMA


@pytest.fixture
def results(tmp_path: Path) -> Path:
    return tmp_path / "results"


def start(folder: Path) -> None:
    with closing(Run.create(folder, {"schema": SCHEMA, "run": folder.name})) as run:
        run.point_latest()


def test_without_symbolic_links_a_file_names_the_run(results: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    def refuse(*_: object, **__: object) -> None:
        raise PermissionError(1, "Operation not permitted")

    monkeypatch.setattr(Path, "symlink_to", refuse)
    start(results / "first")
    (results / "latest").rename(results / "before")
    start(results / "second")
    start(results / "third δ")
    assert [find_run(results / name).name for name in ("before", "latest")] == ["first", "third δ"]
    assert find_run(results / "first" / "manifest.json").name == "first"


def test_a_link_moves_on_where_nothing_is_renamed_over_it(results: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    def replace_as_on_windows(source: Path, target: Path) -> None:
        if Path(target).is_dir():
            raise PermissionError(13, "Access is denied")
        source.rename(target)

    monkeypatch.setattr(Path, "replace", replace_as_on_windows)
    start(results / "first")
    start(results / "second")
    assert find_run(results / "latest").name == "second"
    assert sorted(path.name for path in results.iterdir()) == ["first", "latest", "second"]


def test_a_copy_gives_way_and_is_kept(results: Path, tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    start(tmp_path / "job" / "results" / "first")
    copytree(tmp_path / "job" / "results", results)
    start(results / "second")
    assert find_run(results / "latest").name == "second"
    assert read_manifest(results / "latest.1").run == "first"
    assert "is now latest.1" in capsys.readouterr().err


def test_a_run_that_is_named_latest_stays(results: Path, capsys: pytest.CaptureFixture[str]) -> None:
    start(results / "latest")
    assert capsys.readouterr().err == ""
    start(results / "second")
    assert read_manifest(results / "latest").run == "latest"
    assert "latest is not this run" in capsys.readouterr().err


def test_skipped_trials_are_no_interruption(results: Path) -> None:
    with closing(Run.create(results / "run", {"schema": SCHEMA, "finished": False, "skipped": ["etcd"]})) as run:
        assert read_manifest(run.folder).is_interrupted
        run.finish()
    assert not read_manifest(run.folder).is_interrupted
    assert not Manifest.parse({"finished": False, "skipped": ["etcd"], "trials": 3}).is_interrupted, "an earlier run"
