"""Find the critical path of a trial: the chain of causes that decided how long it took.

From the step that ends an outage, each step is followed back to its cause: a message to its send,
and a timer to the step that set it. Under a fault the parts add up to the row's downtime, and in a
first election to `detect_s + elect_s + agree_s`. Only the log is read, and no algorithm is loaded.
"""

from collections.abc import Iterator
from enum import StrEnum
from itertools import groupby
from typing import NamedTuple

from algorithms.model import Position
from bench.errors import ElectionBenchError
from bench.trial.causal_order import CausalOrder
from bench.trial.events import FAULT_EVENTS, REACTION_EVENTS, Event, Log
from bench.trial.execution_record import EventKind
from bench.trial.faults.spec import read_fault
from bench.trial.first_agreement import find_replaced_agreement
from bench.trial.leader_periods import find_repair, list_periods, replay_until_end

CRASH_POINTS = ("crash-at", "winner-crash")  # faults in which a node's own step crashes it
BUSY = "that is busy or waking up"
PAUSED = "that is paused"
FAULT_WAITS = {
    EventKind.RECOVER: "until a node restarts",
    EventKind.RESUME: "until the pause ends",
    EventKind.HEAL: "until the partition heals",
    EventKind.RESTORE: "until the link fault ends",
}


class PartKind(StrEnum):
    """What the time of a part was spent on."""

    DETECTION = "detection"
    TIMER = "timer"
    LINK = "hop"
    DISK = "disk write"
    CPU = "CPU time"
    NODE = "wait for a node"
    FAULT = "wait for a fault"
    NO_LEADER = "no leader"  # an outage that never ended has no step to follow back


class Part(NamedTuple):
    """An interval (ns) of the critical path."""

    kind: PartKind
    name: str  # such as `objection timer`, or the kind of a message
    begin: int
    end: int
    event: int | None = None  # index of the event that it leads to

    @property
    def seconds(self) -> float:
        return (self.end - self.begin) / 1e9


class CriticalPath(NamedTuple):
    """The parts of a first election, or those of each outage, in order."""

    is_first: bool
    outages: list[list[Part]]
    events: frozenset[int] = frozenset()  # the indices of the events on it
    lead_in: int = 0  # of a first election: the detection (ns) that its latency leaves out
    why_unknown: str = ""
    lacks_agreement: bool = False  # whether a leader served in the end, but not all nodes knew it

    @property
    def parts(self) -> list[Part]:
        return [part for outage in self.outages for part in outage]

    @property
    def seconds(self) -> float:
        return sum(part.seconds for part in self.parts)


class MissingCauseError(ElectionBenchError):
    """The log lacks an event of the path."""


def find_critical_path(log: Log) -> CriticalPath:
    """Return the critical path of a trial, or why it is unknown."""
    is_first = not read_fault(log.scenario.fault).node_faults
    try:
        if log.left_out:
            raise MissingCauseError("the log was cut short")
        if log.timeless or not log.classes or not log.events:
            raise MissingCauseError("the log has no messages with times")
        return _explain_first_election(log) if is_first else _explain_downtime(log)
    except MissingCauseError as error:
        return CriticalPath(is_first, [], why_unknown=str(error))


def _explain_first_election(log: Log) -> CriticalPath:
    """Follow the last node that learns of the leader back to the start."""
    starts = [event.time for event in log.events if event.what == EventKind.START]
    if log.leader is None or not starts:
        raise MissingCauseError("the nodes did not agree on a leader")
    monitor = replay_until_end(log)
    agreed = max((since for _, _, since in monitor.leaders.values()), default=-1)
    if replaced := find_replaced_agreement(monitor, log.scenario):
        agreed = replaced.agreed
    detected = monitor.first_timeout
    # As in the row: a first timeout is measured from the command to start
    begin = min(log.began, starts[0]) if detected else starts[0]
    walker = PathWalker(log, CausalOrder(log), begin, agreed)
    parts = _mark_detection(walker.walk(), detected)
    is_left_out = detected and not log.scenario.old_rules
    lead_in = detected - begin if is_left_out else 0
    return CriticalPath(True, [parts], frozenset(walker.visited), lead_in)


