"""Collect the parts of one outage, from its end backwards."""

from bench.trial.critical_path.causes import Causes
from bench.trial.critical_path.parts import BUSY, Lost, Part, PartKind
from bench.trial.execution_record import EventKind

FAULT_WAITS = {
    EventKind.RECOVER: "until a node restarts",
    EventKind.RESUME: "until the pause ends",
    EventKind.HEAL: "until the partition heals",
    EventKind.RESTORE: "until the link fault ends",
}


class Trail:
    """The parts that a walk through one interval has found so far. Times are in ns.

    Attributes:
        time: how far back the parts reach.
        parts: latest first.
        visited: the indices of the events on the path.
    """

    def __init__(self, causes: Causes, begin: int, end: int) -> None:
        self.causes = causes
        self.events = causes.log.events
        self.begin = begin
        self.time = end
        self.parts = list[Part]()
        self.visited = set[int]()

    def add(self, kind: PartKind, name: str, since: int, index: int, lost: Lost = ()) -> None:
        """Add a part that leads to an event, and begins at the time `since` (ns)."""
        # The clocks of two hosts may disagree about which event came first
        since = max(self.begin, min(since, self.time))
        is_hop = kind is PartKind.LINK and self.time > self.begin  # it counts, however short
        if since < self.time or is_hop:
            self.parts.append(Part(kind, name, since, self.time, index, lost))
        self.time = since

    def add_at_node(self, kind: PartKind, name: str, since: int, index: int) -> None:
        """Add a node's work or a wait for it; if it was paused meanwhile, that is the cause."""
        resume = self.causes.faults.find_resume(self.events[index].node, since, self.time)
        if resume is None:
            self.add(kind, name, since, index)
        else:
            self.add(kind, name, self.events[resume].time, index)
            self.add_fault(resume)

    def add_fault(self, index: int) -> None:
        """Add all the time until a fault, or until the end of one."""
        name = FAULT_WAITS.get(self.events[index].what, "until a later fault")
        self.visited.add(index)
        self.add(PartKind.FAULT, name, self.begin, index)

    def add_wait(self, index: int) -> None:
        """Add the time for which a message or a timer was due before its node got to it."""
        event = self.events[index]
        self.add_at_node(PartKind.NODE, BUSY, event.time - (event.late or 0), index)

    def add_work(self, step: int) -> int:
        """Add the time for which the handler of a step had run, and return that step."""
        self.add_at_node(PartKind.CPU, "of the handlers", self.events[step].time, step)
        return step

    def find_silence_start(self, heard: int) -> int:
        """Return from when (ns) a node waited for the heartbeat after the one that it `heard`."""
        step = self.events[heard]
        send = self.causes.order.find_send(step)
        if send is None or send.time > self.begin:
            return step.time
        # One that was under way at the fault that silenced its sender belongs to the detection
        is_silenced = self.causes.faults.is_silent((send.node, send.peer), heard)
        return self.begin if is_silenced else step.time
