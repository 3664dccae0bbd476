"""Every column of `trials.csv` has a value that is worked out from a small, written trial.

Each function under `@written` returns a row, or a part of one, and the values that it must have.
"""

from collections.abc import Callable
from types import SimpleNamespace
from typing import Any
from unittest.mock import patch

import pytest
from msgspec.structs import asdict

from algorithms.complete.bully import Coordinator, Election, Ok
from algorithms.reelection import Newer
from bench.engines.base.interface import Settings
from bench.engines.hosts.clock_offsets import Offset, bound_error
from bench.engines.processes.collect.build_execution import make_execution
from bench.engines.processes.ipc.launcher_protocol import NodeState, Observation
from bench.engines.processes.ipc.log_records import ELECT, SEND, Record, split_note
from bench.engines.processes.node_memory import read_uss_kb
from bench.engines.simulate.message_delays import count_message_delays
from bench.engines.simulate.run_trial import Simulate
from bench.runs.options.settings import choose_settings
from bench.runs.plan.shuffled_rounds import round_of
from bench.runs.plan.trial_numbering import Schedule, add_conditions
from bench.services.harness.options_and_rows import make_system_row, make_system_scenario
from bench.services.harness.trial_worker import Fixture, TrialResult, add_usage
from bench.services.infra.process_groups import ResourceUsage
from bench.services.workload.leader_operations import Operation, measure
from bench.services.workload.server_observer import Ensemble
from bench.trial.execution_record import FOREVER, FiredFault, StopReason, kinds_of
from bench.trial.failure_detector import Heartbeat, Suspicion
from bench.trial.measure_row import make_row
from bench.trial.outage_traffic import OutageTraffic
from bench.trial.row import COLUMNS
from bench.trial.scenario import CpuCosts, CpuModel, Scenario
from tests.helpers.fake_runs import make_trial
from tests.helpers.histories import MS, History, make_scenario
from tests.helpers.node_states import node_state

Columns = dict[str, Any]
Written = Callable[[], tuple[Columns, Columns]]
WRITTEN: list[Written] = []


def written(trial: Written) -> Written:
    WRITTEN.append(trial)
    return trial


# -- algorithms ------------------------------------------------------------------------------------------------------


@written
def a_leader_crashes() -> tuple[Columns, Columns]:
    history = History(
        "bully",
        fault="leader-crash",
        ids=(10, 40, 30, 20),
        dead=(3,),
        seed=5,
        delta=0.01,
        latency="20ms",
        detector="heartbeat:period=50ms,timeout=240ms",
        parameters={"victory": "wait", "coordinator": "lower"},
    )
    monitor = history.monitor
    monitor.enter(0, position=0, epoch=1)
    history.elect(10, leader=1, voters=[0, 1, 2])
    monitor.begin()
    history.inject(100, "crash", 1, role="leader")
    monitor.wake(330 * MS)
    monitor.enter(330 * MS, position=0, epoch=2)
    monitor.enter(331 * MS, position=2, epoch=2)
    monitor.fire(350 * MS, position=2)
    history.elect(355, leader=2, voters=[2])
    history.follow(362, leader=2, nodes=[0])
    traffic = OutageTraffic()
    traffic.heartbeats.update({100 * MS: 5, 330 * MS: 10, 362 * MS: 9})
    row = history.row(
        end=400,
        began=100 * MS,
        counted_from=100 * MS,
        stop=StopReason.SETTLED,
        initiators=(0, 2),
        planned=1,
        sent={Election: 5, Ok: 2, Coordinator: 3, Newer: 1, Heartbeat: 20, Suspicion: 4},
        bytes={Election: 50, Ok: 10, Coordinator: 24, Newer: 6, Heartbeat: 200, Suspicion: 32},
        outage_traffic=traffic,
        sent_by_node=7,
        received=25,
        lost=10,
        stale=2,
        timeouts=1,
        depth=3,
        max_hop=7 * MS,
    )
    return asdict(row), {
        "schema": 13,
        "link_delay": "20ms",
        "run": "written",
        "trial": 7,
        "rep": 2,
        "engine": "paper",
        "algorithm": "bully",
        "parameters": "coordinator=lower,victory=wait",
        "topology": "complete",
        "n": 4,
        "ids": "10,40,30,20",
        "initiators": "0,2",
        "dead": "3",
        "fault": "leader-crash",
        "detector": "heartbeat:period=50ms,timeout=240ms",
        "seed": 5,
        "delta_s": 0.01,
        "heartbeat_s": 0.05,
        "timeout_s": 0.24,
        "verdict": "elected",
        "stop": "settled",
        "leader": 30,
        "leaders": 1,
        "term": 2,
        "violations": 0,
        "early_violations": 0,
        "within_model": True,
        "unlucky": False,
        "no_quorum": False,
        "faults_planned": 1,
        "faults_fired": 1,
        "fault_log": "leader-crash: crash 1 (leader) after 0.000000s",
        "detect_s": 0.330 - 0.100,
        "elect_s": 0.355 - 0.330,
        "waited_s": 0.350 - 0.330,
        "agree_s": 0.362 - 0.355,
        "quiet_s": 0.400 - 0.362,
        "leaderless_s": 0.355 - 0.100,
        "overlap_s": 0,
        "failover_s": 0.355 - 0.100,
        "max_hop_s": 0.007,
        "observed_s": 0.400 - 0.100,
        "availability": (400 - 362) / 300,  # one of two live nodes is no quorum
        "downtime_s": 0.362 - 0.100,
        "serves_at_end": True,
        "max_timeout_s": None,
        "quorum_window_s": None,
        "leader_changes": 1,
        "spurious_elections": 0,
        "churn": 0,
        "epochs": 1,
        "timeouts": 1,
        "messages": 5 + 2 + 3 + 1,
        "all_messages": 11 + 5 + 10,
        "announcements": 3 + 1,  # `Newer` is one, too
        "bytes": 50 + 10 + 24 + 6,
        "detector_messages": 20 + 4,
        "sent": 35,
        "received": 25,
        "lost": 10,
        "stale_messages": 2,
        "max_sent_by_node": 7,
        "causal_depth": 3,
    }


