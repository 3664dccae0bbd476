"""Record the event log of a simulated trial.

The simulator normally records nothing. It is deterministic, so a trial is recorded by running it
again.
"""

from collections import defaultdict
from collections.abc import Hashable
from functools import partial
from heapq import heappop, heappush
from typing import Any, NamedTuple

from algorithms.model import Id, Key, Node, Position, SetTimer
from bench.engines.simulate.link_and_process_faults import FaultModel, OutgoingMessage
from bench.engines.simulate.run_trial import run_simulation
from bench.engines.simulate.simulation import Simulation
from bench.engines.simulate.state import (
    ON_START,
    ON_SUSPECT,
    ON_TIMEOUT,
    ON_TRUST,
    SOURCE,
    TARGET,
    QueuedEvent,
    encode,
)
from bench.trial.events import FAULT_EVENTS, MAX_EVENTS, Event, describe_message
from bench.trial.execution_record import EventKind, Execution, FiredFault, Monitor, name_kinds
from bench.trial.faults.plan import LinkFaults
from bench.trial.scenario import Scenario

EVENT_NAMES = {
    ON_START: EventKind.START,
    ON_TIMEOUT: EventKind.TIMER,
    ON_SUSPECT: EventKind.SUSPECT,
    ON_TRUST: EventKind.TRUST,
}


class ArmedTimer(NamedTuple):
    """What the log says about the origin of a timer. Times are in ns."""

    set_by: int | None  # index of the event whose handler set it
    start: int
    due: int


class RecordingMonitor(Monitor):
    """A monitor that also records when nodes enter an election and whom they elect."""

    def __init__(self, recording: "Recording") -> None:
        super().__init__(recording.scenario.ids, recording.node_class.model)
        self.recording = recording

    def enter(self, time: int, position: Position, epoch: int) -> None:
        self.recording.note(time, position, EventKind.EPOCH, term=epoch)
        super().enter(time, position, epoch)

    def elect(self, time: int, position: Position, leader: Id, term: int, check: Hashable) -> None:
        super().elect(time, position, leader, term, check)
        self.recording.note(time, position, EventKind.ELECT, leader=leader, term=term)


class Recording(Simulation):
    """A simulation that records its events.

    All sends go through the fault model, even without faults, because they are recorded there.
    """

    def __init__(self, scenario: Scenario, events: list[Event] | None = None) -> None:
        super().__init__(scenario)
        self.events = [] if events is None else events
        self.names = name_kinds(self.node_class)
        # When a node's detector began to suspect another
        self.suspected: dict[tuple[Position, Position], int] = {}
        self.steps: dict[Position, int] = {}  # the index of the latest step of each node
        self.armed: dict[tuple[Position, str], ArmedTimer] = {}
        self.fault_model = RecordingFaultModel(self, crashes_only=not self.uses_fault_model)
        self.uses_fault_model = True
        self.execution.monitor = self.monitor = RecordingMonitor(self)

    def note(self, time: int, node: Position, what: EventKind, **details: Any) -> None:
        """Record an event, or count it as lost if the log is full."""
        if len(self.events) >= MAX_EVENTS:
            self.execution.log_lost += 1
            return
        event = Event(time, node, what, **details)
        if event.is_step:
            self.steps[node] = len(self.events)
        self.events.append(event)

    def arm_timer(self, now: int, position: Position, effect: SetTimer) -> tuple[int, int]:
        due, mark = super().arm_timer(now, position, effect)
        self.armed[position, effect.name] = ArmedTimer(self.steps.get(position), now, due)
        return due, mark

    def handle_local_event(  # noqa: PLR0913 (as in `EventLoop`)
        self, now: int, order: int, node: Node, position: Position, what: int, detail: Any
    ) -> bool:
        happened = super().handle_local_event(now, order, node, position, what, detail)
        if not happened:
            return False
        if what == ON_TIMEOUT:
            set_by, start, due = self.armed[position, detail]
            origin = {"late": now - due, "duration": due - start, "set_by": set_by}
            self.note(now, position, EventKind.TIMER, text=detail, **origin)
        elif what in EVENT_NAMES:
            peer = -1 if what == ON_START else detail
            is_noted = what == ON_SUSPECT and self.suspected.get((position, peer)) == now
            if not is_noted:
                self.note(now, position, EVENT_NAMES[what], peer=peer)
        return True

    def mark_injection(self, fired: FiredFault, first: bool) -> None:
        super().mark_injection(fired, first)
        if fired.what in FAULT_EVENTS:  # suspicions are recorded at the nodes
            what = EventKind(fired.what)
            self.note(fired.time, fired.position, what, text=fired.name, links=fired.links)


