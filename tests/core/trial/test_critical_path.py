"""The critical path adds up to a row's time, and changes as its parts predict."""

import random
from itertools import pairwise
from pathlib import Path
from statistics import median

import pytest
from msgspec.structs import replace

from algorithms import ALGORITHMS
from bench.runs.storage.reader import read_events, read_rows, stored_events
from bench.trace.causes import group_parts, list_causes
from bench.trace.narration import describe_without_heartbeats
from bench.trace.print_or_export import format_trace
from bench.trial.critical_path.causal_order import CausalOrder
from bench.trial.critical_path.find_path import find_critical_path
from bench.trial.critical_path.parts import Part, PartKind
from bench.trial.critical_path.timer_roles import TimerRoles
from bench.trial.events import decode_events, encode_events
from bench.trial.execution_record import EventKind
from tests.helpers import interventions
from tests.helpers.critical_paths import get_explained_seconds, play, play_all, sum_by_kind
from tests.helpers.nightly import parametrize

STORED_RUNS = Path(__file__).parents[2] / "stored_runs"
USER_ALGORITHMS = Path(__file__).parents[2] / "user_algorithms"
MAIN_LOOP = f"{USER_ALGORITHMS}/main_loop.py"
STYLES = f"{USER_ALGORITHMS}/timeout_styles.py"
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


def describe(log):
    return list_causes(log, find_critical_path(log))


def name_path(log):
    return [group.label for group in group_parts(find_critical_path(log).parts)]


@parametrize("seed", [1], nightly=[2, 3, 4])
@pytest.mark.parametrize("fault", FAULTS)
def test_the_parts_add_up_to_the_time_of_the_row(fault, seed):
    rng = random.Random(f"{fault}/{seed}")
    conditions = {"nodes": rng.choice([4, 5, 6]), "latency": rng.choice(["20ms", "uniform:5ms:25ms"])}
    # With the first seed, each fault has every second algorithm, and the next fault the others
    only = slice(FAULTS.index(fault) % 2, None, 2) if seed == 1 else slice(None)
    explained = 0
    for row, log in play_all("all", only, faults=fault, seed=seed, horizon="3s", **conditions):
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


def test_the_timeout_before_a_first_election_is_a_timer_that_the_latency_leaves_out():
    row, log = play("raft")
    path = find_critical_path(log)
    assert (path.parts[0].kind, path.parts[0].name) == (PartKind.TIMER, "election timer")
    assert sum(part.seconds for part in path.measured_parts) == pytest.approx(row.elect_s + row.agree_s)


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
    assert describe(log) == ["No leader from 0 ms until the trial ended, and so no critical path."]


def test_the_text_names_a_lost_message_a_missing_agreement_and_two_leaders():
    texts = {}
    for row, log in play_all("chang_roberts,randomized", faults="leader-crash+loss:0.1", detector=DETECTOR, trials=20):
        texts[row.serves_at_end, row.is_elected] = "\n".join(describe(log))
    assert "lost" in texts[False, False]
    assert "Critical path" not in texts[False, False]
    assert "before all nodes agreed" in texts[True, False]
    assert "agreed" not in texts[True, True]
    row, log = play("bully", faults="partition:majority,for=1s", detector=DETECTOR)
    assert f"Split brain for {1e3 * row.overlap_s:.0f} ms." in describe(log)


def test_after_a_partition_the_nodes_wait_for_a_heartbeat_and_not_for_a_timeout():
    _, log = play("lamport", nodes=6, faults="partition:halves,for=1s", detector=DETECTOR)
    assert "until the next heartbeat" in {part.name for part in find_critical_path(log).parts}


