"""Schema 7 corrected some combinations of faults. The run in `corrected_faults` was stored before that."""

import shutil
from contextlib import chdir

import pytest

from bench import api
from bench.report.compare.compare import compare_runs
from bench.report.compare.comparison import Difference
from bench.report.data.load import load_results
from tests import ROOT
from tests.helpers.in_process import succeed
from tests.helpers.stored_runs import copy_as_unedited

STORED = ROOT / "tests" / "stored_runs" / "corrected_faults"
SAME, CUT, PAUSE = FAULTS = ("leader-crash", "leader-crash+partition:majority,for=600ms", "strike:pause,at=300ms")
NOTICE = "the suite's rules have changed"


@pytest.fixture(scope="module")
def today(tmp_path_factory):
    out = tmp_path_factory.mktemp("corrected") / "today"
    return api.run(
        profile="pipes", algorithms="raft", nodes=5, faults=FAULTS, trials=4, engine="simulate", latency="10ms", out=out
    ).folder


def count_by_cell(*folders):
    """Return the number of trials in each cell of each fault."""
    trials = load_results(*folders).trials
    return {fault: own["fault"].value_counts().tolist() for fault, own in trials.groupby("fault_spec")}


def test_compare_blames_no_code(today):
    for runs in ((STORED, today), (today, STORED)):
        verdicts = {it.verdict for it in compare_runs(*runs).changes}
        assert Difference.CHANGED in verdicts
        assert verdicts.isdisjoint({Difference.WORSE, Difference.BETTER})
    assert "the suite itself has changed 2 cells" in succeed("compare", str(STORED), str(today)).stdout


@pytest.mark.parametrize(("trial", "has_changed"), [(1, False), (5, True), (8, True)])
def test_replay_says_why_a_trial_differs(trial, has_changed):
    done = succeed("replay", str(STORED), str(trial))
    assert (NOTICE in done.stderr) == ("(stored:" in done.stdout) == has_changed


@pytest.mark.usefixtures("no_figures")
def test_replay_of_a_run_names_each_corrected_fault(tmp_path):
    with chdir(tmp_path):
        assert succeed("replay", str(STORED)).stderr.count(NOTICE) == 2


@pytest.mark.filterwarnings("ignore::bench.errors.ElectionBenchWarning")  # about the repeated trials
def test_a_merge_keeps_both_rules_apart(today, tmp_path):
    run = copy_as_unedited(STORED, tmp_path / "run")
    assert count_by_cell(run, today) == {SAME: [4], CUT: [4, 4], PAUSE: [4, 4]}


def test_a_resumed_run_keeps_both_rules_apart(tmp_path):
    run = shutil.copytree(STORED, tmp_path / "run")
    header, *lines = (run / "trials.csv").read_bytes().splitlines(keepends=True)
    (run / "trials.csv").write_bytes(b"".join([header, *lines[:6]]))
    assert NOTICE in succeed("run", "--resume", "--mixed", "--no-report", "-o", str(run)).stderr
    assert count_by_cell(run) == {SAME: [4], CUT: [2, 2], PAUSE: [4]}
