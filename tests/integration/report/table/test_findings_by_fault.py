"""What the opening sentences say of each kind of fault, and of the reference run."""

import pytest

from bench.report.data.load import load_results
from bench.report.page.page_folds import collect_folded_tables
from bench.report.text.markdown_summary import list_markdown_parts
from bench.trial.labels import MAJORITY
from tests.helpers.nightly import parametrize
from tests.helpers.written_reports import CRASH, ISOLATED, SPLIT, TEXTBOOK, say
from tests.helpers.written_runs import FAILED, SIMULATED, served, trials

LOSSY = CRASH | {"fault": "leader-crash+loss:0.1"}
LEADERLESS = FAILED | {"serves_at_end": False, "failover_s": None}


def read_markdown(folder):
    return "\n".join(list_markdown_parts(load_results(folder / "run")))


def test_a_run_without_faults_says_what_it_did_not_test(tmp_path):
    assert say(tmp_path, trials("bully", 5)) == {
        "Messages": "First election, all nodes start: 64 (Bully) among 8 nodes.",
        "Uniqueness": "No trial had two leaders; a partition was not tested.",
        "Fault tolerance": "Not tested: add -f leader-crash.",
        "Termination": "Every trial ended with one leader.",
    }


def test_declaring_a_quorum_does_not_clear_an_algorithm(tmp_path):
    said = say(tmp_path, trials("declared", 5, **SPLIT), needs={"declared": [MAJORITY]})
    assert said["Uniqueness"] == "Leader isolated for 1 s: declared had a stale leader."


@parametrize("split", [(0.1, 0.2)], nightly=[(0.2,), (0, 0.1, 0.2)])
def test_two_leaders_that_take_clock_drift_are_not_blamed_on_the_partition(tmp_path, split):
    cells = []
    for drift in (0, 0.1, 0.2):
        columns = SPLIT if drift in split else ISOLATED
        cells.append(trials("bully", 2, **columns | {"fault": f"{columns['fault']}+drift:{drift}"}))
    where = f"Leader isolated for 1 s + {min(split):.0%} clock drift"
    assert say(tmp_path, *cells)["Uniqueness"].splitlines()[0] == f"{where}: Bully had split brain."


def test_a_fault_that_was_too_short_tests_nothing(tmp_path):
    said = say(tmp_path, trials("bully", 5, **ISOLATED | {"failover_s": None}))
    assert said["Uniqueness"] == "Leader isolated for 1 s: not tested."


def test_another_partition_does_not_stand_in_for_one_that_was_too_short(tmp_path):
    kept = {"fault": "partition:majority,for=1s", **served(0.0)}
    too_short = trials("raft", **ISOLATED | {"failover_s": None})
    said = say(tmp_path, trials(TEXTBOOK, **SPLIT), too_short, trials("raft", **kept))["Uniqueness"]
    assert ("all but" in said, said.endswith("Leader isolated for 1 s: not tested for Raft.")) == (False, True)


def test_a_leader_that_keeps_its_quorum_is_not_called_stale(tmp_path):
    kept = {"fault": "partition:majority,for=1s", "overlap_s": 0.5, "leader_changes": 0, **served(0.0)}
    said = say(tmp_path, trials("declared", 5, **kept), needs={"declared": [MAJORITY]})
    assert said["Uniqueness"].endswith(": declared had split brain.")


@pytest.mark.parametrize(
    ("others", "sentence"),
    [
        ([CRASH], "Leader crash: 200 ms (Ring) of downtime."),
        ([], "Crash, 10% loss: Ring had no leader."),
    ],
)
def test_a_crash_under_loss_is_not_pooled_with_one_without(tmp_path, others, sentence):
    said = say(tmp_path, trials("ring", **LOSSY | LEADERLESS), *(trials("ring", **it) for it in others))
    assert said["Fault tolerance"] == sentence


def test_those_that_did_not_replace_a_leader_are_named_apart(tmp_path):
    failing = [*trials("ring", **CRASH), *trials("ring", 2, **CRASH | LEADERLESS)]
    said = say(tmp_path, trials("bully", 3, **CRASH), trials("raft", 3, **CRASH | served(0.4)), failing)
    assert said["Fault tolerance"] == (
        "Leader crash: 200 ms (Bully) to 400 ms (Raft) of downtime; Ring sometimes had no leader."
    )
    assert said["Termination"] == "Leader crash: Ring sometimes had no leader (reached the horizon)."
    assert "| no leader in 2 of 3 |" in read_markdown(tmp_path)


def test_a_crash_that_the_horizon_prevented_is_no_failed_replacement(tmp_path):
    stopped = CRASH | LEADERLESS | {"stop": "horizon", "faults_fired": 0, "fault_log": ""}
    said = say(tmp_path, trials("raft", **stopped))
    assert said["Fault tolerance"] == "Leader crash: not tested."


def test_without_a_majority_the_sentences_say_so(tmp_path):
    crash = CRASH | {"n": 2, "fault_log": "leader-crash: crash 1 (leader) after 0s"}
    said = say(tmp_path, trials("ring", **crash), trials("raft", **crash | LEADERLESS, no_quorum=True))
    assert said["Fault tolerance"] == (
        "Leader crash, no majority alive: 200 ms (Ring) of downtime; Raft waits for a majority."
    )
    assert said["Termination"] == "Leader crash, no majority alive: Raft waits for a majority."


def test_counts_under_loss_are_given_for_each_algorithm_and_called_simulated(tmp_path):
    verdicts = {"ring": ["split"] + ["elected"] * 3, "lamport": ["split"] * 3 + ["elected"]}
    lossy = [trials(name, **LOSSY | SIMULATED, verdict=own, within_model=False) for name, own in verdicts.items()]
    said = say(tmp_path, trials(TEXTBOOK, **CRASH), *lossy)
    assert said["Termination"] == (
        "Crash, 10% loss (simulated): Ring and Lamport sometimes had disagreement.\n"
        "Crash, 10% loss (simulated): not tested for Bully."
    )
    folded = collect_folded_tables(load_results(tmp_path / "run"))
    counts = {(label, entry.text) for label, entries in folded.simulation.grid.rows for entry in entries}
    assert {("Ring*", "disagreement in 1 of 4"), ("Lamport*", "disagreement in 3 of 4")} <= counts


def test_an_older_run_has_the_failover_time(tmp_path):
    said = say(tmp_path, trials("bully", 2, fault="leader-crash", failover_s=0.1))
    assert said["Fault tolerance"] == "Leader crash: 100 ms (Bully) of failover."
    assert "| Leader crash, all nodes notice: failover |" in read_markdown(tmp_path)
