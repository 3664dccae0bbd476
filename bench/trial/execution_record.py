"""Hold what an engine observed of a trial, and track leadership as it changes.

Times are in ns of one clock: CLOCK_MONOTONIC, the virtual clock, or that of a simulation.
"""

from collections import Counter, defaultdict
from collections.abc import Hashable, Iterator, Sequence
from enum import StrEnum, auto
from functools import lru_cache
from itertools import pairwise
from operator import attrgetter
from typing import Any

import msgspec

from algorithms.effects import Segment
from algorithms.model import Announcement, Id, Message, Model, Node, Periodic, Position
from algorithms.reelection import Newer
from bench.trial.failure_detector import Heartbeat, Suspicion
from bench.trial.faults.spec import read_fault
from bench.trial.network.link_sets import Links
from bench.trial.outage_traffic import OutageTraffic

FOREVER = 1 << 62
BACKGROUND_CLASSES = ("detector", "segment")  # of messages that are no part of an election
# For the suite's own messages, if an algorithm uses the plain name. Runs store these: keep them
QUALIFIED_NAMES: dict[type[Message], str] = {
    Newer: "reelection.Newer",
    Heartbeat: "detector.Heartbeat",
    Suspicion: "detector.Suspicion",
}

# Term, and the excluded positions or their checksum. Two nodes must not lead the same key
ElectionKey = tuple[int, Hashable]
# A node's view of its leader: id, term, and since when. This is a tuple, because a simulation makes
# one for each node
LeaderView = tuple[Id | None, int, int]


class StoredWord(StrEnum):
    """A word that runs store."""

    def __repr__(self) -> str:
        """Quote the stored text, since messages to users show it."""
        return repr(self.value)


class TrialVerdict(StoredWord):
    """How a trial ended, in the column `verdict`."""

    ELECTED = auto()
    NO_LEADER = auto()
    SPLIT = auto()  # the nodes disagree in the end, which need not be split brain
    UNKNOWN = auto()


class EventKind(StoredWord):
    """What happened at a node or on a link. The network drops and duplicates, at the sender."""

    START = auto()
    IDLE = auto()
    SEND = auto()
    RECEIVE = auto()
    DROP = auto()
    DUPLICATE = auto()
    TIMER = auto()
    SUSPECT = auto()
    TRUST = auto()
    EPOCH = auto()
    ELECT = auto()
    SAVE = auto()  # only the model checker records it
    CRASH = auto()
    RECOVER = auto()
    PAUSE = auto()
    RESUME = auto()
    CUT = auto()
    HEAL = auto()
    DEGRADE = auto()
    RESTORE = auto()
    RATE = auto()  # a fault with a rate begins; the event log leaves it out
    HOLD = auto()  # a crash keeps a node down that is so already; likewise


class StopReason(StoredWord):
    """Why a trial, or a wait within it, ended. The column `stop` holds one of the first five."""

    QUIESCENT = "quiescent"  # no message or timer is pending
    SETTLED = "settled"  # heartbeats continue, but nothing changes any more
    HORIZON = "horizon"  # the time limit was reached
    ERROR = "error"  # a node raised an exception, or a server failed
    KILLED = "killed"  # by the machine, from outside, or at a limit of the suite
    FATAL = "fatal"  # a node had one of the `FATAL_ERRORS`, which end the command
    DUE = "due"  # the deadline of a wait was reached
    SELF_CRASHED = "self-crashed"  # a node killed itself at its crash point


COMPLETE = (StopReason.QUIESCENT, StopReason.SETTLED)  # of a trial that ran to completion


class FiredFault(msgspec.Struct):
    """A fault that was injected."""

    name: str  # of the fault, as text
    what: str  # an `EventKind`, or an action that only real systems know
    position: Position  # of its target, or -1 for links
    time: int
    role: str = ""  # of the target at the time: leader, follower, or candidate if it had no leader
    planned: bool = True  # whether it counts as a fault that should fire
    confirmed: int = 0  # when it had certainly taken effect; 0 if that is at once
    links: Links = ()  # that it cut or degraded
    part: int = 0  # as in `Injection`; an event log does not keep it

    @property
    def origin(self) -> tuple[str, int]:
        """Return what it shares with the other injections of its fault, and with no more."""
        return self.name, self.part

    @property
    def takes_node_down(self) -> bool:
        return takes_node_down(self.name, self.what)


