"""Events and their views: the same from both engines, complete, in causal order, and in formats that other tools read."""

import gzip
import re
from collections import Counter, defaultdict
from collections.abc import Iterator
from itertools import pairwise
from pathlib import Path
from typing import Any

import click
import msgspec
import pytest

from algorithms.model import Position
from bench.cli import cli
from bench.engines.processes.launcher_client import LauncherClient
from bench.engines.simulate.recording import record
from bench.engines.simulate.run_trial import Simulate
from bench.errors import BadInputError
from bench.plotting.figure_style_and_save import save_figure
from bench.runs.storage.reader import read_events, stored_events
from bench.trace.diagram import Arrow, DiagramData, Mark, draw_space_time, make_diagram_data, plot_space_time
from bench.trace.print_or_export import format_perfetto, format_shiviz, format_trace, show
from bench.trace.spans import Span, list_spans
from bench.trial.events import Event, Log, decode_events, encode_events
from bench.trial.measure_row import make_row
from tests.helpers.commands import bench
from tests.helpers.nightly import parametrize
from tests.helpers.traces import BEATS, FAULTS, plan_trial, real, simulated


def kinds_sent(log: Log) -> Counter[str]:
    return Counter(
        e.kind for e in log.list_events_without(log.heartbeats) if e.what == "send" and e.time >= log.counted_from
    )


def test_a_message_named_like_one_of_the_detector_is_seen_and_counted(engine: LauncherClient) -> None:
    plan = ("tests.helpers.nodes:Namesake", 4, "crash-at:Heartbeat,nth=2,after", BEATS)
    for log in (simulated(*plan), real(engine, *plan)):
        assert kinds_sent(log).keys() == {"Heartbeat", "Leader"}
        assert kinds_sent(log).total() == log.messages
        victim = next(event.node for event in log.events if event.what == "crash")
        last = [event.kind for event in log.events if event.what == "send" and event.node == victim]
        assert last.count("Heartbeat") == 2


def check_causality(log: Log) -> None:
    """Every receive has its send, before it; numbers at a source go up by one; a node that is down does nothing."""
    sends = {event.message: i for i, event in enumerate(log.events) if event.what == "send"}
    sequences: dict[Position, int] = defaultdict(int)
    for i, event in enumerate(log.events):
        if event.what == "receive":
            assert sends[event.message] < i
            assert log.events[sends[event.message]].peer == event.node
        elif event.what == "send":
            sequences[event.node] += 1
            assert event.sequence == sequences[event.node]
    assert [event.time for event in log.events] == sorted(event.time for event in log.events)
    for span in list_spans(log, log.events[-1].time):
        inside = [e for e in log.events if e.node == span.position and span.begin < e.time < span.end]
        assert span.kind == "leads" or inside == [], span


# -- events ----------------------------------------------------------------------------------------------------------


@pytest.mark.parametrize(("fault", "detector"), FAULTS)
def test_a_recorded_simulation_comes_out_the_same(fault: str, detector: str) -> None:
    for algorithm in ("bully", "ring"):
        scenario = plan_trial(algorithm, 5, fault, detector)
        (row, kinds), (again, same_kinds) = (
            make_row(execution, scenario, "", 0, 0, "simulate")
            for execution in (Simulate().run(scenario), record(scenario)[0])
        )
        assert (again, same_kinds) == (row, kinds)
        log = simulated(algorithm, 5, fault, detector)
        check_causality(log)
        counts = Counter(event.what for event in log.events)
        if detector == "perfect":
            assert kinds_sent(log) == {kind.kind: kind.count for kind in kinds if kind.count}
            if not scenario.plan.settled:
                assert (counts["send"], counts["receive"]) == (row.sent, row.received)
                assert (counts["drop"], counts["duplicate"]) == (row.dropped, row.duplicated)


