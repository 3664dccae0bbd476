"""The column `all_messages`, on written trials and in simulation."""

from collections import Counter

import pytest

from algorithms.complete.bully import Election
from bench.engines.processes.collect.build_execution import make_execution
from bench.engines.processes.ipc.launcher_protocol import Observation
from bench.engines.processes.ipc.log_records import ELECT, SEND, Record
from bench.engines.simulate.recording import record
from bench.engines.simulate.run_trial import Simulate
from bench.trial.availability import replay
from bench.trial.execution_record import FOREVER, EventKind, StopReason, classify, kinds_of, name_kinds
from bench.trial.failure_detector import Heartbeat, Suspicion
from bench.trial.measure_row import make_row
from bench.trial.network.measurements import GivenGraph
from bench.trial.outage_traffic import OutageTraffic
from bench.trial.row import Trial
from bench.trial.scenario import CpuCosts, CpuModel, Scenario
from tests.helpers.histories import MS, History, make_scenario
from tests.helpers.node_states import node_state


def simulate(scenario: Scenario) -> Trial:
    return make_row(Simulate().run(scenario), scenario, "", 0, 0, "simulate")[0]


def measure(history: History, **more) -> int | None:
    """Return the column if there were 1,000 messages, and heartbeats in these numbers by ms."""
    heartbeats = {5: 1, 10: 2, 29: 4, 30: 8, 50: 16, 60: 32, 70: 64}
    traffic = OutageTraffic()
    traffic.heartbeats = Counter({time * MS: count for time, count in heartbeats.items()})
    return history.row(**{"outage_traffic": traffic, "sent": {Election: 1000, Heartbeat: 127}} | more).all_messages


def crash_leader() -> History:
    history = History("bully", 5, "leader-crash")
    history.elect(0, leader=4, voters=range(5))
    history.inject(10, "crash", 4, role="leader")
    return history


def test_heartbeats_count_from_each_fault_until_just_before_a_leader_serves() -> None:
    history = crash_leader()
    history.elect(30, leader=3, voters=range(4))
    assert measure(history) == 1000 + 2 + 4
    history.inject(55, "crash", 3, role="leader")
    history.elect(65, leader=2, voters=range(3))
    assert measure(history) == 1000 + 2 + 4 + 32


def test_there_is_no_count_unless_an_outage_began_and_ended() -> None:
    history = History("bully", 5, "crash:f1")
    history.elect(0, leader=4, voters=range(5))
    history.inject(10, "crash", 0)
    assert measure(history) is None
    history = crash_leader()
    assert measure(history) is None
    history.elect(30, leader=3, voters=range(4))
    assert measure(history, stop=StopReason.HORIZON, guard="30,450 messages") is None


@pytest.mark.parametrize(("log_lost", "expected"), [(0, 1 + 3), (1, None)])
def test_real_processes_count_from_their_logs(log_lost: int, expected: int | None) -> None:
    scenario = make_scenario("bully", 2, detector="heartbeat")

    def send(kind: type, time: int) -> Record:
        return Record(SEND, kind=kinds_of(scenario.node_class).index(kind), time=time * MS, check=time * MS + 900_000)

    def elect(time: int) -> Record:
        return Record(ELECT, value=2, sequence=500, time=time * MS)  # after 0.5 ms of work

    # Counting begins at 10 ms. The handler that completes the quorum at 40 ms also sends a heartbeat
    follower = [send(Heartbeat, 9), send(Election, 10), send(Suspicion, 10), elect(40), send(Heartbeat, 40)]
    leader = [elect(20), send(Heartbeat, 20), send(Heartbeat, 39), send(Heartbeat, 60)]
    nodes = [node_state(*follower, LOG_LOST=(0, log_lost)), node_state(*leader)]
    observation = Observation((0,), 10 * MS, 10 * MS, 0.25, StopReason.SETTLED, "", [], nodes, FOREVER)
    row, _ = make_row(make_execution(observation, scenario), scenario, "", 0, 0, "processes")
    assert row.all_messages == expected


@pytest.mark.parametrize("latency", ["", "1ms"])
def test_a_message_of_an_overlay_counts_for_each_link(latency: str) -> None:
    row = simulate(make_scenario("chang_roberts", 4, topology="line", routed=True, latency=latency, delta=0.01))
    # Three ids go one step. The highest and its announcement go around, and back along the line
    assert row.messages == 3 + 4 + 4
    assert row.all_messages == 3 + 6 + 6


def test_a_message_takes_the_fastest_path_and_of_two_the_one_with_fewer_links() -> None:
    links = ((0, 1), (1, 2), (2, 3), (3, 0), (0, 2))
    graph = GivenGraph(tuple("abcd"), links, delays_ms=(1, 1, 1, 9, 2))
    given = {"topology": "own", "latency": "own", "measurements": {"own": graph}, "routed": True, "delta": 0.01}
    # From d to a, the way over c takes 3 ms, with or without b
    assert simulate(make_scenario("chang_roberts", 4, **given)).all_messages == 3 + 5 + 5


def test_heartbeats_cross_the_links_of_a_path_too() -> None:
    row = simulate(
        make_scenario("flood_max", 3, topology="line", routed=True, latency="1ms", detector="heartbeat:period=1s")
    )
    # Each node sends its first heartbeat to the next one, and the last node to the first
    assert row.all_messages == row.messages + 1 + 1 + 2


FAULTS = [
    "none",
    "leader-crash+loss:0.1",
    "cascade:2",
    "crash-at:any,nth=2",
    "winner-crash",
    "crash-recover:after=30ms",
    "pause:leader,for=4ms",
    "partition:leader-alone,for=40ms",
    "churn:rate=30,for=200ms",
]


@pytest.mark.parametrize("algorithm", ["bully", "raft", "omega"])
@pytest.mark.parametrize("more", [{}, {"latency": "1ms"}, {"cpu": CpuModel(2, CpuCosts(message_s=2e-5))}], ids=str)
def test_the_simulator_counts_the_sends_of_its_event_log(algorithm: str, more: dict) -> None:
    counted = 0
    for seed, fault in enumerate(FAULTS):
        scenario = make_scenario(algorithm, 5, fault, detector="heartbeat", seed=seed, horizon=1, **more)
        row = simulate(scenario)
        if row.all_messages is None:
            assert not row.downtime_s or not row.serves_at_end, fault
            continue
        execution, events = record(scenario)
        names = tuple(name for kind, name in name_kinds(scenario.node_class).items() if classify(kind) == "detector")
        sends = [it for it in events if it.what == EventKind.SEND and it.time >= execution.counted_from]
        handovers = replay(execution, scenario, 0).handovers
        outages = list(zip([0, *handovers[1::2]], handovers[::2], strict=True))
        beats = [it.time for it in sends if it.text.partition("(")[0] in names]
        assert row.all_messages - row.messages == sum(a <= it < b for it in beats for a, b in outages), fault
        counted += row.all_messages > row.messages
    assert counted >= 3


def test_a_long_trial_keeps_few_times() -> None:
    execution = Simulate().run(make_scenario("raft", 5, "none:for=1s"))
    assert len(execution.outage_traffic.heartbeats) < 10 < 1000 < execution.outage_traffic.heartbeats.total()
