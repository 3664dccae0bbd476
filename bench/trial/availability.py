"""Measure downtime, leader changes and failover time from a trial's leadership history.

A leader *serves* while it is up, not paused, and followed by a quorum over links that work in both
directions; an algorithm for graphs needs a path of such links and nodes. A quorum is a majority: of
all nodes if the algorithm elects by majority, otherwise of the nodes that are up.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator
from itertools import chain, groupby
from operator import itemgetter
from typing import NamedTuple

from algorithms.model import Id, Model, Position
from bench.trial.execution_record import (
    COMPLETE,
    FOREVER,
    EventKind,
    Execution,
    FiredFault,
    LeadershipInterval,
    Monitor,
    StopReason,
    classify,
)
from bench.trial.faults.plan import Rest
from bench.trial.faults.spec import read_fault
from bench.trial.network.link_sets import peers_of
from bench.trial.scenario import Scenario

# A livelock is a series of at least so many spurious elections. Each deposes a leader that was in
# office for less than so many timeouts, and the series lasts longer than that
LIVELOCK_ELECTIONS = 5
LIVELOCK_TIMEOUTS = 10
HOPS_PER_TIMEOUT = 10  # stands in for the timeout under a perfect detector, which has none

ANOTHER_NODE = 0  # the leader that followers name in an implicit election

# A time (ns), a node, and what changes there: a fault, the start or end of its own leadership, or
# the leader that it follows
Change = tuple[int, Position, FiredFault | LeadershipInterval | Id | None]


class Availability(NamedTuple):
    """The availability columns of a row; `Trial` says what each means."""

    observed_s: float | None = None
    availability: float | None = None
    leader_changes: int | None = None
    spurious_elections: int | None = None
    livelock: bool | None = None
    failover_s: float | None = None
    downtime_s: float | None = None
    serves_at_end: bool | None = None
    all_messages: int | None = None


class ClusterState:
    """Which nodes lead, follow, are down or paused, and which links are cut, at one time."""

    def __init__(self, scenario: Scenario, by_majority: bool, model: Model | None = None) -> None:
        self.scenario = scenario
        self.model = model  # None for a real system
        self.by_majority = by_majority  # whether the algorithm elects by a majority of all nodes
        self.leading: dict[Position, LeadershipInterval] = {}
        self.incumbent: Position | None = None  # as `serving` last found it
        self.followed: dict[Position, Id | None] = {}
        self.followers = defaultdict[Id | None, set[Position]](set)
        self.down = set(scenario.dead)
        self.paused = set[Position]()
        self.cuts: list[FiredFault] = []
        # Each timed loss or delay so far, and when those that have ended did so (ns)
        self.impairments: list[FiredFault] = []
        self.restored = dict[tuple[str, int], int]()
        self.last_other_fault = 0  # when any other fault last began or ended (ns)
        self.lost_peers = dict[Position, set[Position]]()  # caches `unreachable`

    def apply(self, change: Change) -> None:
        """Apply the next change."""
        time, position, what = change
        if isinstance(what, FiredFault):
            self.apply_fault(what)
            self.note_impairment(what)
        elif not isinstance(what, LeadershipInterval):
            self.followers[self.followed.get(position)].discard(position)
            self.followers[what].add(position)
            self.followed[position] = what
        elif time < what.end:
            self.leading[position] = what
        else:
            self.leading.pop(position, None)

    def apply_fault(self, fired: FiredFault) -> None:
        """Apply a fault that changes nodes or links, and ignore any other."""
        match fired.what:
            case _ if fired.takes_node_down:
                self.down.add(fired.position)
                self.paused.discard(fired.position)
            case EventKind.RECOVER:
                self.down.discard(fired.position)
            case EventKind.PAUSE:
                self.paused.add(fired.position)
            case EventKind.RESUME:
                self.paused.discard(fired.position)
                self.down.discard(fired.position)  # a pause in `live` does not announce its end
            case EventKind.CUT:
                self.cuts.append(fired)
            case EventKind.HEAL:
                healed = [cut for cut in self.cuts if cut.origin == fired.origin]
                if healed:
                    self.cuts.remove(healed[0])
        self.lost_peers.clear()

    def note_impairment(self, fired: FiredFault) -> None:
        """Keep what `impaired_since` needs to know of a fault."""
        if fired.what == EventKind.RESTORE:
            self.restored[fired.origin] = fired.time
        elif fired.what != EventKind.DEGRADE:
            self.last_other_fault = fired.time
        elif read_fault(fired.name).impairs_links:
            self.impairments.append(fired)

    def unreachable(self, leader: Position) -> set[Position]:
        """Return the nodes that cannot exchange messages with a leader."""
        if leader not in self.lost_peers:
            is_on_graph = self.model is not None and self.model.is_on_graph
            find = self.find_pathless if is_on_graph else self.find_cut_peers
            self.lost_peers[leader] = find(leader)
        return self.lost_peers[leader]

    def find_cut_peers(self, node: Position) -> set[Position]:
        """Return the nodes whose link to a node is down in either direction."""
        return peers_of(node, (group for cut in self.cuts for group in cut.links))

    def find_pathless(self, leader: Position) -> set[Position]:
        """Return the nodes to which the algorithm's graph has no working path from a leader."""
        if not (self.down or self.paused or self.cuts):
            return set()
        neighbours = self.scenario.graph_without(self.down, self.model).neighbours
        pathless = set(range(self.scenario.n)) - {leader}
        relays = [leader]
        while relays:
            relay = relays.pop()
            reached = pathless.intersection(neighbours[relay]) - self.find_cut_peers(relay)
            pathless -= reached
            relays += reached - self.paused
        return pathless

    @property
    def quorum(self) -> int:
        return quorum_size(self.scenario.n, len(self.down), self.by_majority)

    def is_viable(self, leader: Position, without: Iterable[Position] = ()) -> bool:
        """Return whether a node is up and linked to a quorum of live nodes, even `without` some."""
        linked = self.scenario.n - len(self.down.union(self.unreachable(leader), without))
        return leader not in self.down and linked >= self.quorum

    def impaired_since(self, leader: Position, now: int, timeout: int) -> int | None:
        """Return the start of the loss or delay for which followers leave a leader now, or None.

        That is the latest one on its links, if too few sound ones are left. Times are in ns.
        """
        absent = self.down | self.unreachable(leader)
        start = None
        for fired in self.impairments:
            # Followers give up on a leader up to a timeout after its links have failed
            is_recent = self.restored.get(fired.origin, FOREVER) >= now - timeout
            if is_recent and (peers := peers_of(leader, fired.links)):
                absent |= peers
                start = fired.time
        if start is None or self.scenario.n - len(absent) >= self.quorum:
            return None
        # If it has outlasted a timeout until another kind of fault, that is the likelier cause
        return start if self.last_other_fault <= start + timeout else None

    def serves(self, leader: Position) -> bool:
        """Return whether a leader can act, and a quorum follows it."""
        groups = [self.followers[name] for name in (self.scenario.ids[leader], ANOTHER_NODE)]
        if sum(map(len, groups)) < self.quorum:
            return False  # without a search of the graph
        absent = self.down | self.paused | self.unreachable(leader)
        support = sum(len(followers) - len(followers & absent) for followers in groups)
        return leader not in absent and support >= self.quorum

    def serving(self) -> LeadershipInterval | None:
        """Return the leadership of the node that serves, or None."""
        # Followers in an implicit election support any leader, so the incumbent comes first
        leaders = self.leading.keys()
        candidates = chain([self.incumbent] if self.incumbent in leaders else [], leaders)
        self.incumbent = next(filter(self.serves, candidates), None)
        return None if self.incumbent is None else self.leading[self.incumbent]


