"""Execute the fault plan of a trial on any engine.

Only this module decides which node a fault hits, when, and which nodes act on a suspicion. An
engine implements `ClusterControl`: it exposes the state of its nodes, and does to them what the
injector asks.
"""

from bisect import insort
from collections import Counter, deque
from collections.abc import Collection, Iterable, Mapping, Sequence
from functools import cached_property, lru_cache
from itertools import groupby
from operator import itemgetter
from typing import NamedTuple, Protocol, assert_never, cast

from msgspec import UNSET

from algorithms.model import Id, Position
from bench.trial.execution_record import EventKind, FiredFault, StopReason
from bench.trial.faults.plan import (
    NO_NODE,
    Action,
    Crash,
    Cut,
    Feed,
    Heal,
    Injection,
    Leader,
    Leave,
    LoseAnswer,
    Nobody,
    NodeAt,
    Pause,
    Plan,
    Recover,
    Rest,
    Resume,
    SameNode,
    SetClock,
    Starve,
    Suspect,
    Trust,
)
from bench.trial.scenario import Scenario, choose_initiators


class InjectionSchedule:
    """The pending injections of a trial. Times are in ns of the engine's clock.

    Most have a time from the start. The others wait in a queue: when all nodes agree on a leader,
    the first of them is scheduled.
    """

    def __init__(self, injections: Iterable[Injection], began: int) -> None:
        planned = list(injections)
        self.waiting = [it for it in planned if it.waits]
        self.with_followers = {it.fault for it in planned if it.follows}
        self.set_times((began + int(it.at * 1e9), it) for it in planned if not it.waits)

    def set_times(self, timed: Iterable[tuple[int, Injection]]) -> None:
        """Replace the timed injections, and order them by time; ties keep the order of the plan."""
        self.timed = deque(sorted(timed, key=itemgetter(0)))

    def set_time(self, injection: Injection, base: int) -> None:
        """Schedule an injection at its planned offset from `base`."""
        insort(self.timed, (base + int(injection.at * 1e9), injection), key=itemgetter(0))

    @property
    def due(self) -> int | None:
        """Return the time of the next injection, or None if none is scheduled."""
        return self.timed[0][0] if self.timed else None

    @property
    def needs_agreement(self) -> bool:
        """Return whether the first in the queue only waits for agreement on a leader."""
        if not self.waiting:
            return False
        fault = self.waiting[0].fault
        # Until then, its own fault has to end, and nothing else may take the leader away
        return not any(it.fault == fault or it.targets_leader for _, it in self.timed)

    def schedule_next(self, now: int) -> None:
        """Schedule the first in the queue, and the rest of its fault, now that all nodes agree."""
        first = self.waiting.pop(0)
        self.set_time(first, now)
        # The same fault may be planned twice; then only one of each two alike belongs to this one
        rest = [it for it in self.waiting if it.fault == first.fault and not it.targets_leader]
        for other in dict.fromkeys(rest):
            self.waiting.remove(other)
            self.set_time(other, now)

    def take_due(self) -> list[Injection]:
        """Remove and return all injections that share the next time."""
        due = self.due
        together = []
        while self.timed and self.due == due:
            _, injection = self.timed.popleft()
            together.append(injection)
        return together

    def postpone(self, late: Mapping[str, int]) -> None:
        """Delay what follows in each fault that was injected `late` by so many ns."""
        if not any(delay for fault, delay in late.items() if fault in self.with_followers):
            return
        timed = []
        for time, injection in self.timed:
            if injection.follows:
                time += late.get(injection.fault, 0)
            timed.append((time, injection))
        self.set_times(timed)


