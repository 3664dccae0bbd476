"""Follow the step that ends an outage back from cause to cause.

A message leads to its send, and a timer to the step that set it.
"""

from bench.trial.critical_path.causes import Causes
from bench.trial.critical_path.detector_waits import DetectorWaits
from bench.trial.critical_path.parts import BUSY, MissingCauseError, Part, PartKind
from bench.trial.critical_path.timer_waits import TimerWaits
from bench.trial.critical_path.trail import Trail
from bench.trial.events import FAULT_EVENTS, REACTION_EVENTS, Event
from bench.trial.execution_record import EventKind
from bench.trial.faults.spec import read_fault

CRASH_POINTS = ("crash-at", "winner-crash")  # faults in which a node's own step crashes it


class PathWalker:
    """Walks backwards in time through one interval (ns).

    Each `explain_...` adds the parts that lead to an event. It returns the event before those, or
    None if they reach the beginning.

    Attributes:
        last: the event that ends the interval.
        repair: the end of the last fault under which the winner could not have won, if any.
    """

    def __init__(self, causes: Causes, begin: int, end: int) -> None:
        self.order = causes.order
        self.events = causes.log.events
        self.last = causes.find_ending(end)
        self.trail = Trail(causes, begin, end)
        self.repair = causes.find_repair(self.last)
        self.timers = TimerWaits(self.trail, self.repair)
        self.detector = DetectorWaits(self.trail)

    def walk(self) -> list[Part]:
        """Return the parts of the interval, in order."""
        index: int | None = self.last
        while index is not None and self.trail.time > self.trail.begin:
            if index in self.trail.visited:
                raise MissingCauseError("the log is damaged")
            self.trail.visited.add(index)
            index = self.explain(index)
        return self.trail.parts[::-1]

    def explain(self, index: int) -> int | None:
        event = self.events[index]
        match event.what:
            case EventKind.RECEIVE:
                return self.explain_receipt(index)
            case EventKind.TIMER:
                return self.timers.explain_timer(index)
            case EventKind.SUSPECT | EventKind.TRUST:
                return self.detector.explain_notice(index)
            case _ if event.what in REACTION_EVENTS or _is_crash_point(event):
                return self.explain_reaction(index)
            case _ if event.what in FAULT_EVENTS:
                self.trail.add_fault(index)
            case _:  # real processes do not all start in the same instant
                self.trail.add_at_node(PartKind.NODE, BUSY, self.trail.begin, index)
        return None

    def explain_reaction(self, index: int) -> int | None:
        self.timers.note_reaction(index)
        step = self.order.find_step(index)
        if step is not None:
            return self.trail.add_work(step)
        if not self.order.is_from_detector(self.events[index]):
            raise MissingCauseError("the log lacks the step in which a node acted")
        return self.detector.explain_send(index)

    def explain_receipt(self, index: int) -> int:
        event = self.events[index]
        send = self.order.find_send(event)
        if send is None:
            raise MissingCauseError("the log lacks the send of a message")
        self.trail.add_wait(index)
        left = send.effect_time + send.disk
        # As for a timer: what ran before the winner could win is no cause
        if self.repair is not None and left < self.events[self.repair].time <= self.trail.time:
            repaired = self.events[self.repair].time
            self.trail.add(PartKind.LINK, f"rest of {send.kind}", repaired, index)
            return self.repair
        name = f"rest of {send.kind}" if left < self.trail.begin else send.kind
        self.trail.add(PartKind.LINK, name, left, index)
        sent = self.order.sends[event.message]
        self.trail.add(PartKind.DISK, "to stable storage", send.effect_time, sent)
        return sent


def _is_crash_point(event: Event) -> bool:
    names = read_fault(event.text).names if event.what == EventKind.CRASH else ()
    return any(name in CRASH_POINTS for name in names)
