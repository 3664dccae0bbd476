"""A first election ends when all nodes first agree, whatever elections follow it."""

import pytest

from bench.engines.simulate.message_delays import count_message_delays
from bench.trial.critical_path.find_path import find_critical_path
from bench.trial.critical_path.parts import PartKind
from tests.helpers.critical_paths import get_explained_seconds, play, play_all
from tests.helpers.histories import History

ALL = range(3)
TENURE = "tests.helpers.tenure:Tenure"


def elect_twice(algorithm="bully", fault="none:for=100ms", voters=ALL, **more):
    """Node 0 wins at 10 ms, and its voters know by 14 ms. Node 2 wins at 60 ms, and all know by 67 ms."""
    history = History(algorithm, fault=fault, **more)
    history.monitor.wake(0)
    history.elect(10, 0, [0])
    history.follow(14, None if algorithm == "sublinear" else 0, voters)
    history.elect(60, 2, [2])
    history.follow(67, None if algorithm == "sublinear" else 2, history.scenario.live[:-1])
    return history


def get_phases(history):
    row = history.row()
    return row.elect_s, row.agree_s


@pytest.mark.parametrize(
    "history",
    [
        elect_twice(voters=[1, 2]),
        elect_twice(fault="loss:0.1", voters=[1, 2]),
        elect_twice("sublinear", voters=[1, 2]),
        elect_twice(voters=[2], dead=(1,)),
    ],
    ids=["idle", "lossy", "implicit", "dead node"],
)
def test_a_later_election_is_downtime_and_no_latency(history):
    row = history.row()
    assert (row.elect_s, row.agree_s) == (0.010, 0.004)
    assert (row.leader, row.spurious_elections, row.quiet_s) == (3, 1, 0.033)


def test_the_same_leader_in_a_new_term_has_won_a_later_election():
    history = History("bully")
    history.monitor.wake(0)
    history.elect(10, 2, ALL)
    history.elect(60, 2, ALL)
    assert get_phases(history) == (0.010, 0)


def test_a_provisional_leader_that_only_a_majority_follows_ends_nothing():
    assert get_phases(elect_twice(voters=[1])) == (0.060, 0.007)


def test_an_agreement_that_does_not_outlast_its_instant_ends_nothing():
    history = History("bully")
    history.monitor.wake(0)
    history.elect(10, 0, ALL)
    history.elect(10, 2, [2])
    history.follow(14, 2, [0, 1])
    assert get_phases(history) == (0.010, 0.004)


def test_a_dead_leader_that_all_trust_ends_nothing():
    history = History("omega", n=4, dead=(0,))
    history.monitor.wake(0)
    history.elect(0, 0, [1, 2, 3])
    history.elect(20, 2, [2])
    history.elect(30, 1, [1, 2, 3])
    assert get_phases(history) == (0.030, 0)


def test_a_follower_that_leaves_the_winner_and_returns_adds_no_latency():
    history = History("bully")
    history.monitor.wake(0)
    history.elect(10, 2, ALL)
    history.follow(20, 1, [1])
    history.follow(30, 2, [1])
    assert get_phases(history) == (0.010, 0)


def test_under_a_fault_the_last_election_counts():
    assert get_phases(elect_twice(fault="false-suspicion", voters=[1, 2])) == (0.060, 0.007)


@pytest.mark.parametrize(("engine", "clock"), [("simulate", None), ("processes", "virtual")])
def test_row_and_critical_path_end_at_the_first_agreement(engine, clock):
    row, log = play(TENURE, nodes=3, faults="none:for=3s", engine=engine, clock=clock)
    assert row.spurious_elections == 2
    assert row.messages == 3 * 2
    assert row.downtime_s > 2 * 0.1, "each of them took the pause between two terms"
    assert row.elect_s + row.agree_s < 1, "the first term lasts 1 s"
    path = find_critical_path(log)
    assert path.seconds == pytest.approx(row.detect_s + row.elect_s + row.agree_s, abs=1e-8)
    assert [part.name for part in path.parts if part.kind is PartKind.LINK] == ["Chosen"]


@pytest.mark.parametrize(("engine", "clock"), [("simulate", None), ("processes", "virtual")])
def test_watching_a_lossy_cluster_does_not_change_its_latency(engine, clock):
    options = {"engine": engine, "clock": clock, "trials": 3, "param": "raft.pre_vote=on"}
    brief = [row for row, _ in play_all("raft", faults="loss:0.3", **options)]
    watched = play_all("raft", faults="none:for=5s+loss:0.3", **options)
    for first, (row, log) in zip(brief, watched, strict=True):
        # The watch lasts 5 s, and the CPU time of real nodes varies by far less than a second
        assert row.elect_s + row.agree_s == pytest.approx(first.elect_s + first.agree_s, abs=1)
        assert find_critical_path(log).seconds == pytest.approx(
            get_explained_seconds(row, find_critical_path(log)), abs=1e-8
        )


def test_the_hops_end_at_the_first_agreement():
    row, log = play("tests.helpers.tenure:FalseStart", nodes=3)
    assert (row.term, row.spurious_elections) == (2, 1)
    assert count_message_delays(log.scenario, row) == 1, "the second term is known after 3"
