"""Declare an algorithm's assumptions (`Model`) and guarantees (`Claims`) as data."""

from collections.abc import Callable, Iterable, Mapping, Sequence
from functools import cache
from typing import Any, Literal, get_args, get_type_hints

import msgspec

from algorithms.effects import Id, Message, Position
from algorithms.formula import Bounds, Words


def _leader_heartbeats(arrangement: "Arrangement") -> int:
    """Count one period: the leader sends to all others, and each live node answers."""
    followers = len(arrangement.live) - 1
    return arrangement.n - 1 + followers


def _no_window(_parameters: Mapping[str, Any]) -> None:
    return None


class Pulse(msgspec.Struct, frozen=True):
    """The heartbeats of an algorithm that never stops sending.

    Times are in delta, as functions of the algorithm's parameters.

    Attributes:
        period: time between two `Periodic` messages of the leader; a fault strikes at a random
            moment of one period.
        timeout: the longest that a node waits for one. An election is settled once all agree and
            nothing changes for so long.
        messages: exact count of `Periodic` messages in each period once the election is settled.
            Without it, only a baseline limits them.
        shortest: the shortest that a node waits for one, which reports show; None if unknown.
        quorum_window: the time in which a leader counts the answers, which reports show; it
            returns None if the leader does not check for a quorum.
    """

    period: Callable[[Mapping[str, Any]], float]
    timeout: Callable[[Mapping[str, Any]], float]
    messages: Callable[["Arrangement"], int] = _leader_heartbeats
    shortest: Callable[[Mapping[str, Any]], float] | None = None
    quorum_window: Callable[[Mapping[str, Any]], float | None] = _no_window

    @property
    def claims_messages(self) -> bool:
        """Return whether `messages` was given; the default is never held against an algorithm."""
        return self.messages is not _leader_heartbeats

    def unit_s(self, delta_s: float) -> float:
        """Return the seconds for which a 1 stands in its times."""
        return delta_s


class PulseInSeconds(Pulse, frozen=True):
    """The heartbeats of a program whose times are seconds, whatever delta is."""

    def unit_s(self, delta_s: float) -> float:
        return 1.0


# The words of a model, as types so that mypy finds a misspelling
Topology = Literal["unidirectional ring", "bidirectional ring", "complete", "tree", "any"]
Timing = Literal["asynchronous", "partially synchronous", "synchronous"]
Channels = Literal["reliable", "reliable FIFO", "lossy"]
Failures = Literal["none", "crash", "minority"]
Identity = Literal["unique", "anonymous"]
Starters = Literal["any", "all"]
Safety = Literal["instant", "ever", "lease", "eventual"]
Result = Literal["explicit", "implicit"]
Knowledge = Literal["n", "diameter", "neighbours", "delays"]
MIN_MAX_ID = 8  # the checks of an algorithm need this many nodes


class Model(msgspec.Struct, frozen=True):
    """What the theorem assumes.

    Attributes:
        topology: a name in `bench.trial.network.topology.TOPOLOGIES`; any, which is every
            connected graph; or tree, which is every connected graph without a cycle.
        timing: asynchronous, partially synchronous or synchronous.
        channels: reliable, reliable FIFO, or lossy: messages may be lost, duplicated and reordered,
            and links cut.
        failures: what the algorithm itself survives: none, crash (any number), or minority (fewer
            than half down at a time).
        identity: unique or anonymous.
        knows: which of `n`, `diameter`, `neighbours` (their ids and properties) and `delays` (of
            its own links) a node knows.
        start: which nodes may start by themselves: any of them, or all, and then at the same time.
        safety: when there are too many leaders: `instant`, two of one election at the same time;
            `ever`, two of one term, even at different times; `lease`, two at the same time,
            whatever their terms; `eventual`, never: only in the end must there be one.
        pulse: the heartbeats of an algorithm that never stops sending and detects crashes by
            itself; None for the others.
        election: explicit, or implicit: each node learns only whether it is the leader, and with
            bad luck no node is.
        max_id: ids range from 1 to this number, which also limits the number of nodes; "n" if they
            are exactly 1 to n; None if they may have any size.

    Raises:
        ValueError: for any other word.
    """

    topology: Topology
    timing: Timing
    channels: Channels
    failures: Failures
    identity: Identity = "unique"
    knows: tuple[Knowledge, ...] = ()
    start: Starters = "any"
    safety: Safety = "instant"
    pulse: Pulse | None = None
    election: Result = "explicit"
    max_id: int | Literal["n"] | None = None

    def __post_init__(self) -> None:
        # ("n") is not a tuple, but it is clear what is meant
        if isinstance(self.knows, str):
            msgspec.structs.force_setattr(self, "knows", (self.knows,))
        for field, accepted in _accepted_words().items():
            said = getattr(self, field)
            words = said if isinstance(said, tuple) else (said,)
            for word in words:
                if word not in accepted:
                    choices = ", ".join(accepted)
                    raise ValueError(f"{field} cannot be {word!r}; choose from {choices}")
        is_number = type(self.max_id) is int and self.max_id >= MIN_MAX_ID
        if not is_number and self.max_id not in (None, "n"):
            right = f"a whole number of at least {MIN_MAX_ID}, or 'n'"
            raise ValueError(f"max_id cannot be {self.max_id!r}; write {right}")

    @property
    def is_on_graph(self) -> bool:
        """Return whether the scenario chooses the graph."""
        return self.topology in ("any", "tree")

    def allows_ids(self, ids: Sequence[Id]) -> bool:
        """Return whether the ids of all nodes lie in the declared range."""
        if self.max_id is None:
            return True
        return max(ids) <= (len(ids) if self.max_id == "n" else self.max_id)

    def possible_sizes(self, sizes: Iterable[int]) -> list[int]:
        """Return those numbers of nodes for which the declared range has enough ids."""
        return [n for n in sizes if not isinstance(self.max_id, int) or n <= self.max_id]

    @property
    def heartbeats(self) -> Pulse | None:
        """Return `pulse`: the heartbeats of an algorithm that never stops sending."""
        return self.pulse

    def spares(self, n: int) -> int:
        """Return how many of n nodes may be down at once."""
        if self.failures == "minority":
            return (n - 1) // 2
        return n - 1


