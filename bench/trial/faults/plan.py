"""Define the fault plan of a trial: which action hits which node, and when.

An injection is an action with a target and a time: `Injection("leader-crash", Crash(Leader()),
at=0.2)`. A `Plan` holds all injections of a trial, its link faults and its crash point. It is
deterministic and can be stored as JSON.

To add an action, write its class and name it in `Action`. mypy then reports each `match` that does
not handle it yet.
"""

from itertools import permutations
from typing import assert_never

import msgspec

from algorithms.model import Position
from bench.trial.network.partial_connectivity import cut_roles, is_partial

NO_NODE = -3  # recorded as the position of an injection that hit no node
PARTITIONS = ("majority", "minority", "halves", "leader-alone", "bridge", "one-way")
SIDES = ("first", "next", "spread")  # which nodes stay with the leader; see `_place_side`
# Partitions that are not in `PARTITIONS`
SERVICE = "service"  # a server is isolated from all others, and from all clients
WITH_SERVER = "with-server"  # a client and its server are isolated together

# -- targets -----------------------------------------------------------------------------------


class Leader(msgspec.Struct, frozen=True, tag=True):
    """The node that leads at the time of the injection."""


class NodeAt(msgspec.Struct, frozen=True, tag=True):
    """The node at a position."""

    position: Position


class SameNode(msgspec.Struct, frozen=True, tag=True):
    """The node that the same fault hit last. Injections that hit no node do not count."""


class Nobody(msgspec.Struct, frozen=True, tag=True):
    """No node: the action concerns links, or nothing at all."""


Target = Leader | NodeAt | SameNode | Nobody

# -- actions -----------------------------------------------------------------------------------


class OnTarget(msgspec.Struct, frozen=True, tag=str.lower):
    """The common part of all actions."""

    target: Target

    @property
    def word(self) -> str:
        """Return the action's name in the fault log, such as "crash"."""
        return str(self.__struct_config__.tag)


class Crash(OnTarget, frozen=True):
    """A process is killed."""

    power_loss: bool = False  # whether all that it left on its machine is gone, too


class Leave(OnTarget, frozen=True):
    """A process is shut down gracefully (SIGTERM), as in a rolling deployment."""


class Recover(OnTarget, frozen=True):
    """A dead node starts again with only what it saved."""


class Pause(OnTarget, frozen=True):
    """A process is paused (SIGSTOP)."""


class Resume(OnTarget, frozen=True):
    """A paused process continues (SIGCONT)."""


class Starve(OnTarget, frozen=True):
    """A process is throttled to a fraction of the CPU time."""

    share: float


class Feed(OnTarget, frozen=True):
    """A throttled process gets all of the CPU time again."""


class SetClock(OnTarget, frozen=True, tag="clock"):
    """The time of day that a process sees jumps by some seconds."""

    shift: float


class Cut(OnTarget, frozen=True):
    """Links are cut around a node."""

    links: str  # what `cut_links` accepts, `SERVICE` or `WITH_SERVER`


class LoseAnswer(OnTarget, frozen=True, tag="lose answer"):
    """The backend executes a client's next request, but reply and connection are lost."""


class Heal(OnTarget, frozen=True):
    """The links that the same fault cut last work again. The target matters only for the record."""


class Suspect(OnTarget, frozen=True):
    """All others are notified that a live node has crashed, which is wrong."""


class Trust(OnTarget, frozen=True):
    """All others are notified that the node is alive."""


class Rest(OnTarget, frozen=True):
    """Nothing happens, but the trial lasts until then."""


OnProcess = Crash | Leave | Recover | Pause | Resume | Starve | Feed | SetClock | LoseAnswer
Action = OnProcess | Cut | Heal | Suspect | Trust | Rest


def end_of(action: Action) -> Action:
    """Return the action that undoes `action`, or raise ValueError if none does."""
    match action:
        case Crash() | Leave():
            return Recover(SameNode())
        case Pause():
            return Resume(SameNode())
        case Starve():
            return Feed(SameNode())
        case Cut():
            return Heal(SameNode())
        case Suspect():
            return Trust(SameNode())
        case Recover() | Resume() | Feed() | SetClock() | LoseAnswer() | Heal() | Trust() | Rest():
            raise ValueError(f"nothing ends {action.word}")
        case _:
            assert_never(action)


# -- the plan of a trial -----------------------------------------------------------------------


