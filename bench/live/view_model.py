"""Derive what the live page shows from a trial's events: leaders, faults and outcomes."""

import time
from collections.abc import Iterable, Mapping
from typing import NamedTuple

import msgspec

from algorithms.model import Id, Position
from bench.live.drawn_links import list_drawn_links
from bench.live.leadership import Headline, Leadership, list_current, name_effect
from bench.trace.playback_schema import message_label
from bench.trial.events import FAULT_EVENTS, Event
from bench.trial.execution_record import EventKind
from bench.trial.faults.catalogue import partition_of
from bench.trial.faults.plan import Heal, Injection, Recover, Resume, SameNode
from bench.trial.format_names_and_units import join_names
from bench.trial.leader_periods import LeaderHistory, Period
from bench.trial.network.graph import Pairs
from bench.trial.network.link_sets import Links, list_links

MERGE_WINDOW_NS = 200_000_000  # nodes restored within this window share one log entry
MAX_LOG_ENTRIES = 30  # only the latest are listed
MAX_SHOWN_MESSAGES = 300  # per view; more cannot be told apart
HEARTBEAT_KIND = -1  # the `kind` of a heartbeat
FAULT_STATES: dict[str, str] = {
    EventKind.CUT: "apart",
    EventKind.PAUSE: "paused",
    EventKind.CRASH: "down",
}
FAULT_VERBS = {EventKind.CRASH: "Crashed", EventKind.PAUSE: "Paused", EventKind.CUT: "Isolated"}
ENDED_BY: dict[str, type[Recover | Resume | Heal]] = {
    EventKind.CRASH: Recover,
    EventKind.PAUSE: Resume,
    EventKind.CUT: Heal,
}


class NodeStatus(msgspec.Struct, array_like=True):
    """The status of a node, as `stage.js` draws it."""

    leader: Id | None
    term: int
    state: str
    stale: bool  # whether it is a stale leader
    believes: bool  # whether it takes itself for the leader, but does not act


class SentMessage(msgspec.Struct, array_like=True):
    """A message that a node has sent."""

    source: Position
    target: Position
    kind: int  # an index into the message kinds, or `HEARTBEAT_KIND`
    text: str  # the payload, if it is short
    time: float  # ms
    lost: bool = False  # by the network


class FaultLogEntry(msgspec.Struct, array_like=True):
    """An injected fault, or the start, and its outcome until the next one."""

    clock: str  # the time of day
    what: str
    then: str
    time: float  # ms


class LiveView(msgspec.Struct, kw_only=True):
    """A snapshot for the page. Times are in ms since the start."""

    now: float
    nodes: list[NodeStatus]
    links: Pairs  # between the nodes that are up, each once; none if there are too many to draw
    cuts: list[tuple[Position, Position]]  # links (from, to)
    leaders: list[Id]  # without the stale ones
    headline: Headline
    strip: list[tuple[float, str]]  # the start and the name of each period of the last minute
    fault_log: list[FaultLogEntry]  # the latest last
    sent: list[SentMessage]  # since the last view


class ActiveFault(NamedTuple):
    """A fault that has not ended."""

    what: EventKind
    node: Position | None  # None for a partition into halves
    links: Links  # that it cut


class ElectionCount:
    """Counts the messages up to the step in which the last node learnt of a leader.

    Later ones elect nobody, such as those of an isolated node that goes on campaigning.
    """

    def __init__(self) -> None:
        self.messages = 0
        self.sent = 0  # also the later ones
        self.last_step: tuple[Position, int] | None = None  # its node and its time

    def note_follower(self, event: Event) -> None:
        self.last_step = event.node, event.time
        self.messages = self.sent

    def note_send(self, event: Event) -> None:
        self.sent += 1
        if (event.node, event.time) == self.last_step:
            self.messages = self.sent