def takes_node_down(fault: str, action: str) -> bool:
    """Return whether an action of a fault is a crash, or a pause without an end."""
    if action == EventKind.PAUSE:
        return read_fault(fault).never_resumes
    return action == EventKind.CRASH


class LeadershipInterval(msgspec.Struct):
    """An interval in which a live node considered itself the leader of a key."""

    position: Position
    key: ElectionKey
    begin: int
    end: int = FOREVER  # until it ends
    # When a timer last fired before it began: at this node, and at any; 0 if none did
    timers: tuple[int, int] = (0, 0)


class PauseInterval(msgspec.Struct):
    """An interval in which a live node was paused."""

    position: Position
    begin: int
    end: int = FOREVER


class Conflict(msgspec.Struct):
    """Two leadership intervals that violate the safety property from `time` on."""

    time: int
    earlier: LeadershipInterval
    later: LeadershipInterval


Span = LeadershipInterval | PauseInterval


class Monitor:
    """Tracks which leader each node follows. Ids are given by position.

    Attributes:
        leaders: each node's view of its leader.
        past_views: which leader a node followed before its current view, since and until when.
        intervals: which node led and when, in order of their start.
        open_intervals: the leadership intervals that have not ended.
        epochs: elections entered in the measured interval.
        down: nodes that have crashed.
        pauses: which node was paused and when, in order of their start.
        churn: leader changes while the previous leader was alive.
        last_crash: the time of the last crash.
        fired_at, last_timer: when a timer last fired at each node, and at any.
        first: when a node first started or suspected another in the measured interval, since the
            last crash. If the algorithm detects crashes itself: when a node first entered another
            election or changed its leader.
        first_timeout: if it does, when the timer fired that began the first election; 0 if that
            began without one.
    """

    def __init__(self, ids: Sequence[Id], model: Model) -> None:
        self.ids = ids
        self.model = model
        self.leaders: dict[Position, LeaderView] = {}
        self.past_views: list[tuple[Position, Id, int, int]] = []
        self.intervals: list[LeadershipInterval] = []
        self.open_intervals: dict[Position, LeadershipInterval] = {}
        self.epochs: set[int] = set()
        self.down: set[Position] = set()
        self.pauses: list[PauseInterval] = []
        self.churn = 0
        self.last_crash = 0
        self.fired_at: dict[Position, int] = {}
        self.last_timer = 0
        self.first: int | None = None
        self.first_timeout = 0
        self.has_begun = False  # whether a node has done more than to wait for a leader
        self.no_leader: LeaderView = (None, 0, 0)

    def begin(self) -> None:
        """Start the measured interval, and discard the counts of the set-up."""
        self.epochs.clear()
        self.churn = 0
        self.first = None

    def wake(self, time: int) -> None:
        """Record that a node started or acted on a suspicion."""
        if self.first is None:
            self.first = time

    def fire(self, time: int, position: Position) -> None:
        """Record that a timer of the algorithm fired."""
        self.fired_at[position] = time
        self.last_timer = time

    def notice(self, time: int) -> None:
        """Record a state change, which counts as detection if the algorithm has heartbeats."""
        if self.model.pulse is not None:
            self.wake(time)

    def begin_first_election(self, position: Position) -> None:
        """Record which timer, if any, caused the first state change of a node with heartbeats."""
        self.has_begun = True
        if self.model.pulse is not None:
            self.first_timeout = self.fired_at.get(position, self.last_timer)

    def enter(self, time: int, position: Position, epoch: int) -> None:
        """Record that a node entered an election, and so has no leader."""
        self.epochs.add(epoch)
        # Before any timer has fired, a node only reports the epoch that it was born with
        if not self.has_begun and self.last_timer:
            self.begin_first_election(position)
        if self.first is None:
            self.notice(time)
        if position in self.open_intervals:
            self.end_leadership(time, position)
        if position in self.leaders:
            self.archive_view(time, position)
        self.leaders[position] = (None, epoch, time)

    def elect(self, time: int, position: Position, leader: Id, term: int, check: Hashable) -> None:
        """Record that a node now follows `leader` in `term`.

        The leader is 0 if there is none. In an implicit election, 0 means a leader other than the
        node itself. `check` distinguishes elections with the same number: it is the excluded
        positions, or a checksum of them.
        """
        leads = leader == self.ids[position]
        if leads or position in self.open_intervals:
            self.update_leadership(time, position, leads, (term, check))
        follows_nobody = leader == 0 and self.model.election != "implicit"
        followed = None if follows_nobody else leader
        known, known_term, _ = self.leaders.get(position, self.no_leader)
        if known != followed or known_term != term:
            if not self.has_begun:
                self.begin_first_election(position)
            # A message of a dead leader may still have been in flight
            if self.first is None and all(self.ids[it] != leader for it in self.down):
                self.notice(time)
            if known is not None:
                self.archive_view(time, position)
            self.leaders[position] = (followed, term, time)

    def archive_view(self, time: int, position: Position) -> None:
        """Record that a node stops following its leader, if it has one."""
        leader, _, since = self.leaders.get(position, self.no_leader)
        if leader is not None:
            self.past_views.append((position, leader, since, time))

    def update_leadership(
        self, time: int, position: Position, leads: bool, key: ElectionKey
    ) -> None:
        """Open, continue or close a node's leadership interval for `key`."""
        current = self.open_intervals.get(position)
        if current is not None:
            if leads and current.key == key:
                return
            self.end_leadership(time, position)
        if not leads:
            return
        if self.intervals:
            last = self.intervals[-1].position
            if last != position and last not in self.down:
                self.churn += 1
        timers = (self.fired_at.get(position, 0), self.last_timer)
        begun = LeadershipInterval(position, key, time, timers=timers)
        self.open_intervals[position] = begun
        self.intervals.append(begun)

    def end_leadership(self, time: int, position: Position) -> None:
        """Close a node's leadership interval, if it has one."""
        interval = self.open_intervals.pop(position, None)
        if interval is not None:
            interval.end = time

    def die(self, time: int, position: Position) -> None:
        """Record that a node crashed."""
        self.end_leadership(time, position)
        self.resume(time, position)
        self.archive_view(time, position)
        self.leaders.pop(position, None)
        self.down.add(position)
        # Phases are measured from the last crash
        self.first = None
        self.last_crash = time

    def recover(self, position: Position) -> None:
        """Record that a node restarted, without a leader."""
        self.down.discard(position)

    def pause(self, time: int, position: Position) -> None:
        """Record that a node was paused; it keeps its view of the leader."""
        self.pauses.append(PauseInterval(position, time))

    def resume(self, time: int, position: Position) -> None:
        """Record that a node resumed, if it was paused."""
        for pause in self.pauses:
            if pause.position == position and pause.end == FOREVER:
                pause.end = time

    def count_acting(self) -> int:
        """Count the nodes that lead now, and are not paused."""
        paused = {pause.position for pause in self.pauses if pause.end == FOREVER}
        return len(self.open_intervals.keys() - paused)

    @property
    def violations(self) -> int:
        """Count the nodes that led a key that another node also led."""
        return sum(1 for _ in self.find_violators())

    def list_conflicts(self) -> list[Conflict]:
        """Return how each of the `violations` began, in order of time."""
        by_time = attrgetter("time")
        first = []
        for one, rivals in self.find_violators():
            conflicts = (self.find_conflict(one, other) for other in rivals)
            first.append(min(filter(None, conflicts), key=by_time))
        return sorted(first, key=by_time)

    def find_violators(self) -> Iterator[tuple[LeadershipInterval, list[LeadershipInterval]]]:
        """Yield each interval that conflicts with a rival at a lower position, and those rivals.

        `Model.safety` says which cases count. A lease is one key, whatever the term.
        """
        if self.model.safety == "eventual":
            return
        by_key = defaultdict[ElectionKey | None, list[LeadershipInterval]](list)
        for interval in self.intervals:
            key = None if self.model.safety == "lease" else interval.key
            by_key[key].append(interval)
        for rivals in by_key.values():
            for one in rivals:
                before = [other for other in rivals if other.position < one.position]
                if any(self.find_conflict(one, other) for other in before):
                    yield one, before

    def find_conflict(self, one: LeadershipInterval, other: LeadershipInterval) -> Conflict | None:
        """Return how two nodes' intervals for one key violate the safety property, if they do."""
        earlier, later = (one, other) if one.begin < other.begin else (other, one)
        time = later.begin if self.model.safety == "ever" else self.find_overlap(one, other)
        return None if time is None else Conflict(time, earlier, later)

    def find_overlap(self, one: LeadershipInterval, other: LeadershipInterval) -> int | None:
        """Return when two intervals first overlap while neither node is paused, if they do."""
        if one.end <= other.begin or other.end <= one.begin:
            return None
        begin = max(one.begin, other.begin)
        end = min(one.end, other.end)
        for pause in self.pauses:
            if pause.position in (one.position, other.position) and pause.begin <= begin:
                if end <= pause.end:
                    return None
                begin = max(begin, pause.end)
        return begin


