"""Replay an event log to find how each event changed its node's variables and timers.

A node is a deterministic state machine, so the same events take it through the same states. That
holds on every engine, and for stored logs. Each send and each election in the log is compared with
what the node does now. After a divergence, that node's state is reported as unknown.
"""

from collections import Counter, deque
from collections.abc import Callable
from contextlib import suppress
from typing import NamedTuple, assert_never

from algorithms.effects import Note
from algorithms.model import (
    CancelTimer,
    Effect,
    Elect,
    Key,
    Message,
    Node,
    Port,
    Position,
    Save,
    Send,
    SetTimer,
)
from algorithms.reelection import Reelection
from bench.engines.base.node_factory import node_maker, seed_process
from bench.engines.base.node_runtime import NodeRuntime
from bench.trial.events import Event, Log, State
from bench.trial.execution_record import EventKind, name_kinds
from bench.trial.failure_detector import Heartbeat, Suspicion
from bench.trial.handlers_apart import runs_handlers
from bench.trial.resolve import runs_asyncio

Handler = Callable[[], object]  # delivers one event to a node


class SentMessage(NamedTuple):
    """A message in flight, as its target needs it."""

    port: Port
    key: Key
    msg: Message


class NodeOutput(NamedTuple):
    """What a node did, as the log names it."""

    what: str  # send or elect
    subject: int  # the position to which it sent, or the id that it elected
    message: SentMessage | None = None  # that it sent


class ReplayedNode:
    """One node during the replay."""

    def __init__(self, node: Node) -> None:
        self.node = node
        self.outputs = deque[NodeOutput]()  # that the log has still to confirm
        # Events to deliver before its next one, or as soon as the log shows a reaction to them;
        # each with the index of the event that caused it
        self.pending = deque[tuple[int, Handler]]()
        self.variables = dict[str, str]()  # their last known values


def format_value(value: object) -> str:
    """Format a variable: `{1, 3}` for a set, `yes` for True, `–` for None."""
    match value:
        case None:
            return "–"
        case bool():
            return "yes" if value else "no"
        case float():
            return f"{value:g}"
        case dict():
            pairs = [f"{format_value(key)}: {format_value(value[key])}" for key in value]
            return "{" + ", ".join(pairs) + "}"
        case set() | frozenset():
            ordered = sorted(value, key=repr)
            return "{" + ", ".join(map(format_value, ordered)) + "}"
        case tuple() | list():
            return "(" + ", ".join(map(format_value, value)) + ")"
    return str(value)


def variables_of(node: Node) -> dict[str, str] | None:
    """Return a node's own variables as text by name, without its parameters.

    An external program reports them itself; if it does not, the result is None.
    """
    elector = node.inner if isinstance(node, Reelection) else node
    if elector is None:
        return {}
    own = getattr(elector, "reported", vars(elector))
    if own is None:
        return None
    parameters = elector.parameters
    return {name: format_value(value) for name, value in own.items() if name not in parameters}


