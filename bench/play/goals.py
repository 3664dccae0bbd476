"""Judge a position of the game: who leads, what that is called, and which goals it reaches.

The page shows these answers, and the search measures its distances to them.
"""

from collections.abc import Iterable
from enum import StrEnum
from typing import NamedTuple

from algorithms.model import Position
from bench.trace.narration import name_by_ids
from bench.trial.availability import elects_by_majority, quorum_size
from bench.trial.format_names_and_units import join_names
from bench.trial.two_leaders import TwoLeaders, name_two_leaders
from bench.verify.explorer.enumerate_moves import StateSpace
from bench.verify.explorer.model.states import Leadership, SystemState, is_terminal

IN_TERM = "in term"  # the words before a leader's term, unless a level has its own


class Goal(StrEnum):
    """What a player tries to reach. The values are the page's."""

    SPLIT_BRAIN = "two"
    VIOLATION = "unsafe"  # of the declared safety, or an exception; `verify` rejects both
    LEADERLESS = "nobody"  # a final state in which not all nodes follow one live leader


GOAL_LABELS = {
    Goal.SPLIT_BRAIN: "split brain",
    Goal.VIOLATION: "a violation of the declared safety",
    Goal.LEADERLESS: "no agreement on a live leader",
}


class Scene(NamedTuple):
    """A position of the game: a state, and what the step into it did wrong."""

    state: SystemState
    violation: str | None = None  # in the model checker's words; it ends the game
    has_raised: bool = False  # whether the violation is an exception, and no second leader


class Referee:
    """The judge of the positions of one system."""

    def __init__(self, system: StateSpace, in_term: str) -> None:
        self.system = system
        self.in_term = in_term
        self.has_quorum = elects_by_majority(system.scenario)

    def find_leaders(self, state: SystemState) -> dict[Position, Leadership]:
        """Return each node that leads, with the election that it has won."""
        leaders = {}
        for node_state in self.system.network.list_live(state):
            leadership = self.system.nodes.locals[node_state.local].leadership
            if leadership is not None:
                leaders[node_state.position] = leadership
        return leaders

    def name_leaders(self, scene: Scene) -> TwoLeaders | None:
        """Return what the leaders of a position are called, if there are several."""
        is_violated = scene.violation is not None and not scene.has_raised
        if is_violated or self.has_overlap(scene.state):
            return name_two_leaders(self.has_quorum, is_violated)
        return None

    def has_overlap(self, state: SystemState) -> bool:
        """Return whether two nodes lead for some time, and not only at the instant of a timer."""
        leaders = self.find_leaders(state)
        if len(leaders) < 2:
            return False
        node_states = self.system.network.list_node_states(state)
        steps_down = self.system.properties.steps_down_now
        staying = [it for it in leaders if not steps_down(state, node_states[it])]
        return len(staying) > 1

    def list_stale(self, scene: Scene) -> list[Position]:
        """Return the nodes that are only stale leaders."""
        name = self.name_leaders(scene)
        if name is TwoLeaders.SPLIT_BRAIN or not self.has_quorum:
            return []
        leaders = self.find_leaders(scene.state)
        stale = {it for it in leaders if self.is_superseded(scene.state, it)}
        if name is TwoLeaders.STALE_LEADER:
            stale |= leaders.keys() - {max(leaders, key=leaders.__getitem__)}
        return sorted(stale)

    def is_superseded(self, state: SystemState, leader: Position) -> bool:
        """Return whether later terms have taken so many nodes from a leader that it has no quorum.

        A position has no past, so these terms are all that is left of a successor that crashed.
        """
        system = self.system
        if system.rules.is_lease:  # its terms have no order across nodes
            return False
        live = system.network.list_live(state)
        terms = {it.position: system.nodes.locals[it.local].epoch for it in live}
        may_follow = sum(term <= terms[leader] for term in terms.values())
        quorum = quorum_size(system.n, system.n - len(terms), by_majority=True)
        return may_follow < min(quorum, len(terms))

    def find_disagreement(self, scene: Scene) -> str | None:
        """Describe how a final position violates agreement; None if it does not.

        A state whose only successors are beyond the epoch limit is not final.
        """
        if scene.violation or not is_terminal(self.system.moves(scene.state)):
            return None
        return self.system.properties.agreement_violation(scene.state)

    def list_goals(self, scene: Scene) -> list[Goal]:
        """Return the goals that a position reaches, those that `verify` rejects first."""
        goals = []
        if scene.violation:
            goals.append(Goal.VIOLATION)
        if self.find_disagreement(scene):
            goals.append(Goal.LEADERLESS)
        if self.name_leaders(scene) is TwoLeaders.SPLIT_BRAIN:
            goals.append(Goal.SPLIT_BRAIN)
        return goals

    def describe(self, scene: Scene) -> str:
        """Say what is remarkable about a position, or return an empty string."""
        leaders = self.find_leaders(scene.state)
        name = self.name_leaders(scene)
        violation = name_by_ids(scene.violation or "", self.system.ids)
        if scene.has_raised:
            return f"a node failed, {violation}"
        if name is TwoLeaders.SPLIT_BRAIN and len(leaders) < 2:
            return f"{name}, {violation}"  # one term has had two leaders, one after the other
        if name is TwoLeaders.SPLIT_BRAIN:
            return f"{name}, {self.name_nodes(leaders)} lead{self.format_terms(leaders)}"
        if disagreement := self.find_disagreement(scene):
            if not leaders:
                return "the cluster is leaderless"
            return name_by_ids(disagreement, self.system.ids)
        if stale := {position: leaders[position] for position in self.list_stale(scene)}:
            name = TwoLeaders.STALE_LEADER
            what = f"is a {name}" if len(stale) == 1 else f"are {name}s"
            remark = "and no leader has a quorum" if stale == leaders else "not split brain"
            return f"{self.name_nodes(stale)} {what}{self.format_terms(stale)}, {remark}"
        if len(leaders) > 1:
            return f"{self.name_nodes(leaders)} lead, but one steps down before any time passes"
        return ""

    def name_nodes(self, positions: Iterable[Position]) -> str:
        return join_names([str(self.system.ids[position]) for position in positions])

    def format_terms(self, leaders: dict[Position, Leadership]) -> str:
        """Return the terms of leaders, such as " in terms 1 and 2", if they matter."""
        terms = [str(term) for _, term in leaders.values()]
        if len(set(terms)) > 1:
            return f" {self.in_term}s {join_names(terms)}"
        return f" {self.in_term} {terms[0]}" if self.has_quorum else ""
