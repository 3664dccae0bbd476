"""Merge the nodes' logs and the launcher's injections, which share one clock."""

from collections.abc import Iterator, Sequence
from heapq import merge
from operator import attrgetter

from algorithms.model import Message, Position
from bench.engines.processes.collect.event_causes import add_causes
from bench.engines.processes.collect.message_accounting import records_of
from bench.engines.processes.collect.pause_ends import find_pause_end
from bench.engines.processes.ipc import log_records as records
from bench.engines.processes.ipc.launcher_protocol import (
    LiveUpdate,
    NewRecords,
    NodeState,
    Observation,
)
from bench.engines.processes.ipc.log_records import Record
from bench.trial.events import FAULT_EVENTS, Event, describe_message
from bench.trial.execution_record import EventKind, FiredFault, name_kinds
from bench.trial.scenario import Scenario

# Event names by record type; the fault injector reports all other events
RECORD_NAMES = {
    records.SEND: EventKind.SEND,
    records.RECEIVE: EventKind.RECEIVE,
    records.ELECT: EventKind.ELECT,
    records.STARTED: EventKind.START,
    records.SUSPECTED: EventKind.SUSPECT,
    records.TIMER: EventKind.TIMER,
    records.EPOCH: EventKind.EPOCH,
    records.DROP: EventKind.DROP,
    records.DUPLICATE: EventKind.DUPLICATE,
    records.TRUSTED: EventKind.TRUST,
}


def merge_events(observation: Observation | LiveUpdate, scenario: Scenario) -> Iterator[Event]:
    """Merge all events of a trial, or of one live update, in time order.

    The set-up phase is included.
    """
    names = name_kinds(scenario.node_class)
    injections = []
    for fired in observation.fired:
        if fired.what in FAULT_EVENTS:
            event = Event.of_fault(fired)
            event.time = effective_time(fired, observation.nodes)
            if fired.what == EventKind.RESUME:
                log = observation.nodes[fired.position].log
                end = find_pause_end(log, scenario.ids[fired.position], fired.time)
                event.work = end - fired.time if end else 0
            injections.append(event)
    injections.sort(key=attrgetter("time"))
    nodes: Sequence[NodeState | NewRecords] = observation.nodes
    logs = [read_node_events(position, state, names) for position, state in enumerate(nodes)]
    events = merge(*logs, injections, key=attrgetter("time"))
    if isinstance(observation, LiveUpdate):  # the causes of its events may be in earlier updates
        return events
    return add_causes(events, has_pipes="clock_error_s" not in observation.columns)


def effective_time(fired: FiredFault, nodes: Sequence[NodeState | NewRecords]) -> int:
    """Return the time (ns) at which an injection took effect.

    For a crash or pause, that is no earlier than the victim's last record before the signal was
    confirmed.
    """
    time = fired.time
    if fired.what in (EventKind.CRASH, EventKind.PAUSE):
        for record in records_of(nodes[fired.position]):
            if record.time <= fired.confirmed:
                time = max(time, record.time)
    return time


def read_node_events(
    position: Position, state: NodeState | NewRecords, names: dict[type[Message], str]
) -> Iterator[Event]:
    """Yield the events of one node; `names` maps its message kinds to their names.

    Log order is kept, even if a record belongs to an event that began earlier (a heartbeat of its
    detector).
    """
    kinds = list(names)
    latest = 0
    saved = Record(records.SAVED)
    for record in records_of(state):
        if record.what == records.SAVED:
            saved = record
        elif record.what in RECORD_NAMES:
            latest = max(latest, record.time)
            event = make_event(record, latest, position, kinds, names)
            if record.what == records.SEND and record.time == saved.time:
                event.disk = saved.value
            yield event


def make_event(
    record: Record,
    time: int,
    position: Position,
    kinds: Sequence[type[Message]],
    names: dict[type[Message], str],
) -> Event:
    """Convert a log record into an event at `time` (ns)."""
    event = Event(time, position, RECORD_NAMES[record.what], work=record.work)
    match record.what:
        case records.SEND | records.RECEIVE | records.DROP | records.DUPLICATE:
            event.peer = record.peer
            event.sequence = record.sequence
            event.term = record.number
        case records.SUSPECTED | records.TRUSTED:
            event.peer = record.peer
        case records.ELECT | records.EPOCH:
            event.leader = record.value
            event.term = record.number
        case records.TIMER:
            event.text = record.body.rstrip(b"\0").decode(errors="replace")
            event.late = record.value
            event.duration = record.time - record.value - record.check
    if record.what == records.RECEIVE and record.value:
        event.late = time - record.value
    if record.what == records.SEND:
        kind = kinds[record.kind]
        event.text = describe_message(names[kind], kind, record.body, record.size)
    return event
