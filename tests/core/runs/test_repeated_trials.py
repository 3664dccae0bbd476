"""A trial counts once, however many of the named runs hold it, and a warning says what is left out."""

import re
import shutil

import pytest

from bench.errors import ElectionBenchWarning
from bench.runs.merge import join_runs, store_joined
from bench.runs.options.settings import make_settings
from bench.runs.start_or_resume import resume_run, start_run
from bench.runs.storage.reader import read_kinds, read_manifest, read_rows
from bench.runs.sweep import sweep
from tests.helpers.fake_runs import make_trial
from tests.helpers.stored_runs import WITHOUT_LEADERS, copy_as_unedited, repeat_run

RING = {"algorithms": "ring", "nodes": "3", "faults": "none", "trials": "3"}


def measure(folder, wall_s):
    """Store a run of real processes with the seed 1, whose trials took about this long."""
    run = start_run(make_settings(RING, ""), str(folder), "")
    for trial in range(3):
        run.append(make_trial(trial, "ring", 3, run=folder.name, rep=trial, wall_s=wall_s + trial / 7), [])
    run.finish()
    run.close()
    return folder


def merge(folder, *parts):
    store_joined(parts, str(folder), "").close()
    return folder


def finish(run):
    rows = [row for _, row in sweep(run, run.manifest.settings, begin=lambda _: None)]
    run.close()
    return rows


def simulate(folder, **options):
    finish(start_run(make_settings(RING | {"engine": "simulate"} | options, ""), str(folder), ""))
    return folder


def test_real_runs_with_one_seed_and_one_name_are_different_measurements(tmp_path):
    assert len(join_runs([measure(tmp_path / "a/run", 0.01), measure(tmp_path / "b/run", 0.010002)]).rows) == 6


@pytest.mark.parametrize("is_rounded", [False, True])
def test_a_copy_is_left_out(tmp_path, is_rounded):
    monday = measure(tmp_path / "monday", 0.01)
    latest = shutil.copytree(monday, tmp_path / "latest")
    if is_rounded:
        table = latest / "trials.csv"
        table.write_text(re.sub(r"(\.\d{9})\d+", r"\1", table.read_text()))
    with pytest.warns(ElectionBenchWarning, match=r"^left out 3 of 3 trials of \S+latest: the same as in \S+monday$"):
        joined = join_runs([latest, monday])
    assert (joined.rows, len(joined.manifest.settings.grids)) == (read_rows(monday), 1)


@pytest.mark.parametrize(("named", "trials"), [("a b ab", 6), ("ab a", 6), ("a ab b c", 9), ("ab bc", 9)])
def test_an_earlier_merge_adds_only_the_trials_that_no_other_run_has(tmp_path, named, trials):
    a, b, c = (measure(tmp_path / name, wall_s) for name, wall_s in zip("abc", (0.01, 0.02, 0.03), strict=True))
    merge(tmp_path / "ab", a, b)
    merge(tmp_path / "bc", b, c)
    with pytest.warns(ElectionBenchWarning, match="left out 3 of"):
        joined = merge(tmp_path / "all", *(tmp_path / name for name in named.split()))
    walls = [row.wall_s for row in read_rows(joined)]
    assert len(walls) == len(set(walls)) == read_manifest(joined).trials == trials


def test_equal_simulations_count_once_also_after_a_resume(tmp_path):
    parts = simulate(tmp_path / "a", algorithms="ring,bully"), simulate(tmp_path / "b", nodes="3,4")
    with pytest.warns(ElectionBenchWarning, match=r"left out 3 of 6 trials .* run with another seed: -s"):
        joined = merge(tmp_path / "ab", *parts)
    rows = read_rows(joined)
    assert len(rows) == len({(row.algorithm, row.n, row.seed) for row in rows}) == 9
    assert sum(kind.count for kind in read_kinds(joined)) == sum(row.messages for row in rows)
    assert finish(resume_run(read_manifest(joined).settings, joined)) == []


@pytest.mark.parametrize("older", WITHOUT_LEADERS, ids=lambda folder: folder.name)
def test_a_simulation_that_did_not_count_its_leaders_is_the_same_trial(tmp_path, older, monkeypatch):
    # One of these runs has spurious elections, for which a correction would set it apart
    monkeypatch.setattr("bench.runs.repeated_trials.CORRECTIONS", [])
    older = copy_as_unedited(older, tmp_path / older.name)
    newer = repeat_run(older, tmp_path / "newer")
    assert all(row.leaders is None for row in read_rows(older))
    assert all(row.leaders is not None for row in read_rows(newer))
    # Under loss, the first election of a few trials now ends sooner
    pairs = list(zip(read_rows(older), read_rows(newer), strict=True))
    corrected = sum(old.agree_s != new.agree_s for old, new in pairs)
    assert corrected <= 2
    with pytest.warns(ElectionBenchWarning, match=f"left out {len(pairs) - corrected} of {len(pairs)} trials"):
        assert len(join_runs([older, newer]).rows) == len(pairs) + corrected
