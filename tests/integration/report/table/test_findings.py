"""What the three sentences say of each kind of fault, and of the reference run."""

import pytest

from bench.report.data.load import load_results
from bench.report.table.findings import list_findings
from bench.trial.labels import MAJORITY
from tests import ROOT
from tests.core.report.table.test_findings import CRASH, ISOLATED, SPLIT, TEXTBOOK, say
from tests.helpers.written_runs import FAILED, SIMULATED, served, trials

LOSSY = CRASH | {"fault": "leader-crash+loss:0.1"}
LEADERLESS = FAILED | {"serves_at_end": False, "failover_s": None}


def test_a_run_without_faults_says_what_it_did_not_test(tmp_path):
    assert say(tmp_path, trials("bully", 5)) == {
        "Uniqueness": "Bully had at most one leader in all 5 trials, but was not tested in a partition.",
        "Fault tolerance": "Not tested: no node failed. Add -f leader-crash.",
        "Termination": "Bully ended all 5 trials with one leader.",
    }


def test_declaring_a_quorum_does_not_clear_an_algorithm(tmp_path):
    said = say(tmp_path, trials("declared", 5, **SPLIT), needs={"declared": [MAJORITY]})
    assert "declared had two leaders in all 5 trials, for up to 500 ms" in said["Uniqueness"]
    assert "at most one" not in said["Uniqueness"]


def test_a_fault_that_was_too_short_tests_nothing(tmp_path):
    said = say(tmp_path, trials("bully", 5, **ISOLATED | {"failover_s": None}))
    assert said["Uniqueness"].endswith("“leader isolated for 1 s” ended too soon to test Bully.")


def test_another_partition_does_not_stand_in_for_one_that_was_too_short(tmp_path):
    kept = {"fault": "partition:majority,for=1s", **served(0.0)}
    too_short = trials("raft", **ISOLATED | {"failover_s": None})
    said = say(tmp_path, trials(TEXTBOOK, **SPLIT), too_short, trials("raft", **kept))["Uniqueness"]
    assert ("all but" in said, said.endswith("too soon to test Raft.")) == (False, True)


def test_a_leader_that_keeps_its_quorum_is_not_called_stale(tmp_path):
    kept = {"fault": "partition:majority,for=1s", "overlap_s": 0.5, "leader_changes": 0, **served(0.0)}
    said = say(tmp_path, trials("declared", 5, **kept), needs={"declared": [MAJORITY]})
    assert said["Uniqueness"].endswith("had two leaders in all 5 trials, for up to 500 ms.")


@pytest.mark.parametrize(
    ("others", "begin"),
    [([CRASH], "Among 8 nodes, Ring replaced a crashed leader in 1 trial"), ([], "Among 8 nodes under message loss, ")],
)
def test_a_crash_under_loss_is_not_pooled_with_one_without(tmp_path, others, begin):
    said = say(tmp_path, trials("ring", **LOSSY | LEADERLESS), *(trials("ring", **it) for it in others))
    assert said["Fault tolerance"].startswith(begin)


def test_those_that_did_not_replace_a_leader_are_counted_apart(tmp_path):
    failing = [*trials("ring", **CRASH), *trials("ring", 2, **CRASH | LEADERLESS)]
    said = say(tmp_path, trials("bully", 3, **CRASH), trials("raft", 3, **CRASH | served(0.4)), failing)
    assert said["Fault tolerance"] == (
        "Among 8 nodes, Bully and Raft replaced a crashed leader in all 6 trials, "
        "with a median downtime of 200 to 400 ms. Ring replaced a crashed leader in 1 of 3 trials."
    )
    assert said["Termination"].startswith("After a crash, Ring ended without a leader in 2 of 3 trials.")


def test_without_a_majority_the_sentences_say_so(tmp_path):
    crash = CRASH | {"n": 2, "fault_log": "leader-crash: crash 1 (leader) after 0s"}
    said = say(tmp_path, trials("ring", **crash), trials("raft", **crash | LEADERLESS))
    assert said["Fault tolerance"].startswith("Among 2 nodes with no majority alive, Ring replaced")
    assert "With no majority alive, Raft replaced a crashed leader in 0 of 1" in said["Fault tolerance"]
    assert said["Termination"].startswith("With no majority alive, Raft ended without a leader")


def test_counts_under_loss_are_given_for_each_algorithm_and_called_simulated(tmp_path):
    verdicts = {"ring": ["split"] + ["elected"] * 3, "lamport": ["split"] * 3 + ["elected"]}
    lossy = [trials(name, **LOSSY | SIMULATED, verdict=own, within_model=False) for name, own in verdicts.items()]
    said = say(tmp_path, trials(TEXTBOOK, **CRASH), *lossy)
    assert said["Termination"] == (
        "Under message loss, Ring and Lamport left some node uninformed in 1 to 3 of 4 simulated trials each. "
        "Bully ended 1 trial with one leader, but was not tested under message loss."
    )


def test_an_older_run_has_the_failover_time(tmp_path):
    said = say(tmp_path, trials("bully", 2, fault="leader-crash", failover_s=0.1))
    assert said["Fault tolerance"].endswith("with a median failover time of 100 ms.")


def test_the_story_of_the_reference_run():
    said = dict(list_findings(load_results(ROOT / "results" / "reference").textbook))
    assert said["Uniqueness"].startswith("In a partition, all but Raft had two leaders in all ")
    assert said["Fault tolerance"].startswith("Among 5 nodes, all six algorithms replaced a crashed leader in all ")
    assert said["Termination"].startswith("Under message loss, ")
