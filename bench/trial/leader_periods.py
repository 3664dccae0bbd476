"""Split a trial's events into periods by who leads, and whether a quorum follows a leader.

The report's timeline, the player, `live` and the critical path all ask here. A log may come from
someone else, so this never loads the algorithm that it names.
"""

from bisect import bisect_right
from collections.abc import Iterable, Iterator, Sequence
from itertools import groupby, pairwise
from operator import attrgetter, itemgetter
from typing import Any, NamedTuple, TypeVar

from msgspec.structs import replace

from algorithms import ALGORITHMS
from algorithms.model import Id, Model, Position
from algorithms.theorem import Pulse
from bench.trial.availability import ClusterState, group_changes
from bench.trial.events import FAULT_EVENTS, Event, Log
from bench.trial.execution_record import (
    FOREVER,
    EventKind,
    FiredFault,
    LeadershipInterval,
    Monitor,
    list_acting,
)
from bench.trial.scenario import Scenario
from bench.trial.two_leaders import TwoLeaders, name_two_leaders

# From a time (ns) on, the leader that a quorum follows
Service = tuple[int, LeadershipInterval | None]
Change = TypeVar("Change", bound=tuple[Any, ...])


class Period(NamedTuple):
    """An interval (ns) in which the same nodes lead, with or without a quorum."""

    begin: float
    end: float
    leaders: tuple[Id, ...]  # all that act as leader, by seniority; a paused node does not
    is_served: bool  # whether a quorum follows a leader; otherwise this is downtime
    # Those of the `leaders` that are only stale leaders. They stay so after their successor is gone
    stale: tuple[Id, ...] = ()
    # Whether a quorum algorithm has leaders, but each is stale or cannot reach a quorum
    lacks_quorum: bool = False

    @property
    def seconds(self) -> float:
        return (self.end - self.begin) / 1e9

    @property
    def two_leaders(self) -> TwoLeaders | None:
        """Return what its leaders are called, if it has several."""
        if len(self.leaders) < 2:
            return None
        return TwoLeaders.STALE_LEADER if self.stale else TwoLeaders.SPLIT_BRAIN


class LeaderHistory:
    """Follows the events of a trial, and says who led when, as the trial's row does.

    Parameters:
        by_majority: whether the algorithm elects by a majority of all nodes.
        has_real_leases: whether leaders hold leases on real processes, which may wake late.
    """

    def __init__(
        self, scenario: Scenario, model: Model, by_majority: bool, has_real_leases: bool = False
    ) -> None:
        self.scenario = scenario
        self.by_majority = by_majority
        self.has_real_leases = has_real_leases
        self.timers = dict[Position, Event]()  # the latest that fired at each node
        self.monitor = Monitor(scenario.ids, model)
        self.faults = list[FiredFault]()

    def follow(self, event: Event) -> None:
        """Apply the next event. It counts from when it took effect, not when its handler began."""
        monitor = self.monitor
        held = monitor.open_intervals.get(event.node)
        match event.what:
            case EventKind.EPOCH:
                monitor.enter(event.effect_time, event.node, event.term)
            case EventKind.ELECT:
                monitor.elect(event.effect_time, event.node, event.leader, event.term, check=None)
            case EventKind.TIMER:
                monitor.fire(event.time, event.node)
                self.timers[event.node] = event
            case EventKind.CRASH:
                monitor.die(event.time, event.node)
            case EventKind.RECOVER:
                monitor.recover(event.node)
            case EventKind.PAUSE:
                monitor.pause(event.time, event.node)
            case EventKind.RESUME:
                monitor.resume(event.effect_time, event.node)
        if event.what in FAULT_EVENTS:
            self.faults.append(_to_fired(event))
        if held is not None and held.end < FOREVER:
            self.shorten(held, event)

    def shorten(self, ended: LeadershipInterval, event: Event) -> None:
        """Remove from a leadership that an event has ended what only the machine adds to it.

        These are the rules of the row on real processes: a node that crashes as it wins leads for
        no time, and a lease ends when its timer is due.
        """
        if event.what == EventKind.CRASH:
            if event.text == "winner-crash":
                ended.begin = ended.end
        elif self.has_real_leases:
            timer = self.timers.get(event.node)
            if timer and timer.time == event.time and timer.late is not None:
                ended.end = max(ended.begin, timer.time - timer.late)

    def forget_followers(self, before: int) -> None:
        """Drop whom nodes followed `before` a time (ns). Later periods stay the same."""
        views = self.monitor.past_views
        views[:] = [view for view in views if view[-1] >= before]

    def list_periods(
        self, begin: int, end: int, counted_from: int, is_violated: bool
    ) -> Iterator[Period]:
        """Yield the periods from `begin` to `end`.

        The row counts from `counted_from`, and says if safety `is_violated`. Times are in ns.
        """
        acting = list(list_acting(self.monitor.intervals, begin, end, self.monitor.pauses))
        services = list(self.list_services())
        last_change, last_leader = services[-1]
        kept_quorum = last_leader is not None and last_change <= counted_from
        name = name_two_leaders(self.by_majority, is_violated, kept_quorum)
        can_be_stale = name is TwoLeaders.STALE_LEADER
        superseded = _find_superseded(self.monitor.intervals) if can_be_stale else {}
        stranded = list(self.list_stranded())

        def read_state(interval: tuple[int, int]) -> Period:
            time, _ = interval
            _, _, leaders = _find_latest(acting, time)
            _, serving = _find_latest(services, time)
            _, without_quorum = _find_latest(stranded, time)
            if can_be_stale and serving in leaders:
                stale = [it for it in leaders if it is not serving]
            else:
                stale = [it for it in leaders if superseded.get(id(it), FOREVER) <= time]
            able = [it for it in leaders if it not in stale and it.position not in without_quorum]
            roles = self.name_nodes(leaders), serving is not None, self.name_nodes(stale)
            return Period(0, 0, *roles, lacks_quorum=bool(leaders) and not able)

        times = {end, *(time for time, _, _ in acting)}
        times.update(time for time, _ in (*services, *stranded) if begin < time < end)
        for state, group in groupby(pairwise(sorted(times)), read_state):
            intervals = list(group)
            yield state._replace(begin=intervals[0][0], end=intervals[-1][1])

    def list_stranded(self) -> Iterator[tuple[int, set[Position]]]:
        """Yield after each fault which leaders of a quorum algorithm cannot reach a majority."""
        yield -FOREVER, set()
        leaders = {it.position for it in self.monitor.intervals if self.by_majority}
        state = ClusterState(self.scenario, self.by_majority, self.monitor.model)
        for fired in sorted(self.faults, key=attrgetter("time")):
            state.apply_fault(fired)
            yield fired.time, {it for it in leaders if not state.is_viable(it)}

    def list_services(self) -> Iterator[Service]:
        """Yield each change of the leader that a quorum follows."""
        state = ClusterState(self.scenario, self.by_majority, self.monitor.model)
        serving = None
        yield -FOREVER, serving
        for time, changes in group_changes(self.monitor, self.faults):
            for change in changes:
                state.apply(change)
            if (now_serving := state.serving()) is not serving:
                serving = now_serving
                yield time, serving

    def name_nodes(self, leaders: Iterable[LeadershipInterval]) -> tuple[Id, ...]:
        return tuple(self.scenario.ids[it.position] for it in leaders)


