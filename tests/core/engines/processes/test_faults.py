"""The fault catalogue on real processes: faults strike, this is verified, and the algorithms keep their promises."""

from collections import Counter

import msgspec
import pytest

from algorithms.model import Position
from bench.engines.processes.collect.build_execution import make_execution
from bench.engines.processes.collect.message_accounting import records_of
from bench.engines.processes.ipc import log_records as records
from bench.engines.processes.ipc import shared_memory as shm
from bench.engines.processes.launcher_client import LauncherClient
from bench.engines.simulate.run_trial import Simulate
from bench.trial.execution_record import kinds_of
from bench.trial.failure_detector import Heartbeat, HeartbeatDetector, Suspicion, parse_detector
from bench.trial.faults.catalogue import PARTITIONS
from bench.trial.faults.parser import parse_joined
from bench.trial.measure_row import make_row
from bench.trial.network.latency import seconds
from bench.trial.scenario import find_algorithm
from tests.helpers.cuts import cut_links
from tests.helpers.nightly import parametrize
from tests.helpers.process_trials import scene, trial


@pytest.mark.parametrize(
    "text",
    [
        *(
            "bolt",
            "leader-crash:2",
            "crash",
            "crash:rank=1,random=1",
            "cascade",
            "cascade:0",
            "pause:for=soon",
        ),
        *("partition:thirds,for=1s", "loss:1.5", "loss", "delay:exp:fast", "rolling:every=1", "none+loss:0.1", "churn"),
    ],
)
def test_what_is_no_plan_is_refused(text: str) -> None:
    with pytest.raises(ValueError, match=text.partition(":")[0].partition("+")[0]):
        parse_joined(text)


