"""What times depend on: the bound on a hop, the time-out of heartbeats, and other trials."""

from pathlib import Path
from types import SimpleNamespace
from unittest.mock import patch

import msgspec
import pytest

from bench.engines.processes.collect import build_execution
from bench.engines.processes.ipc.log_records import CAUGHT_UP, ELECT, EPOCH, RECEIVE, RECORD, TIMER, Record
from bench.engines.processes.launcher_client import LauncherClient
from bench.engines.processes.scheduler import mostly_waits, waits_for_links
from bench.engines.simulate.run_trial import Simulate
from bench.runs.options.settings import make_settings
from bench.runs.plan.trial_numbering import Schedule
from bench.trial.execution_record import FOREVER, EventKind, FiredFault, PauseInterval
from bench.trial.failure_detector import parse_detector
from bench.trial.measure_row import make_row, measure_wait
from bench.trial.scenario import Scenario
from tests.helpers.process_trials import LEASE

SLOW_PROGRAM = """\
#!/usr/bin/env python3
import json, sys, time
model = {"topology": "unidirectional ring", "timing": "asynchronous", "channels": "reliable", "failures": "none"}
print(json.dumps({"protocol": 1, "model": model, "messages": {"Election": ["id"]}}), flush=True)
for line in sys.stdin:
    event = json.loads(line)
    time.sleep(0.01)
    own, effects = event.get("id") or event["state"], []
    if event["event"] == "start":
        effects = [["send", 0, ["Election", own]]]
    elif event["event"] == "message":
        (_, known), effects = event["message"], []
        if known != own:
            effects = [["elect", max(known, own)], ["send", 0, ["Election", known]]]
    print(json.dumps({"effects": effects, "state": own}), flush=True)
"""


def plan(**options: str) -> Scenario:
    grid = {"algorithms": "bully", "nodes": "5", "trials": "1", "faults": "leader-crash"}
    return Schedule(make_settings(grid | options, ""), {})[0].scenario


@pytest.mark.parametrize("engine", ["simulate", "processes"])
def test_the_bound_on_a_hop_allows_for_all_added_delays(engine: str) -> None:
    usual = plan(engine=engine).delta
    for options in (
        {"latency": "100ms"},
        {"faults": "leader-crash+delay:uniform:1ms:100ms"},
        {"latency": "five-regions"},
    ):
        scenario = plan(engine=engine, **options)
        assert scenario.delta >= 0.1, options
        scenario = msgspec.structs.replace(scenario, latency=scenario.latency or "40us")  # the pipes of real processes
        row = make_row(Simulate().run(scenario), scenario, "", 0, 0, engine)[0]
        assert (row.messages, row.overlap_s, row.within_model) == (20, 0, True), options
    assert plan(engine=engine, latency="100ms", delta="7ms").delta == 0.007 < usual + 0.007


@pytest.mark.parametrize("detector", ["heartbeat", "heartbeat:period=10ms", "heartbeat:period=70ms"])
def test_a_default_timeout_outlasts_a_lost_heartbeat(detector: str) -> None:
    for delta in (0.001, 0.05, 0.075, 0.3):
        times = parse_detector(detector, delta)
        assert times is not None
        assert times.timeout > 2 * times.period + delta, "one heartbeat is lost, and the next one is slow"


def test_only_trials_that_truly_wait_run_beside_others() -> None:
    assert not mostly_waits(plan(detector="heartbeat", faults="none")), "an election of some ms"
    assert not mostly_waits(plan(detector="heartbeat", faults="delay:5ms"))
    assert not mostly_waits(plan()), "the nodes learn of the crash at once"
    assert mostly_waits(plan(detector="heartbeat"))
    assert mostly_waits(plan(detector="heartbeat", faults="loss:0.1"))
    assert mostly_waits(plan(algorithms="raft", faults="none")), "its first election begins with a time-out"


@pytest.mark.parametrize(
    ("algorithm", "n", "delay", "waits"),
    [
        ("ring", 8, "20ms", True),
        ("bully", 8, "20ms", False),
        ("ring", 64, "20ms", False),
        ("chang_roberts", 64, "2ms", False),
    ],
    ids=["long", "short", "busy", "fast links"],
)
def test_only_long_and_quiet_elections_on_slow_links_run_beside_others(algorithm, n, delay, waits):
    assert waits_for_links(plan(algorithms=algorithm, nodes=str(n), faults=f"delay:{delay}")) is waits


