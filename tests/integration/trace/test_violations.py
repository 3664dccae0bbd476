"""Every view of a trial marks the step that violates safety, and a deadlock."""

import gzip
import json
import re

import pytest
from election_bench import Node
from matplotlib.backends.backend_agg import FigureCanvasAgg
from matplotlib.figure import Figure
from msgspec.structs import replace

from bench.engines.processes.collect.build_execution import read_observation
from bench.engines.processes.launcher_client import LauncherClient
from bench.engines.simulate.recording import record
from bench.trace.diagram import plot_space_time
from bench.trace.diagram_layout import make_diagram_data
from bench.trace.gif import draw_step, place_nodes
from bench.trace.playback import make_playback
from bench.trace.print_or_export import format_trace
from bench.trial.events import WrongStep, decode_events, encode_events, make_log
from bench.trial.measure_row import make_row
from bench.trial.row import DEADLOCK
from tests.helpers.deadlocks import DEADLOCKS
from tests.helpers.nightly import parametrize
from tests.helpers.pulse_trials import scene
from tests.helpers.traces import simulated

VOTES_TWICE = "crash:f1,for=2s+crash:leader,for=50ms+crash:leader/f1,at=1500ms,for=790ms+crash:f1,at=18s"
WORDS = "WRONG: two leaders in one election: node 3 elects 3, but node 2 has won election 2"
PAUSE = "pause:0,at=0s,for=1500ms"
CRASH = "crash:0,at=0s"
ELECTS = "two leaders in one election: node 2 elects 2, but node 1 has won election 1"


class Instant(Node):
    """Both follow node 1. After 20 delta, node 2 takes the same term."""

    model = replace(DEADLOCKS.node_class.model, failures="crash", safety="instant")
    messages = DEADLOCKS.node_class.messages

    def on_start(self):
        self.elect(1, 1)
        if self.id == 2:
            self.set_timer("usurp", 20)

    def on_timeout(self, name):
        self.elect(2, 1)

    def on_beat(self, port, msg):
        pass


class Ever(Instant):
    model = replace(Instant.model, safety="ever")


class Lease(Instant):
    model = replace(Instant.model, safety="lease")


class Eventual(Instant):
    model = replace(Instant.model, safety="eventual")


def trace(scenario, engine="simulate"):
    if engine == "simulate":
        execution, events = record(scenario)
    else:
        with LauncherClient([scenario.algorithm]) as launcher:
            execution, events = read_observation(launcher.observe(scenario), scenario)
    return make_log(events, execution, make_row(execution, scenario, "", 0, 0, engine)[0], scenario)


def check_visible(log, words):
    figure = plot_space_time(log)
    (text,) = [it for it in figure.axes[0].texts if it.get_text() == words]
    box = text.get_window_extent(FigureCanvasAgg(figure).get_renderer())
    assert all(figure.bbox.contains(*corner) for corner in box.corners())


@pytest.fixture
def log():
    return simulated("tests.faulty_algorithms.elector:ForgetsVote", 3, VOTES_TWICE, delta=0.05)


@pytest.mark.parametrize(
    "engine",
    [
        "simulate",
        pytest.param(
            "processes", marks=[pytest.mark.nightly, pytest.mark.timing(reason="the fault must precede a timer")]
        ),
    ],
)
@parametrize(
    ("algorithm", "fault", "expected"),
    [
        ("Instant", PAUSE, ["two leaders in one election: node 1 resumes as leader, but node 2 has won election 1"]),
        ("Lease", "observe:for=1500ms", ["two leaders at the same time: node 2 elects 2 while node 1 still leads"]),
        ("Eventual", PAUSE, []),
    ],
    nightly=[
        ("Ever", CRASH, [ELECTS]),
        ("Ever", PAUSE, [ELECTS]),
        ("Instant", CRASH, []),
        ("Instant", "observe:for=1500ms", [ELECTS]),
        ("Lease", PAUSE, ["two leaders at the same time: node 1 resumes as leader while node 2 still leads"]),
    ],
)
def test_the_marks_agree_with_the_monitor(engine, algorithm, fault, expected):
    log = trace(scene(f"{__name__}:{algorithm}", 2, fault, 0.05), engine)
    assert [step.text for step in log.wrong_steps] == expected
    assert log.violations == len(expected)
    for words in expected:
        check_visible(log, f"WRONG: {words}")


def test_the_text_of_a_stored_log_marks_the_step(log):
    lines = [line.strip() for line in format_trace(decode_events(encode_events(log))).splitlines()]
    assert lines[lines.index(WORDS) - 1].endswith("node 3  elects 3 in election 2")


def test_a_long_diagram_marks_the_step_and_has_no_timers_of_heartbeats(log):
    check_visible(log, WORDS)
    marks = make_diagram_data(log).marks
    (wrong,) = [(it.position, it.time) for it in marks if it.kind == "wrong"]
    assert [(it.position, it.time) for it in marks if it.text == "elects 3"] == [wrong]
    assert not [it for it in marks if it.text == "beat timeout"]


def test_the_player_and_the_gif_mark_the_step(log):
    playback = make_playback(log)
    (number,) = playback.jumps["violation"]
    step = playback.steps[number - 1]
    assert (step.mark, step.leader, step.text.splitlines()[-1]) == ("wrong", 3, WORDS)
    axis = Figure().subplots()
    for shown in (number - 1, number, number + 1):
        draw_step(axis, playback, place_nodes(3), shown)
        assert any("WRONG" in it.get_text() for it in axis.texts) == (shown >= number)


def test_the_title_of_a_gif_has_no_room_for_a_timeline(log):
    axis = Figure().subplots()
    draw_step(axis, make_playback(log), place_nodes(3), 1)
    assert "ForgetsVote, 3 nodes, …" in [it.get_text() for it in axis.texts]


def test_an_older_log_opens_without_its_algorithm(log):
    head, _, events = gzip.decompress(encode_events(log)).partition(b"\n")
    fields = json.loads(head)
    del fields["wrong_steps"], fields["is_deadlock"]
    fields["scenario"]["algorithm"] = "gone.py:Elector"
    older = decode_events(gzip.compress(json.dumps(fields).encode() + b"\n" + events))
    assert format_trace(older).endswith("this log does not have the step of 1 violation\n")
    assert make_diagram_data(older).failure is None
    assert "violation" not in make_playback(older).jumps


@pytest.mark.parametrize("index", [-1, 0, 10**6])
def test_a_mark_without_its_event_is_damage(log, index):
    with pytest.raises(ValueError, match="it is damaged"):
        decode_events(encode_events(replace(log, wrong_steps=[WrongStep(index, "")])))


def test_every_view_names_a_deadlock():
    log = trace(DEADLOCKS)
    assert format_trace(log).splitlines()[-1] == DEADLOCK
    assert "deadlock" in make_playback(log).steps[-1].text
    check_visible(log, DEADLOCK)


def test_the_text_and_the_player_name_an_exception():
    log = decode_events(encode_events(trace(scene("tests.faulty_algorithms.elector:FailsAmongFive", 5, "none", 0.05))))
    assert re.search(r"error: node \d raised AssertionError.*elector.py, line", format_trace(log).splitlines()[-1])
    assert "raised AssertionError" in make_playback(log).steps[-1].text
