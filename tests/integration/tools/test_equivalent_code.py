"""A release records an edit as equivalent only if corrections cover all rows that it changes."""

import shutil
import tomllib

import pandas as pd
import pytest

from algorithms import ALGORITHMS
from bench.trial.corrections import Correction
from bench.trial.loader.checksums import hash_file
from bench.trial.loader.equivalent_code import FileVersion, read_versions
from bench.trial.row import SCHEMA
from tests import ROOT
from tests.helpers.fake_runs import make_trial, write_run
from tests.helpers.in_process import succeed
from tests.helpers.nightly import parametrize
from tests.tools.equivalent_code import (
    check_and_record,
    list_unexplained,
    record,
    write_baseline_profile,
    write_default_profile,
)


@pytest.fixture
def table(tmp_path):
    (tmp_path / "table.tsv").write_text("\t".join(FileVersion._fields))
    return tmp_path / "table.tsv"


@pytest.fixture
def release(tmp_path):
    """A copy of today's code, with a small profile."""
    for package in ("algorithms", "bench"):
        shutil.copytree(ROOT / package, tmp_path / package, ignore=shutil.ignore_patterns("docs"))
    (tmp_path / "small.toml").write_text(
        'engine = "simulate"\nalgorithms = ["raft"]\nnodes = [3]\nfaults = "none"\ntrials = 2'
    )
    return tmp_path


def append(release, file, line):
    path = release / "algorithms" / file
    path.write_bytes(path.read_bytes() + line.encode())
    return hash_file(path)


@parametrize("file", ["quorum/raft.py"], nightly=["reelection.py"])
def test_a_comment_is_recorded(file, release, table):
    old = append(release, file, "# a comment")
    check_and_record(release, [release / "small.toml"], table)
    assert read_versions(table) == [(file, hash_file(ROOT / "algorithms" / file), old)]


def test_another_behaviour_is_refused(release, table):
    append(release, "quorum/raft.py", "Raft.time_until_candidacy = lambda self: 5 + self.id")
    with pytest.raises(SystemExit, match=r"raft .*under none: other"):
        check_and_record(release, [release / "small.toml"], table)
    assert not read_versions(table)


def test_only_corrections_and_new_columns_excuse_a_difference(tmp_path, monkeypatch):
    planted = Correction("planted", lambda it: "reorder" in it.fault)
    monkeypatch.setattr("bench.trial.corrections.CORRECTIONS", [planted])
    faults = ("none", "reorder:0.5", "loss:0.1", "loss:0.2")
    old = write_run(tmp_path / "old", [make_trial(at, fault=it, schema=SCHEMA - 1) for at, it in enumerate(faults)])
    cells = pd.read_csv(old / "trials.csv", dtype=str)
    cells.drop(columns="uss_kb").to_csv(old / "trials.csv", index=False)
    changed = [make_trial(at, fault=faults[at], messages=1) for at in (1, 2)]
    new = write_run(tmp_path / "new", [make_trial(0, uss_kb=1), *changed])
    assert list(list_unexplained(old, new)) == ["bully under loss:0.1: other messages", "bully under loss:0.2: missing"]


def test_equivalence_carries_over_several_releases(table):
    for new, old in ("ba", "cb", "cb", "ed"):
        record([FileVersion("ring/ring.py", new, old)], table)
    assert [it.checksum + it.behaves_like for it in read_versions(table)] == ["ba", "ca", "ed"]


@pytest.mark.nightly
@pytest.mark.parametrize(
    ("write", "source"), [(write_baseline_profile, "results/baseline.json"), (write_default_profile, ".")]
)
def test_each_profile_simulates_every_algorithm(write, source, tmp_path):
    profile = write(ROOT / source, tmp_path / "profile.toml")
    succeed("run", "--profile", str(profile), "--dry-run")
    grids = tomllib.loads(profile.read_text())["also"]
    assert {name for grid in grids for name in grid.get("algorithms", ())} == ALGORITHMS.keys()