@written
def raft_draws_its_timeouts() -> tuple[Columns, Columns]:
    history = History("raft", delta=0.01, parameters={"check_quorum": "on"})
    history.elect(10, leader=0, voters=[0, 1, 2])
    return asdict(history.row(end=20)), {"timeout_s": 0.05, "max_timeout_s": 0.1, "quorum_window_s": 0.025}


@written
def a_paused_leader_returns_beside_its_successor() -> tuple[Columns, Columns]:
    history = History("bully", fault="pause:leader")
    history.elect(0, leader=2, voters=[0, 1, 2])
    history.inject(10, "pause", 2, "pause", role="leader")
    history.follow(40, leader=1, nodes=[0, 1])  # in the same term
    history.inject(70, "resume", 2, "pause", planned=False)
    row = history.row(end=90, planned=2, false_suspicions=2, duplicated=3, dropped=4, in_flight=5, log_lost=6)
    return asdict(row), {
        "verdict": "split",
        "leader": None,
        "leaders": 2,
        "violations": 1,
        "within_model": False,
        "faults_planned": 2,
        "faults_fired": 1,
        "fault_log": "pause: pause 2 (leader) after 0.010000s; pause: resume 2 after 0.070000s",
        "leaderless_s": 0.040 - 0.010,
        "overlap_s": 0.090 - 0.070,
        "availability": (10 + 50) / 90,
        "spurious_elections": 1,
        "churn": 1,
        "heartbeat_s": None,
        "false_suspicions": 2,
        "duplicated": 3,
        "dropped": 4,
        "in_flight": 5,
        "log_lost": 6,
    }


@written
def a_leader_is_still_paused_beside_its_successor() -> tuple[Columns, Columns]:
    history = History("bully", fault="pause:leader")
    history.elect(0, leader=2, voters=[0, 1, 2])
    history.inject(10, "pause", 2, "pause", role="leader")
    history.elect(40, leader=1, voters=[0, 1])
    return asdict(history.row(end=90)), {"leaders": 1, "overlap_s": 0}


@written
def leaders_depose_each_other_until_a_node_raises() -> tuple[Columns, Columns]:
    history = History("raft")
    for turn in range(6):
        history.elect(30 * turn, leader=turn % 2, voters=[0, 1, 2])
    row = history.row(end=160, stop=StopReason.ERROR, error="KeyError: 3")
    return asdict(row), {"verdict": "unknown", "error": "KeyError: 3", "livelock": True, "leader_changes": 5}


@written
def heartbeats_are_counted_until_the_trial_has_settled() -> tuple[Columns, Columns]:
    history = History("raft")
    history.elect(10, leader=0, voters=[0, 1, 2])
    return asdict(history.row(stop=StopReason.SETTLED, counted_until=510_000_000)), {"counted_s": 0.510}


