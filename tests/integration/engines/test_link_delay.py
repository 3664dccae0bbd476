"""The link delay belongs to the network: two laws hold on both engines, under every fault of the catalogue."""

import pytest

from bench.engines.processes.collect.build_execution import make_execution
from bench.engines.processes.collect.merge_logs import merge_events
from bench.engines.simulate.recording import record
from bench.trial.execution_record import EventKind
from bench.trial.faults.catalogue import FAULTS
from bench.trial.faults.parser import parse_joined
from bench.trial.measure_row import make_row
from tests.helpers.process_trials import scene

DELAY_NS = 20_000_000
# A fault of the links comes with a crash and a recovery, after which it must still apply
RECOVERY = "crash-recover:after=400ms"
EXAMPLES = [
    "none",
    "observe:for=100ms",
    "leader-crash",
    "crash:rank=1,within=10ms",
    "cascade:2",
    "crash-at:Coordinator,nth=2,after",
    "winner-crash",
    RECOVERY,
    "rolling:every=100ms",
    "pause:leader,for=400ms",
    "partition:halves,for=400ms",
    "cut:leader-f1,for=400ms",
    "false-suspicion",
    "churn:rate=20,for=300ms",
    "random-pauses:length=30ms,every=100ms,for=300ms",
    "strike:crash,at=10ms,node=3,for=5ms",
    f"slow:node=0,factor=20+{RECOVERY}",
    f"loss:0.05+{RECOVERY}",
    f"delay:10ms+{RECOVERY}",
    f"drift:0.1+{RECOVERY}",
    f"write:5ms+{RECOVERY}",
    f"duplicate:0.5+{RECOVERY}",
    f"reorder:0.5+{RECOVERY}",
]


def make_scenario(fault, algorithm):
    """Four nodes on links of 20 ms."""
    return scene(algorithm, fault, 4, "heartbeat:probe=all", latency="20ms")


@pytest.fixture(params=["simulate", "processes"])
def run(request, engine):
    """Return a function that runs a trial, and returns its row and its events."""

    def run_trial(fault, algorithm="bully"):
        scenario = make_scenario(fault, algorithm)
        if request.param == "simulate":
            execution, events = record(scenario)
        else:
            observation = engine.observe(scenario)
            execution, events = make_execution(observation, scenario), merge_events(observation, scenario)
        return make_row(execution, scenario, "", 0, 0, request.param)[0], list(events)

    return run_trial


def select(events, what):
    return [event for event in events if event.what == what]


def test_every_fault_has_an_example():
    shown = {parse_joined(text)[0].name for text in EXAMPLES}
    assert shown == {name for name, fault in FAULTS.items() if "algorithms" in fault.applies_to}


@pytest.mark.parametrize("fault", EXAMPLES)
def test_no_message_comes_before_its_delay_and_each_outlives_its_sender(run, fault):
    _, events = run(fault)
    sends = {event.message: event for event in select(events, EventKind.SEND)}
    receives = select(events, EventKind.RECEIVE)
    assert min(event.time - sends[event.message].time for event in receives) >= DELAY_NS

    crashed_at = {event.node: event.time for event in select(events, EventKind.CRASH)}
    settled = {event.message for event in (*receives, *select(events, EventKind.DROP))}
    for message, send in sends.items():
        has_lost_its_sender = send.time <= crashed_at.get(send.node, -1)
        if has_lost_its_sender and send.peer not in crashed_at:
            assert message in settled, send


def test_a_crash_in_a_broadcast_leaves_a_partial_broadcast(run):
    _, events = run("crash-at:Coordinator,nth=2,after")
    (crash,) = select(events, EventKind.CRASH)
    last = [it for it in select(events, EventKind.SEND) if it.node == crash.node and it.kind == "Coordinator"]
    arrivals = {it.message: it.time for it in select(events, EventKind.RECEIVE)}
    assert len(last) == 2
    assert all(send.message in arrivals for send in last)


def test_a_node_that_recovers_keeps_its_link_faults(run):
    _, events = run(f"duplicate:1+delay:10ms+{RECOVERY}")
    (recovery,) = select(events, EventKind.RECOVER)
    later = [it for it in events if it.node == recovery.node and it.time >= recovery.time]
    sent_at = {it.message: it.time for it in select(later, EventKind.SEND)}
    hops = [it.time - sent_at[it.message] for it in select(events, EventKind.RECEIVE) if it.message in sent_at]
    assert len(select(later, EventKind.DUPLICATE)) == len(sent_at)
    assert min(hops) >= DELAY_NS + 10_000_000


@pytest.mark.timing(reason="the successor must be elected before the pause ends")
def test_a_leader_that_steps_down_as_it_wakes_causes_no_split_brain(run):
    row, _ = run("pause:leader,for=900ms", "ring")
    assert (row.verdict, row.leader_changes, row.overlap_s) == ("elected", 1, 0)