@pytest.mark.parametrize(("fault", "detector"), [FAULTS[i] for i in (0, 1, 4, 5, 6, 9)])
def test_real_processes_leave_the_same_kind_of_log(engine: LauncherClient, fault: str, detector: str) -> None:
    log = real(engine, "ring" if fault.startswith("pause") else "bully", 5, fault, detector)
    check_causality(log)
    twin = simulated("ring" if fault.startswith("pause") else "bully", 5, fault, detector, delta=0.05)
    assert {e.what for e in log.list_events_without(log.heartbeats)} - {"duplicate", "drop"} == {
        e.what for e in twin.list_events_without(twin.heartbeats)
    } - {
        "duplicate",
        "drop",
    }
    if fault in ("none", "leader-crash"):
        assert kinds_sent(log) == kinds_sent(twin)
    assert {e.text for e in log.events if e.what == "timer"} <= {"answer", "coordinator", "notice"}


def test_a_log_is_read_back_as_it_was_written() -> None:
    log = simulated("ring", 12, "leader-crash")
    first = encode_events(log)
    assert decode_events(first) == log
    assert encode_events(decode_events(first)) == first
    assert any("bytes)" in event.text for event in log.events), "a long message is named, not shown"
    lines = gzip.decompress(first).splitlines()
    assert msgspec.json.decode(lines[0])["fields"] == list(Event.__struct_fields__)
    with pytest.raises(ValueError, match=r"has version 7 of events; this program reads version 1"):
        decode_events(gzip.compress(lines[0].replace(b'"version":1', b'"version":7')))
    with pytest.raises(ValueError, match="it is damaged"):
        decode_events(b"nothing")


def test_a_log_that_is_too_long_keeps_its_beginning(engine: LauncherClient, monkeypatch: pytest.MonkeyPatch) -> None:
    whole = simulated("bully", 5, "leader-crash")
    for module in ("trial.events", "engines.simulate.recording"):
        monkeypatch.setattr(f"bench.{module}.MAX_EVENTS", 50)
    cut = simulated("bully", 5, "leader-crash")
    assert cut.events == whole.events[:50]
    assert cut.left_out == len(whole.events) - 50
    assert format_trace(cut).endswith(f"{cut.left_out} later events were not kept\n")
    assert f"{cut.left_out} later events not shown" in make_diagram_data(cut).subtitle
    theirs = real(engine, "bully", 5, "leader-crash")
    assert len(theirs.events) == 50
    assert theirs.left_out > 0


@parametrize("engine_name", ["simulate"], nightly=["processes"])
def test_a_run_keeps_the_events_that_are_shown_and_every_violation(tmp_path: Path, engine_name: str) -> None:
    out = tmp_path / "run"
    words = (
        "-a",
        "chang_roberts,tests.helpers.nodes:TwoLeaders",
        "-n",
        "5,3",
        "-t",
        "2",
        "-f",
        "none",
        "--delta",
        "50ms",
        "--no-report",
    )
    bench("run", "--profile", "pipes", *words, "-e", engine_name, "-o", str(out), code=1)
    kept = {trial: read_events(out, trial) for trial in stored_events(out)}
    logs = [(log.scenario.algorithm, log.scenario.n) for _, log in sorted(kept.items())]
    two = "tests.helpers.nodes:TwoLeaders"
    # The median trial of the overview's size, the first trial of the smallest size, and the violations
    assert sorted(logs) == [("chang_roberts", 3), ("chang_roberts", 5), (two, 3), (two, 3), (two, 5), (two, 5)]
    assert [log.trial for log in kept.values()] == list(kept)
    assert {log.violations for log in kept.values() if log.scenario.algorithm == two} != {0}
    before = {path.name: path.read_bytes() for path in (out / "events").iterdir()}
    if engine_name == "simulate":
        bench("run", "--profile", "pipes", *words, "-e", engine_name, "-o", str(tmp_path / "again" / "run"), code=1)
        again = {path.name: path.read_bytes() for path in (tmp_path / "again" / "run" / "events").iterdir()}
        assert again == before
        return
    rows = (out / "trials.csv").read_bytes().splitlines(keepends=True)
    (out / "trials.csv").write_bytes(b"".join(rows[:2]))  # what a kill leaves
    bench("run", "--resume", *words[:2], "--no-report", "-o", str(out), code=1)
    # the events of rows that are gone stay, as copies
    assert {path.name.removesuffix(".1") for path in (out / "events").iterdir()} >= before.keys()


