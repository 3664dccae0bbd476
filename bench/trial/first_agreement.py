"""Find where a first election ends: when all nodes first agree, whatever happens later.

The row, the hops and the critical path all ask here, so they end at the same step.
"""

from collections import Counter
from collections.abc import Iterator
from typing import NamedTuple

from algorithms.model import Id, Position
from bench.trial.availability import ANOTHER_NODE, group_changes
from bench.trial.execution_record import FiredFault, LeadershipInterval, Monitor
from bench.trial.faults.spec import read_fault
from bench.trial.scenario import Scenario


class Agreement(NamedTuple):
    """All live nodes follow one of them. Times are in ns."""

    leader: Position
    won: int  # when it declared itself
    agreed: int  # when the last node followed


def find_first_agreement(monitor: Monitor, scenario: Scenario) -> Agreement | None:
    """Return the first agreement of a first election in which some node left a leader.

    Otherwise the election ends with the final views of the nodes, and the result is None.
    """
    is_first_election = not monitor.last_crash and not read_fault(scenario.fault).node_faults
    if not monitor.past_views or not is_first_election:
        return None
    return next(_list_agreements(monitor, scenario), None)


def _list_agreements(monitor: Monitor, scenario: Scenario) -> Iterator[Agreement]:
    """Yield each instant that ends with all live nodes following one of them, which leads.

    So a provisional leader that only some nodes follow does not count, and neither does a dead one.
    """
    live = len(scenario.live)
    followed = dict[Position, Id | None]()
    followers = Counter[Id | None]()
    leading = dict[Position, int]()  # since when
    for time, changes in group_changes(monitor, faults=()):
        for _, position, leader in changes:
            if isinstance(leader, FiredFault | LeadershipInterval):
                continue
            followers[followed.get(position)] -= 1
            followers[leader] += 1
            followed[position] = leader
            if leader == scenario.ids[position]:
                leading[position] = time
            else:
                leading.pop(position, None)
        if len(leading) == 1:
            ((position, won),) = leading.items()
            if followers[scenario.ids[position]] + followers[ANOTHER_NODE] == live:
                yield Agreement(position, won, time)
