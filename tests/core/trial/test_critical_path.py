"""The critical path adds up to a row's time, and changes as its parts predict."""

import random
from itertools import pairwise
from pathlib import Path

import pytest
from msgspec.structs import replace

from algorithms import ALGORITHMS
from bench.runs.storage.reader import read_events, read_rows, stored_events
from bench.trace.causes import group_parts, list_causes
from bench.trace.narration import describe_without_heartbeats
from bench.trial.critical_path import PAUSED, Part, PartKind, find_critical_path
from bench.trial.events import decode_events, encode_events
from bench.trial.execution_record import EventKind
from tests.helpers.critical_paths import get_explained_seconds, play, play_all, sum_by_kind
from tests.helpers.nightly import parametrize

STORED_RUNS = Path(__file__).parents[2] / "stored_runs"
DETECTOR = "heartbeat:probe=all"
FAULTS = (
    *("none", "none:for=300ms", "observe:for=300ms", "leader-crash", "crash:rank=1", "crash:random=2,within=50ms"),
    *("crash:leader/f1,for=500ms", "crash:leader/f1/f2", "crash:f1", "cascade:2", "crash-at:any,nth=3", "winner-crash"),
    *("crash-recover:after=100ms", "rolling:every=400ms", "pause:leader,for=700ms", "pause:leader,for=100ms"),
    *("leader-crash+slow:node=0,factor=5", "partition:halves,for=600ms", "cut:leader-f1,for=1s,flap=400ms"),
    *("loss:0.1", "loss:0.9,on=leader,for=600ms", "delay:10ms", "delay:300ms,on=leader,for=600ms"),
    *("leader-crash+write:5ms", "leader-crash+drift:0.05", "duplicate:0.1", "leader-crash+reorder:0.2"),
    *("false-suspicion", "churn:rate=2,for=1s", "random-pauses:length=400ms,every=600ms,for=1s"),
)


def name_path(log):
    return [group.name for group in group_parts(find_critical_path(log).parts)]


@parametrize("seed", [1], nightly=[2, 3, 4])
@pytest.mark.parametrize("fault", FAULTS)
def test_the_parts_add_up_to_the_time_of_the_row(fault, seed):
    rng = random.Random(f"{fault}/{seed}")
    conditions = {"nodes": rng.choice([4, 5, 6]), "latency": rng.choice(["20ms", "uniform:5ms:25ms"])}
    explained = 0
    for row, log in play_all("all", faults=fault, seed=seed, horizon="3s", **conditions):
        path = find_critical_path(log)
        seconds = get_explained_seconds(row, path)
        if log.left_out or seconds is None:
            continue
        assert not path.why_unknown, row.algorithm
        assert path.seconds == pytest.approx(seconds, abs=1e-8), row.algorithm
        if path.is_first:
            assert path.lead_in / 1e9 == pytest.approx(row.detect_s or 0, abs=1e-8), row.algorithm
        for outage in path.outages:
            assert all(one.begin <= one.end == other.begin for one, other in pairwise(outage))
        explained += 1
    assert explained


@pytest.mark.parametrize(
    ("algorithm", "fault", "names"),
    [
        ("ring", "leader-crash", ["failure detector", "Election ×4", "Coordinator"]),
        ("bully", "leader-crash", ["failure detector", "answer timer", "Coordinator"]),
        ("raft", "leader-crash", ["election timer", "RequestVote", "Vote", "AppendEntries"]),
        ("raft", "pause:leader,for=100ms", ["until the pause ends"]),
        ("ring", "crash-recover:after=100ms", ["until a node restarts", "Suspicion", "Election ×4", "Coordinator"]),
        ("ring", "crash:f1", []),
    ],
)
def test_the_path_names_what_the_algorithm_waits_for(algorithm, fault, names):
    _, log = play(algorithm, faults=fault, detector=DETECTOR)
    assert name_path(log) == names


def test_the_first_timeout_of_raft_is_detection_and_a_split_vote_is_not():
    paths = [find_critical_path(log) for _, log in play_all("raft", faults="leader-crash", nodes=3, trials=30)]
    waits = {tuple(part.kind for part in it.parts if part.name == "election timer") for it in paths}
    assert {(PartKind.DETECTION,), (PartKind.DETECTION, PartKind.TIMER)} <= waits
    assert all(kinds.count(PartKind.DETECTION) == 1 and kinds[0] is PartKind.DETECTION for kinds in waits)