@cache
def _accepted_words() -> dict[str, tuple[str, ...]]:
    """Return the words that each field of a `Model` accepts."""
    words = dict[str, tuple[str, ...]]()
    for field, kind in get_type_hints(Model).items():
        if field in ("pulse", "max_id"):
            continue
        if field == "knows":
            # A tuple of words, not one of them
            kind, _ = get_args(kind)
        words[field] = get_args(kind)
    return words


class Arrangement(msgspec.Struct, frozen=True, kw_only=True):
    """Everything that an exact count may depend on.

    Attributes:
        ids: ids by position; on a ring position i sends to i + 1.
        initiators: live positions that start by themselves, ascending.
        dead: positions that are down, ascending.
        crashed: the dead positions whose crash caused the election.
        parameters: the algorithm's parameters, parsed.
        draws: random numbers that each position drew, in order (randomized algorithms).
        edges, diameter: links of the graph of live nodes, and most hops between two of them
            (algorithms for any graph).
        properties: the values of each declared property by position, by name.
    """

    ids: tuple[Id, ...]
    initiators: tuple[Position, ...]
    dead: tuple[Position, ...] = ()
    crashed: tuple[Position, ...] = ()
    parameters: Mapping[str, Any] = {}
    draws: Mapping[Position, tuple[int, ...]] = {}
    edges: int = 0
    diameter: int = 0
    properties: Mapping[str, Sequence[float]] = {}

    @property
    def n(self) -> int:
        """Return the number of configured nodes, including dead ones."""
        return len(self.ids)

    @property
    def live(self) -> tuple[Position, ...]:
        """Return the positions that are up, ascending."""
        return tuple(p for p in range(len(self.ids)) if p not in self.dead)

    @property
    def live_ids(self) -> tuple[Id, ...]:
        """Return the ids of the live nodes, in order of position."""
        return tuple(self.ids[p] for p in self.live)

    @property
    def initiator_ids(self) -> tuple[Id, ...]:
        """Return the ids of the initiators, in order of position."""
        return tuple(self.ids[p] for p in self.initiators)

    @property
    def ring(self) -> tuple[Id, ...]:
        """Return the ring of the live nodes, as their ids."""
        return self.live_ids

    @property
    def starts(self) -> tuple[int, ...]:
        """Return the indices of the initiators in `ring`, ascending."""
        initiators = set(self.initiators)
        return tuple(place for place, p in enumerate(self.live) if p in initiators)

    def hops_to_wake(self, place: int) -> int:
        """Return the hops from the nearest initiator before `place` in `ring`."""
        starts = set(self.starts)
        n = len(self.live)
        return next(hops for hops in range(n) if (place - hops) % n in starts)


def ascending(n: int) -> tuple[Id, ...]:
    """Return the ids 1 to n, in this order."""
    return tuple(range(1, n + 1))


def everyone(n: int) -> tuple[Position, ...]:
    """Return the positions of all n nodes, for an election that every node starts."""
    return tuple(range(n))


def fibonacci(k: int) -> int:
    """Return the k-th Fibonacci number: 1, 1, 2, 3, 5 ..."""
    small, large = 0, 1
    for _ in range(k):
        small, large = large, small + large
    return small