@written
def a_guard_stops_a_storm_while_a_leader_serves() -> tuple[Columns, Columns]:
    history = History("bully")
    history.elect(10, leader=0, voters=[0, 1, 2])
    row = history.row(stop=StopReason.HORIZON, guard="30,450 messages")
    return asdict(row), {"guard": "30,450 messages", "downtime_s": None, "availability": None, "serves_at_end": True}


@written
def two_nodes_win_the_election_before_the_fault() -> tuple[Columns, Columns]:
    history = History("bully", fault="pause:f1,for=1s")
    history.elect(1, leader=2, voters=[0, 2])
    history.follow(5, leader=1, nodes=[1])
    history.inject(10, "pause", 0)
    return asdict(history.row(counted_from=10_000_000)), {"violations": 1, "early_violations": 1}


@written
def the_horizon_finds_all_nodes_agreed() -> tuple[Columns, Columns]:
    history = History("bully")
    history.elect(10, leader=0, voters=[0, 1, 2])
    row = history.row(stop=StopReason.HORIZON, end=10**12, sent={Coordinator: 900})
    return asdict(row), {"verdict": "unknown", "agreed_at_stop": True, "endless_message": "Coordinator"}


@written
def no_node_learns_of_a_dead_one() -> tuple[Columns, Columns]:
    row = History("bully", dead=(2,)).row()
    return asdict(row), {"verdict": "no_leader", "within_model": False, "withheld": "dead node"}


@written
def an_isolated_leader_never_steps_down() -> tuple[Columns, Columns]:
    history = History("raft", fault="cut:leader,for=80ms")
    history.elect(0, leader=0, voters=[0, 1, 2])
    history.inject(10, "cut", 0)
    history.elect(20, leader=1, voters=[1, 2])
    history.inject(90, "heal", 0, planned=False)
    return asdict(history.row()), {"cut_outcome": "stale leader"}


@written
def two_of_four_nodes_are_no_majority() -> tuple[Columns, Columns]:
    row = History("raft", 4, dead=(0, 1)).row()
    return asdict(row), {
        "verdict": "no_leader",
        "leaders": 0,
        "no_quorum": True,
        "within_model": False,
        "unlucky": False,
    }


@written
def nobody_wins_an_implicit_election() -> tuple[Columns, Columns]:
    history = History("sublinear")
    history.follow(2, leader=None, nodes=[0, 1, 2])
    return asdict(history.row()), {"verdict": "no_leader", "unlucky": True, "within_model": False}


# -- what only an engine measures ------------------------------------------------------------------------------------


def row_of_processes(scenario: Scenario, *nodes: NodeState) -> Columns:
    observation = Observation((0,), 0, 0, 0.25, StopReason.SETTLED, "", [], list(nodes), FOREVER)
    row, _ = make_row(make_execution(observation, scenario), scenario, "written", 0, 0, "processes")
    return asdict(row)


@written
def processes_ran_other_trials_before() -> tuple[Columns, Columns]:
    row = row_of_processes(
        make_scenario("bully", 4),
        node_state(CPU=(500 * MS, 502 * MS), SWITCHES=(100, 104), RSS=(900, 1000), TIMEOUTS=(8, 9), STALE=(3, 5)),
        node_state(CPU=(700 * MS, 703 * MS), SWITCHES=(200, 205), RSS=(900, 1200), MAX_HOP=(0, 4 * MS)),
        # One that restarted counts, and so does one that was killed
        node_state(incarnations=1, CPU=(900 * MS, 910 * MS), SWITCHES=(300, 301), RSS=(900, 900)),
        node_state(alive=False, CPU=(100 * MS, 120 * MS), SWITCHES=(1, 8), RSS=(900, 9000), TIMEOUTS=(1, 31)),
    )
    return row, {
        "wall_s": 0.25,
        "cpu_s": 0.002 + 0.003 + 0.010 + 0.020,
        "ctx_switches": 4 + 5 + 1 + 7,
        "max_rss_kb": 9000,
        "timeouts": 1 + 30,
        "stale_messages": 2,
        "max_hop_s": 0.004,
    }


@written
def two_handlers_wait_for_commands() -> tuple[Columns, Columns]:
    nodes = [node_state(UNATTRIBUTED=(0, wait * MS)) for wait in (30, 200)]
    return row_of_processes(make_scenario("bully", 2), *nodes), {"unattributed_s": 0.2}


@written
def two_programs_leave_notes() -> tuple[Columns, Columns]:
    long = "a note that needs more than one record"
    nodes = [node_state(*split_note(long, MS), *split_note(other, MS)) for other in ("è", "b")]
    return row_of_processes(make_scenario("bully", 2), *nodes), {"notes": f"{long} | b | è"}


