"""The views of a trace show two leaders for as long as the row has them, and call them what the report does."""

import tempfile
from itertools import pairwise
from pathlib import Path

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from matplotlib.figure import Figure
from msgspec.structs import replace

from bench.engines.simulate.recording import record
from bench.report.data.classification import UNELECTED, Outcome
from bench.report.plots.timeline import Strip
from bench.trace.diagram import CRASH_COLOUR
from bench.trace.gif import draw_step, place_nodes
from bench.trace.playback import make_playback
from bench.trace.print_or_export import format_trace
from bench.trace.spans import list_spans
from bench.trial.events import Event, make_log
from bench.trial.execution_record import FOREVER, EventKind
from bench.trial.format_names_and_units import format_ms
from bench.trial.labels import MAJORITY
from bench.trial.leader_periods import list_periods
from bench.trial.measure_row import make_row
from bench.verify.counterexample import make_counterexample_log
from bench.verify.replay_walk_shrink import follow_schedule
from tests.helpers.critical_paths import play
from tests.helpers.fake_runs import read
from tests.helpers.nightly import parametrize
from tests.helpers.process_trials import LEASE
from tests.helpers.state_spaces import make
from tests.helpers.timelines import draw_timeline, plan_timeline

BUGS = "tests.faulty_algorithms.quorum_bugs"
NO_QUORUM = f"{BUGS}:NeedsNoQuorum"
ALGORITHMS = ("raft", "bully", "ring", "omega", LEASE, NO_QUORUM)
# Timelines always heal, and begin under a leader. These do not
OTHER_FAULTS = (
    *("none", "loss:0.3", "leader-crash", "cascade:3", "crash:random=1,within=30ms", "pause:leader"),
    *("partition:leader-alone", "partition:halves", "cut:f1/f2-4", "partition:leader-alone,for=1s+drift:0.45"),
)
FAULTS = st.integers(0, 10**6).map(draw_timeline) | st.sampled_from(OTHER_FAULTS)
OUTLASTS_SUCCESSOR = "strike:cut,at=500ms,for=2s+strike:crash,at=1500ms"
STEP_ROUNDING_MS = 0.001


def simulate(algorithm, fault, rep=0):
    """Return the execution, the row and the log of a trial."""
    scenario = plan_timeline(fault, algorithm, rep=rep, detector="heartbeat", horizon="4s")
    execution, events = record(scenario)
    row, _ = make_row(execution, scenario, "run", 0, 0, "simulate")
    return execution, row, make_log(events, execution, row, scenario)


def read_outcome(row, log):
    """Return the column `outcome` that a report gives a trial."""
    needs = {row.algorithm: [MAJORITY]} if log.by_majority else {}
    with tempfile.TemporaryDirectory() as folder:
        return read(Path(folder) / "run", [row], needs=needs).trials["outcome"].iloc[0]


def measure_overlap_ms(playback, end_ms):
    """Return for how long the player's clock runs, from 0 to `end_ms`, in steps that name two leaders."""
    times = [min(max(playback.steps[it.step - 1].time, 0), end_ms) for it in playback.leaderships]
    lengths = [end - begin for begin, end in pairwise([*times, end_ms])]
    return sum(length for it, length in zip(playback.leaderships, lengths, strict=True) if it.name)


def check_player(algorithm, fault, rep=0):
    execution, row, log = simulate(algorithm, fault, rep)
    playback = make_playback(replace(log, overlap_s=None))  # from the events alone
    shown_ms = measure_overlap_ms(playback, (execution.end - execution.began) / 1e6)
    assert shown_ms == pytest.approx(1e3 * row.overlap_s, abs=STEP_ROUNDING_MS * len(playback.leaderships))

    names = {it.name for it in playback.leaderships if it.name}
    assert bool(names) == (row.overlap_s > 0 or row.leaders > 1)
    assert names == playback.jumps.keys() & {"split brain", "stale leader"}
    outcome = read_outcome(row, log)
    if not names:
        # Two leaders of one term need not lead at the same time
        assert outcome not in ("split brain", "stale leader") or "violation" in playback.jumps
    elif outcome in (symptom.value for symptom in UNELECTED):  # which hide a stale leader
        assert names == {"stale leader"}
    elif isinstance(outcome, str):  # an invalid trial has none
        assert names == {outcome}
    if row.overlap_s:
        (name,) = names
        assert f"{name} for {format_ms(row.overlap_s)} ms." in playback.steps[-1].text.lower()


@parametrize(
    ("algorithm", "fault"),
    [("raft", OUTLASTS_SUCCESSOR), ("bully", "partition:leader-alone,for=1s")],
    nightly=[("raft", "pause:leader,for=1s"), ("raft", "partition:leader-alone,for=1s")],
)
def test_the_player_has_the_two_leaders_of_the_row(algorithm, fault):
    check_player(algorithm, fault)


@pytest.mark.nightly
@settings(max_examples=25)
@given(st.sampled_from(ALGORITHMS), FAULTS, st.integers(0, 9))
def test_the_player_has_the_two_leaders_of_any_row(algorithm, fault, rep):
    check_player(algorithm, fault, rep)


def test_the_player_says_when_the_only_leader_has_no_quorum():
    _, _, log = simulate("raft", "crash:f1/f2/f3,for=1s")
    shown = make_playback(log).leaderships
    assert [(len(it.leaders), it.stale) for it in shown if it.text == "no leader has a quorum"] == [(1, ())]
    assert shown[-1].text == ""