def test_every_hop_and_timer_of_the_path_is_among_the_shown_events():
    for _, log in play_all("bully,raft", faults="partition:one-way,for=1s,loss:0.3", trials=3):
        shown = {id(event) for event, _ in describe_without_heartbeats(log, find_critical_path(log))}
        groups = group_parts(find_critical_path(log).parts)
        # Of a timer that fires again and again, only the last time is shown
        parts = [it.parts[-1] for it in groups if it.parts[-1].kind in (PartKind.LINK, PartKind.TIMER)]
        assert all(id(log.events[part.event]) in shown for part in parts)


def test_each_outage_has_its_own_path():
    _, log = play("ring", faults="cascade:2", detector=DETECTOR)
    first, second = find_critical_path(log).outages
    assert first[0].kind is second[0].kind is PartKind.DETECTION
    assert sum("outage" in line for line in describe(log)) == 2


# -- detection -----------------------------------------------------------------------------------

# The ways in which a healthy leader loses office, or a follower leaves it
SPURIOUS = (
    "none:for=4s+loss:0.35",
    "none:for=2s+delay:uniform:0ms:400ms",
    "none:for=2s+drift:0.5",
    "crash:f1+observe:for=3s+loss:0.3",
    "loss:0.7,on=leader,for=2s",
    "delay:400ms,on=leader,for=2s",
    "false-suspicion:for=2s",
    "cut:leader-f1,for=2s",
    "partition:one-way,for=2s",
    "pause:f1,for=2s",
    "crash-recover:after=2s",
)


@parametrize("seed", [3], nightly=[1, 2, 4])
@pytest.mark.parametrize("fault", SPURIOUS)
def test_detection_lasts_no_longer_than_a_timeout_and_a_hop(fault, seed):
    algorithms = f"bully,ring,raft,zookeeper_fle,{MAIN_LOOP}"
    for row, log in play_all(algorithms, faults=fault, seed=seed, nodes=4, detector=DETECTOR, horizon="6s"):
        detection = [it.seconds for it in find_critical_path(log).parts if it.kind is PartKind.DETECTION]
        assert max(detection, default=0) <= (row.max_timeout_s or row.timeout_s) + row.delta_s, row.algorithm


def test_the_time_before_a_false_suspicion_is_that_of_a_leader_in_office():
    played = play_all("bully", faults="none:for=5s+loss:0.4", detector=DETECTOR, trials=10)
    paths = [find_critical_path(log).parts for _, log in played]
    pairs = [pair for parts in paths for pair in pairwise(parts) if pair[0].kind is PartKind.IN_OFFICE]
    assert max(in_office.seconds for in_office, _ in pairs) > 1
    assert {(after.kind, after.name) for _, after in pairs} == {(PartKind.DETECTION, "failure detector")}
    assert max(after.seconds for _, after in pairs) == pytest.approx(0.25)
    assert any("Heartbeat" in {send.kind for send in after.lost} for _, after in pairs)


@pytest.mark.parametrize(
    ("algorithm", "timers"),
    [
        ("omega", [(PartKind.DETECTION, "timer 1")]),
        (f"{USER_ALGORITHMS}/lease.py", [(PartKind.DETECTION, "expiry timer"), (PartKind.TIMER, "collect timer")]),
        (f"{STYLES}:HeardFlag", [(PartKind.DETECTION, "view timer ×2")]),
        (f"{STYLES}:TwoStages", [(PartKind.DETECTION, "view timer"), (PartKind.DETECTION, "grace timer")]),
    ],
)
def test_only_the_timer_that_waits_for_heartbeats_is_detection(algorithm, timers):
    _, log = play(algorithm, faults="leader-crash")
    assert [(it.kind, it.name) for it in find_critical_path(log).parts if it.kind is not PartKind.LINK] == timers


def test_the_wait_for_the_second_of_two_dead_leaders_is_detection_too():
    _, log = play("omega", faults="crash:0/1", ids="ascending", param="omega.senders=leader")
    assert [(it.kind, it.name) for it in find_critical_path(log).parts] == [
        (PartKind.DETECTION, "timer 1"),
        (PartKind.DETECTION, "timer 2"),
    ]