class ClusterControl(Protocol):
    """The engine, as the fault injector uses it. Times are in ns of the engine's clock."""

    @property
    def clock(self) -> int: ...

    @property
    def live(self) -> tuple[Position, ...]:
        """Return the positions that are up, ascending; paused nodes are up."""

    @property
    def paused(self) -> Collection[Position]: ...

    def leader_of(self, position: Position) -> Position | None:
        """Return the position of the leader that a node follows, or None.

        For a dead node, that is the last leader it had.
        """

    def agreed_leader(self) -> Position | None:
        """Return the live leader that all live nodes agree on, or None."""

    def next_heartbeat(self) -> int:
        """Return when the leader next sends heartbeats, from which the phase of a fault counts."""
        return self.clock

    def start(self, initiators: tuple[Position, ...]) -> int:
        """Start the initiators, and return the time."""

    def begin(self) -> int:
        """Begin the measured interval, now that a leader is elected, and return the time."""

    def wait(self, until: int | None, for_quiet: bool) -> StopReason:
        """Run until the time `until` or, if `for_quiet`, until quiescence; return why.

        The reason is `DUE` at that time, `QUIESCENT` or `SETTLED` if nothing more will happen, or
        `HORIZON` if the trial takes too long.
        """

    def mark_injection(self, fired: FiredFault, first: bool) -> None:
        """Record an injection; the `first` one starts the measured times."""

    def recover(self, position: Position) -> None:
        """Restart a dead node with only what it saved."""

    def crash(self, position: Position) -> None: ...
    def pause(self, position: Position) -> None: ...
    def resume(self, position: Position) -> None: ...

    def cut(self, partition: str, leader: Position) -> None:
        """Cut links, besides those that are cut already."""

    def heal(self) -> None:
        """Heal all links."""

    def suspect(self, victims: tuple[Position, ...], others: tuple[Position, ...]) -> None:
        """Notify `others` that the victims crashed, perhaps again.

        `choose_suspicions` says which of them act on it.
        """

    def trust(self, position: Position, others: tuple[Position, ...]) -> None:
        """Notify `others` that the node at `position` is alive."""


class SystemControl(ClusterControl, Protocol):
    """The additional controls for faults that apply only to real systems."""

    @property
    def service(self) -> ClusterControl:
        """Return the control of a recipe's backend servers."""

    def leave(self, position: Position) -> None:
        """Shut a process down gracefully, as a rolling deployment does."""

    def set_clock(self, position: Position, shift: float) -> None:
        """Shift the wall clock that a process sees by `shift` seconds."""

    def lose_answer(self, position: Position) -> None:
        """Drop the backend's next reply to a client."""

    def clear(self, position: Position) -> None:
        """Remove what a dead process has left on its machine."""

    def starve(self, position: Position, fraction: float) -> None:
        """Throttle a process to a fraction of the CPU time; 1 removes the limit."""


class InteractiveInput(Protocol):
    """Chooses injections while a trial runs, instead of its plan."""

    def choose(self) -> Sequence[Injection] | None:
        """Return the injections to make now, perhaps none, or None to end the trial.

        It is called every `INPUT_POLL_INTERVAL`.
        """


INPUT_POLL_INTERVAL = 10_000_000  # ns
NO_QUORUM_GRACE = 20  # in δ: how long a trial continues after its quorum is lost
MAX_SETTLING_TIME = 1_000_000_000  # ns that a trial may take to settle after the user ends it


class Partition(NamedTuple):
    """Links that are cut."""

    fault: str
    links: str  # as in a `Cut`
    leader: Position


# -- which nodes act on a suspicion --------------------------------------------------------------


@lru_cache(maxsize=256)
def _choose_actors(
    policy: str,
    n: int,
    suspected: frozenset[Position],
    seed: int,
    victim: Position,
) -> set[Position]:
    trusted = tuple(position for position in range(n) if position not in suspected)
    return set(choose_initiators(policy, trusted, seed, victim))


def choose_suspicions(
    scenario: Scenario,
    position: Position,
    leader: Id | None,
    suspected: Collection[Position],
    *victims: Position,
) -> list[Position]:
    """Return the suspicions on which a node acts, now that it also suspects the victims.

    A node without a leader acts on all of them. Otherwise the policy for initiators says which
    nodes act on each. If the node already suspected its leader, that suspicion is checked again,
    because the node that should have acted on it may be one of the victims.

    Engines ask without victims at quiescence. A node that suspects its leader then acts whatever
    the policy says, because no other node replaces that leader.
    """
    chosen = list(victims)
    if leader:
        place = scenario.position_of(leader)
        if place is not None and place in suspected and place not in victims:
            chosen.append(place)
    if leader is None or not victims or scenario.initiators == "all":
        return chosen
    policy, n, seed = scenario.initiators, scenario.n, scenario.seed
    known = frozenset(suspected)
    return [it for it in chosen if position in _choose_actors(policy, n, known, seed, it)]


