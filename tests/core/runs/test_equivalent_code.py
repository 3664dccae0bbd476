"""Runs of two versions of a built-in algorithm are pooled only if both are recorded to behave alike."""

from pathlib import Path

import pytest

from algorithms import ALGORITHMS
from bench import BadInputError, api
from bench.report.data.load import load_results
from bench.report.diff.notes import list_edited, note_conditions
from bench.runs.merge import join_runs
from bench.runs.start_or_resume import describe_source_changes, resume_run
from bench.runs.storage.reader import read_manifest
from bench.runs.stored_settings import settings_of
from bench.trial.corrected_faults import CORRECTED_ALGORITHMS
from bench.trial.loader.checksums import find_changed, hash_sources
from bench.trial.loader.equivalent_code import FileVersion, read_versions
from tests import ROOT
from tests.tools.equivalent_code import COMMAND, find_unrecorded, record

RELEASE = ROOT / "tests/stored_runs/release-0.7.0"  # one trial of every algorithm


def run_now(folder: Path, algorithms: str) -> Path:
    api.run(out=folder, algorithms=algorithms, nodes=3, faults="none", engine="simulate", trials=1, seed=2)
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


def test_every_edit_of_a_built_in_algorithm_is_recorded() -> None:
    edited = " ".join(name for name in ALGORITHMS if find_unrecorded([name]))
    assert not edited, (
        f"If all simulated rows are as before, run `{COMMAND} same {edited}`, so that stored runs still merge. "
        "For a new algorithm or a change of behaviour, write `new` instead of `same`."
    )


def test_replay_warns_only_of_the_algorithms_that_were_corrected() -> None:
    manifest = read_manifest(RELEASE)
    changed = {name for name in manifest.sources if any(describe_source_changes(manifest, name))}
    assert changed == CORRECTED_ALGORITHMS.keys()


def test_a_run_of_the_release_merges_in_either_order(tmp_path: Path) -> None:
    new = run_now(tmp_path / "new", "ring")
    for runs in ([RELEASE, new], [new, RELEASE]):
        assert sum(row.algorithm == "ring" for row in join_runs(runs).rows) == 2


def test_a_corrected_algorithm_is_not_pooled_and_compare_names_only_it(tmp_path: Path) -> None:
    new = run_now(tmp_path / "new", "ring,zookeeper_fle")
    for runs in ([RELEASE, new], [new, RELEASE]):
        cells = load_results(*runs).trials.groupby("algorithm")["fault"].nunique()
        assert (cells["ring"], cells["zookeeper_fle"]) == (1, 2)
        assert join_runs(runs).manifest.sources["zookeeper_fle"] == hash_sources("zookeeper_fle")
    notes = note_conditions(load_results(RELEASE), load_results(new), {name: name for name in ALGORITHMS})
    assert "other code: quorum/zookeeper_fle.py" in notes


def test_a_built_in_that_is_named_by_its_module_is_not_taken_for_edited(tmp_path: Path) -> None:
    name = "algorithms.ring.ring:Ring"
    old = backdate(run_now(tmp_path / "old", name), "ring")
    new = run_now(tmp_path / "new", name)
    assert not list_edited(load_results(old), load_results(new), {name: name})


@pytest.mark.parametrize("subclass", [False, True])
def test_a_run_of_the_release_resumes(subclass: bool, tmp_path: Path) -> None:
    name = write_subclass(tmp_path, "ring") if subclass else "ring"
    run = backdate(run_now(tmp_path / "run", name), "ring")
    resume(run, name)
    assert not read_manifest(run).earlier


@pytest.mark.parametrize("subclass", [False, True])
def test_a_run_of_a_corrected_algorithm_does_not_resume(subclass: bool, tmp_path: Path) -> None:
    name = write_subclass(tmp_path, "zookeeper_fle") if subclass else "zookeeper_fle"
    run = backdate(run_now(tmp_path / "run", name), "zookeeper_fle")
    with pytest.raises(BadInputError, match=r"zookeeper_fle.py has changed"):
        resume(run, name)


def test_an_edit_that_is_not_recorded_is_a_change() -> None:
    assert find_changed(read_manifest(RELEASE).sources, {"ring": {"ring/ring.py": "0" * 64}}) == ["ring/ring.py"]


def test_a_refactoring_behaves_like_the_last_correction_before_it(tmp_path: Path) -> None:
    table = tmp_path / "table.tsv"
    table.write_text("\t".join(FileVersion._fields))
    for checksum, same_behaviour in (("a", True), ("b", True), ("c", True), ("d", False), ("e", True)):
        record({"ring/ring.py": checksum}, same_behaviour, table)
    assert [version.behaves_like for version in read_versions(table)] == ["a", "a", "a", "d", "d"]
    assert find_unrecorded(["ring"], table) == hash_sources("ring")
