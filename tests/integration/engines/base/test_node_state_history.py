"""Retracing: what it finds is what the nodes really had, and where a log does not fit it claims nothing."""

from pathlib import Path
from typing import Any

import msgspec
import pytest

from algorithms import ALGORITHMS
from algorithms.model import Position
from bench.engines.base.node_state_history import format_value, replay_states, variables_of
from bench.engines.processes.launcher_client import LauncherClient
from bench.engines.simulate.recording import Recording
from bench.runs.storage.reader import read_events, stored_events
from bench.trace.playback import make_playback
from bench.trial.events import Log, State, decode_events, encode_events, make_log
from bench.trial.measure_row import make_row
from tests import ROOT
from tests.helpers.external_programs import make_program
from tests.helpers.traces import BEATS, FAULTS, plan_trial, real, simulated


def last_of(log: Log, states: dict[int, State] | None) -> dict[Position, dict[str, str]]:
    """The variables of each node after the last event."""
    known: dict[Position, dict[str, str]] = {}
    assert states is not None
    for index, state in sorted(states.items()):
        assert state.variables is not None, log.events[index]
        known.setdefault(log.events[index].node, {}).update(state.variables)
    return known


def check(algorithm: str, fault: str, detector: str) -> None:
    scenario = plan_trial(algorithm, 5, fault, detector)
    recording = Recording(scenario)
    execution = recording.run()
    log = make_log(recording.events, execution, make_row(execution, scenario, "", 0, 0, "simulate")[0], scenario)
    states = replay_states(log)
    known = last_of(log, states)
    for position, node in enumerate(recording.nodes):
        if node is not None:
            expected = variables_of(node)
            assert {name: known.get(position, {}).get(name) for name in expected} == expected
    due: dict[tuple[Position, str], int] = {}
    for index, event in enumerate(log.events):
        if event.what == "timer" and "pause" not in fault:  # a paused node notices late
            assert abs(due[event.node, event.text] - event.time) <= 1
        due |= {(event.node, name): time for name, time in states.get(index, State({})).timers.items()}


@pytest.mark.parametrize("algorithm", ALGORITHMS)
def test_it_finds_the_variables_and_timers_of_every_algorithm(algorithm: str) -> None:
    check(algorithm, "none", "perfect")
    check(algorithm, "leader-crash", "perfect")


@pytest.mark.parametrize(("fault", "detector"), FAULTS)
def test_it_finds_them_whatever_fails(fault: str, detector: str) -> None:
    check("bully", fault, detector)


@pytest.mark.parametrize(
    ("algorithm", "fault", "detector"),
    [("raft", "leader-crash", "perfect"), ("bully", "leader-crash", "perfect"),
     ("chang_roberts", "partition:leader-alone,for=400ms", BEATS)],
)  # fmt: skip
def test_it_follows_real_processes(engine: LauncherClient, algorithm: str, fault: str, detector: str) -> None:
    log = real(engine, algorithm, 5, fault, detector)
    roles = last_of(log, replay_states(log))
    if algorithm == "raft":
        leaders = [log.scenario.ids[position] for position, known in roles.items() if known["role"] == "leader"]
        assert log.leader in leaders


def test_a_program_reports_its_variables_or_keeps_them_to_itself(tmp_path: Path) -> None:
    log = simulated(make_program(tmp_path, "elector.js"), 3, "leader-crash")
    known = last_of(log, replay_states(log))
    assert {(names["id"], names["started"]) for names in known.values()} == {("1", "yes"), ("2", "yes"), ("3", "yes")}
    silent = simulated(make_program(tmp_path, "none-ever"), 3, "none")
    assert {state.variables for state in replay_states(silent).values()} == {None}
    assert "swallowed" not in {step.mark for step in make_playback(silent).steps}, "it may have noted something"


def test_logs_of_older_versions_have_variables_too() -> None:
    folder = ROOT / "tests" / "stored_runs" / "older_events"
    for trial in stored_events(folder):
        log = read_events(folder, trial)
        assert log.states is None
        assert last_of(log, replay_states(log))


def spoil(log: Log, index: int, **changes: Any) -> Log:
    """The same log with another event at this place."""
    events = [*log.events]
    events[index] = msgspec.structs.replace(events[index], **changes)
    return msgspec.structs.replace(log, events=events)


def test_it_claims_nothing_about_a_node_that_did_something_else() -> None:
    log = simulated("chang_roberts", 4, "none")
    whole = replay_states(log)
    assert None not in [state.variables for state in whole.values()]
    sends = [index for index, event in enumerate(log.events) if event.what == "send"]
    other = log.events[sends[3]].text.replace("id=", "id=1")
    for changes in ({"text": other}, {"peer": log.events[sends[3]].node}, {"what": "elect", "leader": 9}):
        states = replay_states(spoil(log, sends[3], **changes))
        assert states[sends[3]] == State(None)
        node = log.events[sends[3]].node
        assert not [index for index in states if index > sends[3] and log.events[index].node == node]


def test_nodes_that_cannot_be_made_have_no_states() -> None:
    log = read_events(ROOT / "tests" / "stored_runs" / "classics", 3)
    log.scenario = msgspec.structs.replace(log.scenario, parameters={"unknown": "1"})
    assert replay_states(log) is None


def test_states_are_stored_with_the_events() -> None:
    log = read_events(ROOT / "tests" / "stored_runs" / "classics", 3)
    log.states = replay_states(log)
    assert decode_events(encode_events(log)) == log


def test_values_are_described_in_plain_signs() -> None:
    values = (None, True, {3, 1}, {2: (1, "a")}, 2.50, [])
    assert [format_value(value) for value in values] == ["–", "yes", "{1, 3}", "{2: (1, a)}", "2.5", "()"]


@pytest.mark.parametrize("algorithm", ["raft", "bully", "chang_roberts"])
def test_it_finds_when_drifting_timers_are_due(algorithm: str) -> None:
    check(algorithm, "crash-recover:after=30ms+drift:0.2", "perfect")