class StateReplayer:
    """Replays the log of a trial on all of its nodes."""

    def __init__(self, log: Log) -> None:
        self.events = log.events
        self.scenario = log.scenario
        seed_process(self.scenario)
        starts = dict.fromkeys(range(self.scenario.n), 0) | log.clock_starts
        self.runtime = NodeRuntime(self.scenario, starts)
        self.make = node_maker(self.scenario, runtime=self.runtime)
        names = name_kinds(self.scenario.node_class)
        self.detector_kinds = {names[kind]: kind for kind in (Heartbeat, Suspicion)}
        self.down = set(self.scenario.dead)
        self.incarnations = Counter[Position]()
        self.in_flight = dict[tuple[Position, int], SentMessage]()  # the messages that were sent
        self.saved = dict[Position, Message]()  # the last record that each node saved
        self.states = dict[int, State]()
        # None if a node is down, or has diverged from the log
        self.tracks: dict[Position, ReplayedNode | None] = {}
        for place in self.scenario.live:
            # The trial may be one in which a node's constructor raises
            with suppress(Exception, SystemExit):
                self.tracks[place] = ReplayedNode(self.make(place, 0))

    def run(self) -> dict[int, State]:
        """Return the state changes by event index."""
        for index, event in enumerate(self.events):
            # A log that is damaged or comes from another version may raise anything
            try:
                self.follow(index, event)
            except (Exception, SystemExit):
                self.tracks[event.node] = None
                self.states[index] = State(None)
        return self.states

    # -- what happens to a node --------------------------------------------------------------------

    def follow(self, index: int, event: Event) -> None:
        """Replay one event, or raise ValueError if its node diverges from the log."""
        if event.what == EventKind.CRASH:
            self.crash(event.node)
        elif event.what == EventKind.RECOVER:
            self.runtime.restart(event.node, event.time)
            self.tracks[event.node] = ReplayedNode(self.revive(event.node))
        track = self.tracks.get(event.node)
        if track is None:
            return
        match event.what:
            case EventKind.SEND if self.is_from_detector(event):
                self.note_heartbeat(event, track.node)
            case EventKind.SEND | EventKind.ELECT:
                self.confirm_output(event, track)
            case EventKind.EPOCH:
                self.confirm_epoch(event, track)
            case EventKind.SUSPECT:
                self.suspect(index, event, track)
            case EventKind.TRUST:
                self.trust(index, event, track)
            case EventKind.START | EventKind.TIMER | EventKind.RECEIVE | EventKind.RECOVER:
                self.wake(index, event, track)

    def crash(self, position: Position) -> None:
        """Crash a node, and notify all others if the detector is perfect."""
        self.tracks[position] = None
        self.down.add(position)
        if not self.scenario.has_perfect_detector:
            return
        for track in self.tracks.values():
            if track is not None:
                track.node.suspected |= {track.node.port_to(position)}

    def revive(self, position: Position) -> Node:
        """Return a new incarnation of a crashed node."""
        self.down.discard(position)
        self.incarnations[position] += 1
        node = self.make(position, self.incarnations[position])
        if self.scenario.has_perfect_detector:
            node.suspected = frozenset(map(node.port_to, self.down))
        return node

    def suspect(self, index: int, event: Event, track: ReplayedNode) -> None:
        """Make a node suspect another."""
        node = track.node
        port = node.port_to(event.peer)
        node.suspected |= {port}
        # A node that has a leader may leave it to others to act
        always_acts = self.scenario.has_perfect_detector or self.scenario.initiators == "all"
        if always_acts or node.leader is None:
            track.pending.append((index, lambda: node.on_suspect(port)))

    def trust(self, index: int, event: Event, track: ReplayedNode) -> None:
        """Make a node trust another again."""
        node = track.node
        port = node.port_to(event.peer)
        node.suspected -= {port}
        self.handle(track, index, lambda: node.on_trust(port))

    def wake(self, index: int, event: Event, track: ReplayedNode) -> None:
        """Deliver a start, a recovery, a message or a timer to a node."""
        while track.pending:
            earlier, _ = track.pending[0]
            if self.events[earlier].time >= event.time:
                break
            self.handle_pending(track)
        if track.outputs:
            raise ValueError(f"the log lacks {track.outputs[0]}")
        node = track.node
        match event.what:
            case EventKind.START:
                self.handle(track, index, node.on_start)
            case EventKind.TIMER:
                self.handle(track, index, lambda: node.fire(event.text))
            case EventKind.RECOVER:
                record = self.saved.get(event.node)
                self.handle(track, index, lambda: node.on_recover(record))
            case EventKind.RECEIVE:
                self.receive(index, event, track)

    def receive(self, index: int, event: Event, track: ReplayedNode) -> None:
        """Deliver a message, and a leader's heartbeat to `Reelection`."""
        node = track.node
        port, key, msg = self.in_flight[event.message]
        if not isinstance(msg, Heartbeat | Suspicion):
            self.handle(track, index, lambda: node.deliver(event.peer, port, key, msg))
            return
        node.suspected -= {node.port_to(event.peer)}
        if isinstance(msg, Heartbeat) and msg.leader and isinstance(node, Reelection):
            track.pending.append((index, lambda: node.hear_leader(event.peer, key, msg.leader)))

    # -- what the node does ------------------------------------------------------------------------

    def handle_pending(self, track: ReplayedNode) -> None:
        """Deliver a node's first pending event."""
        index, happen = track.pending.popleft()
        self.handle(track, index, happen)

    def handle(self, track: ReplayedNode, index: int, happen: Handler) -> None:
        """Run a handler, and record the state changes."""
        node = track.node
        event = self.events[index]
        timers: dict[str, int] = {}
        if event.what == EventKind.TIMER:
            timers[event.text] = 0
        self.runtime.clock_of(event.node).time = event.time
        happen()
        if clock := self.runtime.drifting.get(event.node):
            clock.retime(node, event.time)
        for effect in node.effects:
            self.note_effect(effect, event, track, timers)
        node.effects.clear()

        variables = variables_of(node)
        if variables is None:
            self.states[index] = State(None, timers)
            return
        before = track.variables
        changed = {name: text for name, text in variables.items() if before.get(name) != text}
        track.variables = variables
        if changed or timers:
            self.states[index] = State(changed, timers)

    def note_effect(
        self,
        effect: Effect,
        event: Event,
        track: ReplayedNode,
        timers: dict[str, int],
    ) -> None:
        """Record one effect of a handler; `timers` receives the due times (ns)."""
        match effect:
            case Send():
                target, port = track.node.links[effect.port]
                message = SentMessage(port, track.node.key, effect.msg)
                track.outputs.append(NodeOutput(EventKind.SEND, target, message))
            case Elect():
                track.outputs.append(NodeOutput(EventKind.ELECT, effect.leader))
            case SetTimer():
                delay = int(effect.delay * self.scenario.delta * 1e9)
                timers[effect.name] = event.time + delay
            case CancelTimer():
                timers[effect.name] = 0
            case Save():
                self.saved[event.node] = effect.record
            case Note():
                pass
            case _:
                assert_never(effect)

    # -- what the log says that it does ------------------------------------------------------------

    def is_from_detector(self, event: Event) -> bool:
        """Return whether a message was sent by a node's detector, not by its algorithm."""
        return self.scenario.detector_timing is not None and event.kind in self.detector_kinds

    def note_heartbeat(self, event: Event, node: Node) -> None:
        """Note a message of the detector, which holds one number."""
        number = int("".join(filter(str.isdigit, event.text)))
        msg = self.detector_kinds[event.kind](number)
        self.in_flight[event.message] = SentMessage(0, node.key, msg)

    def confirm_epoch(self, event: Event, track: ReplayedNode) -> None:
        """Check that a node enters the election that the log says."""
        node = track.node
        while track.pending and node.epoch != event.term:
            self.handle_pending(track)
        if node.epoch != event.term:
            raise ValueError(f"it is in election {node.epoch}, not {event.term}")

    def confirm_output(self, event: Event, track: ReplayedNode) -> None:
        """Check that a node sends the message, or elects the leader, that the log says."""
        while track.pending and not track.outputs:
            self.handle_pending(track)
        output = track.outputs.popleft()
        whom = event.peer if event.what == EventKind.SEND else event.leader
        if (output.what, output.subject) != (event.what, whom):
            raise ValueError(f"instead it does {output}")
        message = output.message
        if message is None:
            return
        is_shown = not event.text.endswith(" bytes)")  # of a long message only the size is
        if is_shown and event.text != str(message.msg):
            raise ValueError(f"instead it sends {message.msg}")
        self.in_flight[event.message] = message


@runs_handlers
def replay_states(log: Log) -> dict[int, State] | None:
    """Return the state changes of a trial's nodes, by event index.

    The result is None if the nodes cannot be created: an algorithm's constructor may raise, and
    that may be what the log is about. It is also None for an asyncio program, which has no states.
    """
    try:
        if runs_asyncio(log.scenario.node_class):
            return None
        replayer = StateReplayer(log)
    except (Exception, SystemExit):
        return None
    return replayer.run()