# -- text ------------------------------------------------------------------------------------------------------------


def test_a_node_without_a_leader_elects_nobody() -> None:
    lost, gave_up = (format_trace(simulated(name, 3, "leader-crash")) for name in ("sublinear", "raft"))
    assert "node 2  is not the leader" in lost
    assert "node 3  no longer follows 1" in gave_up
    assert "elects 0" not in lost + gave_up


def test_the_command_runs_a_trial_or_reads_one(tmp_path: Path) -> None:
    words = ("-a", "chang_roberts", "-n", "3", "-f", "leader-crash", "-e", "simulate")
    out = tmp_path / "run"
    bench("run", "--profile", "pipes", *words, "-t", "2", "--no-report", "-o", str(out))
    assert format_trace(read_events(out, 0)) == bench("trace", "--profile", "pipes", *words).stdout
    for suffix, head in ((".svg", b"<?xml"), (".png", b"\x89PNG"), (".json", b'{"trace'), (".log", b"(?<host>")):
        file = tmp_path / f"trial{suffix}"
        show(read_events(out, 0), file)
        assert file.read_bytes().startswith(head)
    assert len(list(tmp_path.iterdir())) == 5, "one file each"


@pytest.mark.parametrize(
    ("words", "said"),
    [
        ((), "name a stored trial"),
        (("results/reference",), "TRIAL is missing"),
        (("results/reference", "0", "-n", "3"), "--nodes: RUN TRIAL names a trial already"),
        (("nowhere", "0"), "'.*nowhere' is not a run"),
        (("results/reference", "99999"), "did not keep the events of trial 99999"),
        (("-a", "bully,ring"), "--algorithms: only one trial is shown; give one, not 2"),
        (("-a", "bully", "-f", "none,leader-crash"), "--faults: only one trial is shown"),
        (("-a", "bully", "-o", "x.jpg"), r"--out: 'x.jpg' has no known suffix; choose one of \.txt"),
        (("-a", "bully", "-o", "/nowhere/x.svg"), "--out: there is no folder '/nowhere'"),
        (("-a", "bulli"), "did you mean 'bully'"),
    ],
)
def test_bad_input_is_said_in_one_line(words: tuple[str, ...], said: str) -> None:
    context = cli.make_context("election-bench", ["trace", *words])
    with pytest.raises((BadInputError, click.UsageError)) as error:
        cli.invoke(context)
    assert re.search(said, str(error.value))
    assert "\n" not in str(error.value)


# -- Perfetto --------------------------------------------------------------------------------------------------------


def check_trace_events(document: bytes) -> None:
    """The rules of the Trace Event Format that a viewer relies on."""
    trace = msgspec.json.decode(document)
    assert trace["displayTimeUnit"] in ("ms", "ns")
    slices: dict[tuple[int, int], list[tuple[float, float]]] = defaultdict(list)
    flows: dict[str, dict[tuple[str, str, int], dict[str, Any]]] = {"s": {}, "f": {}}
    spans: dict[tuple[str, str, int], list[dict[str, Any]]] = defaultdict(list)
    for entry in trace["traceEvents"]:
        assert {"ph", "pid", "tid", "name"} <= entry.keys()
        assert entry["ph"] == "M" or entry["ts"] >= 0
        match entry["ph"]:
            case "M":
                assert entry["name"] in ("process_name", "process_sort_index", "thread_name")
            case "X":
                assert entry["dur"] > 0
                slices[entry["pid"], entry["tid"]].append((entry["ts"], entry["ts"] + entry["dur"]))
            case "s" | "f":
                key = (entry["cat"], entry["name"], entry["id"])
                assert key not in flows[entry["ph"]]
                flows[entry["ph"]][key] = entry
                assert entry["ph"] == "s" or entry["bp"] == "e", "else it binds to the next slice"
            case "b" | "e":
                assert "id" not in entry, "a span with a global id is shown without its node"
                spans[entry["cat"], entry["id2"]["local"], entry["pid"]].append(entry)
            case "i":
                assert entry["s"] == "g"
            case phase:
                raise AssertionError(phase)
    for lane in slices.values():
        for (_, end), (begin, _) in pairwise(sorted(lane)):
            assert end <= begin + 1e-6, "slices of a thread nest or follow one another"
    assert flows["s"].keys() == flows["f"].keys()
    for flow, start in flows["s"].items():
        finish = flows["f"][flow]
        assert start["ts"] <= finish["ts"]
        for tip in (start, finish):
            assert any(a <= tip["ts"] < b for a, b in slices[tip["pid"], tip["tid"]]), "a flow binds to a slice"
    for pair in spans.values():
        assert [entry["ph"] for entry in pair] == ["b", "e"]
        assert pair[0]["ts"] <= pair[1]["ts"]


