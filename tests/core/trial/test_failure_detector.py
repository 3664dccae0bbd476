"""The heartbeat detector of one node, event by event, and the option that configures it."""

import pytest

from bench.trial.failure_detector import (
    DirectDetector,
    Heartbeat,
    HeartbeatDetector,
    HeartbeatTiming,
    ProbingDetector,
    Reaction,
    Suspicion,
    parse_detector,
)

ALIVE = Heartbeat(0)


@pytest.mark.parametrize(
    ("text", "period_ms", "timeout_ms"),
    [
        ("heartbeat:period=50ms,timeout=250ms", 50, 250),
        ("heartbeat", 10, 50),  # four periods and a hop
        ("heartbeat:period=auto, timeout=auto", 10, 50),
        ("heartbeat:period=4ms", 4, 28),
        ("heartbeat:timeout=30ms", 10, 30),
        ("heartbeat:timeout=10ms", 2, 10),
    ],
)
def test_missing_times_follow_from_a_delta_of_10_ms(text, period_ms, timeout_ms) -> None:
    timing = parse_detector(text, 0.01)
    assert (timing.period, timing.timeout) == pytest.approx((period_ms / 1000, timeout_ms / 1000))
    assert str(timing) == f"heartbeat:period={period_ms}ms,timeout={timeout_ms}ms"


def test_the_perfect_detector_has_no_timing() -> None:
    assert parse_detector("perfect", 0.01) is None


@pytest.mark.parametrize(
    ("text", "problem"),
    [
        ("gossip", "no detector 'gossip'"),
        ("perfect:period=1ms", "no detector"),
        ("heartbeat:rate=1ms", "does not accept 'rate=1ms'"),
        ("heartbeat:period", "does not accept 'period'"),
        ("heartbeat:direct,probe=all", "both direct and probe"),
        ("heartbeat:direct=yes", "must be on or off"),
        ("heartbeat:probe=some", "must be suspects or all"),
        ("heartbeat:period=1ms,period=2ms", "two values for period"),
        ("heartbeat:timeout=0ms", "timeout must be longer than 0"),
        ("heartbeat:period=5ms,timeout=5ms", "must be longer than the period"),
    ],
)
def test_what_is_refused(text, problem) -> None:
    with pytest.raises(ValueError, match=problem):
        parse_detector(text, 0.01)


def make_detector(*suspected: int, back: bool = False) -> HeartbeatDetector:
    """That of node 1 of 4, with a period of 10 ns and a timeout of 25 ns."""
    return HeartbeatDetector(1, 4, set(suspected), period=10, timeout=25, now=0, back=back)


def test_a_timing_starts_a_detector_in_nanoseconds() -> None:
    detector = HeartbeatTiming(0.5, 2.0).start(1, 4, set(), now=7, back=False)
    assert (detector.period, detector.timeout, detector.due) == (500_000_000, 2_000_000_000, 7)


@pytest.mark.parametrize(
    ("detector", "leader_id", "sends"),
    [
        (make_detector, 0, [(2, ALIVE)]),
        (make_detector, 7, [(0, Heartbeat(7)), (2, Heartbeat(7)), (3, Heartbeat(7)), (2, Heartbeat(7))]),
        (lambda: make_detector(2), 0, [(3, ALIVE), (2, Suspicion(2))]),
        (lambda: make_detector(0, 2, 3), 0, [(2, Suspicion(2))]),
        (lambda: make_detector(back=True), 0, [(0, Suspicion(1)), (2, Suspicion(1)), (3, Suspicion(1)), (2, ALIVE)]),
    ],
    ids=["follower", "leader", "suspected successor", "alone", "restarted"],
)
def test_what_a_node_sends_in_its_first_period(detector, leader_id, sends) -> None:
    assert detector().tick(0, None, leader_id) == Reaction(sends, [], [])


def test_a_restart_is_announced_once() -> None:
    detector = make_detector(back=True)
    detector.tick(0, None, 0)
    assert detector.tick(10, None, 0).sends == [(2, ALIVE)]


@pytest.mark.parametrize(("now", "due"), [(0, 10), (4, 10), (7, 12), (100, 105)])
def test_a_late_tick_keeps_the_rhythm_but_leaves_half_a_period(now, due) -> None:
    detector = make_detector()
    detector.tick(now, None, 0)
    assert detector.due == due


def test_a_predecessor_is_suspected_after_more_than_the_timeout_and_all_others_are_told() -> None:
    detector = make_detector()
    detector.hear(0, ALIVE, now=5)
    assert detector.tick(30, None, 0).suspects == []
    assert detector.due == 31, "the timeout does not wait for the next period"
    assert detector.tick(31, None, 0) == Reaction([(2, Suspicion(0)), (3, Suspicion(0))], [0], [])
    # The timeout of the next predecessor starts when it is first watched
    assert [detector.tick(now, None, 0).suspects for now in (40, 65, 66)] == [[], [], [3]]


@pytest.mark.parametrize(("was_heard", "suspects"), [(True, [3]), (False, [])])
def test_the_leader_is_watched_once_it_was_heard(was_heard, suspects) -> None:
    detector = make_detector()
    if was_heard:
        detector.hear(3, Heartbeat(9), now=0)
    detector.tick(0, 3, 0)
    detector.hear(0, ALIVE, now=20)
    assert detector.tick(30, 3, 0).suspects == suspects


def test_suspects_are_probed_in_turn() -> None:
    detector = make_detector(0, 3)
    probes = [detector.tick(now, None, 0).sends[-1] for now in (0, 10, 20)]
    assert probes == [(3, Suspicion(3)), (0, Suspicion(0)), (3, Suspicion(3))]


