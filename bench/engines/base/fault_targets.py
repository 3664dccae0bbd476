"""Resolve the target of an injection to nodes and links, and remember them for its end.

This happens once for each injection, and the `FiredFault` records the result. An engine gets the
whole `NetworkState`, and all other code reads the record. Only `trial/events.py` works out the
links again, for older logs that lack them.
"""

from collections import Counter
from collections.abc import Sequence
from typing import assert_never

from algorithms.model import Position
from bench.engines.base.cluster_control import ClusterControl
from bench.trial.faults.network_state import FaultyLinks
from bench.trial.faults.partitions import resolve_links
from bench.trial.faults.plan import (
    NO_NODE,
    Cut,
    Degrade,
    Injection,
    Leader,
    NamedNodes,
    Nobody,
    NodeAt,
    Plan,
    SameNode,
)
from bench.trial.faults.whom import ALL, Roles, parse_whom
from bench.trial.scenario import Scenario


class TargetResolver:
    """Finds the nodes and links that the injections of one trial mean.

    Attributes:
        victims: the nodes that each fault hit last, by `Injection.part`.
        links: the same for links.
        last_holders: the node that last had each role.
    """

    def __init__(self, scenario: Scenario, plan: Plan, cluster: ClusterControl) -> None:
        self.scenario = scenario
        self.is_timeline = plan.is_timeline
        self.cluster = cluster
        self.victims: dict[int, list[Position]] = {}
        self.links: dict[int, FaultyLinks] = {}
        self.last_holders: Sequence[Position] = ()

    def find_leader(self) -> Position | None:
        """Return the live node that most live nodes follow; in a timeline, or else the last one."""
        live = self.cluster.live
        followers = Counter(self.cluster.leader_of(position) for position in live)
        followed = [position for position in live if position in followers]
        if not followed and self.is_timeline:
            return self.cluster.last_leader()
        return max(followed, key=lambda position: followers[position], default=None)

    def find_roles(self, has_stand_ins: bool) -> Roles:
        """Return the roles among the nodes that are alive now."""
        stand_ins = self.last_holders if has_stand_ins else ()
        return Roles(self.scenario.live, self.cluster.live, self.find_leader(), stand_ins)

    def remember_roles(self) -> None:
        """Note which node has each role, before a fault leaves too few nodes for all of them."""
        if self.is_timeline:
            self.last_holders = self.find_roles(has_stand_ins=True).holders

    def find_nodes(self, injection: Injection) -> list[Position]:
        """Return the positions that an injection means, with `NO_NODE` for one that is missing."""
        target = injection.action.target
        match target:
            case Leader():
                leader = self.find_leader()
                return [NO_NODE if leader is None else leader]
            case NodeAt(position):
                return [position]
            case NamedNodes(words):
                roles = self.find_roles(injection.has_own_time)
                found = roles.select(words)
                # Asking for each word alone takes time in the square of a large group
                if len(found) == len(words) and ALL not in words:
                    return found
                return found + [NO_NODE for word in words if not roles.select([word])]
            case SameNode():
                return self.victims.get(injection.part, [NO_NODE])
            case Nobody():
                return [NO_NODE]
            case _:
                assert_never(target)

    def find_links(self, injection: Injection, action: Cut | Degrade) -> FaultyLinks | None:
        """Return the links that an injection means, or None if they do not exist."""
        if injection.follows:  # links that flap stay the same, whatever became of their nodes
            return self.links.get(injection.part)
        roles = self.find_roles(injection.has_own_time)
        if isinstance(action.target, NodeAt):
            if action.target.position not in roles.alive:
                return None
            roles = roles._replace(leader=action.target.position)
        links = resolve_links(action, roles)
        whom = parse_whom(action.links)
        if (whom.words and not links) or (injection.targets_leader and roles.leader is None):
            return None

        position = _choose_logged_node(action, roles)
        found = FaultyLinks(injection.part, action, position, links)
        self.victims[injection.part] = [position]
        self.links[injection.part] = found
        return found


def _choose_logged_node(action: Cut | Degrade, roles: Roles) -> Position:
    """Return the node that the fault log names for some links; reports ask whether it led."""
    if named := roles.select(parse_whom(action.links).nodes):
        return next((it for it in named if it == roles.leader), named[0])
    if roles.leader is None or isinstance(action.target, Nobody):
        return NO_NODE
    return roles.leader