class Succession:
    """Follows the leaders that serve one after another. Times are in ns.

    Attributes:
        incumbent: the leadership that served last.
        handovers: when, in turn, a leader began to serve and none did any more.
        is_deposed: whether the incumbent has lost office.
        is_excused: whether it has crashed or been unable to reach a quorum since it last served.
        disabled_at: when that happened, or when it was paused.
        impaired_at: when the loss or delay began under which it stopped serving.
        failover, link_failover: the first time from each of those two until a successor.
        series: the times of the latest spurious elections that came in quick succession.
    """

    def __init__(self, begin: int, timeout: int) -> None:
        self.begin = begin
        self.timeout = timeout
        self.short_tenure = LIVELOCK_TIMEOUTS * timeout
        self.incumbent: LeadershipInterval | None = None
        self.handovers: list[int] = []
        self.is_deposed = False
        self.is_excused = False
        self.disabled_at: int | None = None
        self.impaired_at: int | None = None
        self.series: list[int] = []
        self.changes = 0
        self.spurious = 0
        self.livelock = False
        self.failover: int | None = None
        self.link_failover: int | None = None

    @property
    def is_serving(self) -> bool:
        """Return whether a leader serves now."""
        return len(self.handovers) % 2 == 1

    def measure_service(self, end: int) -> int:
        """Return for how many ns a leader served between `begin` and `end`."""
        spans = zip(self.handovers[::2], [*self.handovers[1::2], end], strict=False)
        return sum(max(0, min(until, end) - max(since, self.begin)) for since, until in spans)

    def observe(self, time: int, state: ClusterState, serving: LeadershipInterval | None) -> None:
        """Take note of the state after all changes of one instant."""
        if self.is_serving != (serving is not None):
            self.handovers.append(time)
        incumbent = self.incumbent
        if incumbent is not None and incumbent is not serving and not self.is_deposed:
            self.check_health(time, state, incumbent.position)
            if serving is not None or incumbent.end <= time:
                self.depose(time, incumbent)
        if serving is not None:
            self.install(time, serving)

    def note_crash(self, fired: FiredFault) -> None:
        """Start the failover of a first winner that crashes before any quorum follows it."""
        if self.incumbent is None and fired.role == "leader":
            self.disabled_at = fired.time

    def check_health(self, time: int, state: ClusterState, leader: Position) -> None:
        """Record whether a fault keeps the incumbent from serving."""
        # Paused followers do not answer, so a leader that depends on them must resign
        if not state.is_viable(leader, without=state.paused - {leader}):
            self.is_excused = True
        if self.disabled_at is None and (self.is_excused or leader in state.paused):
            self.disabled_at = time
        if self.impaired_at is None and state.impairments:
            self.impaired_at = state.impaired_since(leader, time, self.timeout)

    def depose(self, time: int, incumbent: LeadershipInterval) -> None:
        """Record that the incumbent lost office, and whether that was spurious."""
        self.is_deposed = True
        if time < self.begin or self.is_excused:
            self.series.clear()
            return
        self.spurious += 1
        if time - incumbent.begin >= self.short_tenure:
            self.series.clear()
        self.series.append(time)
        if len(self.series) >= LIVELOCK_ELECTIONS and time - self.series[0] >= self.short_tenure:
            self.livelock = True

    def install(self, time: int, serving: LeadershipInterval) -> None:
        """Record that a leader serves, be it the incumbent or a successor."""
        if self.is_deposed and time >= self.begin:
            self.changes += 1
        is_successor = self.is_deposed or self.incumbent is None
        if is_successor and self.disabled_at is not None and self.failover is None:
            self.failover = measure_failover(self.disabled_at, serving, time)
        if is_successor and self.impaired_at is not None and self.link_failover is None:
            self.link_failover = measure_failover(self.impaired_at, serving, time)
        self.incumbent = serving
        self.is_deposed = False
        self.is_excused = False
        self.disabled_at = None
        self.impaired_at = None


