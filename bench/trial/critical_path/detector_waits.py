"""Explain a wait for the failure detector of the suite, until it suspects or trusts a node."""

from algorithms.model import Position
from bench.trial.critical_path.parts import DETECTOR, FALSE_SUSPICION, NEXT_HEARTBEAT, PartKind
from bench.trial.critical_path.trail import Trail
from bench.trial.events import FAULT_EVENTS, Event
from bench.trial.execution_record import EventKind


class DetectorWaits:
    """Adds such waits to a trail.

    Each `explain_...` returns the event before its parts, or None if they reach the beginning.
    """

    def __init__(self, trail: Trail) -> None:
        self.trail = trail
        self.causes = trail.causes
        self.order = trail.causes.order
        self.events = trail.events

    def explain_notice(self, index: int) -> int | None:
        notice = self.events[index]
        if (report := self.order.find_report(index)) is not None:
            return self.explain_report(notice, self.trail.add_work(report))
        if notice.what == EventKind.SUSPECT:
            return self.explain_suspicion(index, notice.peer)
        # Without a message, the engine tells a node of a restart, or ends an injected suspicion
        cause = self.find_last_change(index)
        if cause is None or self.events[cause].what not in FAULT_EVENTS:
            self.trail.add(PartKind.FAULT, "until a false suspicion ends", self.trail.begin, index)
            return None
        self.trail.add(PartKind.DETECTION, DETECTOR, self.events[cause].time, index)
        return cause

    def explain_send(self, index: int) -> int | None:
        """Add the wait for a message that a detector sent by its own clock."""
        suspect = self.order.find_subject(self.events[index])
        if suspect is None:
            return self.explain_next_heartbeat(index)
        return self.explain_suspicion(index, suspect)

    def explain_report(self, notice: Event, receipt: int) -> int:
        """Go on with a detector's message, unless it ends a suspicion that began after its send."""
        send = self.order.find_send(self.events[receipt])
        suspicion = self.causes.find_suspicion(receipt, notice.peer)
        if notice.what == EventKind.SUSPECT or send is None or suspicion is None:
            return receipt
        if self.events[suspicion].time <= send.time:
            return receipt
        self.trail.add(PartKind.DETECTION, NEXT_HEARTBEAT, self.events[suspicion].time, receipt)
        return suspicion

    def explain_suspicion(self, index: int, suspect: Position) -> int | None:
        """Add the time in which a detector noticed that another node had fallen silent."""
        faults = self.causes.faults
        event = self.events[index]
        peer = self.order.find_timed_out(index, suspect)
        link = peer, event.node
        if not faults.is_silent(link, index):
            return self.explain_false_suspicion(index, peer)
        fault = faults.find_last(link, index, self.trail.begin)
        if self.is_repeated(index, peer, fault):  # to a node whose heartbeats are late
            return self.explain_false_suspicion(index, event.peer)
        since = self.trail.begin if fault is None else self.events[fault].time
        lost = self.causes.losses.list_missed(link, since, index)
        self.trail.add(PartKind.DETECTION, DETECTOR, since, index, lost)
        return fault

    def is_repeated(self, index: int, peer: Position, fault: int | None) -> bool:
        """Return whether a node reports a fault that it had noticed a timeout earlier."""
        event = self.events[index]
        known = self.causes.find_suspicion(index, peer)
        if event.what != EventKind.SEND or known is None or (fault is not None and known < fault):
            return False
        return event.time - self.events[known].time > self.causes.timeout

    def explain_false_suspicion(self, index: int, peer: Position) -> int | None:
        """Add one timeout as detection, and what the nodes did before it."""
        losses = self.causes.losses
        event = self.events[index]
        since = event.time - self.causes.timeout
        lost = losses.list_missed((peer, event.node), since, index)
        # A node that has only just begun to watch another has no recent heartbeat of it
        heard = self.order.find_heartbeat(peer, event.node, index)
        if heard is not None and self.events[heard].time >= since:
            since = self.trail.find_silence_start(heard)
        self.trail.add(PartKind.DETECTION, DETECTOR, since, index, lost)
        if self.trail.time <= self.trail.begin:
            return None

        served_from = self.causes.find_service_start(self.trail.time)
        if served_from is None:  # the election had stalled
            lost = losses.list_stalling(self.trail.begin, index)
            self.trail.add(PartKind.FAULT, FALSE_SUSPICION, self.trail.begin, index, lost)
            return None
        self.trail.add(PartKind.IN_OFFICE, FALSE_SUSPICION, served_from, index)
        return self.causes.find_ending(served_from)

    def explain_next_heartbeat(self, index: int) -> int | None:
        """Add the time until a detector sent the heartbeat or probe by which a node was noticed."""
        cause = self.find_last_change(index)
        since = self.trail.begin if cause is None else self.events[cause].effect_time
        lost = self.causes.losses.list_repeated(index, since)
        self.trail.add(PartKind.DETECTION, NEXT_HEARTBEAT, since, index, lost)
        return cause

    def find_last_change(self, index: int) -> int | None:
        """Return what a node had last to learn of another: a fault, a suspicion or a victory."""
        event = self.events[index]
        fault = self.causes.faults.find_last((event.node, event.peer), index, self.trail.begin)
        changes = [fault, self.causes.find_suspicion(index, event.peer)]
        leader, change = self.order.find_view(event.node, index)
        if event.what == EventKind.SEND and leader == self.causes.log.scenario.ids[event.node]:
            changes.append(change)
        return max((it for it in changes if it is not None), default=None)
