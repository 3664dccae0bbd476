"""Drive an interactive trial inside the trial worker.

The trial lasts as long as the viewer wants, and the viewer chooses the faults.
"""

from collections.abc import Sequence
from itertools import takewhile
from multiprocessing.connection import Connection
from operator import attrgetter

from algorithms.model import Position
from bench.engines.base.fault_injector import FaultInjector
from bench.services.harness.cluster_control import GroupControl
from bench.trial.events import FAULT_EVENTS, Event
from bench.trial.execution_record import EventKind
from bench.trial.faults.plan import Injection

RESUME_GRACE_NS = 50_000_000  # time that a resumed process gets to show whether it still leads


class InteractiveDriver:
    """Pass the viewer's faults to the fault injector, and stream events back."""

    def __init__(self, pipe: Connection, injector: FaultInjector, control: GroupControl) -> None:
        self.pipe = pipe
        self.injector = injector
        self.control = control
        self.leaders: set[Position] = set()  # as last reported
        self.reported_faults = 0  # number of faults already reported
        pipe.send([])  # all processes have started

    def choose(self) -> Sequence[Injection] | None:
        """Send new events, and return the faults that the viewer requests, or None to stop."""
        events = [*self.fault_events(), *self.leader_events()]
        if events:
            self.pipe.send(sorted(events, key=attrgetter("time")))
        if not self.pipe.poll():
            return ()
        injections: Sequence[Injection] | None = self.pipe.recv()
        return injections

    def fault_events(self) -> list[Event]:
        """Return an event for each fault that was injected since the last call.

        A resume waits until its process has shown whether it still leads, and so do later faults.
        """
        latest = self.control.clock - RESUME_GRACE_NS
        new = self.injector.fired[self.reported_faults :]
        fired = list(takewhile(lambda one: one.what != EventKind.RESUME or one.time <= latest, new))
        self.reported_faults += len(fired)
        self.leaders -= {one.position for one in fired if one.what == EventKind.CRASH}
        return [Event.of_fault(one) for one in fired if one.what in FAULT_EVENTS]

    def leader_events(self) -> list[Event]:
        """Return an event for each leader gained or lost; a paused process keeps its state."""
        now = self.control.clock
        waiting = self.injector.fired[self.reported_faults :]
        resumed = {one.position for one in waiting if one.what == EventKind.RESUME}
        still = {*self.control.paused, *resumed}
        moving = self.control.leaders & {*self.control.live} - still
        leaders = moving | (self.leaders & still)

        events = []
        for who in sorted(leaders ^ self.leaders):
            if who in leaders:
                events.append(Event(now, who, EventKind.ELECT, leader=who + 1))
            else:
                events.append(Event(self.control.group.last_led_ns(who), who, EventKind.ELECT))
        self.leaders = leaders
        return events