def test_the_timer_of_a_rival_is_not_a_wait_of_the_winner():
    """The winner's timer begins the election, although it is logged 30 µs before its handler's effects."""
    winner = [Record(TIMER, time=1_000_000), Record(EPOCH, number=2, sequence=30, time=1_000_000)]
    winner.append(Record(ELECT, value=1, number=2, time=41_000_000))
    rival = [Record(TIMER, time=9_000_000)]
    events = [(it.time + it.work, node, it) for node, log in enumerate([winner, rival]) for it in log]
    observation = SimpleNamespace(fired=[], counted_from=0, began=0)
    with patch.object(build_execution, "merge_monitor_events", return_value=sorted(events)):
        monitor = build_execution.build_monitor(
            observation, Scenario(algorithm="raft", ids=(1, 2), seed=1, delta=0.05, horizon=20)
        )
    assert (monitor.first, measure_wait(monitor, monitor.first, 41_000_000)) == (1_030_000, 0)


def observe(*records, **fields):
    """What the launcher has seen of one node, which logged these records."""
    node = SimpleNamespace(log=b"".join(RECORD.pack(*record) for record in records))
    return SimpleNamespace(**{"nodes": [node], "fired": [], "began": 0, "counted_from": 0, "settled": FOREVER} | fields)


def test_heartbeats_and_timers_do_not_prolong_a_trial_that_has_settled():
    vote, heartbeat = Record(RECEIVE, kind=0, time=10), Record(RECEIVE, kind=1, time=20)
    observation = observe(vote, heartbeat, Record(TIMER, time=30), settled=40)
    assert build_execution.compute_end_time(observation, detector_kinds={heartbeat.kind}) == vote.time


@pytest.mark.parametrize(
    ("records", "end"),
    [
        ([], 60),
        ([Record(ELECT, value=1, time=5)], 60),
        ([Record(ELECT, value=1, time=52)], 52),
        ([Record(ELECT, value=1, time=52), Record(EPOCH, number=1, time=55)], 60),
    ],
    ids=["follows", "led before", "wins meanwhile", "wins and steps down"],
)
def test_a_pause_ends_when_the_node_has_caught_up_or_taken_office(records, end):
    fired = [FiredFault("pause", EventKind.PAUSE, 0, 10), FiredFault("pause", EventKind.RESUME, 0, 50)]
    observation = observe(*records, Record(CAUGHT_UP, time=60), fired=fired)
    scenario = Scenario(algorithm="bully", ids=(1,), seed=1, delta=0.05, horizon=20)
    assert build_execution.build_monitor(observation, scenario).pauses == [PauseInterval(0, 10, end)]


@pytest.mark.parametrize(("algorithm", "fired", "end"), [(LEASE, 90, 60), (LEASE, 80, 90), ("raft", 90, 90)])
def test_a_lease_ends_when_its_timer_was_due_although_the_node_woke_late(algorithm, fired, end):
    won, stepped_down = Record(ELECT, value=1, time=10), Record(ELECT, value=0, time=90)
    observation = observe(won, Record(TIMER, value=30, time=fired), stepped_down)
    scenario = Scenario(algorithm=algorithm, ids=(1,), seed=1, delta=0.05, horizon=20)
    assert [it.end for it in build_execution.build_monitor(observation, scenario).intervals] == [end]


def test_a_program_works_in_each_trial_anew(tmp_path: Path) -> None:
    program = tmp_path / "slow.py"
    program.write_text(SLOW_PROGRAM)
    program.chmod(0o755)
    scenario = Scenario(algorithm=str(program), ids=(1, 2), seed=1, delta=0.05, horizon=20)
    with LauncherClient((str(program),)) as engine:
        for _ in range(3):
            row = make_row(engine.run(scenario), scenario, "", 0, 0, "processes")[0]
            assert row.verdict == "elected", row.error
            assert row.leaderless_s > 0.02, "to start, and to answer a message"