def test_a_late_heartbeat_of_a_live_leader_is_a_hop_and_not_detection():
    _, log = play("bench/docs/programs/majority_lease.py", faults="delay:400ms,on=leader,for=2s")
    hop, detection, *_ = find_critical_path(log).parts
    assert (hop.name, detection.name, detection.seconds) == ("rest of Renew", "promise timer", 0.5)


def test_a_timeout_in_ticks_is_detection_only_since_the_last_heartbeat():
    for _, log in play_all(MAIN_LOOP, faults="leader-crash", trials=5):
        detection, *_ = find_critical_path(log).parts
        timer, ticks = detection.name.split(" ×")
        assert (detection.kind, timer) == (PartKind.DETECTION, "tick timer")
        assert 50 <= int(ticks) <= 101


def test_the_wait_for_an_algorithms_next_heartbeat_after_a_heal_is_detection():
    _, log = play("omega", faults="leader-crash+partition:halves,for=620ms", nodes=5, trials=1)
    *_, healed = find_critical_path(log).outages
    assert [part.kind for part in healed] == [PartKind.FAULT, PartKind.DETECTION, PartKind.LINK]
    assert healed[1].name == "until the next heartbeat"


@pytest.mark.parametrize(
    ("algorithm", "fault", "seed", "names"),
    [
        # A node also suspects one that lost its probe, but the crashed leader's timeout decides when
        ("bully", "leader-crash+loss:0.2", 9, ["failure detector", "answer timer"]),
        # A third node probes the suspect as soon as it gets the report
        ("zookeeper_fle", "leader-crash+loss:0.2", 14, ["failure detector", "Suspicion ×2", "Heartbeat"]),
        # The heartbeat that ends a suspicion was under way before it
        ("bully", "none:for=3s+delay:uniform:0ms:400ms", 1, ["failure detector", "until the next heartbeat"]),
        # The election stalls until a false suspicion begins the next
        (
            "ring",
            "leader-crash+loss:0.2",
            15,
            ["until heartbeats go missing after lost Election and Coordinator", "failure detector"],
        ),
    ],
)
def test_the_path_leads_through_the_failure_detector(algorithm, fault, seed, names):
    _, log = play(algorithm, faults=fault, seed=seed, detector=DETECTOR, horizon="6s")
    assert name_path(log)[: len(names)] == names


def test_a_node_trusts_another_because_of_its_heartbeat_whatever_else_arrives_with_that():
    _, log = play("bully", faults="leader-crash+partition:halves,for=600ms", seed=4, detector=DETECTOR)
    assert name_path(log)[-4:] == ["until the next heartbeat", "Suspicion", "Heartbeat", "Coordinator"]


def test_a_timer_that_no_heartbeat_restarts_notices_no_silence():
    _, log = play("raft", faults="leader-crash")
    timer = find_critical_path(log).parts[0].event
    assert TimerRoles(log, CausalOrder(log)).find_silence(timer)
    log.events[timer].set_by = next(index for index, it in enumerate(log.events) if it.node == log.events[timer].node)
    assert TimerRoles(log, CausalOrder(log)).find_silence(timer) is None


# -- polls ---------------------------------------------------------------------------------------


def test_a_poll_gives_way_to_the_message_that_it_found():
    _, log = play(MAIN_LOOP, faults="leader-crash", latency="41ms")
    _, *election = find_critical_path(log).parts
    poll = "until the next tick timer"
    assert [part.name for part in election] == ["Ask", poll, "Grant", poll, "Won", poll]
    assert [part.seconds for part in election] == pytest.approx([0.041, 0.004] * 3)
    assert {part.kind for part in election} == {PartKind.LINK, PartKind.POLL}


