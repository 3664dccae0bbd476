"""Index a log once for the critical paths of all its outages."""

from bisect import bisect_right
from functools import cached_property
from itertools import groupby
from operator import attrgetter

from algorithms.model import Position
from bench.trial.critical_path.causal_order import CausalOrder, find_before
from bench.trial.critical_path.fault_order import FaultOrder
from bench.trial.critical_path.lost_messages import LostMessages
from bench.trial.critical_path.parts import (
    MissingCauseError,
)
from bench.trial.critical_path.timer_roles import TimerRoles
from bench.trial.events import FAULT_EVENTS, Log
from bench.trial.execution_record import EventKind
from bench.trial.failure_detector import parse_detector
from bench.trial.leader_periods import Period, list_periods, list_repairs


class Causes:
    """The indexes of a log that all its outages share. Events are named by their index in it."""

    def __init__(self, log: Log) -> None:
        self.log = log
        self.order = CausalOrder(log)
        self.faults = FaultOrder(log)
        self.timers = TimerRoles(log, self.order)
        self.losses = LostMessages(log, self.order, self.faults)
        self.repairs = dict[Position, list[int]]()
        self.endings = dict[int, int]()  # the last event that may end an outage at a time (ns)
        self.suspicions = dict[frozenset[Position], list[int]]()  # between two nodes
        for index, event in enumerate(log.events):
            if event.what == EventKind.ELECT:
                self.endings[event.effect_time] = index
            elif event.what in FAULT_EVENTS:
                self.endings[event.time] = index
            elif event.what == EventKind.SUSPECT:
                self.suspicions.setdefault(frozenset((event.node, event.peer)), []).append(index)

    @cached_property
    def timeout(self) -> int:
        """Return for how many ns the failure detector waits for a heartbeat."""
        timing = parse_detector(self.log.scenario.detector, self.log.scenario.delta)
        # It suspects 1 ns after the timeout, and the simulator logs that 1 ns ahead
        return 0 if timing is None else int(timing.timeout * 1e9) + 2

    @cached_property
    def switches(self) -> list[Period]:
        """Return each period with which downtime begins or ends."""
        periods = list_periods(self.log, self.log.elects_by_majority)
        return [next(same) for _, same in groupby(periods, lambda it: it.is_served)]

    def find_ending(self, time: int) -> int:
        """Return the event that ends an outage at a time (ns)."""
        if time not in self.endings:
            raise MissingCauseError("the log lacks the step that ends the outage")
        return self.endings[time]

    def find_repair(self, last: int) -> int | None:
        """Return the end of the last fault under which an outage's winner could not have won."""
        winner = self.log.scenario.position_of(self.log.events[last].leader or None)
        if winner is None:
            return None
        if winner not in self.repairs:
            self.repairs[winner] = list(list_repairs(self.log, winner))
        return find_before(self.repairs[winner], last)

    def find_suspicion(self, index: int, peer: Position) -> int | None:
        """Return the last suspicion before an event, by its node of `peer` or the other way."""
        pair = frozenset((self.log.events[index].node, peer))
        return find_before(self.suspicions.get(pair, ()), index)

    def find_service_start(self, time: int) -> int | None:
        """Return since when a quorum has followed a leader at a time, if it does; both in ns."""
        switch = self.switches[bisect_right(self.switches, time, key=attrgetter("begin")) - 1]
        return int(switch.begin) if switch.is_served else None
