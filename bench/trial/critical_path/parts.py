"""Define a critical path and its parts."""

from enum import StrEnum
from typing import NamedTuple

from bench.errors import ElectionBenchError
from bench.trial.events import Event

Lost = tuple[Event, ...]  # the sends of messages that never arrived, in order

BUSY = "that is busy or waking up"
DETECTOR = "failure detector"
NEXT_HEARTBEAT = "until the next heartbeat"
FALSE_SUSPICION = "until heartbeats go missing"


class PartKind(StrEnum):
    """What the time of a part was spent on."""

    DETECTION = "detection"
    TIMER = "timer"
    POLL = "wait for a poll"
    LINK = "hop"
    DISK = "disk write"
    CPU = "CPU time"
    NODE = "wait for a node"
    FAULT = "wait for a fault"
    IN_OFFICE = "leader in office"  # in a first election that a false suspicion prolongs
    NO_LEADER = "no leader"  # an outage that never ended has no step to follow back


class Part(NamedTuple):
    """An interval (ns) of the critical path."""

    kind: PartKind
    name: str  # such as `objection timer`, or the kind of a message
    begin: int
    end: int
    event: int | None = None  # index of the event that it leads to
    lost: Lost = ()  # the messages whose loss a wait made up for

    @property
    def seconds(self) -> float:
        return (self.end - self.begin) / 1e9


class CriticalPath(NamedTuple):
    """The parts of a first election, or those of each outage, in order."""

    is_first: bool
    outages: list[list[Part]]
    events: frozenset[int] = frozenset()  # the indices of the events on it
    lead_in: int = 0  # of a first election: the first timeout (ns), which its latency leaves out
    why_unknown: str = ""
    lacks_agreement: bool = False  # whether a leader served in the end, but not all nodes knew it

    @property
    def parts(self) -> list[Part]:
        return [part for outage in self.outages for part in outage]

    @property
    def measured_parts(self) -> list[Part]:
        """Return the parts without the `lead_in`: they add up to the latency or the downtime."""
        parts = self.parts
        if not self.lead_in:
            return parts
        start = parts[0].begin + self.lead_in
        return [it._replace(begin=max(it.begin, start)) for it in parts if it.end > start]

    @property
    def seconds(self) -> float:
        return sum(part.seconds for part in self.parts)


class MissingCauseError(ElectionBenchError):
    """The log lacks an event of the path."""


def name_timer(event: Event) -> str:
    """Return the name of the part that ends when a timer fires."""
    return f"timer {event.text}" if event.text.isdecimal() else f"{event.text} timer"
