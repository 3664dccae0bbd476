"""Look up in an event log what directly caused an event.

A long trial has thousands of outages, so no lookup here scans the log.
"""

from bisect import bisect_left, bisect_right
from collections import defaultdict
from collections.abc import Iterator, Sequence
from itertools import islice
from typing import NamedTuple

from algorithms.model import Id, Position
from bench.trial.events import Event, Log
from bench.trial.execution_record import BACKGROUND_CLASSES, EventKind
from bench.trial.failure_detector import Heartbeat, Suspicion
from bench.trial.network.link_sets import Link

NOTICES = (EventKind.SUSPECT, EventKind.TRUST)  # what a detector tells its node
VIEW_CHANGES = (EventKind.EPOCH, EventKind.ELECT, EventKind.CRASH)


class TimerOrigin(NamedTuple):
    """Which step set a timer, and when (ns)."""

    step: int
    time: int


def list_before(indices: Sequence[int], index: int) -> Iterator[int]:
    """Yield those of some ascending indices that are below `index`, latest first."""
    for place in reversed(range(bisect_left(indices, index))):
        yield indices[place]


def find_before(indices: Sequence[int], index: int) -> int | None:
    """Return the last of some ascending indices that is below `index`, if any."""
    return next(list_before(indices, index), None)


class CausalOrder:
    """The direct causes in a log. Events are named by their index in it.

    Attributes:
        steps: the events that each node handled.
        views: the events at which each node changed its leader or its term.
        sent_in: the algorithm's messages of each step, without heartbeats and segments.
        effective: the steps in which a node did more than to set timers and send those.
    """

    def __init__(self, log: Log) -> None:
        self.events = log.events
        self.classes = log.classes
        self.states = log.states or {}
        self.suspicion = log.name_kind(Suspicion)
        self.detector_kinds = (log.name_kind(Heartbeat), self.suspicion)
        self.sends = dict[tuple[Position, int], int]()
        self.steps = defaultdict[Position, list[int]](list)
        self.views = defaultdict[Position, list[int]](list)
        self.sent_in = defaultdict[int, list[int]](list)
        self.effective = set[int]()
        self.heartbeats = defaultdict[Link, list[int]](list)  # their receipts
        for index, event in enumerate(log.events):
            self.note(index, event)

    def note(self, index: int, event: Event) -> None:
        """Add the next event to the indexes."""
        steps = self.steps[event.node]
        step = steps[-1] if steps else -1
        if event.is_step:
            steps.append(index)
            send = self.find_send(event)
            if send is not None and self.is_periodic(send):
                self.heartbeats[event.peer, event.node].append(index)
        elif event.what == EventKind.SEND:
            self.sends[event.message] = index
            if not self.is_background(event):
                self.sent_in[step].append(index)
                self.effective.add(step)
        elif event.what in VIEW_CHANGES and self.changes_view(event):
            self.views[event.node].append(index)
            if event.what != EventKind.CRASH:
                self.effective.add(step)

    def changes_view(self, event: Event) -> bool:
        """Return whether an event does more than to elect the same leader again."""
        if not (views := self.views[event.node]):
            return True
        last = self.events[views[-1]]
        return (last.what, last.leader, last.term) != (event.what, event.leader, event.term)

    def list_steps_before(self, index: int) -> Iterator[int]:
        """Yield the steps of an event's node that precede the event, latest first."""
        return list_before(self.steps[self.events[index].node], index)

    def find_step(self, index: int) -> int | None:
        """Return the step in which a node sent, elected or crashed.

        The result is None for a message that the failure detector sent by its own clock.
        """
        event = self.events[index]
        steps = list(islice(self.list_steps_before(index), 2))
        # The simulator logs a suspicion 1 ns ahead, so another step may stand between
        alike = [step for step in steps if self.events[step].time == event.time]
        step = next(iter(alike or steps), None)
        if step is None or not self.is_from_detector(event):
            return step
        asked = self.events[step]
        heard = self.find_send(asked)
        # A detector answers the sender, or probes the node that the sender suspects
        is_probe = heard is not None and self.find_subject(heard) == event.peer
        return step if asked.time == event.time and (asked.peer == event.peer or is_probe) else None

    def is_periodic(self, send: Event) -> bool:
        """Return whether a message is a heartbeat of the algorithm, or any of the detector."""
        return self.classes.get(send.kind) == "detector"

    def is_background(self, send: Event) -> bool:
        """Return whether a message is periodic, or a segment of a simulated TCP."""
        return self.classes.get(send.kind) in BACKGROUND_CLASSES

    def is_from_detector(self, event: Event) -> bool:
        return event.what == EventKind.SEND and event.kind in self.detector_kinds

    def find_send(self, receipt: Event) -> Event | None:
        index = self.sends.get(receipt.message) if receipt.what == EventKind.RECEIVE else None
        return None if index is None else self.events[index]

    def find_heartbeat(self, peer: Position, node: Position, index: int) -> int | None:
        """Return the last receipt of a heartbeat from `peer` at `node` before an event."""
        return find_before(self.heartbeats[peer, node], index)

    def find_view(self, node: Position, index: int) -> tuple[Id, int | None]:
        """Return whom a node followed before an event, or else 0, and since which event."""
        change = find_before(self.views[node], index)
        return (0 if change is None else self.events[change].leader), change

    def find_view_after(self, step: int) -> Id:
        """Return whom a node followed at the end of a step, or else 0."""
        node = self.events[step].node
        steps = self.steps[node]
        place = bisect_right(steps, step)
        leader, _ = self.find_view(node, steps[place] if place < len(steps) else len(self.events))
        return leader

    def find_subject(self, send: Event) -> Position | None:
        """Return the node that a detector's message reports as suspected, if it is a report."""
        digits = "".join(filter(str.isdecimal, send.text))
        # To the node itself a suspicion is a probe, and from it the notice of a restart
        is_report = send.kind == self.suspicion and digits
        return int(digits) if is_report and int(digits) not in (send.node, send.peer) else None

    def find_timed_out(self, index: int, suspect: Position) -> Position:
        """Return the node whose timeout made a detector suspect one at an event.

        With that timeout, `probe=all` also suspects those that have not answered it meanwhile.
        """
        event = self.events[index]
        for earlier in reversed(range(index)):
            other = self.events[earlier]
            if other.time < event.time - 1:  # the simulator logs a suspicion 1 ns ahead
                break
            subject = self.find_subject(other) if other.node == event.node else None
            suspect = suspect if subject is None else subject
        return suspect

    def find_report(self, index: int) -> int | None:
        """Return the receipt of the message that made a node suspect or trust another, if any."""
        notice = self.events[index]
        found = None
        for step in self.list_steps_before(index):
            earlier = self.events[step]
            send = self.find_send(earlier)
            is_suspicion = send is not None and send.kind == self.suspicion
            if send is not None and self.is_from_detector(send):
                if notice.what == EventKind.TRUST and send.node == notice.peer:
                    return step
                is_about_peer = is_suspicion and send.text.endswith(f"={notice.peer})")
                if notice.what == EventKind.SUSPECT and is_about_peer:
                    found = step
            # A node reads all suspicions, and all that came in one instant, before it acts on one
            if not (is_suspicion or earlier.what in NOTICES or earlier.time == notice.time):
                break
        return found

    def find_origin(self, index: int) -> TimerOrigin | None:
        """Return the origin of a timer that fired, or None if the log does not have it."""
        timer = self.events[index]
        if timer.set_by is not None and timer.duration is not None:
            return TimerOrigin(timer.set_by, timer.time - (timer.late or 0) - timer.duration)
        if not self.states:
            return None
        # An older log has the timers among the states of its nodes
        for step in self.list_steps_before(index):
            if step in self.states and self.states[step].timers.get(timer.text):
                return TimerOrigin(step, self.events[step].time)
        return None