def list_acting(
    intervals: Sequence[LeadershipInterval],
    begin: int,
    end: int,
    pauses: Sequence[PauseInterval] = (),
) -> Iterator[tuple[int, int, list[LeadershipInterval]]]:
    """Yield (start, end, leaders by seniority) for each part of [begin, end].

    A node leads only while it can act, so not during its `pauses`.
    """
    # By time, the spans that begin (True) or end (False) then
    edges = defaultdict[int, list[tuple[Span, bool]]](list, {begin: [], max(begin, end): []})
    spans: list[Span] = [*intervals, *pauses]
    for span in spans:
        first, last = max(span.begin, begin), min(span.end, end)
        if first <= last:
            edges[first].append((span, True))
            edges[last].append((span, False))
    leading = dict[int, LeadershipInterval]()  # by identity
    paused = Counter[Position]()
    for left, right in pairwise(sorted(edges)):
        for span, begins in edges[left]:
            if isinstance(span, PauseInterval):
                paused[span.position] += 1 if begins else -1
            elif begins:
                leading[id(span)] = span
            else:
                del leading[id(span)]
        yield left, right, [it for it in leading.values() if not paused[it.position]]


def count_leaders(
    intervals: Sequence[LeadershipInterval],
    begin: int,
    end: int,
    pauses: Sequence[PauseInterval] = (),
) -> Iterator[tuple[int, int, int]]:
    """Yield (start, end, number of leaders) for each part of [begin, end]."""
    for left, right, leaders in list_acting(intervals, begin, end, pauses):
        yield left, right, len(leaders)


