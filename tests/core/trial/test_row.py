"""How a row judges its trial. `test_columns.py` has a value for each column."""

import pytest

from algorithms.model import Model
from algorithms.quorum import raft
from bench.trial.execution_record import FiredFault, StopReason
from bench.trial.failure_detector import Heartbeat
from bench.trial.fault_log import format_injection
from bench.trial.judge_election import FinalState, compute_outcome, is_within_model, was_disconnected
from bench.trial.measure_row import make_row
from bench.trial.row import CLOCK_SET, KindCount
from tests.helpers.fake_runs import make_trial
from tests.helpers.fake_system_runs import systems
from tests.helpers.histories import MS, History


@pytest.mark.parametrize(
    ("algorithm", "leaders", "outcome"),
    [
        ("bully", [1, 1, 1], FinalState("elected", leader=2, term=0, won=20 * MS, agreed=30 * MS)),
        ("bully", [1, 1, 2], FinalState("split")),
        ("bully", [1, 1, None], FinalState("split")),
        ("bully", [None, None, None], FinalState("no_leader")),
        ("bully", [3, 3, 3], FinalState("no_leader")),
        ("sublinear", [None, 1, None], FinalState("elected", leader=2, term=0, won=20 * MS, agreed=30 * MS)),
        ("sublinear", [0, 1, None], FinalState("split")),
        ("sublinear", [None, None, None], FinalState("no_leader")),
    ],
)
def test_the_outcome_follows_from_the_views_of_the_live_nodes(algorithm, leaders, outcome) -> None:
    history = History(algorithm, 4, dead=(3,))
    for node, leader in enumerate(leaders):
        history.follow(10 * (node + 1), leader, [node])
    assert compute_outcome(history.execution(), history.scenario.ids, algorithm == "sublinear") == outcome
    assert history.row().verdict == outcome.verdict


HORIZON = {"stop": StopReason.HORIZON}
SLOW = {"max_hop": MS + 1}


@pytest.mark.parametrize(
    ("timing", "observed", "is_within"),
    [
        ("asynchronous", {"stop": StopReason.ERROR}, False),
        ("asynchronous", {"stop": StopReason.KILLED}, False),
        ("asynchronous", HORIZON | SLOW, True),
        ("synchronous", {"max_hop": MS}, True),
        ("synchronous", SLOW, False),
        ("synchronous", {"false_suspicions": 1}, False),
        ("partially synchronous", SLOW, True),
        ("partially synchronous", HORIZON, True),
        ("partially synchronous", HORIZON | SLOW, False),
        ("partially synchronous", HORIZON | {"dropped": 1}, False),
    ],
)
def test_the_timing_of_a_model(timing, observed, is_within) -> None:
    history = History()
    model = Model("complete", timing, "lossy", "crash")
    assert is_within_model(model, history.execution(**observed), history.scenario) is is_within


def test_no_slow_link_excuses_two_leaders_of_a_term() -> None:
    history = History("raft")
    history.elect(10, leader=0, voters=[0])
    history.follow(20, leader=1, nodes=[1])
    assert history.row(**HORIZON | SLOW).within_model


@pytest.mark.parametrize(
    ("algorithm", "dead", "is_within", "no_quorum"),
    [("raft", 2, True, False), ("raft", 3, False, True), ("raft", 4, False, True), ("bully", 4, True, False)]
    + [(algorithm, 5, False, False) for algorithm in ("raft", "bully")],
)
def test_how_many_of_five_nodes_may_be_down(algorithm, dead, is_within, no_quorum) -> None:
    history = History(algorithm, 5, dead=tuple(range(dead)))
    history.elect(1, leader=4, voters=history.scenario.live)
    row = history.row()
    assert (row.within_model, row.no_quorum) == (is_within, no_quorum)


@pytest.mark.parametrize(
    ("algorithm", "fault", "what", "observed", "is_within"),
    [
        ("bully", "leader-crash", "recover", {}, True),
        ("sublinear", "leader-crash", "recover", {}, False),  # all its nodes must start at once
        ("sublinear", "leader-crash", "crash", {}, True),
        ("bully", "pause:leader", "pause", {}, False),
        ("bully", "pause:leader", None, {}, True),
        ("invitation", "pause:leader", "pause", {}, True),
        ("bully", "loss:0.1", "rate", {}, True),
        ("bully", "loss:0.1", "rate", {"dropped": 1}, False),
        ("bully", "duplicate:0.1", "rate", {"duplicated": 1}, False),
        ("raft", "loss:0.1", "rate", {"dropped": 1}, True),
    ],
)
def test_only_a_fault_that_had_an_effect_leaves_the_model(algorithm, fault, what, observed, is_within) -> None:
    history = History(algorithm, fault=fault)
    if what:
        history.inject(10, what, 0)
    model = history.scenario.node_class.model
    assert is_within_model(model, history.execution(**observed), history.scenario) is is_within


@pytest.mark.parametrize(("fault", "is_disconnected"), [("crash:random=2", False), ("cascade:2", True)])
def test_a_node_that_crashes_with_its_only_neighbour_was_never_isolated(fault, is_disconnected) -> None:
    history = History("flood_max", 4, fault, topology="line")
    history.inject(10, "crash", 1)
    history.inject(11, "crash", 0)
    assert history.row().disconnected is is_disconnected