TRIALS = (
    ("chang_roberts", 3, "leader-crash", "perfect"),
    ("bully", 8, "partition:leader-alone,for=100ms", BEATS),
    ("ring", 5, "pause:leader,for=300ms", BEATS),
    ("lamport", 5, "leader-crash+loss:0.2+duplicate:0.3", "perfect"),
    ("randomized", 5, "rolling:every=60ms", BEATS),
)


@pytest.mark.parametrize("trial", TRIALS)
def test_perfetto_gets_what_its_format_asks_for(trial: tuple[Any, ...]) -> None:
    log = simulated(*trial)
    check_trace_events(format_perfetto(log))
    flows = sum(entry["ph"] == "s" for entry in msgspec.json.decode(format_perfetto(log))["traceEvents"])
    assert flows == sum(event.what == "receive" for event in log.events)


def test_the_check_of_the_format_can_fail() -> None:
    good = format_perfetto(simulated(*TRIALS[0]))
    for bad in (good.replace(b'"bp":"e"', b'"bp":"x"'), good.replace(b'"ph":"f"', b'"ph":"s"', 1)):
        with pytest.raises(AssertionError):
            check_trace_events(bad)
    with pytest.raises(AssertionError):
        check_trace_events(re.sub(rb'"dur":[0-9.]+', b'"dur":1e9', good))


# -- ShiViz ----------------------------------------------------------------------------------------------------------


def read_shiviz(text: str) -> Iterator[tuple[str, dict[str, int], str]]:
    """Host, clock and event of each match, read as ShiViz reads a file: its first line is the regular expression."""
    pattern, delimiter, log = text.split("\n", 2)
    assert delimiter == ""
    for match in re.finditer(pattern.replace("(?<", "(?P<"), log.strip(), re.MULTILINE):
        yield match["host"], msgspec.json.decode(match["clock"]), match["event"]


def check_clocks(text: str) -> int:
    """ShiViz's own rules: clocks of a host go 1, 2, 3; others' point at events that exist and are passed on whole.

    Returns:
        How many events were read.
    """
    events: dict[str, list[dict[str, int]]] = defaultdict(list)
    for host, clock, _ in read_shiviz(text):
        events[host].append(clock)
    for host, clocks in events.items():
        clocks.sort(key=lambda clock: clock[host])
        assert [clock[host] for clock in clocks] == list(range(1, len(clocks) + 1))
        before: dict[str, int] = {}
        for clock in clocks:
            expected = {**before, host: clock[host]}
            for other, time in clock.items():
                assert 1 <= time <= len(events[other])
                if other != host and time > before.get(other, 0):
                    for third, known in events[other][time - 1].items():
                        expected[third] = max(known, expected.get(third, 0))
            assert clock == expected
            before = clock
    return sum(map(len, events.values()))


