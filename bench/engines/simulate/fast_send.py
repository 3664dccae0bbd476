"""Queue the messages of a fault-free election directly from `Node.send`.

Normally a node records its effects and the engine applies them afterwards, because the node may
crash between two sends or be observed. Neither happens in `FastSimulation`, so `send` does the work
itself, without an effect object, a list or a second pass. `direct_send_class` makes it a method of
the nodes.

At a million nodes, most of the time goes to cache misses. So the engine keeps its data about a node
on the node itself, and an event refers to the node directly.
"""

from collections.abc import Callable
from itertools import count
from math import floor
from typing import Any

from algorithms.model import NEXT, PREVIOUS, Message, Node, Port
from bench.engines.base.handler_errors import make_node
from bench.engines.base.node_factory import node_maker
from bench.engines.base.node_runtime import NodeRuntime
from bench.engines.simulate.calendar_queue import CalendarQueue
from bench.engines.simulate.state import SimulationState, encode
from bench.trial.scenario import Scenario

# An event in the `CalendarQueue`
DirectEvent = tuple[
    int,  # its time
    int,  # its order among the events of that time
    Any,  # its target; None if that is dead
    Any,  # the target's port for the message; the name of a timer
    int,  # the causal depth of the message
    Message | None,  # None if it is a timer
    Any,  # the tally of the message
]
NODE, DEPTH, MSG = 2, 4, 5


class SendContext:
    """The state that nodes need to send messages."""

    # `SimulationState` has too many attributes for fast lookup, so some are copied here
    __slots__ = {
        "arrivals": "copied from the state",
        "bound": "copied from the state",
        "constant_hop": "copied from the state",
        "delay": "copied from the state",
        "drawn": "copied from the state",
        "max_hop": "the longest time (ns) that a message took",
        "msg": "the message that the node handles, or that it sent last",
        "n": "the number of nodes",
        "nodes": "copied from the state",
        "now": "the time of the event that is handled",
        "orders": "numbers the messages",
        "queue": "the pending events",
        "source_ranks": "copied from the state",
        "state": "of the simulation",
        "tally": "that of `msg`",
        "target_ranks": "copied from the state",
        "uniform": "the random numbers of the network",
    }
    queue: CalendarQueue

    def __init__(self, state: SimulationState) -> None:
        self.state = state
        self.arrivals = state.arrivals
        self.bound = state.bound
        self.delay = state.delay
        self.drawn = state.drawn
        self.n = state.scenario.n
        self.nodes = state.nodes
        self.constant_hop = state.constant_hop
        self.source_ranks = state.source_ranks
        self.target_ranks = state.target_ranks
        self.uniform = state.network.random
        self.orders = count()
        self.now = 0
        self.max_hop = 0
        self.msg: Message | None = None
        self.tally: Any = None


# Every message passes through this function, so all helpers are inlined
def send(self: Any, port: Port, msg: Message) -> None:  # noqa: C901, PLR0912, PLR0915
    """Queue a message immediately, in place of `Node.send`."""
    try:
        context = self._post
    except AttributeError:  # the node is still in `init`
        Node.send(self, port, msg)
        return

    # A forwarded message keeps its tally: encoding it again takes a tenth longer
    if msg is not context.msg:
        context.msg = msg
        kind = type(msg)
        context.tally = context.state.tallies[kind, len(encode(msg))]
        if kind is context.drawn:
            context.state.note_draw(self._position, msg)

    peer = successor = self._after
    if successor is None:
        there, back = self.links[port]
        peer = context.nodes[there]
    elif port == NEXT:
        there = successor._position
        back = PREVIOUS
    else:
        raise KeyError(port)

    order = next(context.orders)
    hop = context.constant_hop
    if hop:  # no message can overtake another
        time = context.now + hop
        order |= context.source_ranks[self._position] ^ context.target_ranks[there]
    else:
        uniform = context.uniform
        hop = floor(uniform() * context.bound) + 1 if context.bound else context.delay()
        time = context.now + hop
        # Links are FIFO
        if successor is None:
            link = self._position * context.n + there
            if time < context.arrivals[link]:
                time = context.arrivals[link]
            context.arrivals[link] = time
        else:
            last = peer._arrival
            if last is not None and time < last:
                time = last
            peer._arrival = time

    # A message that is held behind another takes no longer than that one, so only its own hop can
    # raise the maximum
    if hop > context.max_hop:
        context.max_hop = hop
    tally = context.tally
    tally[0] += 1
    self._sent += 1

    # `CalendarQueue.add`, inlined
    event = (time, order, peer, back, self._depth, msg, tally)
    queue = context.queue
    if time < queue.edge:
        put = queue.put
        put(queue.soon, event)
    else:
        queue.later[time // queue.width].append(event)


# The engine's attributes of a node
ENGINE_SLOTS = (
    "_after",  # its successor on a unidirectional ring; otherwise None
    "_arrival",  # arrival time of the last message in flight from its predecessor, or None
    "_depth",  # the causal depth of its next message
    "_entered",  # the epoch that it was last seen in
    "_position",
    "_post",  # the `SendContext`
    "_sent",  # how many messages it sent
)


def broadcast(self: Node, msg: Message) -> None:
    """Queue a message to every port immediately, in place of `Node.broadcast`."""
    for port in self.ports:
        send(self, port, msg)


def pass_on(self: Node, port: Port, msg: Message) -> None:
    """Forward a message immediately, in place of `Node.pass_on`."""
    send(self, PREVIOUS if port == NEXT else NEXT, msg)


DIRECT_SEND_METHODS: dict[str, Callable[..., None]] = {
    "send": send,
    "broadcast": broadcast,
    "pass_on": pass_on,
}
_direct_send_classes: dict[type[Node], type[Node] | None] = {}


def direct_send_class(scenario: Scenario) -> type[Node] | None:
    """Return a subclass of the scenario's algorithm that queues its messages directly.

    Returns None if the algorithm overrides sending.
    """
    node_class = scenario.node_class
    if node_class not in _direct_send_classes:
        _direct_send_classes[node_class] = (
            None if overrides_sending(node_class) else make_direct_send_class(scenario)
        )
    return _direct_send_classes[node_class]


def overrides_sending(node_class: type[Node]) -> bool:
    """Return whether an algorithm overrides how it sends or receives."""
    usual = ["deliver"]
    # With `around`, it is a user's class, whose send methods the loader has wrapped
    if node_class.around is None:
        usual += DIRECT_SEND_METHODS
    return any(getattr(node_class, name) is not getattr(Node, name) for name in usual)


def make_direct_send_class(scenario: Scenario) -> type[Node]:
    """Create a node class that queues its messages directly.

    Attributes that its nodes have after `init` get slots, because a dict lookup costs another
    memory access. Without slots, and without ids stored in ring order (`choose_ids`), the loop
    takes 1.11 times as long at a million nodes.
    """
    node_class = scenario.node_class
    runtime = NodeRuntime(scenario, {})
    make = node_maker(scenario, steady=True, runtime=runtime)
    first = make_node(make, scenario, scenario.live[0])
    own = [name for name in getattr(first, "__dict__", ()) if not hasattr(node_class, name)]
    runtime.release()
    methods = DIRECT_SEND_METHODS
    if node_class.around is not None:
        methods = {name: node_class.around(method) for name, method in DIRECT_SEND_METHODS.items()}
    body = {**methods, "__slots__": (*ENGINE_SLOTS, *own), "__module__": node_class.__module__}
    return type(node_class.__name__, (node_class,), body)
