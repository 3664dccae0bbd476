"""Split an event log into periods by who claims to lead, and whether a quorum follows a leader.

A log may come from someone else, so this never loads the algorithm that it names.
"""

from bisect import bisect_right
from collections.abc import Iterable, Iterator
from itertools import groupby, pairwise
from operator import attrgetter
from typing import NamedTuple

from msgspec.structs import replace

from algorithms import ALGORITHMS
from algorithms.model import Id, Model, Position
from algorithms.theorem import Pulse
from bench.trial.availability import ClusterState, group_changes
from bench.trial.events import FAULT_EVENTS, Event, Log
from bench.trial.execution_record import FOREVER, EventKind, FiredFault, Monitor


class Period(NamedTuple):
    """An interval (ns) in which the same nodes claim to lead, with or without a quorum."""

    begin: float
    end: float
    leaders: tuple[Id, ...]  # by seniority
    is_served: bool  # whether a quorum follows a leader; otherwise this is downtime

    @property
    def seconds(self) -> float:
        return (self.end - self.begin) / 1e9


def list_periods(log: Log, by_majority: bool) -> Iterator[Period]:
    """Yield the periods of a trial. The last one has the state at its end.

    `by_majority` says whether the algorithm elects by a majority of all nodes.
    """
    if not log.events:
        return
    events = _sort_by_effect(log.events)
    # Open spans end with the log. One more instant tells them from those that its last event ends
    last = replace(events[-1], time=events[-1].time + 1, what=EventKind.IDLE)
    log = replace(log, events=[*events, last])
    leading = [span for span in log.spans if span.kind == "leads"]
    switches = list(_list_switches(log, by_majority))
    times = {0, last.time, *switches, *(it.begin for it in leading), *(it.end for it in leading)}

    def read_state(interval: tuple[float, float]) -> tuple[tuple[Id, ...], bool]:
        begin, _ = interval
        current = [span for span in leading if span.begin <= begin < span.end]
        is_served = bisect_right(switches, begin) % 2 == 1
        return tuple(log.scenario.ids[span.position] for span in current), is_served

    for state, group in groupby(pairwise(sorted(times)), read_state):
        intervals = list(group)
        yield Period(intervals[0][0], intervals[-1][1], *state)


def _sort_by_effect(events: Iterable[Event]) -> list[Event]:
    return sorted(map(_move_to_effect, events), key=attrgetter("time"))


def _move_to_effect(event: Event) -> Event:
    """Time a change of leader as a row does: when the handler made it, not when it began to run."""
    if event.what in (EventKind.ELECT, EventKind.EPOCH):
        return replace(event, time=event.effect_time, work=0)
    return event


def replay_until_end(log: Log) -> Monitor:
    """Return a monitor that has seen all that the trial's row counts."""
    end = FOREVER if log.observed_until is None else log.observed_until
    events = [event for event in _sort_by_effect(log.events) if event.time <= end]
    return _replay_views(replace(log, events=events))


def find_repair(log: Log, leader: Position, until: int) -> int | None:
    """Return the last fault event until a time (ns) before which a node could not have led.

    That is the end of a fault that kept it down, paused, or apart from a quorum.
    """
    state = ClusterState(log.scenario, log.elects_by_majority, _read_model(log))
    repair = None
    could_lead = True
    for index, event in enumerate(log.events):
        if event.what in FAULT_EVENTS and event.time <= until:
            state.apply_fault(_to_fired(event))
            absent = state.down | state.paused | state.unreachable(leader)
            can_lead = leader not in absent and log.scenario.n - len(absent) >= state.quorum
            if can_lead and not could_lead:
                repair = index
            could_lead = can_lead
    return repair


def _to_fired(event: Event) -> FiredFault:
    return FiredFault(event.text, event.what, event.node, event.time, links=event.links)


def _list_switches(log: Log, by_majority: bool) -> Iterator[int]:
    """Yield the times (ns) at which downtime ends and begins, in turn."""
    faults = [_to_fired(event) for event in log.events if event.what in FAULT_EVENTS]
    state = ClusterState(log.scenario, by_majority, _read_model(log))
    was_served = False
    for time, changes in group_changes(_replay_views(log), faults):
        for change in changes:
            state.apply(change)
        is_served = state.serving() is not None
        if is_served != was_served:
            yield time
        was_served = is_served


def _replay_views(log: Log) -> Monitor:
    """Return a monitor that knows which leader each node followed, and when."""
    monitor = Monitor(log.scenario.ids, _read_model(log))
    for event in log.events:
        match event.what:
            case EventKind.EPOCH:
                monitor.enter(event.time, event.node, event.term)
            case EventKind.ELECT:
                monitor.elect(event.time, event.node, event.leader, event.term, check=None)
            case EventKind.TIMER:
                monitor.fire(event.time, event.node)
            case EventKind.CRASH:
                monitor.die(event.time, event.node)
    return monitor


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