def test_campaigns_without_a_majority_are_a_wait_for_the_fault():
    for _, log in play_all("raft", faults="crash:leader/f1/f2,for=3s", trials=20):
        first, *_ = find_critical_path(log).parts
        assert (first.name, first.seconds) == ("until a node restarts", pytest.approx(3, abs=0.06))


def test_a_restart_that_the_winner_did_not_need_is_no_cause():
    for _, log in play_all("raft", faults="crash-recover:after=350ms", trials=30):
        (victim,) = (log.scenario.ids[event.node] for event in log.events if event.what == EventKind.CRASH)
        assert log.leader == victim or "until a node restarts" not in name_path(log)


def test_the_crash_of_a_winner_is_explained_by_its_election():
    _, log = play("chang_roberts", faults="winner-crash", detector=DETECTOR)
    assert name_path(log)[:2] == ["Election ×5", "failure detector"]


def test_an_outage_without_an_end_has_no_cause():
    row, log = play("raft", faults="crash:leader/f1/f2")
    (part,) = find_critical_path(log).parts
    assert (part.kind, part.seconds) == (PartKind.NO_LEADER, row.downtime_s)


@pytest.mark.parametrize("fault", ["crash:all", "crash:leader/f1/f2/f3/f4"])
def test_a_cluster_without_any_node_has_no_leader(fault):
    _, log = play("ring", faults=fault)
    assert list_causes(log) == ["No leader from 0 ms until the trial ended, and so no critical path."]


def test_the_text_names_a_lost_message_a_missing_agreement_and_two_leaders():
    texts = {}
    for row, log in play_all("chang_roberts,randomized", faults="leader-crash+loss:0.1", detector=DETECTOR, trials=20):
        texts[row.serves_at_end, row.is_elected] = "\n".join(list_causes(log))
    assert "lost" in texts[False, False]
    assert "Critical path" not in texts[False, False]
    assert "before all nodes agreed" in texts[True, False]
    assert "agreed" not in texts[True, True]
    row, log = play("bully", faults="partition:majority,for=1s", detector=DETECTOR)
    assert f"Split brain for {1e3 * row.overlap_s:.0f} ms." in list_causes(log)


def test_after_a_partition_the_nodes_wait_for_a_heartbeat_and_not_for_a_timeout():
    _, log = play("lamport", nodes=6, faults="partition:halves,for=1s", detector=DETECTOR)
    assert "until the next heartbeat" in name_path(log)


def test_every_hop_and_timer_of_the_path_is_among_the_shown_events():
    for _, log in play_all("bully,raft", faults="partition:one-way,for=1s,loss:0.3", trials=3):
        shown = {id(event) for event, _ in describe_without_heartbeats(log)}
        groups = group_parts(find_critical_path(log).parts)
        # Of a timer that fires again and again, only the last time is shown
        parts = [it.parts[-1] for it in groups if it.parts[-1].kind in (PartKind.LINK, PartKind.TIMER)]
        assert all(id(log.events[part.event]) in shown for part in parts)


def test_each_outage_has_its_own_path():
    _, log = play("ring", faults="cascade:2", detector=DETECTOR)
    first, second = find_critical_path(log).outages
    assert first[0].kind is second[0].kind is PartKind.DETECTION
    assert sum("outage" in line for line in list_causes(log)) == 2


# -- interventions -------------------------------------------------------------------------------


def get_ms(row, log):
    return 1e3 * get_explained_seconds(row, find_critical_path(log))


@pytest.mark.parametrize("fault", ["none", "leader-crash"])
@pytest.mark.parametrize("algorithm", ["bully", "ring", "lamport", "chang_roberts", "hirschberg_sinclair", "raft"])
def test_slower_links_add_their_delay_for_each_hop_and_once_to_detection(algorithm, fault):
    def run(latency):
        # Among several trials, each crash has its place in the leader's heartbeat period
        return next(play_all(algorithm, faults=fault, detector=DETECTOR, latency=latency, trials=2))

    before, after = run("10ms"), run("11ms")
    path = find_critical_path(before[1])
    hops = sum(part.kind is PartKind.LINK for part in path.parts)
    detection = int(fault == "leader-crash")
    assert hops
    assert get_ms(*after) - get_ms(*before) == pytest.approx(hops + detection, abs=1e-3)
    longer = sum_by_kind(find_critical_path(after[1]))[PartKind.DETECTION] - sum_by_kind(path)[PartKind.DETECTION]
    assert longer == pytest.approx(detection, abs=1e-3)


