"""Keep the in-flight messages of a small system, each in the state of its receiver."""

from collections.abc import Iterable, Sequence

from algorithms.model import Key, Periodic, Position
from bench.verify.explorer.model.assumptions import Rules
from bench.verify.explorer.model.local_transitions import LocalTransitions
from bench.verify.explorer.model.states import (
    DEAD,
    MAX_ON_LINK,
    START_EVENT,
    TO_STORAGE,
    Delivery,
    Events,
    Inbox,
    InFlight,
    Move,
    NodeState,
    SystemState,
)


class Network:
    """The numbered `NodeState`s of a system, and how sending and receiving lead between them."""

    def __init__(self, rules: Rules, nodes: LocalTransitions) -> None:
        self.rules = rules
        self.nodes = nodes
        self.empty_inbox: Inbox = ((),) * (rules.n + 1)
        self.node_states: list[NodeState] = []  # by number
        self.node_state_numbers: dict[tuple[Position, int, Inbox], int] = {}
        # Whether to forget the order of the messages on a link, which a search does not need then
        self.sorts = not rules.fifo
        self.flooded = False  # whether a link became too full

    def number_node_state(self, position: Position, local: int, inbox: Inbox) -> int:
        """Return the number of the node state with this local state and inbox."""
        key = position, local, inbox
        number = self.node_state_numbers.get(key)
        if number is None:
            number = len(self.node_states)
            self.node_state_numbers[key] = number
            node_state = self.make_node_state(position, local, inbox)
            self.node_states.append(node_state)
        return number

    def with_inbox(self, node_state: NodeState, inbox: Sequence[Events]) -> int:
        """Return the number of the same node state with another inbox."""
        return self.number_node_state(node_state.position, node_state.local, tuple(inbox))

    def make_node_state(self, position: Position, local: int, inbox: Inbox) -> NodeState:
        """Create a node state, with its derived fields."""
        from_world = inbox[-1]
        starts = START_EVENT in from_world
        node_state = NodeState(position, local, inbox, starts)
        items = list[InFlight]()
        for source, waiting in enumerate(inbox):
            if waiting:
                link = self.rules.link(source, position)
                items += [(link, event) for event in waiting]
        node_state.in_flight = tuple(items)
        if len(set(items)) < len(items):
            node_state.doubled = frozenset(item for item in items if items.count(item) > 1)
        return node_state

    def local_of(self, state: SystemState, position: Position) -> int:
        """Return the number of a node's local state."""
        return self.node_states[state[position]].local

    def list_node_states(self, state: Sequence[int]) -> list[NodeState]:
        """Return the states of all nodes."""
        return [self.node_states[number] for number in state[: self.rules.n]]

    def list_live(self, state: Sequence[int]) -> list[NodeState]:
        """Return the states of the live nodes."""
        # This runs for every state, and listing all node states first took longer
        found: list[NodeState] = []
        for number in state[: self.rules.n]:
            node_state = self.node_states[number]
            if node_state.local > DEAD:
                found.append(node_state)
        return found

    def list_waiting(self, state: SystemState, link: int) -> Events:
        """Return the numbers of the events in flight on a link."""
        source, target = self.rules.link_ends(link)
        node_state = self.node_states[state[target]]
        return node_state.inbox[source]

    def keep_order(self) -> None:
        """Keep the order of messages on all links from now on."""
        if not self.sorts:
            return
        self.sorts = False
        for node_state in self.node_states:
            node_state.changes.clear()
            node_state.arrivals.clear()

    def has_in_flight(self, state: SystemState) -> bool:
        """Return whether any event is in flight."""
        return any(node_state.in_flight for node_state in self.list_node_states(state))

    def is_electing(self, state: SystemState) -> bool:
        """Return whether a message other than a heartbeat is in flight."""
        for node_state in self.list_node_states(state):
            for _, number in node_state.in_flight:
                event = self.nodes.events.by_number[number]
                if isinstance(event, Delivery) and not isinstance(event.msg, Periodic):
                    return True
        return False

    def dequeue(self, inbox: Inbox, move: Move) -> Inbox:
        """Return an inbox without the event of a move."""
        source, _ = self.rules.link_ends(move.link)
        waiting = list(inbox[source])
        waiting.remove(move.event)
        left = list(inbox)
        left[source] = tuple(waiting)
        return tuple(left)

    def enqueue(self, number: int, item: InFlight) -> int:
        """Return the number of a node state after an event was put on a link to it."""
        node_state = self.node_states[number]
        after = node_state.arrivals.get(item)
        if after is not None:
            return after
        link, event = item
        source, _ = self.rules.link_ends(link)
        waiting = node_state.inbox[source]
        if self.is_useless(node_state, waiting, event):
            node_state.arrivals[item] = number
            return number
        key = self.nodes.locals[node_state.local].key
        arrival = self.outdate(event, key)
        inbox = list(node_state.inbox)
        longer = [*waiting, arrival]
        inbox[source] = self.normalize_link(source, longer)
        after = self.with_inbox(node_state, inbox)
        if len(waiting) == MAX_ON_LINK:
            self.flooded = True  # not cached, so that the flag is set each time
        else:
            node_state.arrivals[item] = after
        return after

    def is_useless(self, node_state: NodeState, waiting: Sequence[int], event: int) -> bool:
        """Return whether an event changes nothing: its node is dead, or it is a mere retry."""
        if node_state.local <= DEAD:
            return True
        if not self.rules.merges_copies:
            return False
        is_message = isinstance(self.nodes.events.by_number[event], Delivery)
        return is_message and event in waiting

    def normalize_link(self, source: int, waiting: list[int]) -> Events:
        """Return the contents of a link in canonical order. Crash notices have no order."""
        if self.sorts or source == self.rules.n:
            waiting.sort()
        return tuple(waiting)

    def sort(self, state: SystemState) -> SystemState:
        """Return the same state, without the order of messages on non-FIFO links."""
        if self.rules.fifo:
            return state
        after = list(state)
        for position in range(self.rules.n):
            node_state = self.node_states[state[position]]
            inbox = [tuple(sorted(waiting)) for waiting in node_state.inbox]
            after[position] = self.with_inbox(node_state, inbox)
        return tuple(after)

    def outdate(self, event: int, key: Key) -> int:
        """Return an event, without its contents if it is from an election before `key`.

        Nodes will discard it. States that differ only in this are merged, which saves a third to a
        half of all states.
        """
        if not self.rules.forgets:
            return event
        news = self.nodes.events.by_number[event]
        if isinstance(news, Delivery) and news.key < key:
            without_contents = Delivery(news.source, 0, (0, ()), None)
            return self.nodes.events[without_contents]
        return event

    def outdate_inbox(self, inbox: Inbox, local: int) -> Inbox:
        """Return the inbox of a node that has entered a later election, with `outdate` applied."""
        key = self.nodes.locals[local].key
        outdated = list(inbox)
        for source in range(self.rules.n):
            waiting = [self.outdate(event, key) for event in inbox[source]]
            outdated[source] = self.normalize_link(source, waiting)
        return tuple(outdated)

    def find_current(self, node_state: NodeState) -> tuple[int, int]:
        """Return the node state without outdated messages, and how many these are."""
        events = self.nodes.events.by_number
        dropped = 0
        inbox = list(node_state.inbox)
        for source in range(self.rules.n):
            waiting = inbox[source]
            current = [event for event in waiting if events[event].msg is not None]
            dropped += len(waiting) - len(current)
            inbox[source] = tuple(current)
        return self.with_inbox(node_state, inbox), dropped

    def find_saved(self, before: int, sends: Iterable[InFlight]) -> int:
        """Return the local state of a node that crashes after these sends.

        `before` is the number of its local state before the step.
        """
        saved = [thing for link, thing in sends if link == TO_STORAGE]
        if saved:
            return saved[-1]
        if before <= DEAD:
            return before
        return self.nodes.locals[before].down

    def crashed_node_state(self, node_state: NodeState, sends: Iterable[InFlight]) -> int:
        """Return the node state of a node that crashes after these sends."""
        down = self.find_saved(node_state.local, sends)
        return self.number_node_state(node_state.position, down, self.empty_inbox)