def peaks(n: int) -> tuple[Id, ...]:
    """Return a ring on which every other id is a local maximum, recursively.

    The maxima alone form such a ring again.
    """
    if n == 1:
        return (1,)
    lower = n - n // 2
    between = iter(range(1, lower + 1))
    ring = list[Id]()
    for peak in peaks(n // 2):
        ring += [lower + peak, next(between)]
    # If n is odd, one id is left
    return (*ring, *between)


def hops_to_higher(ring: Sequence[int], place: int, way: int = 1) -> int:
    """Return the hops that a token travels from `place` until it meets a higher number.

    It travels up (`way` is 1) or down the ring (-1), and all the way round if no number is higher.
    """
    n = len(ring)
    for hops in range(1, n):
        if ring[(place + way * hops) % n] > ring[place]:
            return hops
    return n


def deepen(depth: Mapping[int, int], places: Sequence[int], n: int) -> dict[int, int]:
    """Return the causal depth at each active node of a ring after one more round.

    In that round each of them, at these `places`, sends a message to the next one.
    """
    deeper = {}
    for which, place in enumerate(places):
        before = places[which - 1]
        hops = (place - before) % n
        deeper[place] = max(depth[place], depth[before] + hops)
    return deeper


# The ids and the initiators of n nodes
Extreme = Callable[[int], tuple[tuple[Id, ...], tuple[Position, ...]]]


UNDECLARED = Bounds(Words("not declared"))


def _no_counts(arrangement: Arrangement) -> dict[str, Any]:
    return {}


def _no_corollary(_changed: Mapping[str, Any]) -> None:
    return None


def _undeclared_epochs(arrangement: Arrangement) -> int:
    return 1


class Claims(msgspec.Struct, frozen=True, kw_only=True):
    """What the theorem guarantees, as data that the suite checks.

    Every field is optional, and only those that are given are checked.

    Attributes:
        messages: exact count by kind, without `Periodic` messages, for one arrangement of at least
            two live nodes (Bully: of any number).
        exact: whether that count holds in an arrangement; if not, it depends on the schedule.
            By default it always does, if `messages` or `ranges` is given.
        ranges: for kinds that are not in `messages`, the counts that are possible; the schedule
            decides among them.
        epochs: how many elections are started until one succeeds.
        leader: the winner in one arrangement of at least two live nodes, or None if that depends on
            the schedule.
        depth: exact length of the longest happened-before chain of messages, or None if that
            depends on the schedule.
        all: bounds when every node starts.
        one: bounds when one node starts, uniformly chosen; the same as `all` if not given.
        time: latency in delta, in words.
        bits: size of all messages, in words.
        source: author and year.
        drawn: the kind of message whose `value` is the number that its sender drew (None: no
            number), for algorithms whose count depends on it.
        best_case: n -> (ids, initiators) that cause the fewest messages, or None.
        worst_case: the same for the most.
        corollary: `all` and `one` are for the default parameters. Given the parsed parameters that
            differ from those, this returns claims with their `all` and `one`, or None if they
            are unknown. Reports ask it for built-in algorithms.
    """

    messages: Callable[[Arrangement], dict[str, int]] = _no_counts
    all: Bounds = UNDECLARED
    # `one` and `exact` are never None after __post_init__
    one: Bounds = None  # type: ignore[assignment]
    time: str = ""
    bits: str = ""
    source: str = ""
    exact: Callable[[Arrangement], bool] = None  # type: ignore[assignment]
    ranges: Callable[[Arrangement], dict[str, range]] = _no_counts
    epochs: Callable[[Arrangement], int] = _undeclared_epochs
    leader: Callable[[Arrangement], Id | None] | None = None
    depth: Callable[[Arrangement], int] | None = None
    drawn: type[Message] | None = None
    best_case: Extreme | None = None
    worst_case: Extreme | None = None
    corollary: Callable[[Mapping[str, Any]], "Claims | None"] = _no_corollary

    def __post_init__(self) -> None:
        if self.one is None:
            msgspec.structs.force_setattr(self, "one", self.all)
        if self.exact is None:
            has_counts = self.claims_counts
            msgspec.structs.force_setattr(self, "exact", lambda arrangement: has_counts)

    @property
    def claims_counts(self) -> bool:
        """Return whether `messages` or `ranges` was given."""
        return {self.messages, self.ranges} != {_no_counts}

    @property
    def claims_epochs(self) -> bool:
        """Return whether `epochs` was given; the default is never held against an algorithm."""
        return self.epochs is not _undeclared_epochs


class NamedVariant(msgspec.Struct, frozen=True, eq=False, kw_only=True):
    """A value of a parameter that gives an algorithm another label, model and claims."""

    parameter: str
    value: str
    label: str
    model: Model
    claims: Claims