class Injection(msgspec.Struct, frozen=True):
    """One action of a fault, at a planned time."""

    fault: str  # that it belongs to, as text
    action: Action
    at: float = 0.0  # s after the measured interval began, or after agreement if it waits for that
    waits: bool = False  # whether it waits until all nodes agree on a leader again
    planned: bool = True  # whether it counts as a fault; not if it only ends another
    on_service: bool = False  # whether it hits a recipe's backend, not its replicas

    @property
    def targets_leader(self) -> bool:
        """Return whether the target is whichever node leads at the time."""
        return isinstance(self.action.target, Leader)

    @property
    def follows(self) -> bool:
        """Return whether its time is relative to an earlier injection of the same fault."""
        target = self.action.target
        match target:
            case SameNode():
                return True
            case Leader() | NodeAt() | Nobody():
                return isinstance(self.action, Heal)
            case _:
                assert_never(target)


class LinkFaults(msgspec.Struct, frozen=True):
    """What the transport does to messages from the beginning of the measured interval."""

    loss: float = 0.0  # a probability, like the next two
    duplicate: float = 0.0
    reorder: float = 0.0
    delay: str = ""  # a latency model that is added to each hop, or an empty string
    write: float = 0.0  # how long a `Save` delays later messages of the same event, in seconds
    slow: dict[Position, float] = {}  # how late each message is handled, in seconds, by position


ANY_KIND = "any"  # in a crash point: messages of all kinds count
VICTORY = ""  # in a crash point: no message counts, and a node crashes when it elects itself


class CrashPoint(msgspec.Struct, frozen=True):
    """The send, or the victory, at which a node kills itself."""

    fault: str
    kind: str  # of message
    nth: int  # which send of that kind, from 1
    after: bool  # whether the message is still sent
    position: Position | None  # of that node; None for the first node that gets there

    def counts(self, kind: str) -> bool:
        """Return whether a send of this kind counts towards the crash point."""
        return self.kind in (kind, ANY_KIND)

    @property
    def is_at_victory(self) -> bool:
        return self.kind == VICTORY


class Plan(msgspec.Struct, frozen=True):
    """All faults of a trial, with every random choice already made."""

    injections: tuple[Injection, ...] = ()  # in order
    link_faults: LinkFaults = LinkFaults()
    crash_point: CrashPoint | None = None
    rates: tuple[str, ...] = ()  # faults with a rate; each has fired once it is in force
    settled: bool = False  # whether all nodes agree on a leader before the measured interval begins

    @property
    def planned(self) -> int:
        """Count the faults that should fire."""
        injections = sum(injection.planned for injection in self.injections)
        crash_points = int(self.crash_point is not None)
        return injections + crash_points + len(self.rates)


# -- partitions --------------------------------------------------------------------------------


def cut_links(kind: str, live: list[Position], leader: Position) -> set[tuple[Position, Position]]:
    """Return the links (source, target) that a partition cuts.

    `kind` is a partial partition or one of `PARTITIONS`, which one of `SIDES` may follow after a
    space. The `live` positions ascend.
    """
    others = [position for position in live if position != leader]
    if is_partial(kind):
        roles = [leader, *others]
        return {(roles[source], roles[target]) for source, target in cut_roles(kind, len(roles))}
    half = len(live) // 2
    shape, _, placement = kind.partition(" ")
    match shape:
        case "one-way":
            return {(leader, other) for other in others}
        case "halves":
            side = set(live[:half])
        case "majority":
            side = {leader, *others[:half]}
        case "minority":
            side = {leader, *others[: len(live) - half - 2]}
        case "bridge":
            side = {leader, *others[: half - 1]}
        case _:  # leader-alone
            side = {leader}
    side = _place_side(side, placement, live, leader)
    bridge = None  # the node that keeps all of its links; never the leader
    if shape == "bridge" and len(others) > 1:
        bridge = next(other for other in others if other not in side)
    return {
        (one, other)
        for one, other in permutations(live, 2)
        if (one in side) != (other in side) and bridge not in (one, other)
    }


def _place_side(
    first: set[Position], placement: str, live: list[Position], leader: Position
) -> set[Position]:
    """Return one side of a partition: `first`, or as many nodes in another placement."""
    from_leader = sorted(live, key=lambda position: position < leader)
    size = len(first)
    match placement:
        case "next":
            return set(from_leader[:size])
        case "spread":
            return {from_leader[step * len(live) // size] for step in range(size)}
        case _:
            return first