@written
def heartbeats_follow_an_election() -> tuple[Columns, Columns]:
    scenario = make_scenario("bully", 2, detector="heartbeat")
    kind = kinds_of(scenario.node_class).index(Heartbeat)

    def beats(*times: int, size: int) -> list[Record]:
        return [Record(SEND, size=size, kind=kind, time=time * MS, check=time * MS) for time in times]

    elected = Record(ELECT, value=2, time=10 * MS)
    row = row_of_processes(
        scenario,
        node_state(*beats(5, size=3), elected, *beats(20, 70, 120, size=3)),
        node_state(elected, *beats(30, 130, size=5)),
    )
    return row, {"idle_messages_s": 20 + 10, "idle_bytes_s": 20 * 3 + 10 * 5}


@written
def a_machine_is_busy() -> tuple[Columns, Columns]:
    with patch("os.getloadavg", return_value=(1.5, 2.0, 3.0)), patch("platform.node", return_value="lab-3"):
        row = row_of_processes(make_scenario("bully", 1), node_state())
    return row, {"host": "lab-3", "load": 1.5}


@written
def nodes_hold_memory_of_their_own() -> tuple[Columns, Columns]:
    kilobytes = {11: 300, 12: 9000, 13: 200, 14: 700}  # by pid
    nodes = [SimpleNamespace(pid=0 if pid == 12 else pid) for pid in kilobytes]  # that one is dead

    def process(pid: int) -> SimpleNamespace:
        return SimpleNamespace(memory_full_info=lambda: SimpleNamespace(uss=1024 * kilobytes[pid]))

    with patch("psutil.Process", process):
        return {"uss_kb": read_uss_kb(SimpleNamespace(nodes=nodes))}, {"uss_kb": 300}


@written
def the_highest_id_goes_around_a_ring() -> tuple[Columns, Columns]:
    scenario = make_scenario("chang_roberts", 4, cpu=CpuModel(2, CpuCosts()))
    row, _ = make_row(Simulate().run(scenario), scenario, "written", 0, 0, "simulate")
    row.message_delays = count_message_delays(scenario, row)
    # It takes four hops to return, and its announcement three more to reach the last node
    return asdict(row), {"message_delays": 4 + 3, "cores": "2"}


@written
def bully_runs_as_an_overlay_on_a_line() -> tuple[Columns, Columns]:
    given = {"topology": "line", "routed": True, "latency": "6ms"}
    scenario = Scenario(algorithm="bully", ids=(1, 4, 2, 3), seed=1, delta=0.02, horizon=9, **given)
    row, _ = make_row(Simulate().run(scenario), scenario, "written", 0, 0, "simulate")
    return asdict(row), {"overlay": "complete", "leader_position": 1, "leader_distance_s": (6 + 6 + 12) / 3e3}


@written
def the_middle_of_a_line_is_dead() -> tuple[Columns, Columns]:
    scenario = Scenario(algorithm="flood_max", ids=(1, 2, 3), seed=1, delta=0.02, horizon=9, topology="line", dead=(1,))
    row, _ = make_row(Simulate().run(scenario), scenario, "written", 0, 0, "simulate")
    return asdict(row), {"disconnected": True, "within_model": False}


@written
def two_hosts_answer_a_probe_of_their_clocks() -> tuple[Columns, Columns]:
    offsets = [Offset(0, 2 * MS), Offset(50 * MS, 56 * MS)]  # each estimate is off by at most half of its span
    return {"clock_error_s": bound_error(offsets, offsets) / 1e9}, {"clock_error_s": 0.001 + 0.003}