@pytest.mark.parametrize(("algorithm", "timer"), [("bully", "answer timer"), ("zookeeper_fle", "finalize timer")])
def test_a_timer_that_waits_for_its_whole_length_is_no_poll(algorithm, timer):
    _, log = play(algorithm, faults="leader-crash")
    assert (PartKind.TIMER, timer) in {(part.kind, part.name) for part in find_critical_path(log).parts}


def test_a_periodic_timeout_is_no_poll_although_most_of_its_checks_find_nothing():
    _, log = play(
        f"{STYLES}:HeardFlag", nodes=4, faults="observe:for=20s+partition:halves,at=15s,for=2s", horizon="30s"
    )
    assert name_path(log)[:2] == ["until the partition heals", "view timer after lost ViewChange"]


def test_a_vote_that_was_too_few_does_not_make_a_poll_of_the_next_timeout():
    logs = [log for _, log in play_all("raft", faults="leader-crash+loss:0.3", trials=30)]
    # With a δ so long that the timeout might be the period of a poll
    paths = [find_critical_path(replace(log, scenario=replace(log.scenario, delta=1))) for log in logs]
    assert any(part.kind is PartKind.TIMER and part.name == "election timer" for it in paths for part in it.parts)
    assert not any(part.kind is PartKind.POLL for path in paths for part in path.parts)


def test_only_the_first_heartbeat_after_a_silence_is_a_message_that_a_poll_waits_for():
    _, log = play(MAIN_LOOP, faults="none:for=1s")
    order = CausalOrder(log)
    receipts = next(filter(None, order.heartbeats.values()))
    roles = TimerRoles(log, order)
    sender = log.events[receipts[0]].peer
    assert [roles.is_unhandled_news(it, 0, sender) for it in receipts[:3]] == [True, False, False]
    assert not roles.is_unhandled_news(receipts[0], 0, followed=None)  # the poll ignored it


# -- losses --------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("algorithm", "fault", "label"),
    [
        ("raft", "leader-crash+loss:0.2", "heartbeat timer after lost AppendEntries"),
        ("raft", "leader-crash+loss:0.2", "election timer after lost Vote"),
        (f"{USER_ALGORITHMS}/ack_ring.py", "loss:0.1", "retry timer after lost Token"),
        (MAIN_LOOP, "leader-crash+loss:0.2", "tick timer ×10 after lost Won"),
        ("viewstamped", "leader-crash+partition:halves,for=600ms", "wait timer after lost StartViewChange"),
    ],
)
def test_a_wait_names_the_message_that_loss_or_a_cut_dropped(algorithm, fault, label):
    played = play_all(algorithm, faults=fault, nodes=3 if algorithm == "raft" else 5, trials=20)
    assert any(label in name_path(log) for _, log in played)


def test_a_wait_of_two_timers_names_what_was_lost_before_the_first():
    paths = [find_critical_path(log) for _, log in play_all("bully", faults="loss:0.3", trials=20)]
    waits = [part for path in paths for part in path.parts if part.name == "coordinator timer"]
    assert waits
    assert all("Coordinator" in {send.kind for send in part.lost} for part in waits)


@pytest.mark.parametrize(
    ("param", "fault", "timer"),
    [
        ("lamport.mode=clock", "leader-crash+loss:0.2", "objection timer"),  # it would have run anyway
        ("raft.spread=1", "partition:leader-alone,for=2s", "election timer"),  # a split vote, without the old leader
    ],
)
def test_a_wait_names_no_lost_message_that_did_not_cause_it(param, fault, timer):
    algorithm, _ = param.split(".")
    paths = [find_critical_path(log) for _, log in play_all(algorithm, param=param, faults=fault, trials=20)]
    waits = [part for path in paths for part in path.parts if (part.kind, part.name) == (PartKind.TIMER, timer)]
    assert waits
    assert not any(part.lost for part in waits)