def measure_failover(fault: int, successor: LeadershipInterval, serves_from: int) -> int:
    """Return the time from a fault until a successor took office; all times are in ns."""
    # A rival that claimed to lead before the fault takes office with its quorum
    took_office = successor.begin if successor.begin >= fault else serves_from
    return took_office - fault


def elects_by_majority(scenario: Scenario) -> bool:
    return scenario.node_class.model.failures == "minority"


def quorum_size(n: int, down: int, by_majority: bool) -> int:
    """Return how many of `n` nodes are a quorum while so many are `down`."""
    voters = n if by_majority else n - down
    return voters // 2 + 1


def group_changes(
    monitor: Monitor, faults: Iterable[FiredFault]
) -> Iterator[tuple[int, Iterator[Change]]]:
    """Yield each time (ns) at which something changes, in order, with its changes."""
    by_time = itemgetter(0)
    return groupby(sorted(list_changes(monitor, faults), key=by_time), key=by_time)


def list_changes(monitor: Monitor, faults: Iterable[FiredFault]) -> Iterator[Change]:
    """Yield all changes of a trial; those of one kind at one node are in order."""
    for fired in faults:
        yield fired.time, fired.position, fired
    for interval in monitor.intervals:
        yield interval.begin, interval.position, interval
        if interval.end < FOREVER:
            yield interval.end, interval.position, interval
    for position, leader, since, until in monitor.past_views:
        yield since, position, leader
        yield until, position, None
    for position, (current, _, since) in monitor.leaders.items():
        if current is not None:
            yield since, position, current


def ends_in_deadlock(execution: Execution, scenario: Scenario) -> bool:
    """Return whether nodes with their own heartbeats fell silent without an agreed leader."""
    return scenario.own_heartbeat is not None and execution.stop == StopReason.QUIESCENT


