"""The player and its film: they show every message of the row and describe each step, and the file stays small."""

import io
import re
from itertools import pairwise

import msgspec
import pytest
from PIL import Image

from bench.runs.storage.reader import read_events, read_rows, stored_events
from bench.trace.diagram_layout import make_diagram_data
from bench.trace.gif import render_gif
from bench.trace.playback import make_playback
from bench.trace.playback_schema import Flight, Playback, PlaybackStep
from bench.trace.player import format_player
from bench.trial.critical_path.find_path import find_critical_path
from bench.trial.critical_path.parts import PartKind
from bench.trial.events import EVENT_TEMPLATES, EventKind
from bench.trial.row import Trial
from tests import ROOT
from tests.helpers.critical_paths import play as play_trial
from tests.helpers.nightly import parametrize
from tests.helpers.traces import BEATS, simulated


def count(play: Playback) -> int:
    return sum(flight.counts for flight in play.flights)


@parametrize("run", ["tests/stored_runs/classics"], nightly=["results/reference"])
def test_it_shows_as_many_messages_as_the_row_says(run: str) -> None:
    folder = ROOT / run
    trials = stored_events(folder)
    shown = {trial: count(make_playback(read_events(folder, trial))) for trial in trials}
    assert shown == {
        row.trial: row.messages for row in read_rows(folder) if isinstance(row, Trial) and row.trial in trials
    }


@pytest.mark.parametrize(
    ("fault", "detector"),
    [("none", "perfect"), ("cascade:2", "perfect"), ("leader-crash+loss:0.1+duplicate:0.2+reorder:0.2", "perfect"),
     ("crash-at:Coordinator,nth=2", "perfect"), ("partition:leader-alone,for=400ms", BEATS), ("rolling:every=60ms", BEATS)],
)  # fmt: skip
@pytest.mark.parametrize("algorithm", ["bully", "ring"])
def test_whatever_fails_its_messages_are_those_of_the_row(algorithm: str, fault: str, detector: str) -> None:
    log = simulated(algorithm, 5, fault, detector)
    play = make_playback(log)
    assert count(play) == log.messages
    for flight in play.flights:
        assert 0 < flight.sent < flight.ended
        assert play.steps[flight.sent - 1].node == flight.source
        assert (
            not flight.arrives or flight.ended > len(play.steps) or play.steps[flight.ended - 1].node == flight.target
        )


def format_epoch(term: int) -> str:
    return EVENT_TEMPLATES[EventKind.EPOCH].format(term=term)


def test_a_step_is_all_that_a_node_does_at_once() -> None:
    play = make_playback(simulated("chang_roberts", 3, "leader-crash"))
    takes_part = {"participant": "yes"}
    assert play.steps[:2] == [
        PlaybackStep(0, -3.071, f"starts; {format_epoch(1)}; sends Election(id=3) to 2", None, 1, "", takes_part),
        PlaybackStep(1, -3.071, f"starts; {format_epoch(1)}; sends Election(id=2) to 1", None, 1, "", takes_part),
    ]
    assert play.flights[0] == Flight(0, 1, 1, 4, 0, "3", False, True)
    assert [step.text for step in play.steps if step.state == "down"] == ["crashes (leader-crash)"]
    assert play.steps[-2:] == [
        PlaybackStep(1, 1.585, "gets Leader(id=2) from 1", 2, 2, mark="swallowed"),
        PlaybackStep(-1, 1.585, "elected 2, 5 messages\nDowntime: 0.941 ms."),
    ]
    assert [step.time >= 0 for step in play.steps].index(True) == play.setup


def test_a_message_without_effect_is_swallowed() -> None:
    play = make_playback(simulated("chang_roberts", 5, "none"))
    swallowed = [step for step in play.steps if step.mark == "swallowed"]
    for step in swallowed[:-1]:
        lower = re.fullmatch(r"gets Election\(id=(\d)\) from \d", step.text)
        assert lower is not None
        assert int(lower[1]) < play.ids[step.node]
    assert len(swallowed) == 5, "all ids but the highest, and the announcement where it began"


def test_a_follower_does_not_elect() -> None:
    play = make_playback(simulated("raft", 5, "leader-crash"))
    for step in play.steps[:-1]:
        assert ("; elects" in step.text) <= (step.leader == play.ids[step.node])
    assert sum("; follows" in step.text for step in play.steps) == 4 + 3


def test_a_wait_is_a_step_and_its_timer_runs_down() -> None:
    play = make_playback(simulated("raft", 5, "leader-crash"))
    place = next(place for place, step in enumerate(play.steps) if step.mark == "wait" and place >= play.setup)
    wait, after = play.steps[place : place + 2]
    name = play.ids[after.node]
    assert wait.text == f"{wait.time:.2f} ms pass: {name} waits for the election timer"
    assert after.text.startswith(f"is woken by its election timer; {format_epoch(2)}")
    (timer,) = (it for it in play.timers if it.node == after.node and it.begin < place + 1 < it.end)
    assert (timer.name, timer.due, timer.end) == ("election", after.time, place + 2)


def test_all_that_wait_for_the_same_are_named() -> None:
    play = make_playback(simulated("bully", 5, "leader-crash"))
    (wait,) = (step for step in play.steps if step.mark == "wait")
    names = [str(play.ids[step.node]) for step in play.steps if "by its answer timer" in step.text]
    assert len(names) == 4
    assert wait.text.endswith(f"ms pass: {', '.join(names)} wait for the answer timer")


