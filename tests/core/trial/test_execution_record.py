"""What the monitor makes of the events of a trial, and how leaders are counted."""

import random

import pytest

from algorithms.model import Model
from bench.trial.execution_record import (
    FOREVER,
    LeadershipInterval,
    Monitor,
    PauseInterval,
    StopReason,
    count_leaders,
    measure_leadership,
)
from tests.helpers.histories import make_scenario

IDS = (10, 20, 30)


def make_monitor(**model: str) -> Monitor:
    return Monitor(IDS, Model("complete", "asynchronous", "reliable", "crash", **model))


def leads(position: int, begin: int, end: int = FOREVER, term: int = 1) -> LeadershipInterval:
    return LeadershipInterval(position, (term, ()), begin, end)


def test_a_new_monitor_has_seen_nothing() -> None:
    monitor = make_monitor()
    assert (monitor.churn, monitor.last_crash, monitor.first, monitor.no_leader) == (0, 0, None, (None, 0, 0))


def test_a_view_lasts_until_the_leader_or_the_term_changes() -> None:
    monitor = make_monitor()
    monitor.elect(1, 0, leader=20, term=1, check=())
    monitor.elect(2, 0, leader=20, term=1, check=())
    monitor.elect(3, 0, leader=20, term=2, check=())
    monitor.elect(4, 0, leader=30, term=2, check=())
    monitor.enter(5, 0, epoch=3)
    assert monitor.leaders == {0: (None, 3, 5)}
    monitor.elect(6, 0, leader=20, term=3, check=())
    monitor.die(7, 0)
    assert monitor.past_views == [(0, 20, 1, 3), (0, 20, 3, 4), (0, 30, 4, 5), (0, 20, 6, 7)]
    assert (monitor.leaders, monitor.intervals, monitor.epochs) == ({}, [], {3})


@pytest.mark.parametrize(("election", "followed"), [("explicit", None), ("implicit", 0)])
def test_leader_0_is_another_node_only_in_an_implicit_election(election, followed) -> None:
    monitor = make_monitor(election=election)
    monitor.elect(5, 1, leader=0, term=1, check=())
    assert monitor.leaders == {1: (followed, 1, 5)}


@pytest.mark.parametrize(
    ("event", "intervals"),
    [
        (lambda it: it.elect(5, 0, 10, 1, ()), [leads(0, 1)]),
        (lambda it: it.elect(5, 0, 10, 2, ()), [leads(0, 1, 5), leads(0, 5, term=2)]),
        (lambda it: it.elect(5, 0, 20, 1, ()), [leads(0, 1, 5)]),
        (lambda it: it.enter(5, 0, 2), [leads(0, 1, 5)]),
        (lambda it: it.die(5, 0), [leads(0, 1, 5)]),
        (lambda it: it.die(5, 1), [leads(0, 1)]),
        (lambda it: it.pause(5, 0), [leads(0, 1)]),
    ],
    ids=["repeats itself", "new term", "follows another", "new election", "crash", "another's crash", "pause"],
)
def test_what_ends_a_leadership(event, intervals) -> None:
    monitor = make_monitor()
    monitor.elect(1, 0, leader=10, term=1, check=())
    event(monitor)
    assert (monitor.intervals, monitor.churn) == (intervals, 0)


def test_churn_is_a_new_leader_while_the_last_one_is_up() -> None:
    monitor = make_monitor()
    for time, position in enumerate([0, 1, 2]):
        monitor.elect(time, position, IDS[position], term=time, check=())
    assert monitor.churn == 2
    monitor.die(3, 2)
    monitor.elect(4, 0, leader=10, term=4, check=())
    assert monitor.churn == 2
    monitor.die(5, 0)
    monitor.recover(0)
    monitor.elect(6, 1, leader=20, term=6, check=())
    assert monitor.churn == 3


def test_the_set_up_is_forgotten() -> None:
    monitor = make_monitor()
    monitor.wake(1)
    monitor.enter(1, 0, epoch=1)
    monitor.elect(2, 0, leader=10, term=1, check=())
    monitor.elect(3, 1, leader=20, term=2, check=())
    monitor.begin()
    assert (monitor.first, monitor.epochs, monitor.churn) == (None, set(), 0)


def test_an_election_begins_with_the_first_node_that_wakes_after_the_last_crash() -> None:
    monitor = make_monitor()
    monitor.wake(1)
    monitor.die(2, 0)
    monitor.wake(3)
    monitor.wake(4)
    assert (monitor.last_crash, monitor.first) == (2, 3)


@pytest.mark.parametrize(
    ("algorithm", "event", "first"),
    [
        ("raft", lambda it: it.enter(5, 1, 2), 5),
        ("raft", lambda it: it.elect(5, 1, 30, 2, ()), 5),
        ("raft", lambda it: it.elect(5, 1, 10, 2, ()), None),  # a late message of the dead leader
        ("bully", lambda it: it.enter(5, 1, 2), None),
    ],
)
def test_an_algorithm_with_heartbeats_detects_a_crash_by_changing_its_state(algorithm, event, first) -> None:
    monitor = Monitor(IDS, make_scenario(algorithm).node_class.model)
    monitor.die(1, 0)
    event(monitor)
    assert monitor.first == first