# -- the fault injector --------------------------------------------------------------------------


class FaultInjector:
    """Runs one trial, and injects the faults of its plan.

    Attributes:
        initiators: of the measured election.
        fired: the faults that were injected, in order.
        began: when the measured interval began: at the first injection, or at the start.
        counted_from: the same, but at the start if faults hit the first election.
        cuts: partitions in force.
        reminded: followers of a crashed leader, and that leader.
    """

    def __init__(self, scenario: Scenario, plan: Plan, cluster: ClusterControl) -> None:
        self.scenario = scenario
        self.plan = plan
        self.cluster = cluster
        self.initiators = scenario.starters
        self.fired: list[FiredFault] = []
        self.began = 0
        self.counted_from = 0
        self.cuts: list[Partition] = []
        self.reminded: dict[Position, Position] = {}

    # -- time --------------------------------------------------------------------------------------

    def run(self, user: InteractiveInput | None = None) -> StopReason:
        """Run the trial to its end, and return why it stopped.

        Interactive input, if given, decides what is injected and when the trial ends.
        """
        cluster = self.cluster
        settled = self.plan.settled
        self.began = cluster.start(self.scenario.live if settled else self.initiators)
        self.counted_from = self.began
        if settled:
            stop = self.await_outcome()
            if stop == StopReason.HORIZON or cluster.agreed_leader() is None:
                return stop
            self.began = cluster.begin()
            self.counted_from = self.began
        for name in self.plan.rates:
            self.fired.append(FiredFault(name, EventKind.RATE, NO_NODE, cluster.clock))
        if user is not None:
            return self.follow_input(user)
        return self.follow_plan()

    def follow_input(self, user: InteractiveInput) -> StopReason:
        """Inject what the user chooses until they end the trial; return the stop reason."""
        cluster = self.cluster
        while (chosen := user.choose()) is not None:
            self.inject(chosen)
            stop = cluster.wait(cluster.clock + INPUT_POLL_INTERVAL, for_quiet=False)
            if stop == StopReason.HORIZON:
                return stop
        stop = cluster.wait(cluster.clock + MAX_SETTLING_TIME, for_quiet=True)
        return StopReason.HORIZON if stop == StopReason.DUE else stop

    def follow_plan(self) -> StopReason:
        """Inject as planned until quiescence or the horizon; return the stop reason."""
        cluster = self.cluster
        schedule = InjectionSchedule(self.plan.injections, self.counted_from)
        while True:
            due = schedule.due
            needs_agreement = schedule.needs_agreement
            if due is None:
                stop = self.await_outcome()
            else:
                stop = cluster.wait(due, for_quiet=needs_agreement)
            if stop == StopReason.HORIZON:
                return stop
            if stop == StopReason.DUE:
                self.inject_due(schedule)
                continue

            # Nothing more will happen by itself
            if stop == StopReason.QUIESCENT and self.remind_followers():
                continue
            if needs_agreement and cluster.agreed_leader() is not None:
                has_phase = self.scenario.has_even_phase
                schedule.schedule_next(cluster.next_heartbeat() if has_phase else cluster.clock)
                continue
            if due is None:
                return stop  # an injection that waits in vain for agreement does not fire
            if cluster.wait(due, for_quiet=False) == StopReason.HORIZON:
                return StopReason.HORIZON
            self.inject_due(schedule)

    def await_outcome(self) -> StopReason:
        """Wait for quiescence, but only briefly if too few nodes are left to elect a leader.

        The survivors still get a few timeouts, so that a leader without a quorum would be seen.
        """
        cluster = self.cluster
        scenario = self.scenario
        if scenario.quorum is UNSET or len(cluster.live) >= scenario.quorum:
            return cluster.wait(None, for_quiet=True)
        grace = NO_QUORUM_GRACE * scenario.delta
        if scenario.heartbeats is not None:
            grace = max(grace, 2 * scenario.heartbeats.timeout)
        stop = cluster.wait(cluster.clock + int(grace * 1e9), for_quiet=True)
        return StopReason.HORIZON if stop == StopReason.DUE else stop

    def inject_due(self, schedule: InjectionSchedule) -> None:
        """Apply the next injections of the schedule, which are due."""
        due = schedule.due
        assert due is not None
        before = len(self.fired)
        self.inject(schedule.take_due())
        # A busy machine injects late, but a pause of 200 ms still has to last 200 ms
        late = {fired.name: fired.time - due for fired in self.fired[before:]}
        schedule.postpone(late)

    def remind_followers(self) -> bool:
        """Notify a crashed leader's followers again at quiescence; return whether any exist.

        The policy for initiators did not choose them, and the election of the nodes that it chose
        never reached them.
        """
        cluster = self.cluster
        # Nothing crashed, and nodes have no link to one that was dead from the start
        if self.scenario.steady:
            return False
        if self.scenario.initiators == "all" or cluster.agreed_leader() is not None:
            return False
        live = set(cluster.live)
        left: dict[Position, Position] = {}
        for position in live:
            leader = cluster.leader_of(position)
            if leader is not None and leader not in live:
                left[position] = leader
        if not left or left == self.reminded:  # they ignore it
            return False
        self.reminded = left
        cluster.suspect(tuple(set(left.values())), tuple(left))
        return True

    # -- injections --------------------------------------------------------------------------------

    @property
    def system(self) -> SystemControl:
        """Return the cluster control, typed for faults that apply only to real systems."""
        return cast(SystemControl, self.cluster)

    @cached_property
    def backend_injector(self) -> "FaultInjector":
        """Return an injector for a recipe's backend, which shares this fault log."""
        injector = FaultInjector(self.scenario, self.plan, self.system.service)
        injector.fired = self.fired
        return injector

    def inject(self, injections: Iterable[Injection]) -> None:
        """Apply the injections that are planned for one instant."""
        for _, group in groupby(injections, key=lambda it: (type(it.action), it.on_service)):
            alike = list(group)
            injector = self.backend_injector if alike[0].on_service else self
            injector.inject_group(alike)

    def inject_group(self, injections: Sequence[Injection]) -> None:
        """Apply injections of one action type. One without a target does not fire."""
        aimed: dict[Position, list[Injection]] = {}  # two faults may mean the same node
        for injection in injections:
            position = self.resolve_target(injection)
            if self.is_possible(injection.action, position):
                aimed.setdefault(position, []).append(injection)
        for position, together in aimed.items():
            self.inject_at(position, together)
        if aimed and isinstance(injections[0].action, Crash):
            self.notify_crashes(*aimed)

    def inject_at(self, position: Position, injections: Sequence[Injection]) -> None:
        """Apply the common action of some injections to one node, and record each."""
        what = injections[0].action.word
        noted = [self.record(it.fault, what, position, planned=it.planned) for it in injections]
        if not isinstance(injections[0].action, Cut | Heal):  # each partition has its own links
            injections = injections[:1]
        for injection in injections:
            self.apply(injection, position)
        for fired in noted:
            fired.confirmed = self.cluster.clock

    def resolve_target(self, injection: Injection) -> Position:
        """Return the position that an injection targets, or `NO_NODE`."""
        target = injection.action.target
        match target:
            case Leader():
                return self.find_leader()
            case NodeAt(position):
                return position
            case SameNode():
                return self.find_victim(injection.fault)
            case Nobody():
                return NO_NODE
            case _:
                assert_never(target)

    def find_leader(self) -> Position:
        """Return the live node that most live nodes follow, or `NO_NODE`."""
        live = self.cluster.live
        followers = Counter(self.cluster.leader_of(position) for position in live)
        followed = [position for position in live if position in followers]
        return max(followed, key=lambda position: followers[position], default=NO_NODE)

    def find_victim(self, fault: str) -> Position:
        """Return the node that a fault hit last, or `NO_NODE`."""
        for fired in reversed(self.fired):
            if fired.name == fault and fired.position != NO_NODE:
                return fired.position
        return NO_NODE

    def is_possible(self, action: Action, position: Position) -> bool:
        """Return whether the node at `position` is in a state that the action can change."""
        live = self.cluster.live
        paused = self.cluster.paused
        match action:
            case Heal():
                return True
            case Rest():
                return False
            case Recover():
                return position != NO_NODE and position not in live
            case Pause():
                return position in live and position not in paused
            case Resume():
                return position in live and position in paused
            case Crash() | Leave() | Starve() | Feed() | SetClock() | LoseAnswer():
                return position in live
            case Cut() | Suspect() | Trust():
                return position in live
            case _:
                assert_never(action)

    # One case for each action: the list is the point, and splitting it would hide it
    def apply(self, injection: Injection, position: Position) -> None:  # noqa: C901, PLR0912
        """Apply one injection to the node at `position`."""
        cluster = self.cluster
        others = tuple(other for other in cluster.live if other != position)
        has_detector = self.scenario.own_heartbeat is None
        action = injection.action
        match action:
            case Crash():
                cluster.crash(position)
                if action.power_loss:
                    self.system.clear(position)
            case Leave():
                self.system.leave(position)
            case Recover():
                cluster.recover(position)
                if self.scenario.has_perfect_detector:
                    cluster.trust(position, others)
            case Pause():
                cluster.pause(position)
            case Resume():
                cluster.resume(position)
            case Starve():
                self.system.starve(position, action.share)
            case Feed():
                self.system.starve(position, 1.0)
            case SetClock():
                self.system.set_clock(position, action.shift)
            case LoseAnswer():
                self.system.lose_answer(position)
            case Cut():
                self.cuts.append(Partition(injection.fault, action.links, position))
                cluster.cut(action.links, position)
            case Heal():
                self.heal(injection.fault)
            case Suspect():
                if has_detector:
                    cluster.suspect((position,), others)
            case Trust():
                if has_detector:
                    cluster.trust(position, others)
            case Rest():
                pass
            case _:
                assert_never(action)

    def heal(self, fault: str) -> None:
        """End the partition of a fault, if it ever began. Others that began meanwhile remain."""
        for cut in self.cuts:
            if cut.fault == fault:
                self.cuts.remove(cut)
                break
        self.cluster.heal()
        for cut in self.cuts:
            self.cluster.cut(cut.links, cut.leader)

    # -- the record --------------------------------------------------------------------------------

    def record(
        self,
        fault: str,
        what: str,
        position: Position,
        time: int | None = None,
        planned: bool = True,
    ) -> FiredFault:
        """Record that a fault is injected, now or at `time` (ns)."""
        first = all(fired.what == EventKind.RATE for fired in self.fired)
        role = "dead" if what == EventKind.RECOVER else self.role_of(position)
        if time is None:
            time = self.cluster.clock
        fired = FiredFault(fault, what, position, time, role, planned)
        self.fired.append(fired)
        if first:
            self.began = fired.time
        self.cluster.mark_injection(fired, first)
        return fired

    def record_self_crashes(self, crashed: dict[Position, int]) -> None:
        """Record nodes that killed themselves at a send as planned, and notify the others."""
        assert self.plan.crash_point is not None
        for position, time in crashed.items():
            self.record(self.plan.crash_point.fault, EventKind.CRASH, position, time)
            self.cluster.crash(position)
        self.notify_crashes(*crashed)

    def notify_crashes(self, *victims: Position) -> None:
        """Notify all others of crashed nodes if the detector is perfect.

        Otherwise they detect the crashes themselves.
        """
        others = self.cluster.live
        if not others:
            return
        if self.plan.settled:
            has_timers = self.scenario.own_heartbeat is not None  # then every node acts by itself
            policy = "all" if has_timers else self.scenario.initiators
            self.initiators = choose_initiators(policy, others, self.scenario.seed, victims[0])
        if self.scenario.has_perfect_detector:
            self.cluster.suspect(victims, others)

    def role_of(self, position: Position) -> str:
        """Return a node's role, now or when it died: leader, follower or candidate."""
        if position == NO_NODE:
            return ""
        leader = self.cluster.leader_of(position)
        if leader is None:
            return "candidate"
        return "leader" if leader == position else "follower"