def _explain_downtime(log: Log) -> CriticalPath:
    order = CausalOrder(log)
    outages = []
    visited = set[int]()
    for begin, end, has_ended in _list_outages(log):
        if not has_ended:
            outages.append([Part(PartKind.NO_LEADER, "until the trial ended", begin, end)])
            continue
        walker = PathWalker(log, order, begin, end)
        parts = walker.walk()
        visited |= walker.visited
        if begin == log.counted_from and not log.settled:
            detected = replay_until_end(log).first_timeout
        else:
            detected = _find_first_timeout(parts, order) if log.has_own_heartbeats else 0
        outages.append(_mark_detection(parts, detected))
    has_leader = not outages or outages[-1][0].kind is not PartKind.NO_LEADER
    lacks_agreement = has_leader and log.leader is None
    return CriticalPath(False, outages, frozenset(visited), lacks_agreement=lacks_agreement)


def _list_outages(log: Log) -> Iterator[tuple[int, int, bool]]:
    """Yield when (ns) each outage began and ended, and whether a leader ended it."""
    periods = list(list_periods(log, log.elects_by_majority))
    limit = log.observed_until
    if limit is None:
        limit = max(event.effect_time for event in log.events)
    for is_served, group in groupby(periods, lambda period: period.is_served):
        outage = list(group)
        begin = max(int(outage[0].begin), log.counted_from)
        has_ended = outage[-1] is not periods[-1] and outage[-1].end <= limit
        end = int(outage[-1].end) if has_ended else limit
        # The trial may end in the instant of its last outage, as when all nodes crash
        if not is_served and (begin < end or (begin == end and not has_ended)):
            yield begin, end, has_ended


def _find_first_timeout(parts: list[Part], order: CausalOrder) -> int:
    """Return when (ns) the timer expired by which a node noticed an outage, or else 0."""
    for place, part in enumerate(parts):
        # A program may count its timeout in ticks, of which only the last one does anything
        if part.kind is PartKind.TIMER and part.event is not None and order.has_effect(part.event):
            return part.end
        # Only the leader's last heartbeat may come before it, which was already under way
        if part.kind is PartKind.FAULT or (part.kind is PartKind.LINK and place > 1):
            break
    return 0


def _mark_detection(parts: list[Part], detected: int) -> list[Part]:
    """Join all that comes before the time `detected` (ns) into one part of detection.

    An algorithm with its own heartbeats detects a missing leader by a timer.
    """
    before = [part for part in parts if part.begin < detected]
    timers = [part for part in before if part.kind is PartKind.TIMER]
    if not timers:
        return parts
    last = before[-1]
    end = min(detected, last.end)
    detection = timers[-1]._replace(kind=PartKind.DETECTION, begin=parts[0].begin, end=end)
    rest = [last._replace(begin=end)] if last.end > end else []
    return [detection, *rest, *parts[len(before) :]]


