"""Cut a node off from all others, and forget it once it can no longer lead.

An isolated node only has its timers. They run out of phase with those of the others, and each
phase would be another state: Paxos with 3 nodes had over 60,000. But if no order of its timers
makes it a leader, it cannot matter for safety, and the search treats it as if it had crashed.
"""

from collections.abc import Callable, Sequence

from algorithms.model import Position
from bench.verify.explorer.model.local_transitions import LocalTransitions
from bench.verify.explorer.model.messages_in_flight import Network
from bench.verify.explorer.model.states import (
    DEAD,
    ISOLATED,
    Delivery,
    LocalInput,
    NodeState,
    Response,
)

MAX_LONE_STATES = 30  # if its timers lead to more, a node is assumed to matter


class Isolation:
    """The effect of isolating nodes on the global state.

    `is_later` says whether a local state is past the last explored epoch.
    """

    def __init__(
        self, nodes: LocalTransitions, network: Network, is_later: Callable[[int], bool]
    ) -> None:
        self.rules = nodes.rules
        self.nodes = nodes
        self.network = network
        self.is_later = is_later
        self.matters: dict[tuple[Position, int], bool] = {}  # by position and local state

    def isolate(self, after: list[int], position: Position) -> None:
        """Isolate a node. What is in flight from and to it is lost, and nobody is notified."""
        after[ISOLATED] |= 1 << position
        for node_state in self.network.list_node_states(after):
            after[node_state.position] = self.drop_cut(after, node_state)
        self.forget_if_harmless(after, position)

    def drop_cut(self, state: Sequence[int], node_state: NodeState) -> int:
        """Return the number of a node state without the messages on the links that are cut."""
        events = self.nodes.events.by_number
        inbox = list(node_state.inbox)
        for source in range(self.rules.n):
            if self.rules.is_cut(state, self.rules.link(source, node_state.position)):
                # News of a recovery comes over the same link, but is not a message
                news = [it for it in inbox[source] if not isinstance(events[it], Delivery)]
                inbox[source] = tuple(news)
        return self.network.with_inbox(node_state, inbox)

    def forget_if_harmless(self, after: list[int], position: Position) -> None:
        """Take a node out of the system if it is isolated, and can never lead again."""
        rules = self.rules
        # Without heartbeats, the failure detector still tells it of crashes
        has_other_events = rules.recoveries or (rules.crashes and not rules.has_heartbeats)
        local = self.network.node_states[after[position]].local
        if has_other_events or local <= DEAD or not rules.is_isolated(after, position):
            return
        if (position, local) not in self.matters:
            self.matters[position, local] = self.may_matter(position, local)
        if not self.matters[position, local]:
            empty = self.network.empty_inbox
            after[position] = self.network.number_node_state(position, DEAD, empty)

    def may_matter(self, position: Position, start: int) -> bool:
        """Return whether a node leads or raises after its timers have fired in some order."""
        own_id = self.rules.ids[position]
        reached = [start]
        for number in reached:  # which grows
            local = self.nodes.locals[number]
            if local.leadership is not None or len(reached) > MAX_LONE_STATES:
                return True
            for timer in (*local.timers, *local.notices):
                for response in self.list_responses(LocalInput(number, position, timer)):
                    elected = [leader for _, leader, _ in response.elected]
                    if response.error or own_id in elected:
                        return True
                    if response.local not in reached and not self.is_later(response.local):
                        reached.append(response.local)
        return False

    def list_responses(self, local_input: LocalInput) -> list[Response]:
        """Return the responses of a node to an event, with each delay that it may draw."""
        return [self.nodes.response(local_input, it) for it in self.nodes.list_delays(local_input)]