def measure_leadership(
    intervals: Sequence[LeadershipInterval],
    begin: int,
    end: int,
    pauses: Sequence[PauseInterval] = (),
) -> tuple[int, int]:
    """Return the ns in [begin, end] with no leader, and those with two or more."""
    leaderless = 0
    overlap = 0
    for left, right, leaders in count_leaders(intervals, begin, end, pauses):
        if leaders == 0:
            leaderless += right - left
        elif leaders > 1:
            overlap += right - left
    return leaderless, overlap


class SetupTiming(msgspec.Struct):
    """The timing of a first election that the faults wait for. The fields are as in `Execution`."""

    slowest_hop: int = 0
    false_suspicions: int = 0


class Execution(msgspec.Struct, kw_only=True):
    """Everything that an engine observed of one trial."""

    initiators: tuple[Position, ...] = ()  # nodes that started the measured election
    planned: int = 0  # how many faults should have been injected
    fired: list[FiredFault] = []
    began: int = 0  # when the measured interval began: at the fault, or at the start
    # When counting began: the same, or at the start if a fault hits the first election
    counted_from: int = 0
    counted_until: int = 0  # when the engine stopped the trial; 0 if unknown
    end: int = 0  # the last event
    stop: StopReason = StopReason.QUIESCENT
    error: str = ""  # the exception that a node raised
    notes: list[str] = []  # the text of each `Note`
    sent: dict[type[Message], int] = {}  # messages by kind, including those of the detector
    bytes: dict[type[Message], int] = {}  # the same, encoded
    outage_traffic: OutageTraffic | None = None  # None if a log has gaps
    sent_by_node: int = 0  # messages of the busiest node
    duplicated: int = 0  # by the transport
    dropped: int = 0  # by the transport
    false_suspicions: int = 0  # how often a node began to suspect a live one
    last_false_suspicion: int = 0  # when a heartbeat detector last did so; 0 if never
    # Whether some node's heartbeat detector still trusted a crashed node at the end
    has_missed_crash: bool = False
    # From here to `max_hop`: as the columns of `Trial`
    received: int = 0
    lost: int = 0
    in_flight: int = 0
    stale: int = 0
    timeouts: int = 0
    depth: int = 0
    max_hop: int = 0
    max_detector_hop: int = 0  # of the suite's heartbeats, where a busy machine can delay them
    max_send_wait: int = 0  # from the end of a handler until one of its messages was written
    setup: SetupTiming = msgspec.field(default_factory=SetupTiming)  # until `counted_from`
    live: tuple[Position, ...] = ()  # positions that were up at the end
    # What each position drew, if the algorithm declares a message for that; None if unknown
    draws: dict[Position, tuple[int, ...]] | None = {}
    # When each node's own clock showed 0, by position; empty if all did at 0
    clock_starts: tuple[int, ...] = ()
    monitor: Monitor
    # Columns of the row that only the engine can fill, such as `wall_s` and `host`
    measured: dict[str, Any] = {}

    def find_watch_start(self, is_settled: bool) -> int:
        """Return from when (ns) the times without a leader and with several count.

        That includes the wait for a fault if the first election `is_settled`, since the links may
        fail meanwhile. It never includes a first election that a fault will hit.
        """
        return self.counted_from if is_settled else self.began

    log_lost: int = 0  # records that did not fit into a log
    history_is_partial: bool = False  # whether the monitor missed events for that reason
    guard: str = ""  # as the column

    @property
    def slowest_hop(self) -> int:
        """Return a bound (ns) on the time of any message, by which the network's timing is judged.

        It counts from the end of the sending handler, as that handler's timers do.
        """
        return self.max_send_wait + max(self.max_hop, self.max_detector_hop)


def kinds_of(node_class: type[Node]) -> list[type[Message]]:
    """Return all message kinds of an algorithm, with those of re-election and detector."""
    return [*node_class.messages, Newer, Heartbeat, Suspicion]


def name_kinds(node_class: type[Node]) -> dict[type[Message], str]:
    """Return the name of each message kind.

    If an algorithm has a `Heartbeat` of its own, the detector's gets its qualified name.
    """
    names = {kind: kind.__name__ for kind in kinds_of(node_class)}
    taken = {own.__name__ for own in node_class.messages}
    for kind, qualified in QUALIFIED_NAMES.items():
        if kind.__name__ in taken:
            names[kind] = qualified
    return names


@lru_cache  # each trial asks several times for each kind, and `issubclass` is slow for them
def classify(message: type[Message]) -> str:
    """Return the class of a message kind: one of `CLASSES`, or `segment`, which no row counts."""
    if issubclass(message, Segment):
        return "segment"
    if message in (Heartbeat, Suspicion) or issubclass(message, Periodic):
        return "detector"
    return "announcement" if issubclass(message, Announcement) else "election"


def is_background(message: type[Message]) -> bool:
    """Return whether a message kind is no part of an election."""
    return classify(message) in BACKGROUND_CLASSES