def _find_latest(changes: Sequence[Change], time: int) -> Change:
    """Return the last of some changes, which each begin with their time, until a time (ns)."""
    return changes[bisect_right(changes, time, key=itemgetter(0)) - 1]


def _find_superseded(intervals: Sequence[LeadershipInterval]) -> dict[int, int]:
    """Return when (ns) each leadership first had a rival of a later term, by its identity.

    Where terms are equal or unknown, the later leader supersedes the earlier one.
    """
    since = dict[int, int]()
    lasting = list[LeadershipInterval]()
    for new in sorted(intervals, key=attrgetter("begin")):
        lasting = [it for it in lasting if it.end > new.begin]
        for old in lasting:
            loser = min(old, new, key=lambda it: it.key[0])
            since.setdefault(id(loser), new.begin)
        lasting.append(new)
    return since


def list_periods(log: Log, by_majority: bool) -> Iterator[Period]:
    """Yield the periods of a trial. The last one has the state at its end.

    `by_majority` says whether the algorithm elects by a majority of all nodes.
    """
    if not log.events:
        return iter(())
    # One more instant tells what lasts from what the last event ends
    end = max(event.effect_time for event in log.events) + 1
    history = _replay(log, by_majority, FOREVER)
    return history.list_periods(0, end, log.counted_from, is_violated=log.violations > 0)


def replay_until_end(log: Log) -> Monitor:
    """Return a monitor that has seen all that the trial's row counts."""
    end = FOREVER if log.observed_until is None else log.observed_until
    return _replay(log, log.elects_by_majority, end).monitor


def _replay(log: Log, by_majority: bool, until: int) -> LeaderHistory:
    history = LeaderHistory(log.scenario, _read_model(log), by_majority, log.has_real_leases)
    for event in sorted(log.events, key=_get_row_time):
        if _get_row_time(event) <= until:
            history.follow(event)
    return history


def _get_row_time(event: Event) -> int:
    """Time a change of leader as a row does: when the handler made it, not when it began to run."""
    return event.effect_time if event.what in (EventKind.ELECT, EventKind.EPOCH) else event.time


def list_repairs(log: Log, leader: Position) -> Iterator[int]:
    """Yield the index of each fault event before which a node could not have led, and then can.

    That is the end of a fault that kept it down, paused, or apart from a quorum.
    """
    state = ClusterState(log.scenario, log.elects_by_majority, _read_model(log))
    could_lead = True
    for index, event in enumerate(log.events):
        if event.what in FAULT_EVENTS:
            state.apply_fault(_to_fired(event))
            absent = state.down | state.paused | state.unreachable(leader)
            can_lead = leader not in absent and log.scenario.n - len(absent) >= state.quorum
            if can_lead and not could_lead:
                yield index
            could_lead = can_lead


def _to_fired(event: Event) -> FiredFault:
    return FiredFault(event.text, event.what, event.node, event.time, links=event.links)


def _read_model(log: Log) -> Model:
    """Return a model with all that a monitor asks: topology, kind of election and heartbeats."""
    if log.scenario.algorithm in ALGORITHMS:
        return replace(ALGORITHMS[log.scenario.algorithm].model, topology=log.topology)
    # A monitor only asks whether there are heartbeats, and not for their times
    pulse = Pulse(period=lambda _: 0, timeout=lambda _: 0) if log.has_own_heartbeats else None
    return Model(
        log.topology,
        "asynchronous",
        "lossy",
        "crash",
        election="implicit" if log.is_implicit else "explicit",
        pulse=pulse,
    )
