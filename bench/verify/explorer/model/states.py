"""Define the model checker's states, events and moves, interned as small integers."""

from collections.abc import Iterable
from typing import Any, ClassVar, NamedTuple

import msgspec

from algorithms.model import Elect, Id, Key, Message, Node, Position, Save
from algorithms.reelection import Newer
from bench.trial.execution_record import EventKind

DEAD = 0  # the local state of a crashed node; below zero if it may recover
NO_EVENT = -1  # in a move: the node crashes or is isolated between two events
NO_LINK = -1  # in a move: the event does not come over a link
NO_CRASH = -1  # in a move: all its sends leave
START_EVENT = 0  # the event (number) in which a node starts
TO_STORAGE = -1  # instead of a link: a node saves something
MAX_STEPS = 3_000  # steps after which an execution counts as infinite
# Messages on one link after which it also counts as infinite, before it fills the memory
MAX_ON_LINK = 100

# A global state: the number of each node's `NodeState`, then nine more numbers, which these
# indices count from the end. It is a plain tuple, because a named one made the search take a
# quarter longer
SystemState = tuple[int, ...]
ISOLATED = -9  # the nodes that are isolated, with one bit for each position
STARTED = -8  # 1 if a node has started, even if it has crashed since
LIVE = -7  # how many nodes are alive
EARLY = -6  # how many timers fired early
DUPLICATES = -5  # how many messages arrived and will arrive again
LOSSES = -4  # how many messages were lost
RECOVERIES = -3  # how many times a node recovered
CLOCK = -2  # the number of the clock zone
DECIDED = -1  # the number of the winners so far

Events = tuple[int, ...]  # numbers
Inbox = tuple[Events, ...]  # what is in flight to a node, by source; the last is the environment
InFlight = tuple[int, int]  # a link, and an event that is in flight on it (numbers)
Outgoing = tuple[Position, InFlight]  # the receiver of a message, and what is put on its link
TimerUpdate = tuple[int, float | None]  # a timer (number), its delay in delta or None if cancelled
Draws = tuple[int, ...]  # random numbers, each as one of its possible values, counted from 0
Leadership = tuple[Key, int]  # the election that a node leads: the re-election's key, and the term
Winner = tuple[Leadership, Id]  # an election with its leader
# One call of `elect`: how many messages the node sent before, the leader, and the term (0 if none
# is given)
ElectCall = tuple[int, Id, int]

# What an event may draw first, where draws are delays: the value that follows from the seed, the
# lowest, and the highest
SEEDED_DELAY: Draws = ()
SHORTEST_DELAY: Draws = (0,)
LONGEST_DELAY: Draws = ((1 << 53) - 1,)
ANY_DELAY = (SEEDED_DELAY, SHORTEST_DELAY, LONGEST_DELAY)


class Scope(msgspec.Struct, kw_only=True):
    """The bounds of a search."""

    # How many times a node may crash, but never are more down than the algorithm tolerates
    crashes: int = 1
    recoveries: int = 0  # how many times a crashed node may recover, with what it saved
    losses: int = 0  # how many messages may be lost
    duplicates: int = 0  # how many messages may arrive twice
    isolations: int = 0  # how many nodes may be isolated without end; only safety is checked then
    # How many timers may fire while a message is in flight, if they usually wait for all messages
    early_timers: int = 0
    # Whether timers may fire at any time, whatever the model says. Those of a lease stay exact, and
    # its messages may take any time instead
    late: bool = False
    # How many epochs are explored, from the first that a node enters when it starts. Steps into
    # later ones are pruned. 0 prunes none, but means 2 for an algorithm with heartbeats if timers
    # are late
    epochs: int = 0
    # How many random numbers of each node are choices of the search; later ones follow from the
    # seed
    draws: int = 1
    # The random delays that are tried, if safety rests on timers. Any but the seeded one is only
    # for safety, since it lets all nodes draw the same delay forever
    delays: tuple[Draws, ...] = (SEEDED_DELAY,)


class Signal(msgspec.Struct, frozen=True):
    """An event other than the delivery of a message."""

    # START, TIMER, SUSPECT (another node has crashed), RECOVER (the node itself is back), or TRUST
    # (another is back), which arrives over the link from there, like a message
    what: EventKind
    # The name of the timer, the position of the other, or those that are down when it comes back
    detail: Any = None


class Delivery(msgspec.Struct, frozen=True):
    """The delivery of a message."""

    what: ClassVar[EventKind] = EventKind.RECEIVE
    source: Position
    port: Any
    key: Key
    # None if it belongs to a past election, so that its contents do not matter
    msg: Message | None


Stimulus = Signal | Delivery
# Stands for any message of a past election, which every node ignores here (see `enumerate_moves`).
# Simulations have the replies, too
OUTDATED = Newer(0)


class LocalInput(NamedTuple):
    """A local state and an event, which together determine the node's response."""

    number: int  # of the state
    position: Position
    event: int  # number


class Response(msgspec.Struct):
    """A node's response to an event.

    If nodes may recover, `sends` includes what it saves: `TO_STORAGE`, and the number of the state
    that it would be in after a later crash.
    """

    local: int  # number of the state that it is in afterwards
    sends: tuple[InFlight, ...] = ()  # in order
    elected: tuple[ElectCall, ...] = ()
    timers: tuple[TimerUpdate, ...] = ()
    error: str | None = None  # what it did wrong, such as raising
    # What a counterexample shows between the sends, each with the number of sends before it
    shown: tuple[tuple[int, Elect | Save], ...] = ()