def test_a_lost_heartbeat_that_the_path_names_is_among_the_shown_events():
    named = 0
    for _, log in play_all("raft", faults="loss:0.4", trials=10):
        path = find_critical_path(log)
        shown = {event.message for event, _ in describe_without_heartbeats(log, path) if event.what == EventKind.DROP}
        heartbeats = {send.message for part in path.parts for send in part.lost if send.kind == "Heartbeat"}
        assert heartbeats <= shown
        named += len(heartbeats)
    assert named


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
    waits = {part.kind for part in parts} & {PartKind.NODE, PartKind.FAULT}
    assert waits == {PartKind.FAULT if "pause" in fault else PartKind.NODE}


@pytest.mark.parametrize("algorithm", ["raft", "bench/docs/programs/vote.py"])
def test_what_waited_for_a_paused_node_waited_for_the_end_of_its_pause(algorithm):
    _, log = play(algorithm, faults="pause:all,for=1s")
    first, *_ = find_critical_path(log).parts
    assert (first.name, first.seconds) == ("until the pause ends", 1)


@pytest.mark.parametrize("fault", ["leader-crash", "pause:leader,for=1s", "leader-crash+loss:0.2"])
@pytest.mark.parametrize("algorithm", ["lamport", "paxos", "raft", f"{USER_ALGORITHMS}/rotation.py"])
def test_the_path_predicts_the_effect_of_each_link_and_timer(algorithm, fault):
    scenarios = [log.scenario for _, log in play_all(algorithm, faults=fault, detector=DETECTOR, trials=3)]
    trials = filter(None, map(interventions.play, scenarios))
    changes = [it for trial in trials for it in interventions.change_in_each_way(trial) if it.is_same_order]
    assert any(change.predicted_ms for change in changes)
    assert [change.what for change in changes if not change.is_hit] == []


def test_links_that_are_slower_by_whole_polls_add_their_delay_for_each_hop():
    before, after = (next(play_all(MAIN_LOOP, faults="leader-crash", latency=it, trials=2)) for it in ("21ms", "41ms"))
    hops = sum(part.kind is PartKind.LINK for part in find_critical_path(before[1]).parts)
    assert get_ms(*after) - get_ms(*before) == pytest.approx(20 * (hops + 1))


def test_without_the_losses_that_it_names_an_outage_is_shorter():
    scenarios = [log.scenario for _, log in play_all("raft", faults="leader-crash+loss:0.2", nodes=3, trials=10)]
    gains = []
    for trial in filter(None, map(interventions.play, scenarios)):
        if lost := [send for part in trial.path.parts for send in part.lost]:
            gains.append(trial.downtime_ms - interventions.play(trial.scenario, delivered=lost).downtime_ms)
    assert median(gains) >= 50


# -- long logs -----------------------------------------------------------------------------------


class CountedList(list):
    """A list that counts how many of its items are read."""

    reads = 0

    def __getitem__(self, index):
        item = super().__getitem__(index)
        self.reads += len(item) if isinstance(index, slice) else 1
        return item

    def __iter__(self):
        for item in super().__iter__():
            self.reads += 1
            yield item


@pytest.mark.parametrize(
    ("algorithm", "fault"), [("bully", "churn:rate=10,for={}s"), ("raft", "leader-crash+loss:0.4+observe:for={}s")]
)
def test_the_trace_of_a_longer_trial_reads_each_event_no_more_often(algorithm, fault):
    def count_reads(seconds):
        _, log = play(algorithm, faults=fault.format(seconds), nodes=3, delta="10ms", latency="1ms", horizon="30s")
        log.events = CountedList(log.events)
        format_trace(log)
        return log.events.reads / len(log.events)

    assert count_reads(10) < 1.3 * count_reads(2)


# -- other logs ----------------------------------------------------------------------------------


def test_a_log_that_was_cut_short_has_no_path():
    _, log = play("ring", faults="leader-crash")
    short = replace(log, events=log.events[:-1], left_out=1)
    assert find_critical_path(short).outages == []
    assert describe(short) == ["The critical path is unknown: the log was cut short."]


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
