"""Look up in an event log what directly caused an event. This never loads an algorithm."""

from bisect import bisect_right
from collections import defaultdict
from itertools import islice, takewhile
from typing import NamedTuple

from algorithms.model import Position
from bench.trial.events import FAULT_EVENTS, LINK_EVENTS, Event, Log
from bench.trial.execution_record import EventKind
from bench.trial.failure_detector import Heartbeat, Suspicion
from bench.trial.network.link_sets import Links, peers_of

NOTICES = (EventKind.SUSPECT, EventKind.TRUST)  # what a detector tells its node


class TimerOrigin(NamedTuple):
    """Which step set a timer, and when (ns)."""

    step: int
    time: int


class CausalOrder:
    """The direct causes in a log. Events are named by their index in it."""

    def __init__(self, log: Log) -> None:
        self.events = log.events
        self.classes = log.classes
        self.states = log.states or {}
        self.suspicion = log.name_kind(Suspicion)
        self.detector_kinds = (log.name_kind(Heartbeat), self.suspicion)
        self.sends = dict[tuple[Position, int], int]()
        self.steps = defaultdict[Position, list[int]](list)
        self.faults = list[tuple[int, Links]]()  # each with the links that it breaks or repairs
        broken = dict[str, Links]()
        for index, event in enumerate(log.events):
            if event.what == EventKind.SEND:
                self.sends[event.message] = index
            if event.is_step:
                self.steps[event.node].append(index)
            if event.what in FAULT_EVENTS:
                broken[event.text] = event.links or broken.get(event.text, ())
                self.faults.append((index, broken[event.text]))

    def list_steps_before(self, index: int) -> list[int]:
        """List the steps of an event's node that precede the event, latest first."""
        steps = self.steps[self.events[index].node]
        return steps[: bisect_right(steps, index - 1)][::-1]

    def find_step(self, index: int) -> int | None:
        """Return the step in which a node sent, elected or crashed.

        The result is None for a message that the failure detector sent by its own clock.
        """
        event = self.events[index]
        steps = self.list_steps_before(index)
        # The simulator logs a suspicion 1 ns ahead, so another step may stand between
        alike = [step for step in steps[:2] if self.events[step].time == event.time]
        step = next(iter(alike or steps), None)
        if step is None or not self.is_from_detector(event):
            return step
        asked = self.events[step]
        is_answer = (asked.time, asked.peer) == (event.time, event.peer)
        return step if is_answer else None

    def has_effect(self, step: int) -> bool:
        """Return whether a node did more in a step than to set timers and send heartbeats."""
        node = self.events[step].node
        later = (event for event in islice(self.events, step + 1, None) if event.node == node)
        reactions = takewhile(lambda event: not event.is_step, later)
        return any(
            it.what in (EventKind.EPOCH, EventKind.ELECT)
            or (it.what == EventKind.SEND and self.classes.get(it.kind) != "detector")
            for it in reactions
        )

    def is_from_detector(self, event: Event) -> bool:
        return event.what == EventKind.SEND and event.kind in self.detector_kinds

    def find_send(self, receipt: Event) -> Event | None:
        index = self.sends.get(receipt.message) if receipt.what == EventKind.RECEIVE else None
        return None if index is None else self.events[index]

    def find_subject(self, send: Event) -> Position:
        """Return the node that a detector's message is about: a suspect, or else its receiver."""
        digits = "".join(filter(str.isdecimal, send.text))
        is_report = send.kind == self.suspicion and digits and int(digits) != send.node
        return int(digits) if is_report else send.peer

    def find_report(self, index: int) -> int | None:
        """Return the receipt of the message that made a node suspect or trust another, if any."""
        notice = self.events[index]
        found = None
        # A node reads all suspicions that came together before it acts on one
        for step in self.list_steps_before(index):
            if self.events[step].what in NOTICES:
                continue
            send = self.find_send(self.events[step])
            if send is None or not self.is_from_detector(send):
                break
            if notice.what == EventKind.TRUST and send.node == notice.peer:
                return step
            if send.kind != self.suspicion:
                break
            if notice.what == EventKind.SUSPECT and send.text.endswith(f"={notice.peer})"):
                found = step
        return found

    def find_origin(self, index: int) -> TimerOrigin | None:
        """Return the origin of a timer that fired, or None if the log does not have it."""
        timer = self.events[index]
        if timer.set_by is not None and timer.duration is not None:
            return TimerOrigin(timer.set_by, timer.time - (timer.late or 0) - timer.duration)
        # An older log has the timers among the states of its nodes
        for step in self.list_steps_before(index):
            if step in self.states and self.states[step].timers.get(timer.text):
                return TimerOrigin(step, self.events[step].time)
        return None

    def find_fault(self, node: Position, peer: Position, time: int) -> int | None:
        """Return the last fault, or end of one, on two nodes or their link until a time (ns)."""
        for index, links in reversed(self.faults):
            fault = self.events[index]
            if fault.what in LINK_EVENTS:
                is_relevant = peer in peers_of(node, links)
            else:
                is_relevant = fault.node in (node, peer)
            if is_relevant and fault.time <= time:
                return index
        return None

    def was_paused(self, node: Position, begin: int, end: int) -> bool:
        """Return whether a node resumed from a pause within an interval (ns)."""
        faults = (self.events[index] for index, _ in self.faults)
        resumes = (it for it in faults if it.what == EventKind.RESUME and it.node == node)
        return any(begin < it.time <= end for it in resumes)