def test_a_pause_lasts_until_that_node_resumes_or_crashes() -> None:
    monitor = make_monitor()
    monitor.pause(1, 0)
    monitor.pause(2, 1)
    monitor.resume(3, 0)
    monitor.pause(4, 0)
    monitor.die(5, 0)
    assert monitor.pauses == [PauseInterval(0, 1, 3), PauseInterval(1, 2), PauseInterval(0, 4, 5)]


@pytest.mark.parametrize(
    ("intervals", "instant", "ever"),
    [
        ([leads(0, 1, 5), leads(1, 4, 9)], 1, 1),
        ([leads(0, 1, 5), leads(1, 5, 9)], 0, 1),
        ([leads(1, 1, 5), leads(0, 5, 9)], 0, 1),
        ([leads(0, 1), leads(1, 2), leads(2, 3)], 2, 2),
        ([leads(0, 1), leads(1, 2, term=2)], 0, 0),
        ([leads(0, 1, 2), leads(0, 3)], 0, 0),
    ],
)
def test_violations_depend_on_the_safety_property(intervals, instant, ever) -> None:
    for safety, violations in {"instant": instant, "ever": ever, "eventual": 0}.items():
        monitor = make_monitor(safety=safety)
        monitor.intervals = intervals
        assert monitor.violations == violations, safety


def test_leaders_are_counted_while_they_can_act() -> None:
    intervals = [leads(0, 0, 40), leads(1, 30, 60), leads(2, 80)]
    pauses = [PauseInterval(0, 15, 20), PauseInterval(2, 50, 85)]
    assert list(count_leaders(intervals, 10, 100, pauses)) == [
        (10, 15, 1),
        (15, 20, 0),
        (20, 30, 1),
        (30, 40, 2),
        (40, 50, 1),
        (50, 60, 1),
        (60, 80, 0),
        (80, 85, 0),
        (85, 100, 1),
    ]
    assert measure_leadership(intervals, 10, 100, pauses) == (5 + 20 + 5, 10)


def test_a_single_operation_divides_the_time_without_a_leader() -> None:
    assert list(count_leaders([leads(0, 4, 4)], 0, 9)) == [(0, 4, 0), (4, 9, 0)]


def test_the_count_agrees_with_a_look_at_every_instant() -> None:
    rng = random.Random(1)

    def draw() -> tuple[int, ...]:
        return rng.randrange(3), *sorted(rng.choices(range(20), k=2))

    for _ in range(50):
        intervals = [leads(*draw()) for _ in range(5)]
        pauses = [PauseInterval(*draw()) for _ in range(3)]
        counts = []
        for time in range(3, 17):
            paused = {it.position for it in pauses if it.begin <= time < it.end}
            counts.append(sum(it.begin <= time < it.end and it.position not in paused for it in intervals))
        parts = count_leaders(intervals, 3, 17, pauses)
        assert [leaders for left, right, leaders in parts for _ in range(left, right)] == counts
        assert measure_leadership(intervals, 3, 17, pauses) == (counts.count(0), sum(count > 1 for count in counts))


def test_messages_quote_a_stop_reason_as_it_is_stored() -> None:
    assert f"{StopReason.HORIZON!r}" == "'horizon'"


@pytest.mark.parametrize(
    ("term", "begin", "pauses", "violated"),
    [
        (1, 5, [], {"instant", "ever", "lease"}),
        (2, 5, [], {"lease"}),
        (1, 9, [], {"ever"}),
        (2, 9, [], set()),
        (1, 5, [(0, 3, 9)], {"ever"}),
        (2, 5, [(0, 3, 9)], set()),
        (2, 5, [(0, 3, 8)], {"lease"}),
        (2, 5, [(0, 6, 9)], {"lease"}),
        (2, 5, [(2, 3, 9)], {"lease"}),
        (2, 5, [(0, 3, 7), (1, 6, 9)], set()),
        (2, 5, [(0, 3, 6), (1, 7, 9)], {"lease"}),
    ],
)
def test_which_two_leaders_violate_which_safety(term, begin, pauses, violated) -> None:
    for safety in ("instant", "ever", "lease", "eventual"):
        monitor = make_monitor(safety=safety)
        monitor.intervals = [leads(0, 1, 9), leads(1, begin, term=term)]
        monitor.pauses = [PauseInterval(*pause) for pause in pauses]
        assert monitor.violations == (safety in violated), safety


def test_a_lease_is_violated_exactly_if_its_holders_overlap() -> None:
    rng = random.Random(1)
    for _ in range(300):
        monitor = make_monitor(safety="lease")
        spans = sorted(sorted(rng.sample(range(12), 2)) for _ in range(4))
        monitor.pauses = [PauseInterval(rng.randrange(3), *span) for span in spans]
        monitor.intervals = [leads(it, *sorted(rng.sample(range(12), 2)), term=it) for it in range(3)]
        _, overlap = measure_leadership(monitor.intervals, 0, 12, monitor.pauses)
        assert bool(monitor.violations) == bool(overlap)