@pytest.mark.parametrize("n", [2, 3, 4, 5, 8])
@pytest.mark.parametrize("kind", PARTITIONS)
def test_a_partition_cuts_what_it_says(kind: str, n: int) -> None:
    live, leader = list(range(n)), 1
    cut = cut_links(kind, live, leader)
    reach = {p: {q for q in live if q != p and (p, q) not in cut} for p in live}
    if kind == "one-way":
        assert cut == {(leader, q) for q in live if q != leader}
        return
    assert cut == {(q, p) for p, q in cut}
    side = {leader}
    while more := {q for p in side for q in reach[p]} - side:
        side |= more
    if kind == "leader-alone":
        assert side == {leader}
    elif kind == "majority":
        assert len(side) == n // 2 + 1
    elif kind == "minority":
        assert len(side) == max(1, n - n // 2 - 1)
    elif kind == "bridge" and n > 2:
        assert side == set(live)
        assert cut or n == 3
    else:
        assert len(side) in (n // 2, n - n // 2)


# -- the heartbeat detector ------------------------------------------------------------------------------------------


def play(n: int, periods: int, silent: set[Position], leader: Position = 0) -> tuple[list[HeartbeatDetector], int]:
    """Detectors that tick together once a period; their messages arrive at once. Also returns the number of messages."""
    detectors = [HeartbeatDetector(p, n, set(), 10, 45, 0) for p in range(n)]
    sent = 0
    for now in range(0, 10 * periods, 10):
        for p in range(n):
            post = (
                [] if p in silent else [(p, *send) for send in detectors[p].tick(now, leader, 7 * (p == leader)).sends]
            )
            while post:
                source, target, msg = post.pop(0)
                sent += 1
                if target not in silent:
                    post += [(target, *send) for send in detectors[target].hear(source, msg, now).sends]
    return detectors, sent


@pytest.mark.parametrize("n", [2, 3, 5, 16])
def test_a_healthy_cluster_sends_2n_minus_1_a_period_and_suspects_nobody(n: int) -> None:
    detectors, sent = play(n, 50, set())
    assert sent == 50 * (2 * n - 1)
    assert all(not detector.suspected for detector in detectors)


@pytest.mark.parametrize("silent", [{2}, {0}, {1, 2}, {3, 4}])
def test_who_falls_silent_is_suspected_by_all_the_others_and_nobody_else_is(silent: set[Position]) -> None:
    detectors, _ = play(6, 60, silent)
    assert all(detectors[p].suspected == silent for p in range(6) if p not in silent)


def test_who_answers_is_trusted_again() -> None:
    detector = HeartbeatDetector(0, 3, set(), 10, 45, 0)
    assert detector.hear(1, Suspicion(2), 0) == ([(2, Suspicion(2))], [2], [])
    assert detector.hear(2, Heartbeat(0), 5) == ([(2, Heartbeat(0))], [], [2])
    assert detector.hear(1, Suspicion(0), 6).sends == [(1, Heartbeat(0))]


def test_detectors_are_read_from_text() -> None:
    assert parse_detector("perfect", 0.05) is None
    assert str(parse_detector("heartbeat", 0.05)) == "heartbeat:period=50ms,timeout=250ms"
    assert str(parse_detector("heartbeat:period=10ms,timeout=auto", 0.05)) == "heartbeat:period=10ms,timeout=90ms"
    for text in ("heart", "heartbeat:beat=1s", "heartbeat:period=1s,timeout=1s", "perfect:x"):
        with pytest.raises(ValueError, match=r"detector|heartbeat|timeout"):
            parse_detector(text, 0.05)


# -- on real processes -----------------------------------------------------------------------------------------------


@pytest.mark.parametrize("fault", ["loss:0.2", "duplicate:0.2", "reorder:0.3", "delay:2ms", "slow:node=1,factor=10"])
def test_link_faults_are_counted_and_nothing_is_unaccounted_for(engine: LauncherClient, fault: str) -> None:
    rows = [trial(engine, scene("lamport", fault, seed=seed)) for seed in range(5)]
    assert all(row.faults_fired == row.faults_planned == 1 for row in rows)
    assert (sum(row.dropped for row in rows) > 0) == fault.startswith("loss")
    assert (sum(row.duplicated for row in rows) > 0) == fault.startswith("duplicate")
    if fault.startswith(("delay", "slow")):
        assert all(row.max_hop_s >= 0.001 and row.within_model for row in rows)
    elif fault.startswith("reorder"):  # reliable channels may do that
        assert all(row.within_model for row in rows)
    else:
        assert not any(row.within_model for row in rows)


def test_a_reordered_message_keeps_the_delay_of_its_link(engine: LauncherClient) -> None:
    row = trial(engine, scene("chang_roberts", "delay:30ms+reorder:1", delta=0.001))
    assert row.elect_s >= row.n * 0.03


def test_an_old_leader_that_comes_back_follows_or_in_bully_takes_over(engine: LauncherClient) -> None:
    row = trial(engine, scene("chang_roberts", "crash-recover:after=30ms"))
    assert row.leader == 4
    assert row.announcements == 5  # one election of four, and one message to the node that came back
    assert trial(engine, scene("bully", "crash-recover:after=300ms")).leader == 5


def test_a_crash_is_detected_when_the_heartbeats_time_out(engine: LauncherClient) -> None:
    timeout = 0.4
    row = trial(engine, scene("ring", "leader-crash", detector=f"heartbeat:period=20ms,timeout={timeout}s"))
    assert (row.verdict, row.leader, row.false_suspicions) == ("elected", 4, 0)
    assert row.detect_s is not None
    assert timeout / 2 < row.detect_s <= row.leaderless_s
    assert row.detector_messages > 0


@parametrize(("n", "period"), [(8, "20ms")], nightly=[(256, "2s")])
def test_heartbeat_traffic_is_2n_minus_1_a_period(engine: LauncherClient, n: int, period: str) -> None:
    """According to the nodes' logs, in each period the leader sends n heartbeats and each other node one."""
    fault, detector = f"none:for={8 * seconds(period):g}s", f"heartbeat:period={period}"
    trial = msgspec.structs.replace(scene("chang_roberts", fault, n, detector), horizon=120)
    observation = engine.observe(trial)
    row, _ = make_row(make_execution(observation, trial), trial, "", 0, 0, engine.name)
    assert (row.verdict, row.false_suspicions, row.unaccounted) == ("elected", 0, 0)
    leader, kind = trial.ids.index(n), kinds_of(find_algorithm(trial.algorithm)).index(Heartbeat)
    for position, state in enumerate(observation.nodes):
        known = max(record.time for record in records_of(state) if record.what == records.ELECT)
        sent = Counter(
            record.time
            for record in records_of(state)
            if record.what == records.SEND and record.kind == kind and record.time > known
        )
        # of 8 periods: the first are before the election, and on a busy machine some take longer
        assert len(sent) >= 2
        assert set(sent.values()) == {n if position == leader else 1}


# -- planted faults of the harness -----------------------------------------------------------------------------------


def test_a_fault_that_misses_makes_the_trial_invalid(engine: LauncherClient) -> None:
    row = trial(engine, scene("chang_roberts", "pause:3,for=5ms", detector="heartbeat", dead=(3,)))
    assert (row.faults_planned, row.faults_fired) == (1, 0)
    row = trial(engine, scene("chang_roberts", "crash-at:Election,nth=99"))
    assert (row.faults_planned, row.faults_fired) == (1, 0)


def test_a_partition_that_does_not_reach_the_nodes_is_noticed(engine: LauncherClient) -> None:
    scenario = scene("ring", "partition:halves,for=20ms", detector="heartbeat", delta=0.02)
    observation = engine.observe(scenario)
    assert sum(it.planned for it in make_execution(observation, scenario).fired) == 1
    for state in observation.nodes:  # as if no node had carried out the order
        state.log = memoryview(
            b"".join(records.RECORD.pack(*it) for it in records_of(state) if it.what != records.PARTITIONED)
        )
    assert sum(it.planned for it in make_execution(observation, scenario).fired) == 0


def test_a_killed_node_that_goes_on_is_noticed(engine: LauncherClient) -> None:
    scenario = scene("ring", "leader-crash")
    observation = engine.observe(scenario)
    assert len(make_execution(observation, scenario).fired) == 1
    victim = observation.nodes[observation.fired[0].position]
    later = records.last_record(victim.log)._replace(time=observation.fired[0].confirmed + 10_000)
    victim.log = memoryview(bytes(victim.log) + records.RECORD.pack(*later))
    assert make_execution(observation, scenario).fired == []


def test_phases_are_measured_from_the_last_crash_in_whatever_order_crashes_are_noticed(engine: LauncherClient) -> None:
    scenario = scene("bully", "crash:random=2,within=5ms")
    observation = engine.observe(scenario)
    observation.fired.reverse()  # a node that kills itself is noticed later, perhaps after another has been killed
    first, last = sorted(fired.time for fired in observation.fired)
    assert first < last == make_execution(observation, scenario).monitor.last_crash


def test_a_counter_that_skips_is_noticed(engine: LauncherClient) -> None:
    for fault, detector in (("none", "perfect"), ("leader-crash", "perfect")):
        scenario = scene("lamport", fault, detector=detector)
        observation = engine.observe(scenario)
        assert make_row(make_execution(observation, scenario), scenario, "", 0, 0, "processes")[0].unaccounted == 0
        words = list(observation.nodes[0].after)
        words[shm.SENT_BY_KIND] += 1
        observation.nodes[0].after = tuple(words)
        row, _ = make_row(make_execution(observation, scenario), scenario, "", 0, 0, "processes")
        assert row.unaccounted == 1
        assert row.is_broken


@pytest.mark.parametrize(
    ("algorithm", "fault", "leaders"), [("ring", "leader-crash", 1), ("tests.helpers.nodes:TwoLeaders", "none", 2)]
)
def test_both_engines_count_the_leaders_at_the_end(
    engine: LauncherClient, algorithm: str, fault: str, leaders: int
) -> None:
    scenario = scene(algorithm, fault, n=2)
    rows = [make_row(it.run(scenario), scenario, "", 0, 0, it.name)[0] for it in (engine, Simulate())]
    assert [row.leaders for row in rows] == [leaders, leaders]