@pytest.mark.parametrize(("timer", "deltas", "is_on_path"), [("answer", 2, True), ("coordinator", 4, False)])
def test_a_longer_timer_adds_its_time_only_if_it_is_on_the_path(timer, deltas, is_on_path):
    def run(length):
        return play("bully", faults="leader-crash", param=f"bully.{timer}_timeout={length}")

    before, after = run(deltas), run(deltas + 1 / 50)
    assert (f"{timer} timer" in name_path(before[1])) == is_on_path
    assert get_ms(*after) - get_ms(*before) == pytest.approx(int(is_on_path), abs=1e-3)


def test_a_slower_disk_adds_its_time_for_each_write():
    before, after = (play("raft", faults=f"leader-crash+write:{it}") for it in ("2ms", "3ms"))
    writes = [part.seconds for part in find_critical_path(before[1]).parts if part.kind is PartKind.DISK]
    assert set(writes) == {0.002}
    assert get_ms(*after) - get_ms(*before) == pytest.approx(len(writes), abs=1e-3)


@pytest.mark.parametrize("fault", ["slow:node=0,factor=5", "leader-crash+pause:f1,at=90ms,for=55ms"])
def test_the_wait_for_a_slow_or_paused_node_is_no_part_of_a_hop(fault):
    _, log = play("ring", faults=fault, detector="heartbeat:period=20ms,timeout=80ms" if "pause" in fault else None)
    parts = find_critical_path(log).parts
    assert {part.seconds for part in parts if part.kind is PartKind.LINK} == {0.02}
    waits = {part.name == PAUSED for part in parts if part.kind is PartKind.NODE}
    assert waits == {"pause" in fault}


# -- other logs ----------------------------------------------------------------------------------


def test_a_log_that_was_cut_short_has_no_path():
    _, log = play("ring", faults="leader-crash")
    short = replace(log, events=log.events[:-1], left_out=1)
    assert find_critical_path(short).outages == []
    assert list_causes(short) == ["The critical path is unknown: the log was cut short."]


def test_the_path_of_a_stored_log_loads_no_algorithm():
    _, log = play("raft", faults="none")
    stranger = replace(log, scenario=replace(log.scenario, algorithm="nowhere.py:Raft"))
    assert find_critical_path(decode_events(encode_events(stranger))) == find_critical_path(log)


def test_a_timer_that_is_its_own_cause_ends_the_walk():
    _, log = play("bully", faults="leader-crash")
    for index, event in enumerate(log.events):
        if event.what == EventKind.TIMER:
            event.set_by, event.duration = index, 0
    assert find_critical_path(log).why_unknown == "the log is damaged"


@pytest.mark.parametrize("run", [it.parent.name for it in sorted(STORED_RUNS.glob("*/trials.csv"))])
def test_the_path_of_an_older_log_adds_up_or_says_why_not(run):
    rows = {row.trial: row for row in read_rows(STORED_RUNS / run)}
    for trial in stored_events(STORED_RUNS / run):
        log = read_events(STORED_RUNS / run, trial)
        path = find_critical_path(log)
        if path.why_unknown:
            assert log.states is None or log.left_out or log.leader is None
        elif (seconds := get_explained_seconds(rows[trial], path)) is not None:
            assert path.seconds == pytest.approx(seconds, rel=0.01, abs=1e-4), trial


def test_a_sequence_that_repeats_is_written_once():
    names = ["a", *(["timer", "Request", "Request"] * 10), "b"]
    parts = [Part(PartKind.LINK, name, place, place + 1) for place, name in enumerate(names)]
    groups = group_parts(parts)
    assert [group.name for group in groups] == ["a", "(timer, Request ×2) ×10", "b"]
    assert [part for group in groups for part in group.parts] == parts


def test_every_algorithm_is_among_those_that_are_summed():
    assert {row.algorithm for row, _ in play_all("all")} >= set(ALGORITHMS)