@written
def twelve_trials_run_in_six_rounds() -> tuple[Columns, Columns]:
    settings = choose_settings({"algorithms": "ring", "nodes": "3", "faults": "none", "trials": 12}, "pipes")
    return {"round": round_of(Schedule(settings, {}), 9)}, {"round": 9 // 2}


# -- real systems ----------------------------------------------------------------------------------------------------


def operations(who: int, token: int, *times: int) -> list[Operation]:
    return [Operation(time * MS, who, 1, token) for time in times]


@written
def a_lock_holder_acts_after_its_successor() -> tuple[Columns, Columns]:
    history = [*operations(0, 7, 0, 100, 620, 650), *operations(1, 7, 600, 700), *operations(2, 6, 900, 1000)]
    measures = measure(sorted(history), 100 * MS, 1000 * MS)
    clients = [
        SimpleNamespace(ru_utime=0.5, ru_stime=0.25, ru_maxrss=2000, ru_nvcsw=10, ru_nivcsw=1),
        SimpleNamespace(ru_utime=1.0, ru_stime=0.125, ru_maxrss=3000, ru_nvcsw=20, ru_nivcsw=2),
    ]
    control = SimpleNamespace(steady_since_ns=20 * MS, startup_requests=6, pre_fault_requests=10)
    result = TrialResult(
        stop=StopReason.SETTLED,
        leaders={2},
        began=100 * MS,
        end=1000 * MS,
        fired=[FiredFault("pause:leader", "pause", 0, 100 * MS, "leader")],
        measures=add_usage(measures, SimpleNamespace(usage=clients), control, 45, (10, 100 * MS)),
        version="redis 7.0",
        settings={"ttl": 2.0, "renew": 0.5},
    )
    scenario = make_system_scenario("redis-lock", {}, 3, "pause:leader,for=1s", seed=1, horizon=9)
    return asdict(make_system_row(result, scenario, "written", 0, 0)), {
        "verdict": "elected",
        "leader": 3,
        "leaders": 1,
        "version": "redis 7.0",
        "in_force": "renew=0.5,ttl=2",
        "min_fault_s": 3.0,  # the TTL, since a single Redis does not fail over
        "wall_s": 0.9,
        "failover_s": 0.600 - 0.100,
        "leaderless_s": (0.600 - 0.100) + (0.900 - 0.700),
        "overlap_s": 0.650 - 0.620,
        "violations": 1,
        "elections": 2,
        "stale_s": 0.650 - 0.600,
        "stale_acts": 2,
        "stale_accepted": 2,  # its token is as high as its successor's
        "refused_acts": 2,  # the token of the third is lower
        "requests": 45 - 10,
        "idle_requests_s": (10 - 6) / (0.100 - 0.020),
        "cpu_s": 1.875,
        "max_rss_kb": 3000,
        "ctx_switches": 33,
    }


@written
def a_backend_serves_idle_replicas() -> tuple[Columns, Columns]:
    worker = SimpleNamespace(idle_cost=ResourceUsage(time=1, cpu=0.01, written=100))
    control = SimpleNamespace(startup_cost=ResourceUsage(time=10, cpu=1.0, written=5000))
    group = SimpleNamespace(measure_cost=lambda: ResourceUsage(time=14, cpu=1.2, written=9000))
    measures = Fixture.add_cost(worker, measure([], 0, 1), group, control)
    return measures._asdict(), {"service_cpu": 0.2 / 4 - 0.01, "service_writes_s": 4000 / 4 - 100}


@written
def a_server_loses_a_write() -> tuple[Columns, Columns]:
    writes = [(150 * MS, "a"), (300 * MS, "lost"), (700 * MS, "b")]
    servers = SimpleNamespace(writes=writes, system=SimpleNamespace(read=lambda _: {"a", "b"}))
    outage, lost = Ensemble.check_writes(servers, None, 100 * MS, 1000 * MS, settled=True)
    return {"outage_s": outage, "acked_lost": lost}, {"outage_s": 0.700 - 0.150, "acked_lost": 1}


@written
def the_second_shape_among_three():
    settings = Settings(algorithms=("raft",), nodes=(3,), faults=("cut:every",), trials=2)
    return {"cut_shape": Schedule(settings, {}).shape_of(3)}, {"cut_shape": "f1-f2"}


@written
def conditions_from_the_grid():
    options = {"ids": "worst", "initiators": "0,2", "latency": "5ms", "detector": "heartbeat", "delta": "9ms"}
    options |= {"properties": "battery=20/90/50", "horizon": "900ms", "costs": "results/pipes", "clock": "virtual"}
    row = make_trial(0)
    add_conditions(row, Settings(algorithms=(), nodes=(), section="tables", **options))
    return asdict(row), {f"option_{name}": text for name, text in options.items()} | {"section": "tables"}


# -- the tests -------------------------------------------------------------------------------------------------------


@pytest.mark.parametrize("trial", WRITTEN, ids=lambda trial: trial.__name__)
def test_the_columns_are_as_worked_out(trial: Written) -> None:
    row, expected = trial()
    for column, value in expected.items():
        assert row[column] == (pytest.approx(value, rel=1e-12) if isinstance(value, float) else value), column


def test_every_column_has_a_value_that_is_not_its_default() -> None:
    pinned = {column for trial in WRITTEN for column, value in trial()[1].items() if value}
    assert set(COLUMNS) - pinned == set(), "give each a value other than 0 in a trial under @written"
