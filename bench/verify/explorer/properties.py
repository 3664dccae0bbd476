"""Check the properties of an election: at most one leader, and agreement on it."""

from collections.abc import Iterable

from algorithms.model import Id, Position
from bench.verify.explorer.model import clock_zones
from bench.verify.explorer.model.states import (
    CLOCK,
    DEAD,
    DECIDED,
    ISOLATED,
    STARTED,
    Move,
    NodeState,
    SystemState,
    Winner,
)
from bench.verify.explorer.model.transitions import Transitions


class Properties:
    """The safety property of a step, and the agreement property of a state."""

    def __init__(self, transitions: Transitions) -> None:
        self.rules = transitions.rules
        self.nodes = transitions.nodes
        self.network = transitions.network
        self.transitions = transitions

    def safety_violation(self, state: SystemState, move: Move, after: SystemState) -> str | None:
        """Describe how a step violates safety; None if it does not.

        Either a node raised, or it became the second leader of one election. The model says whether
        two nodes may lead the same election one after the other. Nodes that follow different
        leaders are no violation yet, because one of them may still hear of the other's.
        """
        if move.event < 0 or move.lost or move.idle:
            return None
        change = self.transitions.change_of(state, move)
        outcome = change.response
        if outcome.error:
            return outcome.error
        if not outcome.elected or self.rules.model.safety == "eventual":
            return None
        if self.transitions.winner_is_final:
            return self.find_second_winner(state, move.position, change.wins)
        return self.find_rival(after, move.position, change.wins)

    def find_second_winner(
        self, state: SystemState, position: Position, wins: Iterable[Winner]
    ) -> str | None:
        """Describe the violation if a node wins an election that another has ever won."""
        winners = self.transitions.decided.by_number[state[DECIDED]]
        known = dict(winners)
        for election, leader in wins:
            first = known.setdefault(election, leader)
            if first != leader:
                return f"node {position} elects {leader}, but {first} is already elected"
        return None

    def find_rival(
        self, after: SystemState, position: Position, wins: Iterable[Winner]
    ) -> str | None:
        """Describe the violation if a node led an election in this step that another leads.

        It may have another leader by the end of the step: in between, others saw it lead. A lease
        is one election, whatever the term.
        """
        led = [election for election, _ in wins]
        own = self.network.node_states[after[position]]
        if not led or own.local <= DEAD or self.steps_down_now(after, own):
            return None
        for node_state in self.network.list_live(after):
            other = node_state.position
            leadership = self.nodes.locals[node_state.local].leadership
            if other == position or leadership is None or self.steps_down_now(after, node_state):
                continue
            winner = f"node {position} elects {self.rules.ids[position]}"
            if self.rules.is_lease:
                return f"two leaders at the same time: {winner} while node {other} still leads"
            if leadership in led:
                rival = f"node {other} has {self.rules.ids[other]}"
                return f"two leaders in one election: {rival}, {winner}"
        return None

    def steps_down_now(self, state: SystemState, leader: NodeState) -> bool:
        """Return whether a timer deposes a leader before any time passes.

        Two leaders for no time at all are no violation, as in a trial.
        """
        local = self.nodes.locals[leader.local]
        if local.leadership is None:
            return False
        zone = self.transitions.zones.by_number[state[CLOCK]]
        for timer in local.timers:
            if clock_zones.is_due(zone, (leader.position, timer)):
                response = self.nodes.response(leader.local_input(timer))
                if not response.error and self.nodes.locals[response.local].leadership is None:
                    return True
        return False

    def agreement_violation(self, state: SystemState) -> str | None:
        """Describe how a terminal state violates agreement; None if it does not.

        All live nodes must agree on one of them, once a node has started. If heartbeats may be
        left out, no state is terminal. An isolated node cannot agree.
        """
        if not state[STARTED] or state[ISOLATED]:
            return None
        if self.rules.has_heartbeats and (self.rules.late or self.rules.late_messages):
            return None
        leaders = dict[Position, Id | None]()
        silent = ""
        for node_state in self.network.list_live(state):
            local = self.nodes.locals[node_state.local]
            position = node_state.position
            leaders[position] = local.node.leader
            if local.is_silent:
                leaders[position] = None
                silent = f"; node {position} sets self.leader, but does not call self.elect"
        if self.is_agreed(leaders):
            return None
        described = [f"node {node} has {leader or 'none'}" for node, leader in leaders.items()]
        what = "nothing more happens, and not all have the same live leader"
        return f"{what}: {', '.join(described)}{silent}"

    def agreed_leader(self, state: SystemState) -> Id | None:
        """Return the leader that all live nodes agree on, or None."""
        if self.agreement_violation(state):
            return None
        nodes = [self.nodes.locals[it.local].node for it in self.network.list_live(state)]
        return max((node.leader for node in nodes if node.leader), default=None)

    def has_several_leaders(self, states: Iterable[SystemState]) -> bool:
        """Return whether these states differ in their agreed leader, or in having one."""
        return len({*map(self.agreed_leader, states)}) > 1

    def changes_leader(self, state: SystemState, _: Move, after: SystemState) -> bool:
        """Return whether a step changes the agreed leader, or ends or begins agreement."""
        return self.agreed_leader(state) != self.agreed_leader(after)

    def is_agreed(self, leaders: dict[Position, Id | None]) -> bool:
        """Return whether the live nodes, each given with its leader, agree on one of them."""
        chosen = set(leaders.values())
        if self.rules.implicit:
            chosen.discard(0)  # it says that another node leads
            if not chosen:
                return True
        # The leader has to know that it leads, also if the others need not know who does
        themselves = {leader for node, leader in leaders.items() if leader == self.rules.ids[node]}
        return len(chosen) == 1 and chosen == themselves
