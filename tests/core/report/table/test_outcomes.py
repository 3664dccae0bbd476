"""How the trials of a cell ended, from written runs."""

import pytest

from bench.report.table.outcomes import Outcome
from bench.report.table.sections import list_sections
from bench.trial.labels import MAJORITY
from tests.helpers.written_runs import FAILED, KILLED, run_of, trials

ISOLATED = "partition:leader-alone,for=10s"
MINORITY = "partition:minority,for=10s"
MAJORITY_SIDE = "partition:majority,for=10s"
KEPT = {"failover_s": None, "observed_s": 20.0}


# Unless a case says otherwise, the leader is isolated for 10 s, and has a successor after 2 s
CASES = [
    ("bully", {}, "one leader"),
    ("bully", {"overlap_s": [1.0, 8.0]}, "split brain"),
    ("bully", {"overlap_s": [0.0, 0.0, 1e-5]}, "split brain in 1 of 3"),
    ("bully", {"overlap_s": 1.0, "failover_s": 10.0}, "split brain"),
    ("bully", {"verdict": ["elected", "split"]}, "disagreement in 1 of 2"),
    ("bully", {"verdict": ["elected", "split"], "serves_at_end": [True, False]}, "no leader in 1 of 2"),
    ("bully", {"verdict": "unknown", "serves_at_end": True}, "disagreement"),
    (
        "bully",
        {"verdict": "unknown", "serves_at_end": True, "guard": ["", "9 events"]},
        "disagreement in 1 of 2, aborted in 1 of 2",
    ),
    ("bully", {"verdict": "unknown", "serves_at_end": True, "stop": "horizon", "guard": "9 events"}, "aborted"),
    ("bully", {"verdict": "unknown", "serves_at_end": True, "stop": "error"}, "aborted"),
    ("bully", {"verdict": "unknown", "serves_at_end": False, "stop": "horizon", "guard": "9 events"}, "no leader"),
    ("raft", {"serves_at_end": False}, "no leader"),
    (
        "raft",
        {"overlap_s": [1.0, 0.0], "verdict": ["elected", "no_leader"]},
        "no leader in 1 of 2, stale leader in 1 of 2",
    ),
    (
        "bully",
        {"verdict": ["elected", "split", "split"], "overlap_s": [1.0, 0.0, 0.0]},
        "disagreement in 2 of 3, split brain in 1 of 3",
    ),
    ("bully", {"failover_s": [2.0, 10.0]}, "not tested in 1 of 2"),
    ("bully", KEPT, "not tested"),
    ("bully", KEPT | {"fault": "pause:leader,for=1s+delay:1ms"}, "not tested"),
    ("bully", {"overlap_s": 0.001, "clock_error_s": 0.002}, "not tested"),
    ("bully", KILLED, "not tested"),
    ("bully", FAILED | {"faults_fired": 0}, "failed first election"),
    ("raft", {"overlap_s": 1.0}, "stale leader"),
    ("raft", {"overlap_s": 1.0, "fault": MINORITY}, "stale leader"),
    ("raft", {"overlap_s": 1.0, "fault": "pause:leader,for=10s"}, "stale leader"),
    ("raft", {"overlap_s": 1.0, "violations": [0, 1]}, "stale leader in 1 of 2, split brain in 1 of 2"),
    ("raft", {"overlap_s": 1.0, "livelock": True}, "livelock, stale leader"),
    ("raft", KEPT | {"fault": MAJORITY_SIDE, "timeout_s": 1.0}, "one leader"),
    ("raft", KEPT | {"fault": MAJORITY_SIDE, "timeout_s": 11.0}, "not tested"),
    ("declares a quorum", {"overlap_s": 1.0}, "stale leader"),
]
FIRST_SIZE = 8


@pytest.fixture(scope="module")
def sections(tmp_path_factory):
    """The sections of one run by size. Each case has a size of its own."""
    cells = [
        trials(algorithm, **{"n": n, "fault": ISOLATED, "failover_s": 2.0} | columns)
        for n, (algorithm, columns, _) in enumerate(CASES, FIRST_SIZE)
    ]
    run = run_of(tmp_path_factory.mktemp("outcomes") / "run", *cells, needs={"declares a quorum": [MAJORITY]})
    return {section.n: section for section in list_sections(run.textbook)}


@pytest.mark.parametrize(("n", "text"), [(n, text) for n, (_, _, text) in enumerate(CASES, FIRST_SIZE)])
def test_the_worst_trial_decides(sections, n, text):
    (ending,) = sections[n].endings.values()
    assert ending.text == text


def test_an_ending_counts_valid_trials_and_times_the_affected_ones(tmp_path):
    rows = trials(fault=ISOLATED, failover_s=2.0, overlap_s=[0.0, 0.0, 0.0, 1.0, 3.0])
    others = [*trials(fault=ISOLATED, **FAILED), *trials(fault=ISOLATED, overlap_s=9.0, **KILLED)]
    (section,) = list_sections(run_of(tmp_path / "run", rows, others).textbook)
    assert section.endings["bully"][:6] == (Outcome.SPLIT_BRAIN, 2, 6, 5, 2.0, 3.0)
    numbers = {it.value: list(cases.numbers) for it, cases in section.endings["bully"].symptoms.items()}
    assert numbers == {"split brain": [3, 4], "no leader": [5]}


def test_a_livelock_is_no_leader_although_one_leads_at_the_end(tmp_path):
    run = run_of(tmp_path / "run", trials(livelock=[True, False]))
    assert list(run.trials["outcome"]) == ["no leader", "one leader"]


def test_a_storm_that_a_guard_stopped_is_a_failure_but_no_disagreement(tmp_path):
    storm = trials(verdict="unknown", stop="horizon", guard="9 events", serves_at_end=True)
    (outcome,) = run_of(tmp_path / "run", storm).trials["outcome"]
    assert outcome == "aborted"
    assert Outcome(outcome).is_failure