def observation_end(execution: Execution, scenario: Scenario) -> int:
    """Return when the trial ended (ns), which may be long after its last event."""
    last = execution.end
    if scenario.own_heartbeat is not None and execution.stop == StopReason.SETTLED:
        # Messages after the agreement would add served time, and so reward whoever sends them
        last = max((since for _, _, since in execution.monitor.leaders.values()), default=last)
    ends = [execution.counted_from, last, *(fired.time for fired in execution.fired)]
    plan = scenario.plan
    # A plan that waits for a leader never starts without one
    has_started = not plan.settled or execution.monitor.intervals
    if execution.stop in COMPLETE and has_started:
        for injection in plan.injections:
            if isinstance(injection.action, Rest):
                ends.append(execution.counted_from + int(injection.at * 1e9))
    return max(ends)


def replay(execution: Execution, scenario: Scenario, begin: int) -> Succession:
    """Return the succession of leaders, whose changes count from `begin` (ns)."""
    timing = scenario.heartbeats
    timeout = timing.timeout if timing else HOPS_PER_TIMEOUT * scenario.delta
    succession = Succession(begin, int(timeout * 1e9))
    state = ClusterState(scenario, elects_by_majority(scenario), scenario.node_class.model)
    for time, changes in group_changes(execution.monitor, execution.fired):
        for change in changes:
            state.apply(change)
            _, _, what = change
            if isinstance(what, FiredFault) and what.what == EventKind.CRASH:
                succession.note_crash(what)
        succession.observe(time, state, state.serving())
    return succession


def measure_uptime(execution: Execution, scenario: Scenario, begin: int, end: int) -> int:
    """Return for how many ns of an interval a leader served."""
    return replay(execution, scenario, begin).measure_service(end)


def find_service_start(execution: Execution, scenario: Scenario) -> int | None:
    """Return since when (ns) the only leader of an undisturbed trial serves, or None.

    With `replay`, simulating Chang–Roberts took 1.16 times as long on 16 nodes, and 1.25 on 256.
    """
    monitor = execution.monitor
    (leadership,) = monitor.intervals
    names = (scenario.ids[leadership.position], ANOTHER_NODE)
    joined = sorted(since for leader, _, since in monitor.leaders.values() if leader in names)
    quorum = quorum_size(scenario.n, len(scenario.dead), elects_by_majority(scenario))
    if len(joined) < quorum:
        return None
    return max(joined[quorum - 1], leadership.begin, execution.counted_from)


def count_all_messages(execution: Execution, succession: Succession) -> int | None:
    """Return the cost of a trial's downtime in messages, or None if that has not ended."""
    if execution.outage_traffic is None or not succession.is_serving:
        return None
    counted = (kind for kind in execution.sent if classify(kind) in ("election", "announcement"))
    messages = sum(execution.sent[kind] for kind in counted)
    return messages + execution.outage_traffic.count(succession.handovers)


def measure_availability(execution: Execution, scenario: Scenario) -> Availability:
    """Compute the availability columns; all are None if the history has gaps."""
    if execution.history_is_partial:
        return Availability()
    monitor = execution.monitor
    end = observation_end(execution, scenario)
    observed = end - execution.counted_from
    is_uncontested = len(monitor.intervals) == len(monitor.open_intervals) == 1
    if is_uncontested and not execution.fired and not monitor.past_views:
        since = find_service_start(execution, scenario)
        succession = Succession(execution.counted_from, 0)
        succession.handovers = [] if since is None else [since]
    else:
        succession = replay(execution, scenario, execution.counted_from)
    served = succession.measure_service(end)
    if ends_in_deadlock(execution, scenario) and not succession.is_serving:
        # Its downtime lasts, and must not score better than nodes that try until the horizon
        observed = max(observed, int(scenario.horizon * 1e9))
    # A crash on lossy links is timed from the crash, even if the loss deposed a leader before it
    failover = succession.link_failover if succession.failover is None else succession.failover
    measured = Availability(
        observed_s=observed / 1e9,
        availability=served / observed if observed else None,
        leader_changes=succession.changes,
        spurious_elections=succession.spurious,
        livelock=succession.livelock,
        failover_s=None if failover is None else failover / 1e9,
        downtime_s=(observed - served) / 1e9,
        serves_at_end=succession.is_serving,
        all_messages=count_all_messages(execution, succession) if served < observed else None,
    )
    if execution.guard:  # the sooner a storm is stopped, the better it would score
        return measured._replace(availability=None, downtime_s=None, all_messages=None)
    return measured
