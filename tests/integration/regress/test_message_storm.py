"""The limit on messages stops a storm in the smallest case, and no trial of the committed baseline."""

import re

import pytest

from bench.regress.baseline import read_baseline
from bench.regress.sampled.samples import UNFINISHED, simulate_trials
from bench.regress.sampled.stored_samples import MAX_STOP_MARGIN, STOP_FACTOR, add_message_limits
from bench.regress.stored_cases import read_cases
from bench.regress.worst_cases import WorstCaseJob, check_worst_cases
from bench.trial.scenario import find_algorithm
from tests import ROOT
from tests.helpers.gate import BASELINE, SmallGate

FORWARD = "            self.send(NEXT, msg)\n        elif"
# The winner's token doubles at each hop
STORM = (FORWARD, "            self.send(NEXT, msg); self.send(NEXT, msg)\n        elif")

CASES = ["under none n=32", "under none n=3", "under leader-crash n=32"]


def test_the_smallest_case_runs_first(tmp_path, monkeypatch, capsys):
    regress = SmallGate(tmp_path, monkeypatch, capsys, ["under none n=11", "under none n=3"])
    regress(update=True)
    code, said = regress(*STORM, exit_first=True)
    assert (code, "WORSE mine.py:LCR under none n=3" in said) == (1, True)


@pytest.mark.nightly
def test_a_storm_is_stopped_at_a_multiple_of_the_baseline(tmp_path, monkeypatch, capsys):
    regress = SmallGate(tmp_path, monkeypatch, capsys, CASES, worst_sizes=(3, 32))
    regress(update=True)
    code, said = regress(*STORM)
    assert code == 1
    stops = [int(it.replace(",", "")) for it in re.findall(r"stopped at ([\d,]+)", said)]
    assert len(stops) == 3
    assert max(stops) <= STOP_FACTOR * 560 + MAX_STOP_MARGIN + 1
    assert "gone" not in said

    # All that the gate has simulated at that size, where one election alone would take 2³¹ messages
    node_class = find_algorithm("mine.py:LCR")
    handled = []
    on_start = node_class.on_start
    monkeypatch.setattr(node_class, "on_start", lambda node: handled.append(1) or on_start(node))
    stored = read_cases("mine.py:LCR", "mine.py:LCR", read_baseline(BASELINE).entries).worst
    results = list(check_worst_cases(WorstCaseJob("mine.py:LCR", stored, search=False)))
    assert [result.is_stopped for result in results] == [False, True, False, True]
    assert 0 < len(handled) < 3 * max(stops)


@pytest.mark.nightly
@pytest.mark.parametrize("name", ["bully", "raft", "itai_rodeh", "zookeeper_fle"])
def test_no_trial_of_the_baseline_reaches_its_limit(name):
    samples = read_cases(name, name, read_baseline(ROOT / "results/baseline.json").entries).samples
    for case, sample in add_message_limits(samples).items():
        trials = simulate_trials((case, range(sample.trials)))
        assert not case.max_messages or not any(UNFINISHED in counts for counts in trials), case.name