@pytest.mark.parametrize(
    ("suspected", "source", "message", "reaction"),
    [
        ((), 0, ALIVE, Reaction([], [], [])),
        ((), 3, Suspicion(1), Reaction([(3, ALIVE)], [], [])),
        ((), 3, Suspicion(2), Reaction([(2, Suspicion(2))], [2], [])),
        ((2,), 3, Suspicion(2), Reaction([], [], [])),
        ((2,), 2, ALIVE, Reaction([(2, ALIVE)], [], [2])),
        ((), 2, Suspicion(2), Reaction([(2, Suspicion(2))], [2], [])),
        ((2,), 2, Suspicion(2), Reaction([(2, ALIVE)], [], [2])),
        ((3, 0), 3, ALIVE, Reaction([(3, ALIVE), (3, Suspicion(0))], [], [3])),
    ],
    ids=[
        "heartbeat",
        "probe",
        "new suspicion",
        "known suspicion",
        "suspect answers",
        "unnoticed crash",
        "noticed crash",
        "predecessor returns behind a dead node",
    ],
)
def test_what_a_node_does_with_a_message(suspected, source, message, reaction) -> None:
    assert make_detector(*suspected).hear(source, message, now=5) == reaction


def run_probing(answering: set[int], round_trip: int = 20) -> tuple[dict[int, int], list[int]]:
    """Run node 5 of 6 for 70 ns; return when it suspected each node, and whom it probed before that."""
    detector = ProbingDetector(round_trip, 5, 6, set(), 10, 45, 0)
    suspected, probed = {}, []
    for now in range(0, 70, 10):
        reaction = detector.tick(now, None, 0)
        suspected |= dict.fromkeys(reaction.suspects, now)
        asked = [target for target, msg in reaction.sends if msg == Suspicion(target) and target not in suspected]
        probed += asked
        for source in answering & {*asked, detector.neighbour(-1)}:
            detector.hear(source, ALIVE, now + 1)
    return suspected, probed


def test_probes_cost_nothing_while_idle_and_one_round_after_a_crash() -> None:
    assert run_probing({0, 1, 2, 3, 4}) == ({}, [])
    assert run_probing({0, 1, 2, 3}) == ({4: 50}, [0, 1, 2, 3])


def test_one_timeout_finds_the_silent_predecessors_back_to_the_first_that_answers() -> None:
    suspected, _ = run_probing({1})
    assert suspected == {4: 50, 3: 50, 2: 50}


def test_a_probe_has_the_time_of_a_round_trip() -> None:
    suspected, _ = run_probing({1}, round_trip=30)
    assert suspected == {4: 50, 3: 60, 2: 60}


def test_a_gap_is_probed_first_and_reported_once_the_predecessor_is_late() -> None:
    detector = ProbingDetector(20, 3, 4, {1, 2}, 10, 45, 0)
    assert detector.hear(1, ALIVE, 0).sends == [(1, ALIVE), (2, Suspicion(2))]
    assert (1, Suspicion(2)) not in detector.tick(10, None, 0).sends
    assert (1, Suspicion(2)) in detector.tick(20, None, 0).sends


@pytest.mark.parametrize("text", ["direct,period=4ms", "period=4ms, direct", "direct=on,period=4ms"])
def test_direct_is_stored_in_one_spelling(text) -> None:
    assert str(parse_detector(f"heartbeat:{text}", 0.01)) == "heartbeat:direct,period=4ms,timeout=28ms"


def test_a_direct_detector_sends_only_heartbeats_whomever_it_suspects() -> None:
    detector = DirectDetector(1, 4, set(), 10, 25, 0)
    detector.tick(0, None, 0)
    detector.hear(2, ALIVE, 20)
    assert detector.tick(26, None, 0) == Reaction([(0, ALIVE), (2, ALIVE), (3, ALIVE)], [0, 3], [])
    assert detector.hear(3, ALIVE, 27) == Reaction([(3, ALIVE)], [], [3])


def test_a_direct_detector_notices_the_shortest_crash() -> None:
    restarted = DirectDetector(0, 2, set(), 10, 25, 0, True)
    peer = DirectDetector(1, 2, set(), 10, 25, 0)
    for now, suspected in ((0, {0}), (10, set())):
        for _, msg in restarted.tick(now, None, 0).sends:
            peer.hear(0, msg, now)
        assert peer.suspected == suspected


def test_an_injected_suspicion_leaves_no_timeout_due() -> None:
    detector = DirectDetector(1, 2, set(), 10, 25, 0)
    detector.tick(0, None, 0)
    detector.suspected.add(0)
    assert not detector.tick(30, None, 0).suspects
    assert detector.due > 30


@pytest.mark.parametrize(("answer", "probes", "suspicions"), [(5, [], []), (25, [20], []), (None, [20, 30], [37])])
def test_a_roll_call_probes_a_node_whose_answer_is_overdue_before_it_suspects_it(answer, probes, suspicions) -> None:
    detector = make_detector(back=True)
    detector.begin_roll_call(0, round_trip=12)
    reactions = {}
    for now in range(40):
        for source in (0, 2, 3) if now == answer else (0, 2):
            detector.hear(source, ALIVE, now)
        if now == detector.due:
            reactions[now] = detector.tick(now, None, 0)
    assert [now for now, it in reactions.items() if (3, Suspicion(3)) in it.sends] == probes
    assert [now for now, it in reactions.items() if it.suspects] == suspicions
