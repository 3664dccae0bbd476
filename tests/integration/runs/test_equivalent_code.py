"""Runs of two versions of a built-in algorithm are pooled only if both are recorded to behave alike."""

import json
import shutil
from pathlib import Path

import pytest

from algorithms import ALGORITHMS
from bench import api
from bench.errors import BadInputError
from bench.report.compare.notes import list_edited, note_conditions
from bench.report.data.load import load_results
from bench.runs.code_version import list_built_in_files
from bench.runs.merge import join_runs, store_joined
from bench.runs.options.stored_settings import settings_of
from bench.runs.start_or_resume import describe_source_changes, resume_run
from bench.runs.storage.reader import read_manifest
from bench.trial.loader import equivalent_code
from bench.trial.loader.checksums import REELECTION, find_changed, hash_sources
from bench.trial.loader.equivalent_code import read_versions
from tests import ROOT
from tests.helpers.nightly import parametrize

RELEASE = ROOT / "tests/stored_runs/release-0.7.0"  # one trial of every algorithm


@pytest.fixture(autouse=True)
def recorded_ring(monkeypatch: pytest.MonkeyPatch) -> None:
    """Take today's Ring for equivalent to that of the release, as the next release will record it."""
    (old,) = read_manifest(RELEASE).sources["ring"].values()
    (new,) = hash_sources("ring").values()
    monkeypatch.setitem(equivalent_code._read_pairs(), new, old)


def run_now(folder: Path, algorithms: str) -> Path:
    api.run(
        profile="pipes", out=folder, algorithms=algorithms, nodes=3, faults="none", engine="simulate", trials=1, seed=2
    )
    return folder


def backdate(run: Path, built_in: str) -> Path:
    """Give a run the checksum that a built-in algorithm had in the release."""
    (old,) = read_manifest(RELEASE).sources[built_in].values()
    (new,) = hash_sources(built_in).values()
    manifest = run / "manifest.json"
    text = manifest.read_text()
    assert old != new
    assert new in text
    manifest.write_text(text.replace(new, old))
    return run


def resume(run: Path, algorithm: str) -> None:
    resume_run(settings_of(read_manifest(run), algorithm), run).close()


def write_subclass(folder: Path, built_in: str) -> str:
    base = ALGORITHMS[built_in]
    file = folder / "mine.py"
    file.write_text(f"from {base.__module__} import {base.__name__}\nclass Mine({base.__name__}): ...\n")
    return f"{file}:Mine"


def test_only_the_corrected_algorithm_differs_between_two_releases() -> None:
    recorded = {version.file: version.checksum for version in read_versions()}
    old = read_manifest(RELEASE).sources
    new = {name: {file: recorded[file] for file in files} for name, files in old.items()}
    changed = set(find_changed(old, new))
    assert changed == {"quorum/zookeeper_fle.py"}


def test_replay_warns_only_of_code_that_is_not_equivalent() -> None:
    manifest = read_manifest(RELEASE)
    assert not any(describe_source_changes(manifest, "ring"))
    assert any(describe_source_changes(manifest, "zookeeper_fle"))


def test_a_run_of_the_release_merges_in_either_order(tmp_path: Path) -> None:
    new = run_now(tmp_path / "new", "ring")
    for runs in ([RELEASE, new], [new, RELEASE]):
        assert sum(row.algorithm == "ring" for row in join_runs(runs).rows) == 2


def test_a_corrected_algorithm_merges_and_compare_names_only_it(tmp_path: Path) -> None:
    new = run_now(tmp_path / "new", "ring,zookeeper_fle")
    for runs in ([RELEASE, new], [new, RELEASE]):
        cells = load_results(*runs).trials.groupby("algorithm")["fault"].nunique()
        assert (cells["ring"], cells["zookeeper_fle"]) == (2, 2)
        assert join_runs(runs).manifest.sources["zookeeper_fle"] == hash_sources("zookeeper_fle")
    notes = note_conditions(load_results(RELEASE), load_results(new), {name: name for name in ALGORITHMS})
    assert "other code: quorum/zookeeper_fle.py" in notes


@pytest.mark.nightly
def test_a_built_in_that_is_named_by_its_module_is_not_taken_for_edited(tmp_path: Path) -> None:
    name = "algorithms.ring.ring:Ring"
    old = backdate(run_now(tmp_path / "old", name), "ring")
    new = run_now(tmp_path / "new", name)
    assert not list_edited(load_results(old), load_results(new), {name: name})


@parametrize("subclass", [False], nightly=[True])
def test_a_run_of_the_release_resumes(subclass: bool, tmp_path: Path) -> None:
    name = write_subclass(tmp_path, "ring") if subclass else "ring"
    run = backdate(run_now(tmp_path / "run", name), "ring")
    resume(run, name)
    assert not read_manifest(run).earlier


@parametrize("subclass", [False], nightly=[True])
def test_a_run_of_a_corrected_algorithm_does_not_resume(subclass: bool, tmp_path: Path) -> None:
    name = write_subclass(tmp_path, "zookeeper_fle") if subclass else "zookeeper_fle"
    run = backdate(run_now(tmp_path / "run", name), "zookeeper_fle")
    with pytest.raises(BadInputError, match=r"zookeeper_fle.py has changed"):
        resume(run, name)


def test_an_edit_that_is_not_recorded_is_a_change() -> None:
    assert find_changed(read_manifest(RELEASE).sources, {"ring": {"ring/ring.py": "0" * 64}}) == ["ring/ring.py"]


def store_reelection(run: Path, checksum: str | None) -> Path:
    """Give a run another checksum of `reelection.py`, or none."""
    manifest = json.loads((run / "manifest.json").read_text())
    for files in manifest["bases"].values():
        del files[REELECTION]
        if checksum:
            files[REELECTION] = checksum
    (run / "manifest.json").write_text(json.dumps(manifest))
    return run


@pytest.mark.filterwarnings("ignore::bench.errors.ElectionBenchWarning")  # about the repeated trials
@parametrize("subclass", [False], nightly=[True])
def test_reelection_is_part_of_an_algorithm_unless_a_run_lacks_its_checksum(subclass: bool, tmp_path: Path) -> None:
    name = write_subclass(tmp_path, "ring") if subclass else "ring"
    new = run_now(tmp_path / "new", name)
    lacking = store_reelection(run_now(tmp_path / "lacking", name), None)
    edited = store_reelection(run_now(tmp_path / "edited", name), "0" * 64)
    assert join_runs([new, lacking]).rows
    with pytest.raises(BadInputError, match=r"reelection.py differs"):
        join_runs([new, lacking, edited])
    resume(lacking, name)
    with pytest.raises(BadInputError, match=r"reelection.py has changed"):
        resume(edited, name)


def test_reelection_is_no_part_of_an_algorithm_that_handles_crashes() -> None:
    assert list_built_in_files("raft") == {"quorum/raft.py"}


def test_a_merge_does_not_pool_two_versions_of_one_long_past_schema(tmp_path: Path) -> None:
    older = RELEASE.with_name("schema-7")
    store_joined([older, run_now(tmp_path / "new", "ring")], str(tmp_path / "both"), "").close()
    edited = shutil.copytree(older, tmp_path / "edited") / "manifest.json"
    (checksum,) = read_manifest(older).sources["ring"].values()
    edited.write_text(edited.read_text().replace(checksum, "0" * 64))
    with pytest.raises(BadInputError, match=r"ring.py differs"):
        join_runs([tmp_path / "both", edited.parent])
