"""The runs in `old_network` were stored before only occupied places counted, and before names joined files."""

import shlex
import shutil

import pytest

from bench.report.compare.compare import compare_runs
from bench.report.compare.comparison import Difference
from bench.report.data.load import load_results
from bench.runs.single_trial import rerun_trial
from bench.runs.storage.reader import read_manifest, read_rows
from bench.trial.resolve import forget_loaded
from tests import ROOT
from tests.helpers.in_process import succeed
from tests.helpers.stored_runs import copy_as_unedited

# δ (ms) as it was stored, and as it is today
DELTAS = {
    "unused_place": (201, 16),
    "delay_fault": (202, 17),
    "fitted_delta": (211, 26),
    "by_position": (101, 61),
    "bundled": (123, 129),
    "large_graph": (300, 150),
    "zeros": (101, 101),
    "spelling": (1, 1),
    "numbered": (41, 41),
    "delayed_graph": (6, 6),
}


@pytest.fixture(autouse=True)
def stored(tmp_path, monkeypatch):
    monkeypatch.chdir(shutil.copytree(ROOT / "tests" / "stored_runs" / "old_network", tmp_path / "old"))
    yield tmp_path / "old"
    forget_loaded()


def measure(run):
    return [(it.delta_s, it.messages, it.elect_s, it.leader_distance_s, it.leader_values) for it in read_rows(run)]


def read_command(run, out):
    """Return the command that began a run, with another directory."""
    _, *words = shlex.split(read_manifest(run).command)
    words[words.index("-o") + 1] = str(out)
    return words


def run_today(old):
    profile = ("--profile", "pipes") if read_manifest(old).old_defaults else ()
    succeed(*read_command(old, "today"), *profile)
    return old.with_name("today")


@pytest.mark.parametrize("name", DELTAS)
def test_a_trial_replays_with_its_own_delta_and_places(stored, name):
    named = ("-a", "charged.py") if name == "spelling" else ()
    for row in read_rows(stored / name):
        assert "(stored:" not in succeed("replay", name, str(row.trial), *named).stdout
        again, _ = rerun_trial(stored / name, row.trial, "".join(named[1:]))
        assert (again.delta_s, again.leader_values) == (row.delta_s, row.leader_values)


@pytest.mark.parametrize("name", DELTAS)
def test_the_command_that_began_a_run_resumes_it_under_its_rules(stored, name):
    run = stored / name
    whole = measure(run)
    header, first, _ = (run / "trials.csv").read_bytes().splitlines(keepends=True)
    (run / "trials.csv").write_bytes(header + first)
    said = succeed(*read_command(run, run), "--resume", "--mixed").stderr
    assert measure(run) == whole
    assert ("or this version reads it differently" in said) == (name == "zeros")

    today = measure(run_today(run))
    assert today != whole
    assert (1e3 * whole[0][0], 1e3 * today[0][0]) == pytest.approx(DELTAS[name])


@pytest.mark.parametrize("name", [name for name in DELTAS if name not in ("fitted_delta", "delayed_graph")])
def test_compare_blames_no_algorithm_for_the_new_rules(stored, name):
    today = run_today(stored / name)
    verdicts = {it.verdict for it in compare_runs(stored / name, today).changes}
    assert verdicts.isdisjoint({Difference.WORSE, Difference.BETTER})
    said = succeed("compare", name, "today").stdout
    assert "the suite itself has changed" in said
    assert ("another network under the same name" in said) == (name == "zeros")


def test_a_merge_keeps_the_trials_of_both_rules_apart_and_replays_each(stored, no_figures):
    today = run_today(stored / "by_position")
    assert load_results(stored / "by_position").faults == ["none"]
    older = copy_as_unedited(stored / "by_position", stored / "older")
    assert len(load_results(today, older).faults) == 2
    succeed("report", "today", "older", "-o", "both")
    for row in read_rows(stored / "both"):
        assert rerun_trial(stored / "both", row.trial, "")[0].leader_distance_s == row.leader_distance_s


def test_a_run_that_the_rules_do_not_concern_is_like_a_new_one(stored):
    today = run_today(stored / "all_places")
    assert measure(today) == measure(stored / "all_places")
    said = succeed("compare", "all_places", "today").stdout
    assert "the suite itself" not in said
    assert "another network" not in said