@pytest.mark.parametrize(
    ("dropped", "false_suspicions", "is_paused", "is_disconnected"),
    [(1, 1, False, True), (1, 0, False, False), (0, 1, False, True), (0, 1, True, False), (1, 1, True, True)],
)
def test_lost_or_late_heartbeats_may_disconnect_a_rerun(dropped, false_suspicions, is_paused, is_disconnected):
    history = History("flood_max", 4, "loss:0.1", topology="line")
    if is_paused:  # which explains the suspicion, and the end of a line joins no other nodes
        history.inject(10, "pause", 0)
    execution = history.execution(dropped=dropped, false_suspicions=false_suspicions)
    assert was_disconnected(execution, history.scenario) is is_disconnected


@pytest.mark.parametrize(
    ("timers", "waited_ms"),
    [([], 0), ([(5, 0)], 0), ([(14, 0), (17, 1)], 4), ([(17, 1)], 7), ([(5, 0), (17, 1)], 7), ([(10, 0), (17, 1)], 0)],
)
def test_an_election_waited_for_the_winners_timer_or_else_for_any(timers, waited_ms) -> None:
    history = History("bully")
    history.monitor.wake(10 * MS)
    for time, position in timers:
        history.monitor.fire(time * MS, position)
    history.elect(20, leader=0, voters=[0, 1, 2])
    history.monitor.fire(25 * MS, 0)
    assert history.row().waited_s == waited_ms / 1000


@pytest.mark.parametrize(
    ("crashes", "woke", "won", "detect_s", "elect_s"),
    [
        ([], 30, 50, None, 0.02),
        ([], 30, 30, None, 0),
        ([10, 25], 30, 50, 0.005, 0.02),  # from the last crash
        ([10], 30, 5, 0.02, None),  # the leader stayed
        ([10], None, 5, None, None),
    ],
)
def test_only_phases_that_took_place_have_a_duration(crashes, woke, won, detect_s, elect_s) -> None:
    history = History("bully")
    history.elect(won, leader=2, voters=[0, 1, 2])
    for position, time in enumerate(crashes):
        history.inject(time, "crash", position)
    if woke:
        history.monitor.wake(woke * MS)
    row = history.row(began=10 * MS)
    assert (row.detect_s, row.elect_s) == (detect_s, elect_s)


def test_a_fault_of_the_links_is_logged_without_a_node() -> None:
    assert (
        format_injection(FiredFault("loss:0.1", "rate", -1, 3500 * MS), 1000 * MS) == "loss:0.1: rate after 2.500000s"
    )
    assert format_injection(FiredFault("churn", "crash", 0, 0), 0) == "churn: crash 0 after 0.000000s"


def test_an_algorithm_for_any_graph_names_the_one_that_it_ran_on() -> None:
    assert History("flood_max", 4, topology="star").row().topology == "star"


def test_kinds_list_all_messages_of_the_algorithm_and_those_of_the_suite_that_were_sent() -> None:
    history = History("raft")
    execution = history.execution(sent={raft.Vote: 2, raft.Heartbeat: 3, Heartbeat: 4}, bytes={raft.Vote: 16})
    _, kinds = make_row(execution, history.scenario, "run", 7, 0, "paper")
    assert kinds == [
        KindCount(7, "RequestVote", "election", 0, 0),
        KindCount(7, "Vote", "election", 2, 16),
        KindCount(7, "RequestPreVote", "election", 0, 0),
        KindCount(7, "PreVote", "election", 0, 0),
        KindCount(7, "AppendEntries", "announcement", 0, 0),
        KindCount(7, "Heartbeat", "detector", 3, 0),
        KindCount(7, "Appended", "detector", 0, 0),
        KindCount(7, "detector.Heartbeat", "detector", 4, 0),
    ]


MISSED = {"faults_planned": 1, "faults_fired": 0}


@pytest.mark.parametrize(
    ("columns", "invalid_reason", "is_broken"),
    [
        ({}, None, False),
        ({"verdict": "split"}, None, True),
        ({"verdict": "split", "within_model": False}, None, False),
        ({"stop": "error", "within_model": False}, None, True),
        ({"stop": "killed"}, "killed from outside", False),
        ({"violations": 1}, None, True),
        ({"sent": 65}, None, True),
        ({"sent": 65, "in_flight": 1}, None, True),
        ({"sent": 10, "duplicated": 2, "received": 5, "dropped": 4, "lost": 3}, None, False),
        (MISSED, "whose fault found no target", False),
        (MISSED | {"verdict": "no_leader"}, None, True),
        (MISSED | {"violations": 1}, None, True),
    ],
)
def test_whether_a_trial_is_invalid_or_shows_a_bug(columns, invalid_reason, is_broken) -> None:
    row = make_trial(0, **columns)
    assert (row.invalid_reason, row.is_broken) == (invalid_reason, is_broken)


def test_the_balance_of_messages() -> None:
    assert make_trial(0, sent=100, duplicated=20, received=50, dropped=8, lost=4, in_flight=2).unaccounted == 56


@pytest.mark.parametrize(
    ("columns", "invalid_reason", "is_broken"),
    [
        ({}, None, False),
        ({"verdict": "split"}, None, True),
        ({"verdict": "no_leader"}, None, True),
        ({"verdict": "unknown"}, None, False),
        ({"refused_acts": 1}, None, True),
        ({"stop": "error", "error": "no port"}, "no port", True),
        ({"verdict": "split", "error": f"{CLOCK_SET} by 3 s"}, f"{CLOCK_SET} by 3 s", False),
        (MISSED, "whose fault found no target", False),
    ],
)
def test_whether_a_trial_of_a_real_system_is_invalid_or_shows_a_bug(columns, invalid_reason, is_broken) -> None:
    (row,) = systems(("etcd", "leader-crash", 1.0, 0, 0, None), reps=1, **columns)
    assert (row.invalid_reason, row.is_broken) == (invalid_reason, is_broken)
