"""Define messages, the effects that a node can have, and its initial view."""

from collections.abc import Sequence
from math import inf
from operator import index
from typing import final

import msgspec

from algorithms.local_clock import LocalClock, NoClockError

# Algorithms compare ids; they are unique and at least 1
Id = int
# A node's own label for one of its links
Port = int
# An index in 0..n-1; engines and `Reelection` know it, algorithms do not
Position = int
# One election: (number, excluded positions), totally ordered
Key = tuple[int, tuple[Position, ...]]

NEXT: Port = 0  # a ring's link to the neighbour in the direction of travel
PREVIOUS: Port = 1  # a ring's link to the other neighbour

# The timers that the suite sets for an asyncio program. They are in no count
REPEAT_TIMER = "(repeat)"  # of a `Segment` that may be lost
STATUS_TIMER = "(status)"  # at which the program is asked for its leader
SUITE_TIMERS = (REPEAT_TIMER, STATUS_TIMER)  # a number may follow the name


class Message(msgspec.Struct, frozen=True, gc=False, array_like=True, tag=True):
    """A message between nodes. Make one subclass for each kind, and name it as in the paper."""


class Announcement(Message, frozen=True, gc=False):
    """A message that announces the outcome of an election.

    It is counted separately from those that decide it.
    """


class Periodic(Message, frozen=True, gc=False):
    """A message that is sent regularly, forever.

    It is counted as failure detection, never as part of the election.
    """


class Segment(Message, frozen=True, gc=False):
    """What a simulated TCP sends for its own sake: to open, acknowledge, repeat or close.

    It meets the links' faults and takes their time, but it is in no count, is no heartbeat, and
    never keeps a trial from settling. So the model of its class needs a `Pulse`. It is not public.
    """


@final
class Send(msgspec.Struct, gc=False):
    """Send `msg` over the link labelled `port`."""

    port: Port
    msg: Message


@final
class SetTimer(msgspec.Struct, gc=False):
    """Fire the timer `name` after `delay` (in delta).

    It replaces a pending timer of the same name.
    """

    name: str
    delay: float


@final
class CancelTimer(msgspec.Struct, gc=False):
    """Do not fire the timer `name`."""

    name: str


@final
class Elect(msgspec.Struct, gc=False):
    """The node now follows `leader` as the leader of `term`."""

    leader: Id  # 0: no leader
    term: int = 0  # 0: that of the node's epoch


@final
class Save(msgspec.Struct, gc=False):
    """Write `record` to stable storage, before any later `Send`.

    It replaces the previous record.
    """

    record: Message


MAX_NOTES = 5  # of a trial
NOTE_SEPARATOR = " | "  # between them in a row


@final
class Note(msgspec.Struct, gc=False):
    """Tell the user something about an asyncio program that does not fail the trial."""

    text: str


# An engine applies effects in the order in which they were recorded. It handles each type and ends
# with `assert_never`, so that mypy lists what a new one needs.
Effect = Send | SetTimer | CancelTimer | Elect | Save | Note


# Real processes pack a leader and a term into machine words and turn a delay into nanoseconds; the
# other engines keep Python objects. The arguments are checked where an algorithm passes them, so
# that they mean the same everywhere, and an error names the algorithm's line.
LEADERS_END = 2**63
TERMS_END = 2**32


def checked_delay(name: str, delay: float) -> float:
    """Return the delay of a timer in delta; a negative one means at once."""
    if not isinstance(name, str):
        raise TypeError(f"the name of a timer must be a string, not {name!r}")
    try:
        is_finite = -inf < delay < inf
    except TypeError:
        is_finite = False
    if not is_finite:
        raise ValueError(f"the delay of timer {name!r} must be a finite number, not {delay!r}")
    return float(delay) if delay > 0 else 0.0


def checked_election(leader: Id, term: int) -> tuple[Id, int]:
    """Return a leader and a term as plain integers."""
    try:
        leader, term = index(leader), index(term)
    except TypeError:
        raise TypeError(f"leader and term must be integers, not {leader!r} and {term!r}") from None
    if abs(leader) >= LEADERS_END:
        raise ValueError(f"a leader must be an id below 2^63, not {leader}")
    if not 0 <= term < TERMS_END:
        raise ValueError(f"a term must be at least 0 and below 2^32, not {term}")
    return leader, term


class Surroundings(msgspec.Struct, frozen=True):
    """A node's clock, and what it knows of its links and neighbours; None for what it may not."""

    delays: dict[Port, float] | None
    properties: dict[str, dict[Port, float]] | None
    clock: LocalClock | None = None


class View(msgspec.Struct, frozen=True):
    """All that a node knows when it starts; None for what the theorem does not let it know.

    Attributes:
        id: the node's own id, or None if nodes are anonymous.
        ports: labels of its links. If neighbours' ids are known (KT1), the label *is* the
            neighbour's id.
        n: number of nodes in its system, or None if that is not known.
        seed: seeds `Node.rng`.
        diameter: most hops between two nodes of its system, or None if that is not known.
        surroundings: what `clock`, `delays` and `of_neighbours` return; for engines.
    """

    id: Id | None
    ports: Sequence[Port]
    n: int | None
    seed: str
    diameter: int | None = None
    surroundings: Surroundings | None = None

    @property
    def clock(self) -> LocalClock:
        """Return the clock behind `Node.now`."""
        if self.surroundings is None or self.surroundings.clock is None:
            raise NoClockError
        return self.surroundings.clock

    @property
    def delays(self) -> dict[Port, float]:
        """Return the mean one-way delay of each link (in delta), by port."""
        if self.surroundings is None or self.surroundings.delays is None:
            raise ValueError('a node may not read delays; add "delays" to `knows` of its model')
        return self.surroundings.delays

    def of_neighbours(self, name: str) -> dict[Port, float]:
        """Return each neighbour's value of the property `name`, by port."""
        known = self.surroundings.properties if self.surroundings else None
        if known is None or name not in known:
            needs = f'declare {name} = per_node(...), and add "neighbours" to `knows` of its model'
            raise ValueError(f"a node may not read {name!r} of its neighbours; {needs}")
        return known[name]
