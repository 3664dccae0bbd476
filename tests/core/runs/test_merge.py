"""Several runs are one if they are named together, and a table that was joined by hand is refused."""

import shutil
from pathlib import Path

import pytest

from bench import api
from bench.errors import BadInputError
from bench.runs.merge import store_joined
from bench.runs.options.stored_settings import settings_of
from bench.runs.plan.trial_numbering import Schedule
from bench.runs.storage.reader import read_events, read_kinds, read_manifest, read_rows, stored_events


@pytest.fixture(scope="module")
def parts(tmp_path_factory: pytest.TempPathFactory) -> list[Path]:
    """Two jobs that each ran a part."""
    home = tmp_path_factory.mktemp("parts")
    shared = {"nodes": [4, 3], "faults": "none", "engine": "simulate", "trials": 2}
    api.run(profile="pipes", out=home / "a", algorithms="ring,bully", seed=1, **shared)
    api.run(profile="pipes", out=home / "b", algorithms="ring", seed=2, **shared)
    return [home / "a", home / "b"]


def test_a_joined_run_has_all_trials_and_can_run_them_again(parts: list[Path], tmp_path: Path) -> None:
    run = store_joined(parts, str(tmp_path / "both"), "")
    rows, manifest = read_rows(run.folder), read_manifest(run.folder)
    assert [row.trial for row in rows] == [*range(12)]
    planned = Schedule(settings_of(manifest, ""), manifest.as_stored())
    assert [(one.scenario.algorithm, one.scenario.seed) for one in planned] == [
        (row.algorithm, row.seed) for row in rows
    ]
    assert sum(kind.count for kind in read_kinds(run.folder)) == sum(row.messages for row in rows)
    for trial in stored_events(run.folder):
        assert read_events(run.folder, trial).scenario == planned.make(trial).scenario
    assert len(stored_events(run.folder)) == sum(len(stored_events(part)) for part in parts)
    assert manifest.finished
    assert len(api.read(*parts).trials) == 12


def test_a_merge_into_a_run_advises_no_option_that_report_lacks(parts: list[Path]) -> None:
    with pytest.raises(BadInputError, match=r"holds a run already; choose another directory$"):
        store_joined(parts, str(parts[0]), "")


def test_what_does_not_belong_together_is_refused(parts: list[Path], tmp_path: Path) -> None:
    copy = shutil.copytree(parts[0], tmp_path / "copy")
    manifest = (copy / "manifest.json").read_text()
    checksum = read_manifest(copy).sources["bully"]["complete/bully.py"]
    (copy / "manifest.json").write_text(manifest.replace(checksum, "0" * 64))
    with pytest.raises(BadInputError, match=r"^complete/bully.py differs between .*; compare them instead$"):
        api.read(parts[0], copy)


def test_tables_that_were_joined_are_refused_with_the_way_that_works(parts: list[Path], tmp_path: Path) -> None:
    joined = shutil.copytree(parts[0], tmp_path / "joined")
    more = (parts[1] / "trials.csv").read_bytes()
    for name in ("b", "a"):  # two parts may have the same name
        (joined / "trials.csv").write_bytes(
            (parts[0] / "trials.csv").read_bytes() + more.replace(b",b,", f",{name},".encode())
        )
        with pytest.raises(BadInputError, match=r"4 rows have the number of another trial.*: \S+ report RUN RUN"):
            api.read(joined)
