"""Schema 6 corrected the rules of a trial. The runs and the baseline in `old_rules` were stored before that."""

import shutil

import pytest

from bench import api
from bench.report.compare.compare import compare_runs
from bench.report.compare.comparison import Difference
from bench.report.data.load import load_results
from bench.runs.plan.trial_numbering import Schedule
from bench.runs.storage.reader import read_rows
from tests import ROOT
from tests.helpers.commands import bench
from tests.helpers.in_process import succeed

STORED = ROOT / "tests" / "stored_runs" / "old_rules"
LINKS = {"profile": "pipes", "latency": "20ms", "delta": "50ms", "trials": 2}
SIMULATED = LINKS | {
    "algorithms": "randomized,raft,flood_max",
    "nodes": 4,
    "faults": "none,leader-crash,leader-crash+loss:0.1",
    "engine": "simulate",
    "detector": "heartbeat",
}


@pytest.fixture(scope="module")
def today(tmp_path_factory):
    """The stored simulation, run by today's rules."""
    return api.run(**SIMULATED, out=tmp_path_factory.mktemp("rules") / "today").folder


def test_a_resumed_run_keeps_its_rules(today, tmp_path):
    run = shutil.copytree(STORED / "simulated", tmp_path / "run")
    header, first, *_ = (run / "trials.csv").read_bytes().splitlines(keepends=True)
    (run / "trials.csv").write_bytes(header + first)
    bench("run", "--resume", "--mixed", "--no-report", "-o", str(run))

    def measure(folder):
        return [(it.messages, it.detector_messages, it.detect_s, it.elect_s, it.failover_s) for it in read_rows(folder)]

    assert measure(run) == measure(STORED / "simulated")
    assert measure(run) != measure(today)


def test_each_stored_trial_replays():
    for row in read_rows(STORED / "simulated"):
        assert "(stored:" not in succeed("replay", str(STORED / "simulated"), str(row.trial)).stdout


def test_a_delay_that_was_stored_as_a_fault_stays_in_the_fault_of_its_trials():
    run = load_results(STORED / "delayed")
    assert (run.link_delay, run.faults) == ("20ms", ["delay:20ms", "leader-crash+delay:20ms"])
    scenario = Schedule(run.metadata.settings, {"processes": 0.05})[0].scenario
    assert (scenario.fault, scenario.latency) == ("delay:20ms", "")


def test_compare_does_not_blame_an_algorithm_for_a_change_of_the_suite(today):
    verdicts = {it.verdict for it in compare_runs(STORED / "simulated", today).changes}
    assert Difference.CHANGED in verdicts
    assert verdicts.isdisjoint({Difference.WORSE, Difference.BETTER})
    assert "the suite itself has changed" in succeed("compare", str(STORED / "simulated"), str(today)).stdout


def test_compare_pairs_a_delay_that_was_a_fault_with_the_condition(tmp_path):
    today = api.run(**LINKS, algorithms="ring", nodes=3, faults="none,leader-crash", out=tmp_path / "today").folder
    assert "4 compared, none differs" in succeed("compare", str(STORED / "delayed"), str(today)).stdout


@pytest.mark.parametrize(("copies", "code", "verdict"), [(1, 0, "PASS"), (2, 1, "FAIL")])
def test_an_old_baseline_passes_unchanged_code_and_fails_a_doubled_send(tmp_path, copies, code, verdict):
    send = "            self.send(NEXT, Leader(self.id))\n"
    source = (ROOT / "bench/docs/programs/lcr.py").read_text()
    (tmp_path / "lcr.py").write_text(source.replace(send, copies * send))
    shutil.copy(STORED / "baseline.json", tmp_path)
    said = bench("regress", "-a", "lcr.py", "--baseline", "baseline.json", cwd=tmp_path, code=code).stdout
    assert said.splitlines()[-1].startswith(verdict)