class PathWalker:
    """Walks backwards in time through one interval (ns), from cause to cause.

    Each `explain_...` adds the parts that lead to an event. It returns the event before those, or
    None if they reach the beginning.

    Attributes:
        time: how far back the parts reach.
        visited: the events of the path so far.
        last: the event that ends the interval.
        repair: the end of the last fault under which the winner could not have won, if any.
    """

    def __init__(self, log: Log, order: CausalOrder, begin: int, end: int) -> None:
        self.order = order
        self.events = order.events
        self.begin = begin
        self.time = end
        self.parts = list[Part]()
        self.visited = set[int]()
        self.last = self.find_last_event()
        winner = log.scenario.position_of(self.events[self.last].leader or None)
        self.repair = None if winner is None else find_repair(log, winner, end)

    def walk(self) -> list[Part]:
        """Return the parts of the interval, in order."""
        index: int | None = self.last
        while index is not None and self.time > self.begin:
            if index in self.visited:
                raise MissingCauseError("the log is damaged")
            self.visited.add(index)
            index = self.explain(index)
        return self.parts[::-1]

    def find_last_event(self) -> int:
        """Return the event that ends the interval."""
        for index, event in reversed(list(enumerate(self.events))):
            if event.what == EventKind.ELECT and event.effect_time == self.time:
                return index
            if event.what in FAULT_EVENTS and event.time == self.time:
                return index
        raise MissingCauseError("the log lacks the step that ends the outage")

    def add(self, kind: PartKind, name: str, since: int, index: int) -> None:
        """Add a part that leads to an event, and begins at the time `since` (ns)."""
        # The clocks of two hosts may disagree about which event came first
        since = max(self.begin, min(since, self.time))
        is_hop = kind is PartKind.LINK and self.time > self.begin  # it counts, however short
        if since < self.time or is_hop:
            self.parts.append(Part(kind, name, since, self.time, index))
        self.time = since

    def add_at_node(self, kind: PartKind, name: str, since: int, index: int) -> None:
        """Add a node's work or a wait for it, unless its pause took that time."""
        if self.order.was_paused(self.events[index].node, since, self.time):
            self.add(PartKind.NODE, PAUSED, since, index)
        else:
            self.add(kind, name, since, index)

    def add_wait(self, index: int) -> None:
        """Add the time for which a message or a timer was due before its node got to it."""
        event = self.events[index]
        self.add_at_node(PartKind.NODE, BUSY, event.time - (event.late or 0), index)

    def add_work(self, step: int) -> int:
        """Add the time for which the handler of a step had run, and return that step."""
        self.add_at_node(PartKind.CPU, "of the handlers", self.events[step].time, step)
        return step

    def explain(self, index: int) -> int | None:
        event = self.events[index]
        match event.what:
            case EventKind.RECEIVE:
                return self.explain_receipt(index)
            case EventKind.TIMER:
                return self.explain_timer(index)
            case EventKind.SUSPECT | EventKind.TRUST:
                report = self.order.find_report(index)
                if report is None:
                    return self.explain_detection(index, event.peer)
                return self.add_work(report)
            case _ if event.what in REACTION_EVENTS or _is_crash_point(event):
                return self.explain_reaction(index)
            case _ if event.what in FAULT_EVENTS:
                name = FAULT_WAITS.get(event.what, "until a later fault")
                self.add(PartKind.FAULT, name, self.begin, index)
            case _:  # real processes do not all start in the same instant
                self.add_at_node(PartKind.NODE, BUSY, self.begin, index)
        return None

    def explain_reaction(self, index: int) -> int | None:
        event = self.events[index]
        step = self.order.find_step(index)
        if step is not None:
            return self.add_work(step)
        if not self.order.is_from_detector(event):
            raise MissingCauseError("the log lacks the step in which a node acted")
        return self.explain_detection(index, self.order.find_subject(event))

    def explain_receipt(self, index: int) -> int:
        event = self.events[index]
        send = self.order.find_send(event)
        if send is None:
            raise MissingCauseError("the log lacks the send of a message")
        self.add_wait(index)
        left = send.effect_time + send.disk
        name = f"rest of {send.kind}" if left < self.begin else send.kind
        self.add(PartKind.LINK, name, left, index)
        sent = self.order.sends[event.message]
        self.add(PartKind.DISK, "to stable storage", send.effect_time, sent)
        return sent

    def explain_timer(self, index: int) -> int:
        event = self.events[index]
        origin = self.order.find_origin(index)
        if origin is None:
            raise MissingCauseError("this older log does not say which step set a timer")
        self.add_wait(index)
        name = name_timer(event)
        # Timers that ran before the winner could win are no cause: it had to wait anyway
        if self.repair is not None and origin.time < self.events[self.repair].time:
            self.add(PartKind.TIMER, name, self.events[self.repair].time, index)
            return self.repair
        self.add(PartKind.TIMER, name, origin.time, index)
        return self.add_work(origin.step)

    def explain_detection(self, index: int, peer: Position) -> int | None:
        """Add the time in which a detector noticed what had last happened to another node."""
        event = self.events[index]
        fault = self.order.find_fault(event.node, peer, event.time)
        since = self.begin if fault is None else self.events[fault].time
        # Only a suspicion waits for the timeout. All else goes out with the next heartbeats
        is_heartbeat = event.what == EventKind.SEND and peer == event.peer
        name = "until the next heartbeat" if is_heartbeat else "failure detector"
        self.add(PartKind.DETECTION, name, since, index)
        return fault


def name_timer(event: Event) -> str:
    """Return the name of the part that ends when a timer fires."""
    return f"timer {event.text}" if event.text.isdecimal() else f"{event.text} timer"


def _is_crash_point(event: Event) -> bool:
    names = read_fault(event.text).names if event.what == EventKind.CRASH else ()
    return any(name in CRASH_POINTS for name in names)
