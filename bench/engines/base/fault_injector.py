"""Execute the fault plan of a trial on any engine.

Only the injector decides what a fault hits, when, and which nodes act on a suspicion. An
engine implements `ClusterControl`: it exposes the state of its nodes, and does to them what the
injector asks.
"""

from collections.abc import Collection, Iterable, Iterator, Sequence
from functools import cached_property, lru_cache
from itertools import groupby
from typing import Protocol, assert_never, cast

from msgspec import UNSET
from msgspec.structs import replace

from algorithms.model import Id, Position
from bench.engines.base.cluster_control import ClusterControl, SystemControl
from bench.engines.base.fault_targets import TargetResolver
from bench.engines.base.injection_schedule import InjectionSchedule
from bench.trial.execution_record import EventKind, FiredFault, StopReason
from bench.trial.faults.network_state import NetworkState
from bench.trial.faults.plan import (
    NO_NODE,
    Action,
    Crash,
    Cut,
    Degrade,
    Feed,
    Heal,
    Injection,
    Leave,
    LoseAnswer,
    NamedNodes,
    NodeAt,
    OnLinks,
    Pause,
    Plan,
    Recover,
    Rest,
    Restore,
    Resume,
    SetClock,
    Starve,
    Suspect,
    Trust,
    end_of,
)
from bench.trial.faults.whom import ALL
from bench.trial.network.link_sets import Links
from bench.trial.scenario import Scenario, choose_initiators


class InteractiveInput(Protocol):
    """Chooses injections while a trial runs, instead of its plan."""

    def choose(self) -> Sequence[Injection] | None:
        """Return the injections to make now, perhaps none, or None to end the trial.

        It is called every `INPUT_POLL_INTERVAL`.
        """


INPUT_POLL_INTERVAL = 10_000_000  # ns
NO_QUORUM_GRACE = 20  # in δ: how long a trial continues at least after a fault without an end
SETTLING_TIME = 1_000_000_000  # ns in which the nodes may still agree after the user ends it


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
    known = frozenset(suspected)
    policy, n, seed = scenario.resolve_initiators(known), scenario.n, scenario.seed
    return [it for it in chosen if position in _choose_actors(policy, n, known, seed, it)]


# -- the fault injector --------------------------------------------------------------------------


def _choose_group(injection: Injection) -> tuple[object, bool]:
    """Return what simultaneous injections share if they are applied together.

    All changes of links are, so that none opens between the end of a cut and the start of the next.
    """
    action = injection.action
    return (OnLinks if isinstance(action, OnLinks) else type(action)), injection.on_service