class RecordingFaultModel(FaultModel):
    """A fault model that also records every message.

    It is `crashes_only` if the trial would not use a fault model without recording.
    """

    def __init__(self, recording: Recording, crashes_only: bool) -> None:
        super().__init__(recording, recording.crash_at_send)
        self.recording = recording
        self.crashes_only = crashes_only
        self.checks_every_link = True  # so that `send_over_link` sees every message
        self.sequences: dict[Position, int] = defaultdict(int)
        # The sequence number of a message, by its time, source, target, port and identity
        self.sequence_by_message: dict[tuple[Any, ...], int] = {}
        # When the copies of a message are due (ns), as a heap, by its source and sequence number
        self.due: dict[tuple[Position, int], list[int]] = defaultdict(list)
        self.copies = 0  # of the last message, that will arrive
        self.kept_alive: list[Any] = []  # messages, so that their identities are not reused

    def send_over_link(self, message: OutgoingMessage) -> None:
        now, source, target, port, key, _, msg, _ = message
        recording = self.recording
        sequence = self.sequences[source] + 1
        self.sequences[source] = sequence
        if len(recording.events) < MAX_EVENTS:
            self.sequence_by_message[now, source, target, port, id(msg)] = sequence
            self.kept_alive.append(msg)
        body = encode(msg)
        text = describe_message(recording.names[type(msg)], type(msg), body, len(body))
        details = {"peer": target, "sequence": sequence, "term": key[0]}
        disk = int(self.link_faults.write * 1e9) if self.saved else 0
        delays = {"work": self.send_time, "disk": disk}
        recording.note(now, source, EventKind.SEND, **details, **delays, text=text)
        self.copies = 0
        super().send_over_link(message)
        if self.copies == 0:
            recording.note(now, source, EventKind.DROP, **details)
        if self.copies > 1:
            recording.note(now, source, EventKind.DUPLICATE, **details)

    def schedule_arrival(self, message: OutgoingMessage, faults: LinkFaults) -> int:
        due = super().schedule_arrival(message, faults)
        self.copies += 1
        _, source, *_ = message
        if len(self.recording.events) < MAX_EVENTS:
            heappush(self.due[source, self.sequences[source]], due)
        return due

    def intercept(self, event: QueuedEvent) -> bool:
        self.event = event
        handled = super().intercept(event)
        if not handled and event[SOURCE] >= 0 and self.recording.nodes[event[TARGET]] is not None:
            self.record_arrival(event)
        return handled

    def record_arrival(self, event: QueuedEvent) -> None:
        """Record the delivery of a message."""
        now, _, target, source, port, key, _, msg, _, sent = event
        sequence = self.sequence_by_message.get((sent, source, target, port, id(msg)), 0)
        details = {"peer": source, "sequence": sequence, "term": key[0]}
        copies = self.due.get((source, sequence))
        late = now - heappop(copies) if copies else None
        self.recording.note(now, target, EventKind.RECEIVE, **details, late=late)

    def deliver_to_detector(
        self, now: int, position: Position, source: Position, key: Key, msg: Any
    ) -> None:
        self.record_arrival(self.event)
        super().deliver_to_detector(now, position, source, key, msg)

    def suspect(self, now: int, position: Position, node: Node, other: Position) -> None:
        self.recording.note(now, position, EventKind.SUSPECT, peer=other)
        self.recording.suspected[position, other] = now
        super().suspect(now, position, node, other)

    def note_crash(self, position: Position) -> None:
        super().note_crash(position)
        if self.crashes_only:
            # As in the loop without a fault model, messages to it are lost only on arrival
            del self.crash_order[position]


def record(scenario: Scenario) -> tuple[Execution, list[Event]]:
    """Simulate a trial, and return its execution and its events up to the log's capacity."""
    events: list[Event] = []
    return run_simulation(scenario, partial(Recording, events=events)), events