class LocalState(msgspec.Struct):
    """The state of one node, without its in-flight messages."""

    node: Node  # in that state; it is never run: each event is handled by a copy
    key: Key  # of its election, as the re-election counts them
    epoch: int  # the same, as the algorithm does
    timers: Events  # in which its armed timers fire
    # The same for timers of the re-election, which wait for the detector and not for messages
    notices: Events
    # Number of the state that it would be in after a crash: `DEAD`, or below zero if it may recover
    down: int
    leadership: Leadership | None  # the election that it leads
    # Whether it only set `self.leader`, which elects nobody
    is_silent: bool
    # Whether its constructor draws random numbers; it is then constructed anew at its first event
    draws_in_init: bool
    # Whether it has drawn more random numbers than a search follows
    exceeds_draws: bool
    outcomes: dict[int, dict[Draws, Response]] = {}  # by number of the events met in this state


# Moves are looked up at every step, and adding up their hashes took a tenth of the time
class Move(msgspec.Struct, frozen=True, cache_hash=True):
    """One step from a global state: an event at one node."""

    position: Position
    event: int = NO_EVENT  # what happens (number)
    link: int = NO_LINK  # the link that the event comes by
    kept: int = NO_CRASH  # how many of its `sends` leave before it crashes inside the event
    recovers: bool = False
    lost: bool = False  # the message is lost on its way instead
    again: bool = False  # the message will arrive once more
    early: bool = False  # the timer does not wait for messages, as it should
    idle: bool = False  # the node does not start by itself
    isolates: bool = False  # from now on, all messages from and to the node are lost
    draws: Draws = ()  # the random numbers that the node draws

    @property
    def is_fault(self) -> bool:
        """Return whether the move is a fault, which fairness never requires.

        A node crashes, recovers or is isolated, a message is lost or duplicated, or a timer is
        early.
        """
        hits_node = self.event < 0 or self.kept >= 0
        return hits_node or self.recovers or self.lost or self.again or self.early


class Change(msgspec.Struct):
    """The effect of a move on the global state, independent of the other nodes."""

    response: Response
    # Number of its own node state afterwards; if it crashes, as long as it may recover
    node_state: int = 0
    crashes: bool = False
    # Whether the search stops there: past the last explored epoch, or after too many draws
    is_pruned: bool = False
    local: int = DEAD  # number of the state that it is in then, unless it crashes
    sends: tuple[Outgoing, ...] = ()
    touched: tuple[Position, ...] = ()  # the node, and those that it sends something
    # Whether all that changes on the links is that the event arrives
    only_receives: bool = False
    leaves: bool = False  # whether it leaves its election for a later one
    wins: tuple[Winner, ...] = ()  # the elections in which it becomes the leader
    # Whether it does more than most steps, which only handle an event, send messages or crash
    is_rare: bool = False


class NodeState(msgspec.Struct):
    """The local state of a node, with all that is in flight to it.

    A system has many global states, but they are combinations of few node states: 40,000 states of
    Chang-Roberts with 5 nodes have 5,595, and 15,000 states of Bully with 4 nodes have 286. So what
    follows from one node state alone is computed once and cached here. That takes 3 MB beside the
    60,000 states of Raft with 3 nodes, and a search of Chang-Roberts needs 0.6 of the time.
    """

    position: Position
    local: int  # number of the state that the node is in
    inbox: Inbox
    starts: bool  # whether it still has to start
    changes: dict[Move, Change] = {}
    # Numbers of the node states that it becomes when an event is put on a link to it
    arrivals: dict[InFlight, int] = {}
    in_flight: tuple[InFlight, ...] = ()  # all that is in flight to it
    doubled: frozenset[InFlight] = frozenset()  # what is in flight more than once
    # Its moves without timers, by the losses and duplicates so far and whether it may crash
    moves: dict[tuple[int, int, bool], list[Move]] = {}
    timers: list[Move] | None = None  # the moves in which one of its timers fires
    timer_sends: tuple[Outgoing, ...] = ()  # all that it sends in them
    # Those of them that do more than to repeat messages: by whether the node may crash meanwhile,
    # and which messages would be repeated
    late_timers: dict[tuple[bool, tuple[InFlight, ...]], list[Move]] = {}
    crashes: dict[Move, list[Move]] = {}  # each of these moves, and the same with crashes inside it
    # Whether it may send to each other node before that one moves, as inferred in this search
    reaches: dict[Position, bool] = {}
    # The number of this node state without messages of past elections, and how many these are
    current: tuple[int, int] | None = None

    @property
    def may_recover(self) -> bool:
        """Return whether the node is down and may recover."""
        return self.local < DEAD

    def local_input(self, event: int) -> LocalInput:
        """Return the input in which this node handles an event."""
        return LocalInput(self.local, self.position, event)


def is_terminal(moves: Iterable[Move]) -> bool:
    """Return whether only faults of nodes are enabled, so agreement is due."""
    # The first move mostly decides, and to begin with `all` would take longer than that
    for move in moves:  # noqa: SIM110
        if move.event >= 0 and not move.recovers:
            return False
    return True


class Interner(dict[Any, int]):
    """Numbers values in the order in which they are first seen."""

    def __init__(self, first: Any) -> None:
        self.by_number = [first]
        self[first] = 0

    def __missing__(self, thing: Any) -> int:
        number = len(self.by_number)
        self[thing] = number
        self.by_number.append(thing)
        return number