def test_a_heartbeat_is_told_if_its_node_does_more_than_answer() -> None:
    play = make_playback(simulated("raft", 5, "partition:leader-alone,for=40ms"))
    old = next(step.node for step in play.steps if step.leader == play.ids[step.node])
    (hears,) = (step for step in play.steps if step.node == old and format_epoch(2) in step.text)
    assert re.match(rf"gets (Appended|Heartbeat)\(term=2\) from \d; {format_epoch(2)}", hears.text)


def test_a_reader_can_jump_to_what_matters() -> None:
    play = make_playback(simulated("bully", 5, "partition:leader-alone,for=400ms", BEATS))
    (cut,), (healed,), elections = play.jumps["partition"], play.jumps["heal"], play.jumps["next election"]
    assert [play.steps[place - 1].term for place in elections[:2]] == [2, 3]
    (both,) = play.jumps["split brain"]
    leaders = {step.node: step.leader for step in play.steps[:both] if step.node >= 0}
    assert sum(leader == play.ids[node] for node, leader in leaders.items()) == 2
    assert cut < elections[0] < both < healed
    assert make_playback(simulated("bully", 5, "leader-crash")).jumps.keys() == {
        "crash",
        "next election",
        "critical path",
    }


@pytest.mark.parametrize("kind", ["leader-alone", "halves", "majority", "bridge"])
def test_exactly_the_links_that_lose_messages_are_cut(kind: str) -> None:
    log = simulated("bully", 5, f"partition:{kind},for=400ms", BEATS)
    (cut,) = make_playback(log).cuts
    lost = {(event.node, event.peer) for event in log.events if event.what == "drop"}
    begin, end = (next(event.time for event in log.events if event.what == what) for what in ("cut", "heal"))
    passed = {(event.node, event.peer) for event in log.events if event.what == "send" and begin < event.time < end}
    assert lost
    assert lost <= set(cut.links)
    assert passed - lost <= {(a, b) for a in range(5) for b in range(5)} - set(cut.links)


def test_a_partition_lasts_although_another_ends() -> None:
    log = simulated("bully", 5, "partition:halves,for=400ms+partition:leader-alone,for=100ms", BEATS)
    (begin, _), (alone, halves) = (
        [event.time for event in log.events if event.what == what] for what in ("cut", "heal")
    )
    assert (alone - begin, halves - begin) == (100_000_000, 400_000_000)
    longer, shorter = make_playback(log).cuts
    assert shorter.end < longer.end
    for since, until, cut in ((begin, alone, {*longer.links, *shorter.links}), (alone, halves, {*longer.links})):
        lost = {(event.node, event.peer) for event in log.events if event.what == "drop" and since < event.time < until}
        assert lost
        assert lost <= cut
        sent = {(event.node, event.peer) for event in log.events if event.what == "send" and since < event.time < until}
        assert sent & cut == lost


def test_no_class_that_a_log_names_is_loaded() -> None:
    log = simulated("chang_roberts", 3, "none")
    log.scenario = msgspec.structs.replace(log.scenario, algorithm="nowhere/evil.py:Class")
    assert {step.changes and None for step in make_playback(log).steps[:-1]} == {None}


def test_repeated_traffic_of_the_detector_is_left_out() -> None:
    beaten = make_playback(simulated("ring", 5, "pause:leader,for=300ms", BEATS))
    assert {beaten.kinds[flight.kind] for flight in beaten.flights} == {"Election", "Coordinator", "Newer"}
    omega = make_playback(simulated("omega", 5, "leader-crash"))
    assert len(omega.flights) == 20, "each link once"


def test_a_page_of_a_thousand_events_takes_less_than_100_kb() -> None:
    log = simulated("lamport", 16, "none")
    assert len(log.events) > 1000
    page = format_player(log)
    assert len(page.encode()) < 100_000 * len(log.events) / 1000
    assert re.findall(r"(?:src|href)=|https?://(?!www\.w3\.org/2000/svg)", page) == []
    data = re.search(r'<script type="application/json" id="trial">(.*?)</script>', page, re.DOTALL)
    assert data is not None
    assert data[1].encode() == msgspec.json.encode(make_playback(log))


@parametrize("nodes", [2], nightly=[3])
def test_a_film_is_small_and_the_same_each_time(nodes: int) -> None:
    log = simulated("chang_roberts", nodes, "none")
    data = render_gif(log)
    assert render_gif(log) == data
    with Image.open(io.BytesIO(data)) as film:
        assert getattr(film, "n_frames", 1) > len(make_playback(log).steps)
    assert len(data) < 200_000


def test_the_diagram_and_the_player_follow_the_critical_path():
    _, log = play_trial("ring", faults="leader-crash", detector="heartbeat")
    receipts = [log.events[it.event] for it in find_critical_path(log).parts if it.kind is PartKind.LINK]
    links = [(event.peer, event.node) for event in receipts]
    playback = make_playback(log)
    assert [(hop.source, hop.target) for hop in playback.path] == links
    bold = [step for step in playback.steps if step.is_critical and step.text.startswith("gets")]
    assert [step.node for step in bold] == [target for _, target in links]

    diagram = make_diagram_data(log)
    (line,) = diagram.path
    arrows = {((it.sent, it.source), (it.arrived, it.target)) for it in diagram.arrows}
    assert len(arrows.intersection(pairwise(line))) == len(links)