class LiveViewModel:
    """The state of a live trial, updated from its events. Times are in ns of the trial's clock.

    Parameters:
        history: an empty one, which will follow the trial.
        classes: message classes by kind, as in a `Log`.
        beats: whether heartbeats are shown.
        began: when the trial began.
    """

    def __init__(
        self, history: LeaderHistory, classes: Mapping[str, str], beats: bool, began: int
    ) -> None:
        self.ids = history.scenario.ids
        self.history = history
        self.leadership = Leadership(history, began)
        self.classes = classes
        self.show_heartbeats = beats
        self.kinds = {kind: place for place, kind in enumerate(classes)}
        self.began = began
        self.ended: int | None = None
        self.faults = dict[str, ActiveFault]()  # by their text
        self.restored = list[str]()  # what the last entry of the fault log names as restored
        self.fault_log = [FaultLogEntry(time.strftime("%H:%M:%S"), "Started", "", 0)]
        self.election = ElectionCount()  # since the last injection
        self.sent = list[SentMessage]()

    def to_ms(self, moment: float) -> float:
        """Convert a time to ms since the start."""
        return round((moment - self.began) / 1e6, 2)

    # -- events ----------------------------------------------------------------------------------

    def follow(self, events: Iterable[Event]) -> bool:
        """Apply new events, and return whether the view has changed."""
        is_shown = False
        before = len(self.sent)
        latest = dict[tuple[Position, int], SentMessage]()
        for event in events:
            match event.what:
                case EventKind.SEND:
                    if sent := self.note_message(event):
                        latest[event.message] = sent
                case EventKind.DROP:
                    if event.message in latest:
                        latest[event.message].lost = True
                case EventKind.TIMER:  # it changes no period, but may tell when a lease was due
                    self.history.follow(event)
                case EventKind.EPOCH | EventKind.ELECT:
                    if event.leader and event.leader != self.get_belief(event.node)[0]:
                        self.election.note_follower(event)
                    self.leadership.follow(event)
                    is_shown = True
                case what if what in FAULT_EVENTS:
                    self.note_injection(event)
                    self.leadership.follow(event)
                    is_shown = True
        return is_shown or len(self.sent) > before

    def get_belief(self, position: Position) -> tuple[Id | None, int]:
        """Return the leader that a node follows, and its term."""
        monitor = self.history.monitor
        leader, term, _ = monitor.leaders.get(position, monitor.no_leader)
        return leader, term

    def note_message(self, event: Event) -> SentMessage | None:
        """Record a sent message. Return it, or None if the page does not show it."""
        if event.kind not in self.classes:  # a segment
            return None
        if self.classes[event.kind] == "detector":
            if not self.show_heartbeats:
                return None
            kind = HEARTBEAT_KIND
            text = ""
        else:
            self.election.note_send(event)
            kind = self.kinds[event.kind]
            text = message_label(event.text)
        sent = SentMessage(event.node, event.peer, kind, text, self.to_ms(event.effect_time))
        self.sent.append(sent)
        return sent

    def note_injection(self, event: Event) -> None:
        """Record the injection or the end of a fault."""
        if event.what in FAULT_VERBS:
            self.note_fault(event)
        elif event.text in self.faults:
            self.note_repair(event)

    def note_fault(self, event: Event) -> None:
        """Record that a fault began."""
        if partition_of(event.text) == "halves":
            node = None
            what = "Partitioned the network"
        else:
            node = event.node
            what = f"{FAULT_VERBS[event.what]} {self.name_node(node, event.time)}"
        self.add_entry(what, event.time)
        if event.what == EventKind.CRASH:  # no resume will follow
            pause = ActiveFault(EventKind.PAUSE, node, ())
            self.faults = {text: it for text, it in self.faults.items() if it != pause}
        self.faults[event.text] = ActiveFault(event.what, node, event.links)

    def note_repair(self, event: Event) -> None:
        """Record that a fault ended. One click may end several, which share one entry."""
        is_recent = event.time - self.leadership.since < MERGE_WINDOW_NS
        if not (self.restored and is_recent):
            self.add_entry("", event.time)
        node = self.faults.pop(event.text).node
        whom = "all links" if node is None else str(self.ids[node])
        if whom not in self.restored:
            self.restored.append(whom)
        self.fault_log[-1].what = f"Restored {join_names(self.restored)}"

    def add_entry(self, what: str, now: int) -> None:
        """Complete the last entry of the fault log, and begin the next."""
        self.leadership.update(now)
        self.describe_outcome(now, is_over=True)
        self.leadership.measure_from(now)
        self.election = ElectionCount()
        self.restored = []
        self.fault_log.append(FaultLogEntry(time.strftime("%H:%M:%S"), what, "", self.to_ms(now)))

    def name_node(self, position: Position, now: int) -> str:
        """Return a node's id, with a note if it is a leader."""
        node = self.ids[position]
        period = self.leadership.update(now)
        if node in period.stale:
            return f"{node}, a stale leader"
        return f"{node}, the leader" if node in period.leaders else str(node)

    def restoring_injections(self, only: Position | None = None) -> list[Injection]:
        """Return the injections that end all active faults, or `only` those of one node."""
        injections = []
        for fault, (what, node, _) in self.faults.items():
            if only in (None, node):
                injections.append(Injection(fault, ENDED_BY[what](SameNode()), planned=False))
        return injections

    # -- the view --------------------------------------------------------------------------------

    def describe_outcome(self, now: int, is_over: bool) -> None:
        """Write the outcome of the last injection into the fault log."""
        messages = self.election.messages if self.classes else None
        self.fault_log[-1].then = self.leadership.describe_outcome(now, messages, is_over)

    def show(self, now: int) -> LiveView:
        """Return the view at a time, or at the trial's end. Each message is in only one view."""
        if self.ended is not None:
            now = self.ended
        period = self.leadership.update(now)
        self.describe_outcome(now, is_over=self.ended is not None)
        recent = self.leadership.list_periods(self.began, now + 1)
        sent = self.sent[-MAX_SHOWN_MESSAGES:]
        self.sent = []
        monitor = self.history.monitor
        return LiveView(
            now=self.to_ms(now),
            nodes=self.list_statuses(period),
            links=list_drawn_links(monitor.model, self.history.scenario, monitor.down),
            cuts=self.list_cuts(),
            leaders=list_current(period),
            headline=self.leadership.make_headline(now),
            strip=[(self.to_ms(it.begin), name_effect(it)) for it in recent],
            fault_log=self.fault_log[-MAX_LOG_ENTRIES:],
            sent=sent,
        )

    def list_statuses(self, period: Period) -> list[NodeStatus]:
        """Return the status of each node in the current period."""
        states = {it.node: FAULT_STATES[it.what] for it in self.faults.values()}
        statuses = []
        for position, node in enumerate(self.ids):
            leader, term = self.get_belief(position)
            state = states.get(position, "")
            believes = leader == node and node not in period.leaders
            statuses.append(NodeStatus(leader, term, state, node in period.stale, believes))
        return statuses

    def list_cuts(self) -> list[tuple[Position, Position]]:
        """Return the links that are currently cut."""
        return sorted(list_links(group for it in self.faults.values() for group in it.links))
