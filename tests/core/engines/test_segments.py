"""Segments take their time and meet faults, but are in no count and, off the critical path, in no trace."""

import msgspec
import pytest

from bench.engines.processes.collect.build_execution import make_execution, read_observation
from bench.engines.processes.ipc import shared_memory as shm
from bench.engines.processes.launcher_client import LauncherClient
from bench.engines.simulate.recording import record
from bench.oracle.theorem_check import sends_only_heartbeats
from bench.regress.sampled.grid import list_election_kinds
from bench.regress.sampled.message_attribution import CauseCountingSimulation
from bench.trace.diagram_layout import make_diagram_data
from bench.trace.exports import format_perfetto, format_shiviz
from bench.trace.playback import PlaybackBuilder
from bench.trace.print_or_export import format_trace
from bench.trial.critical_path.find_path import find_critical_path
from bench.trial.events import make_log
from bench.trial.measure_row import make_row
from tests.helpers.virtual_trials import STEP_NS, plan
from tests.user_algorithms import timed

PLAIN = "tests.user_algorithms.lease:Lease"
ACKNOWLEDGING, CONNECTING = (f"{timed.__name__}:{name}" for name in ("Acknowledging", "Connecting"))
COUNTS = "stop leader messages all_messages detector_messages bytes sent received dropped duplicated lost in_flight"
SAME = (*COUNTS.split(), "max_sent_by_node", "causal_depth")
FAULTS = ("none", "leader-crash", "partition:leader-alone,for=710ms", "crash-at:any,nth=2")


@pytest.fixture(scope="module", params=["simulate", "processes"])
def play(request):
    """Return a function that runs a trial, and returns its row, its rows of kinds and its log."""
    with LauncherClient((PLAIN, ACKNOWLEDGING, CONNECTING), fixed_cost_ns=STEP_NS) as launcher:

        def play(algorithm, fault):
            (scenario,) = plan(algorithm, faults=fault)
            if request.param == "simulate":
                execution, events = record(scenario)
            else:
                execution, events = read_observation(launcher.observe(scenario), scenario)
            row, kinds = make_row(execution, scenario, "", 0, 0, request.param)
            return row, kinds, make_log(events, execution, row, scenario)

        yield play


@pytest.mark.parametrize("fault", FAULTS)
def test_segments_change_no_count(play, fault):
    plain, plain_kinds, _ = play(PLAIN, fault)
    row, kinds, log = play(ACKNOWLEDGING, fault)
    assert len(log.segments) > row.messages
    assert {it: getattr(row, it) for it in SAME} == {it: getattr(plain, it) for it in SAME}
    assert (kinds, row.unaccounted) == (plain_kinds, 0)
    if fault == "none":
        assert row.idle_messages_s == pytest.approx(plain.idle_messages_s, rel=1e-3)
    assert row.downtime_s == pytest.approx(plain.downtime_s, rel=1e-3)


@pytest.mark.parametrize(
    ("fault", "what", "column"), [("loss:0.3", "drop", "dropped"), ("duplicate:0.3", "duplicate", "duplicated")]
)
def test_segments_meet_link_faults_uncounted(play, fault, what, column):
    row, _, log = play(CONNECTING, fault)
    hit = {event.message for event in log.events if event.what == what}
    assert hit & log.segments
    assert (getattr(row, column), row.unaccounted) == (len(hit - log.segments), 0)
    assert (row.stop, row.messages, row.sent) == ("settled", 0, row.detector_messages)


def test_the_counters_leave_segments_out_if_a_log_has_overflowed():
    counts = []
    with LauncherClient((PLAIN, ACKNOWLEDGING), fixed_cost_ns=STEP_NS) as launcher:
        for scenario in plan(f"{PLAIN},{ACKNOWLEDGING}", faults="leader-crash+loss:1,on=0-1"):
            observation = launcher.observe(scenario)
            for state in observation.nodes:
                state.after = (*state.after[: shm.LOG_LOST], 1, *state.after[shm.LOG_LOST + 1 :])
            execution = make_execution(observation, scenario)
            counts.append((sum(execution.sent.values()), execution.received, execution.lost, execution.dropped))
    plain, acknowledging = counts
    assert all(plain)
    assert acknowledging == plain


def test_a_trace_shows_only_the_segments_on_the_critical_path(play):
    _, _, log = play(CONNECTING, "none")
    hops = [part.name for part in find_critical_path(log).parts if part.kind == "hop"]
    assert hops == ["Open", "Open", "Beat"]
    text = format_trace(log)
    playback = PlaybackBuilder(log).build()
    arrows = [arrow.kind for arrow in make_diagram_data(log).arrows]
    flights = [playback.kinds[flight.kind] for flight in playback.flights]
    assert (text.count("sends Open"), arrows.count("Open"), flights.count("Open")) == (2, 2, 2)
    views = [text, format_shiviz(log), format_perfetto(log).decode(), msgspec.json.encode(playback).decode(), arrows]
    assert [("Open" in view, "Ack" in view) for view in views] == [(True, False)] * len(views)
    assert "Messages by type" not in text


def test_the_gate_does_not_count_segments():
    plain, acknowledging = (
        CauseCountingSimulation(plan(it, faults="leader-crash")[0]).observe() for it in (PLAIN, ACKNOWLEDGING)
    )
    assert acknowledging == plain
    assert (sends_only_heartbeats(timed.Connecting), list_election_kinds(timed.Connecting)) == (True, [])