@pytest.mark.parametrize("trial", TRIALS)
def test_shiviz_gets_clocks_that_obey_its_rules(trial: tuple[Any, ...]) -> None:
    log = simulated(*trial)
    assert check_clocks(format_shiviz(log)) == sum(event.node >= 0 for event in log.events)


def test_the_check_of_the_clocks_can_fail() -> None:
    good = format_shiviz(simulated(*TRIALS[0]))
    assert '{"node1":3}' in good
    for bad in (good.replace('{"node1":3}', '{"node1":4}'), re.sub(r'"node\d":\d,', "", good, count=1)):
        with pytest.raises((AssertionError, KeyError)):
            check_clocks(bad)


# -- the diagram -----------------------------------------------------------------------------------------------------


def test_the_diagram_shows_what_happened() -> None:
    log = simulated("bully", 5, "partition:leader-alone,for=400ms", BEATS)
    picture = make_diagram_data(log)
    # Heartbeats have an arrow only on the critical path
    arrows = [arrow for arrow in picture.arrows if log.classes[arrow.kind] != "detector"]
    assert len(picture.arrows) - len(arrows) < 5
    assert len(arrows) == sum(
        max(
            1,
            len([r for r in log.list_events_without(log.heartbeats) if r.what == "receive" and r.message == e.message]),
        )
        for e in log.list_events_without(log.heartbeats)
        if e.what == "send"
    )
    assert {arrow.kind for arrow in arrows} == {"Election", "Ok", "Coordinator"}
    assert [band.kind for band in picture.bands if band.kind != "silence"] == ["set-up", "cut"]
    assert sum(span.kind == "leads" for span in picture.spans) >= 2, "the one that is cut off, and the new one"
    assert {mark.kind for mark in picture.marks} >= {"start", "leads", "elect", "suspect", "trust", "receive"}
    places = [place for place, _ in picture.ticks or ()]
    assert places == sorted(places)
    assert len({label for _, label in picture.ticks or ()}) == len(places), "labels tell moments apart"
    paused = make_diagram_data(simulated("ring", 5, "pause:leader,for=300ms", BEATS))
    assert {span.kind for span in paused.spans} == {"leads", "paused"}
    crashed = make_diagram_data(simulated("ring", 5, "crash-recover:after=30ms", BEATS))
    assert {"crash", "recover"} <= {mark.kind for mark in crashed.marks}
    twice = make_diagram_data(
        simulated("bully", 5, "partition:halves,for=100ms+partition:leader-alone,for=300ms", BEATS)
    )
    assert [band.kind for band in twice.bands if band.kind != "silence"] == ["set-up", "cut", "cut"]


@pytest.mark.nightly
def test_a_diagram_is_repeatable_and_an_empty_one_is_drawn(tmp_path: Path) -> None:
    for name in ("one.svg", "one.png", "two.svg", "two.png"):
        save_figure(plot_space_time(simulated("chang_roberts", 3, "leader-crash")), tmp_path / name)
    for suffix in (".svg", ".png"):
        assert (tmp_path / f"one{suffix}").read_bytes() == (tmp_path / f"two{suffix}").read_bytes()
    alone = simulated("ring", 1, "none")
    save_figure(plot_space_time(alone), tmp_path / "alone.svg")
    nothing = DiagramData(lanes=["a"], marks=[], arrows=[], title="nothing", subtitle="")
    save_figure(draw_space_time(nothing), tmp_path / "nothing.svg")
    lost = DiagramData(
        lanes=["a", "b"],
        marks=[Mark(0, 1, "start", "starts"), Mark(0, 2, "crash", "crash")],
        arrows=[Arrow(0, 1, 1, None, "Ping")],
        title="lost",
        subtitle="",
        spans=[Span(0, 2, 3, "down")],
    )
    save_figure(draw_space_time(lost), tmp_path / "lost.svg")


def test_the_detectors_heartbeat_has_the_name_that_stored_logs_give_it():
    assert b'"detector.Heartbeat"' in msgspec.json.encode(simulated("raft", 3, "none", BEATS))
