"""Define the fault plan of a trial: which action hits which node, and when.

An injection is an action with a target and a time: `Injection("leader-crash", Crash(Leader()),
at=0.2)`. A `Plan` holds all injections of a trial, its link faults and its crash point. It is
deterministic and can be stored as JSON.

To add an action, write its class and name it in `Action`. mypy then reports each `match` that does
not handle it yet.
"""

from functools import cached_property
from typing import assert_never

import msgspec

from algorithms.model import Position
from bench.trial.faults.whom import ALL, LEADER

NO_NODE = -3  # recorded as the position of an injection that hit no node
MAX_REORDER_DELAY = 2  # a reordered message is held up for between one and so many delta
PARTITIONS = ("majority", "minority", "halves", "leader-alone", "bridge", "one-way")
SIDES = ("first", "next", "spread")  # which nodes stay with the leader; see `partitions.py`
# Partitions that are not in `PARTITIONS`
SERVICE = "service"  # a server is isolated from all others, and from all clients
WITH_SERVER = "with-server"  # a client and its server are isolated together

# -- targets -----------------------------------------------------------------------------------


class Leader(msgspec.Struct, frozen=True, tag=True):
    """The node that leads at the time of the injection."""


class NodeAt(msgspec.Struct, frozen=True, tag=True):
    """The node at a position."""

    position: Position


class NamedNodes(msgspec.Struct, frozen=True, tag=True):
    """The nodes that the words of a WHOM name at the time of the injection."""

    words: tuple[str, ...]

    def count(self, n: int) -> int:
        """Return how many of `n` nodes they are at most."""
        return n if ALL in self.words else len(self.words)


class SameNode(msgspec.Struct, frozen=True, tag=True):
    """The nodes that the same fault hit last. Injections that hit no node do not count."""


class Nobody(msgspec.Struct, frozen=True, tag=True):
    """No node: the action concerns links, or nothing at all."""


Target = Leader | NodeAt | NamedNodes | SameNode | Nobody

# -- actions -----------------------------------------------------------------------------------


class LinkFaults(msgspec.Struct, frozen=True):
    """What the transport does to the messages on a link."""

    loss: float = 0.0  # a probability, like the next two
    duplicate: float = 0.0
    reorder: float = 0.0
    delay: str = ""  # a latency model that is added to each hop, or an empty string
    write: float = 0.0  # how long a `Save` delays later messages of the same event, in seconds
    slow: dict[Position, float] = {}  # how late each message is handled, in seconds, by position
    spikes: tuple[str, ...] = ()  # the latency models of further delays, and of all timed ones

    @property
    def delays(self) -> tuple[str, ...]:
        """Return all latency models that are added to each hop."""
        return (self.delay, *self.spikes) if self.delay else self.spikes

    def combine(self, added: "LinkFaults") -> "LinkFaults":
        """Return the effect of two faults on one link: they are independent, and delays add up."""
        return LinkFaults(
            loss=either(self.loss, added.loss),
            duplicate=either(self.duplicate, added.duplicate),
            reorder=either(self.reorder, added.reorder),
            delay=self.delay or added.delay,
            write=added.write or self.write,
            slow=self.slow | added.slow,
            spikes=self.spikes + (added.delays if self.delay else added.spikes),
        )


def either(one: float, other: float) -> float:
    """Return the probability that at least one of two independent events happens."""
    return one + other - one * other


class OnTarget(msgspec.Struct, frozen=True, tag=str.lower):
    """The common part of all actions."""

    target: Target

    @property
    def includes_leader(self) -> bool:
        """Return whether the leader is among its targets in every trial."""
        if isinstance(self.target, NamedNodes):
            return LEADER in self.target.words or ALL in self.target.words
        return isinstance(self.target, Leader)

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

    links: str  # a WHOM, the name of a pattern or partition, `SERVICE` or `WITH_SERVER`
    keeps_inner_links: bool = True  # whether the nodes of a WHOM still reach each other


class Degrade(OnTarget, frozen=True):
    """Links begin to lose, delay, duplicate or reorder messages."""

    links: str  # a WHOM
    faults: LinkFaults


class Restore(OnTarget, frozen=True):
    """The links that the same fault degraded are as they were before."""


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
OnLinks = Cut | Heal | Degrade | Restore
Action = OnProcess | OnLinks | Suspect | Trust | Rest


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
        case Degrade():
            return Restore(SameNode())
        case Suspect():
            return Trust(SameNode())
        case Recover() | Resume() | Feed() | Heal() | Restore() | Trust():
            raise ValueError(f"nothing ends {action.word}, which is an end itself")
        case SetClock() | LoseAnswer() | Rest():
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
    has_own_time: bool = False  # whether `at=` places it, so that it ignores all other faults
    # The position of its fault among those of the trial. Two of them may have the same text
    part: int = 0

    @property
    def targets_leader(self) -> bool:
        """Return whether the target depends on which node leads at the time."""
        target = self.action.target
        if isinstance(target, NamedNodes):
            return not all(word.isdigit() for word in target.words)
        return isinstance(target, Leader)

    @property
    def follows(self) -> bool:
        """Return whether its time is relative to an earlier injection of the same fault."""
        target = self.action.target
        match target:
            case SameNode():
                return True
            case Leader() | NodeAt() | NamedNodes() | Nobody():
                return isinstance(self.action, Heal)
            case _:
                assert_never(target)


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


class Plan(msgspec.Struct, frozen=True, dict=True):
    """All faults of a trial, with every random choice already made."""

    injections: tuple[Injection, ...] = ()  # in order
    link_faults: LinkFaults = LinkFaults()  # of all links, throughout the measured interval
    crash_point: CrashPoint | None = None
    rates: tuple[str, ...] = ()  # faults with a rate; each has fired once it is in force
    settled: bool = False  # whether all nodes agree on a leader before the measured interval begins
    drift: float = 0.0  # of all clocks, as a fraction; it also holds during the set-up

    @property
    def planned(self) -> int:
        """Count the faults that should fire."""
        injections = sum(injection.planned for injection in self.injections)
        crash_points = int(self.crash_point is not None)
        return injections + crash_points + len(self.rates)

    @property
    def is_timeline(self) -> bool:
        """Return whether a fault has its own time, or crashes or pauses `NamedNodes`.

        Such faults may overlap on a node, and may begin while no node leads.
        """
        names_nodes = any(isinstance(it.action.target, NamedNodes) for it in self.injections)
        return names_nodes or any(it.has_own_time for it in self.injections)

    @cached_property
    def turns(self) -> list[Injection]:
        """Return the injections that each wait for an election, and so come one after another."""
        return [it for it in self.injections if it.waits and it.targets_leader]

    @property
    def length(self) -> float:
        """Return the seconds that the faults take at most, without the elections between them."""
        ends = {it.part: it.at for it in self.injections if it.waits}
        timed = max((it.at for it in self.injections if not it.waits), default=0.0)
        return timed + sum(ends[turn.part] - turn.at for turn in self.turns)

    @cached_property
    def spikes(self) -> list[str]:
        """Return the latency models of all delays except the first steady one."""
        actions = [it.action for it in self.injections if isinstance(it.action, Degrade)]
        timed = [spike for action in actions for spike in action.faults.spikes]
        return [*self.link_faults.spikes, *timed]
