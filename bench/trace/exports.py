"""Export one trial for third-party viewers: Perfetto and ShiViz."""

from collections.abc import Iterator
from typing import Any

import msgspec

from algorithms.effects import SUITE_TIMERS
from algorithms.model import Position
from bench._support.shared_paths import share_json
from bench.trace.narration import describe_events, find_hidden_segments
from bench.trace.spans import list_spans
from bench.trial.critical_path.find_path import find_critical_path
from bench.trial.events import Event, Log
from bench.trial.execution_record import EventKind

# -- Perfetto ------------------------------------------------------------------------------------

TraceEntry = dict[str, Any]  # of the Trace Event Format: `ph` is its type, `ts` and `dur` are in us

MAX_SLICE_NS = 1000


def _remove_hidden_segments(log: Log) -> Log:
    """Return a log without the segments and the suite's timers that are off its critical path."""
    if not log.segments:
        return log
    path = find_critical_path(log)
    critical = {id(log.events[part.event]) for part in path.parts if part.event is not None}

    def is_shown(event: Event) -> bool:
        is_suite_timer = event.what == EventKind.TIMER and event.text.startswith(SUITE_TIMERS)
        return not is_suite_timer or id(event) in critical

    events = log.list_events_without(find_hidden_segments(log, path))
    return msgspec.structs.replace(log, events=list(filter(is_shown, events)))


def format_perfetto(log: Log) -> bytes:
    """Return a trial in the Trace Event Format (JSON), for Perfetto and chrome://tracing.

    Each node is a process. A slice is the handling of an event, a flow is a message, and an
    asynchronous slice is an interval in which a node led, was paused or was down.
    """
    log = _remove_hidden_segments(log)
    about = {
        "algorithm": log.scenario.algorithm,
        "fault": log.scenario.fault,
        "verdict": log.verdict,
    }
    entries = [
        *_name_processes(log),
        *_list_slices(log),
        *_list_flows(log),
        *_list_spans(log),
    ]
    return share_json({"traceEvents": entries, "displayTimeUnit": "ms", "otherData": about})


def _name_processes(log: Log) -> Iterator[TraceEntry]:
    """Yield the metadata events that name and order the nodes."""
    for position, identity in enumerate(log.scenario.ids):
        where = {"ph": "M", "pid": position + 1, "tid": 1}
        name = f"node {identity}"
        yield where | {"name": "process_name", "args": {"name": name}}
        yield where | {"name": "process_sort_index", "args": {"sort_index": position}}
        yield where | {"name": "thread_name", "args": {"name": "events"}}


def _list_slices(log: Log) -> list[TraceEntry]:
    """Return the link faults as instant events, followed by the nodes' steps as slices.

    A slice lasts for 1 us, or until the next slice of its node if that is sooner.
    """
    instants: list[TraceEntry] = []
    moments: dict[tuple[Position, int], list[str]] = {}
    for event, words in describe_events(log.events, log.scenario.ids):
        if event.node >= 0:
            moments.setdefault((event.node, event.time), []).append(words)
        else:
            where = {"ph": "i", "s": "g", "pid": 1, "tid": 1}
            instants.append(where | {"ts": event.time / 1e3, "name": words})

    slices: list[TraceEntry] = []
    following: dict[Position, int] = {}  # when the next slice of each node begins
    for (node, time), described in reversed(moments.items()):
        length = MAX_SLICE_NS
        if node in following:
            length = min(length, following[node] - time)
        following[node] = time
        slices.append(
            {
                "ph": "X",
                "cat": "event",
                "name": described[0],
                "pid": node + 1,
                "tid": 1,
                "ts": time / 1e3,
                "dur": length / 1e3,
                "args": {"all": described},
            }
        )
    return [*instants, *reversed(slices)]


def _list_flows(log: Log) -> Iterator[TraceEntry]:
    """Yield a flow start and a flow end for each delivered message."""
    sends = {event.message: event for event in log.events if event.what == EventKind.SEND}
    for number, event in enumerate(log.events):
        if event.what == EventKind.RECEIVE and event.message in sends:
            sent = sends[event.message]
            flow = {"cat": "message", "name": sent.kind, "id": number, "tid": 1}
            yield {"ph": "s", **flow, "pid": sent.node + 1, "ts": sent.time / 1e3}
            yield {"ph": "f", "bp": "e", **flow, "pid": event.node + 1, "ts": event.time / 1e3}


def _list_spans(log: Log) -> Iterator[TraceEntry]:
    """Yield a begin and an end for each interval in which a node led, was paused or was down."""
    last = max((event.effect_time for event in log.events), default=0)
    for number, span in enumerate(list_spans(log, last)):
        place: TraceEntry = {
            "cat": span.kind,
            "name": span.kind,
            # A plain `id` is global, and Perfetto would show the span outside its process
            "id2": {"local": hex(number)},
            "pid": span.position + 1,
            "tid": 1,
        }
        yield {"ph": "b", **place, "ts": span.begin / 1e3}
        yield {"ph": "e", **place, "ts": span.end / 1e3}


# -- ShiViz --------------------------------------------------------------------------------------

SHIVIZ_PATTERN = r"(?<host>\S*) (?<clock>{.*})\n(?<event>.*)"  # how ShiViz parses the log
VectorClock = dict[str, int]  # how many events of each host are known


def format_shiviz(log: Log) -> str:
    """Return a trial as a ShiViz log with vector clocks.

    The first line is the regular expression with which ShiViz parses the others.
    """
    log = _remove_hidden_segments(log)
    clocks: dict[Position, VectorClock] = {}
    sent: dict[tuple[Position, int], VectorClock] = {}  # the sender's clock, by message
    lines = [SHIVIZ_PATTERN, ""]
    for event, words in describe_events(log.events, log.scenario.ids):
        if event.node < 0:
            continue
        host = f"node{log.scenario.ids[event.node]}"
        clock = clocks.setdefault(event.node, {})
        if event.what == EventKind.RECEIVE:
            for other, count in sent.get(event.message, {}).items():
                clock[other] = max(count, clock.get(other, 0))
        clock[host] = clock.get(host, 0) + 1
        if event.what == EventKind.SEND:
            sent[event.message] = dict(clock)
        lines.append(f"{host} {msgspec.json.encode(clock).decode()}")
        lines.append(words)
    return "\n".join(lines) + "\n"