class FaultInjector:
    """Runs one trial, and injects the faults of its plan.

    Attributes:
        initiators: of the measured election.
        fired: the faults that were injected, in order.
        began: when the measured interval began: at the first injection, or at the start.
        counted_from: the same, but at the start if faults hit the first election.
        counted_until: when the trial stopped, once it has followed its plan.
        network: the faults on the links.
        holds: in a timeline, the nodes that each fault keeps down or paused, by what ends that.
        abandoned: nodes whose pause has no end.
        earliest_end: before this time (ns), a quiet cluster may still react to a link fault.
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
        self.counted_until = 0
        self.targets = TargetResolver(scenario, plan, cluster)
        self.network: NetworkState = ()
        self.holds: dict[type[Action], dict[int, set[Position]]] = {Recover: {}, Resume: {}}
        self.abandoned = set[Position]()
        self.earliest_end = 0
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
        stop = self.follow_plan()
        self.counted_until = cluster.clock
        return stop

    def follow_input(self, user: InteractiveInput) -> StopReason:
        """Inject what the user chooses until they end the trial; return the stop reason."""
        cluster = self.cluster
        while (chosen := user.choose()) is not None:
            self.inject(chosen)
            stop = cluster.wait(cluster.clock + INPUT_POLL_INTERVAL, for_quiet=False)
            if stop == StopReason.HORIZON:
                return stop
        self.abandon(cluster.paused)
        stop = cluster.wait(cluster.clock + SETTLING_TIME, for_quiet=True)
        # With long timeouts, as in slow motion, it takes longer to confirm that an agreement holds
        if stop == StopReason.DUE and cluster.agreed_leader() is not None:
            stop = cluster.wait(cluster.clock + self.grace, for_quiet=True)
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
        if cluster.clock < self.earliest_end:
            stop = cluster.wait(self.earliest_end, for_quiet=False)
            if stop == StopReason.HORIZON:
                return stop
        if scenario.quorum is UNSET or len(cluster.live) >= scenario.quorum:
            return cluster.wait(None, for_quiet=True)
        stop = cluster.wait(cluster.clock + self.grace, for_quiet=True)
        return StopReason.HORIZON if stop == StopReason.DUE else stop

    @property
    def grace(self) -> int:
        """Return the ns in which the nodes notice a fault and react to it."""
        grace = NO_QUORUM_GRACE * self.scenario.delta
        if self.scenario.heartbeats is not None:
            grace = max(grace, 2 * self.scenario.heartbeats.timeout)
        return int(grace * 1e9)

    def inject_due(self, schedule: InjectionSchedule) -> None:
        """Apply the next injections of the schedule, which are due."""
        due = schedule.due
        assert due is not None
        before = len(self.fired)
        self.inject(schedule.take_due())
        # A busy machine injects late, but a pause of 200 ms still has to last 200 ms
        late = {fired.part: fired.time - due for fired in self.fired[before:]}
        schedule.postpone(late)
        pauses = [fired for fired in self.fired[before:] if fired.what == EventKind.PAUSE]
        self.abandon({fired.position for fired in pauses if fired.takes_node_down})

    def abandon(self, positions: Collection[Position]) -> None:
        """Count paused nodes as down, since they will never resume."""
        for position in sorted(set(positions).intersection(self.cluster.paused)):
            self.abandoned.add(position)
            self.cluster.abandon(position)

    def remind_followers(self) -> bool:
        """Notify a crashed leader's followers again at quiescence; return whether any exist.

        The policy for initiators did not choose them, and the election of the nodes that it chose
        never reached them.
        """
        cluster = self.cluster
        # Nothing crashed, and nodes have no link to one that was dead from the start
        if self.scenario.steady:
            return False
        # Such nodes have to notice a crash themselves, so a reminder could hide their deadlock
        if self.scenario.own_heartbeat is not None:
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
        for _, group in groupby(injections, key=_choose_group):
            alike = list(group)
            injector = self.backend_injector if alike[0].on_service else self
            injector.inject_group(alike)

    def inject_group(self, injections: Sequence[Injection]) -> None:
        """Apply injections of one action type. One without a target does not fire."""
        action = injections[0].action
        if isinstance(action, OnLinks):
            self.inject_into_links(injections)
            return
        self.targets.remember_roles()
        aimed: dict[Position, list[Injection]] = {}  # two faults may mean the same node
        for injection in injections:
            for position, own in self.choose_victims(injection):
                aimed.setdefault(position, []).append(own)
        changed = [position for position in aimed if not self.stays_down(action, position)]
        for position in changed:
            self.inject_at(position, aimed.pop(position))
        for position, together in aimed.items():
            for injection in together:
                self.record(injection, EventKind.HOLD, position)
        if changed and isinstance(action, Crash):
            self.notify_crashes(*changed)

    def stays_down(self, action: Action, position: Position) -> bool:
        """Return whether a crash in a timeline finds its node down, and so only keeps it down."""
        if not (self.targets.is_timeline and isinstance(action, Crash)):
            return False
        return position not in (NO_NODE, *self.cluster.live, *self.abandoned)

    def choose_victims(self, injection: Injection) -> Iterator[tuple[Position, Injection]]:
        """Yield the nodes that an injection hits, each with the injection to record there.

        However many they are, it counts as one fault, and only if it missed none that it names.
        """
        action = injection.action
        meant = self.targets.find_nodes(injection)
        held = self.update_holds(injection, meant)
        victims = [it for it in meant if it not in held and self.is_possible(action, it)]
        if victims or self.targets.is_timeline:
            self.targets.victims[injection.part] = meant
        means_all = isinstance(action.target, NamedNodes) and ALL in action.target.words
        counts = injection.planned and (means_all or victims == meant)
        for position in victims:
            yield position, replace(injection, planned=counts and position == victims[0])

    def update_holds(self, injection: Injection, nodes: list[Position]) -> set[Position]:
        """Note that a fault on some nodes begins or ends; at its end, return those that stay held.

        So a node that two faults keep down or paused comes back when the later one ends.
        """
        action = injection.action
        if not self.targets.is_timeline:
            return set()
        if isinstance(action, Crash):
            for paused in self.holds[Resume].values():
                paused.difference_update(nodes)
        if isinstance(action, Crash | Pause):
            self.holds[type(end_of(action))].setdefault(injection.part, set()).update(nodes)
        holds = self.holds.get(type(action), {})
        holds.get(injection.part, set()).difference_update(nodes)
        return set[Position]().union(*holds.values())

    def inject_at(self, position: Position, injections: Sequence[Injection]) -> None:
        """Apply the common action of some injections to one node, and record each."""
        what = injections[0].action.word
        noted = [self.record(it, what, position) for it in injections]
        self.apply(injections[0], position)
        self.confirm(noted)

    def is_possible(self, action: Action, position: Position) -> bool:
        """Return whether the node at `position` is in a state that the action can change."""
        live = self.cluster.live
        paused = self.cluster.paused
        match action:
            case Crash():
                has_process = position in live or position in self.abandoned
                return has_process or self.stays_down(action, position)
            case Recover():
                return position not in (NO_NODE, *live, *self.abandoned)
            case Pause():
                return position in live and (position not in paused or self.targets.is_timeline)
            case Resume():
                return position in live and position in paused
            case Leave() | Starve() | Feed() | SetClock() | LoseAnswer() | Suspect() | Trust():
                return position in live
            case Cut() | Degrade() | Heal() | Restore() | Rest():
                return False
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
                self.abandoned.discard(position)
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
                if position not in cluster.paused:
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
            case Suspect():
                if has_detector:
                    cluster.suspect((position,), others)
            case Trust():
                if has_detector:
                    cluster.trust(position, others)
            case Cut() | Degrade() | Heal() | Restore() | Rest():
                pass  # these do nothing to a node
            case _:
                assert_never(action)

    # -- links -------------------------------------------------------------------------------------

    def inject_into_links(self, injections: Sequence[Injection]) -> None:
        """Begin and end faults on links, and give the engine all that are then in force."""
        before = len(self.fired)
        for injection in injections:
            action = injection.action
            if isinstance(action, Cut | Degrade):
                self.begin_link_fault(injection, action)
            else:
                self.end_link_fault(injection)
        if noted := self.fired[before:]:
            self.cluster.set_network(self.network)
            self.confirm(noted)

    def begin_link_fault(self, injection: Injection, action: Cut | Degrade) -> None:
        faulty = self.targets.find_links(injection, action)
        if faulty is None:
            return
        self.network += (faulty,)
        self.record(injection, action.word, faulty.position, links=faulty.links)
        # Without an end to wait for, the trial would stop before any node has noticed the fault
        ends = (it for it in self.plan.injections if isinstance(it.action, Heal | Restore))
        if not any(end.part == injection.part for end in ends):
            self.prolong(self.grace)

    def end_link_fault(self, injection: Injection) -> None:
        """End the link fault of the injection's part, if one ever began."""
        (position,) = self.targets.find_nodes(injection)
        self.record(injection, injection.action.word, position)
        ended = next((it for it in self.network if it.part == injection.part), None)
        if ended is None:
            return
        place = self.network.index(ended)
        self.network = self.network[:place] + self.network[place + 1 :]
        if isinstance(ended.action, Degrade):
            # Links are FIFO, so later messages still wait behind the delayed ones
            self.prolong(int(1e9 * self.scenario.bound_delays(ended.action.faults.spikes)))

    def prolong(self, time: int) -> None:
        """Let the trial last at least so many more ns."""
        self.earliest_end = max(self.earliest_end, self.cluster.clock + time)

    # -- the record --------------------------------------------------------------------------------

    def record(
        self,
        injection: Injection,
        what: str,
        position: Position,
        time: int | None = None,
        links: Links = (),
    ) -> FiredFault:
        """Record that a fault is injected, now or at `time` (ns)."""
        first = all(fired.what == EventKind.RATE for fired in self.fired)
        role = "dead" if what in (EventKind.RECOVER, EventKind.HOLD) else self.role_of(position)
        if time is None:
            time = self.cluster.clock
        fired = FiredFault(
            injection.fault,
            what,
            position,
            time,
            role,
            injection.planned,
            links=links,
            part=injection.part,
        )
        self.fired.append(fired)
        if first:
            self.began = fired.time
        self.cluster.mark_injection(fired, first)
        return fired

    def confirm(self, noted: Iterable[FiredFault]) -> None:
        """Record that some injections have taken effect by now."""
        for fired in noted:
            fired.confirmed = self.cluster.clock

    def record_self_crashes(self, crashed: dict[Position, int]) -> None:
        """Record nodes that killed themselves at a send as planned, and notify the others."""
        assert self.plan.crash_point is not None
        for position, time in crashed.items():
            injection = Injection(self.plan.crash_point.fault, Crash(NodeAt(position)))
            self.record(injection, EventKind.CRASH, position, time)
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
            down = set(range(self.scenario.n)).difference(others)
            policy = "all" if has_timers else self.scenario.resolve_initiators(down)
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