ISOLATED = "partition:leader-alone,for=1s"


def list_names(log):
    return [it.name for it in make_playback(log).leaderships if it.name]


@pytest.mark.parametrize(
    ("algorithm", "name", "words"),
    [("raft", "stale leader", "A stale leader"), ("bully", "split brain", "Split brain")],
)
def test_the_text_and_the_gif_name_two_leaders_also_in_an_older_log(algorithm, name, words):
    _, row, log = simulate(algorithm, ISOLATED)
    for one in (log, replace(log, overlap_s=None, by_majority=None)):
        assert f"{words} for {format_ms(row.overlap_s)} ms." in format_trace(one).splitlines()
        playback = make_playback(one)
        axis = Figure().subplots()
        draw_step(axis, playback, place_nodes(5), playback.jumps[name][0])
        (note,) = (it for it in axis.texts if it.get_text().startswith(f"{name}:"))
        assert (note.get_color() == CRASH_COLOUR) == (name == "split brain")
        assert [it.get_text() for it in axis.texts].count("leads") == 1 + (name == "split brain")


def test_a_log_that_ends_as_a_leader_resumes_raises_no_alarm():
    _, row, log = simulate("raft", "pause:leader,for=1s")
    kept = 1 + next(index for index, it in enumerate(log.events) if it.what == EventKind.RESUME)
    assert row.overlap_s == 0
    assert list_names(replace(log, events=log.events[:kept], left_out=len(log.events) - kept)) == []


def write_log(overlap_s, *events):
    """Return a log of Bully in which the node at position 0 leads, and then these events happen."""
    _, _, log = simulate("bully", "none")
    log.scenario = replace(log.scenario, ids=(1, 2, 3, 4, 5))
    first = Event(0, 0, EventKind.ELECT, leader=1, term=1)
    return replace(log, began=0, overlap_s=overlap_s, states={}, events=[first, *events])


def test_a_real_process_leads_again_only_once_it_has_caught_up():
    log = write_log(
        None,
        Event(100, 0, EventKind.PAUSE, text="pause:leader,for=1s"),
        Event(200, 1, EventKind.ELECT, leader=2, term=2),
        Event(300, 0, EventKind.RESUME, text="pause:leader,for=1s", work=50),
        Event(320, 0, EventKind.ELECT, leader=2, term=2, work=10),
    )
    assert [it.leaders for it in make_playback(log).leaderships] == [(), (1,), (), (2,)]
    assert [(it.position, it.begin) for it in list_spans(log, FOREVER) if it.kind == "leads"] == [(0, 0), (1, 200)]


def test_an_overlap_has_a_step_although_the_handler_that_ends_it_began_first():
    steps_down = Event(100, 0, EventKind.EPOCH, term=2, work=50)
    log = write_log(30e-9, steps_down, Event(120, 1, EventKind.ELECT, leader=2, term=2))
    assert [(it.step, it.leaders) for it in make_playback(log).leaderships[2:]] == [(3, (1, 2)), (4, (2,))]


@parametrize(
    ("algorithm", "engine", "late", "names"),
    [(LEASE, "processes", 30, []), (LEASE, "simulate", 30, ["split brain"])],
    nightly=[(LEASE, "processes", 10, ["split brain"]), ("bully", "processes", 30, ["split brain"])],
)
def test_only_a_lease_on_real_processes_ends_when_its_timer_is_due(algorithm, engine, late, names):
    log = write_log(
        None,
        Event(100, 1, EventKind.ELECT, leader=2, term=2),
        Event(120, 0, EventKind.TIMER, late=late),
        Event(120, 0, EventKind.EPOCH, term=2, work=5),
    )
    _, played = play(algorithm, engine=engine, nodes=3, clock="virtual" if engine == "processes" else None)
    assert list_names(replace(log, has_real_leases=played.has_real_leases)) == names


def test_a_real_process_that_crashes_as_it_wins_is_no_second_leader():
    log = write_log(None, Event(100, 1, EventKind.ELECT, leader=2, term=2), Event(120, 1, EventKind.CRASH))
    assert list_names(log) == ["split brain"]
    log.scenario = plan_timeline("winner-crash", "bully", ids="ascending")
    log.events[-1].text = log.scenario.plan.crash_point.fault
    assert list_names(log) == []


def test_a_leader_that_outlasts_its_successor_is_stale_and_serves_nobody():
    _, _, log = simulate("raft", OUTLASTS_SUCCESSOR)
    periods = list(list_periods(log, by_majority=True))
    alone = [it for it in periods if it.stale == it.leaders != ()]
    assert alone
    assert {Strip("", log, True).classify(it) for it in alone} == {Outcome.NO_LEADER}


FIRST_TERM = "0! 1! 2! 0@election 1<0 0<1"


@pytest.mark.parametrize(
    ("algorithm", "schedule", "name"),
    [
        ("bully", "0! 1! 2! 0@answer", "split brain"),
        (f"{BUGS}:VotesTwice", f"{FIRST_TERM} 2@election 0<2 2<0:3", "split brain"),
        (f"{BUGS}:VotesTwice", f"{FIRST_TERM} 1@election 2<1 1<2", "stale leader"),
    ],
)
def test_an_execution_of_the_model_checker_follows_the_same_rule(algorithm, schedule, name):
    system = make(algorithm, (1, 2, 3), epochs=2)
    log = make_counterexample_log(follow_schedule(system, schedule.split()), system)
    assert make_playback(log).jumps[name] == [len(schedule.split())]
    assert list_names(log) == [name]
