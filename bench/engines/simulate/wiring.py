"""Wiring: changes the class of an algorithm so that its messages leave at once, for `Calm`."""

from collections.abc import Callable

from algorithms.model import NEXT, PREVIOUS, Message, Node, Port
from bench.engines.simulate.post import send
from bench.trial.errors import make_node
from bench.trial.making import node_maker
from bench.trial.scenario import Scenario

# The engine's attributes of a node
ENGINE_SLOTS = (
    "_after",  # its next neighbour on a ring in one direction; otherwise None
    "_arrival",  # when the last message in flight from the one before it arrives, if there is any
    "_depth",  # the causal depth of its next message
    "_entered",  # the election that it was last seen in
    "_position",
    "_post",  # carries its messages
    "_sent",  # how many messages it sent
)


def broadcast(self: Node, msg: Message) -> None:
    """Do the same as `Node.broadcast`, at once."""
    for port in self.ports:
        send(self, port, msg)


def pass_on(self: Node, port: Port, msg: Message) -> None:
    """Do the same as `Node.pass_on`, at once."""
    send(self, PREVIOUS if port == NEXT else NEXT, msg)


WIRED_METHODS: dict[str, Callable[..., None]] = {
    "send": send,
    "broadcast": broadcast,
    "pass_on": pass_on,
}
_wired: dict[type[Node], type[Node] | None] = {}


def wire(scenario: Scenario) -> type[Node] | None:
    """The class of a scenario's algorithm, changed so that its messages leave at once.

    None if the algorithm overrides sending itself.
    """
    node_class = scenario.node_class
    if node_class not in _wired:
        _wired[node_class] = None if overrides_sending(node_class) else make_wired(scenario)
    return _wired[node_class]


def overrides_sending(node_class: type[Node]) -> bool:
    """Whether an algorithm sends or receives in a way of its own."""
    usual = ["deliver"]
    # With `around`, the class is a user's, and `sharing` has changed how it sends
    if node_class.around is None:
        usual += WIRED_METHODS
    return any(getattr(node_class, name) is not getattr(Node, name) for name in usual)


def make_wired(scenario: Scenario) -> type[Node]:
    """Make a class of nodes that send at once.

    Attributes that its nodes have from the start get slots, because reading a dict costs another
    access to memory. Without slots, and without ids stored in ring order (`choose_ids`), the loop
    takes 1.11 times as long at a million nodes.
    """
    node_class = scenario.node_class
    first = make_node(node_maker(scenario, steady=True), scenario, scenario.live[0])
    own = [name for name in getattr(first, "__dict__", ()) if not hasattr(node_class, name)]
    ways = WIRED_METHODS
    if node_class.around is not None:
        ways = {name: node_class.around(way) for name, way in WIRED_METHODS.items()}
    body = {**ways, "__slots__": (*ENGINE_SLOTS, *own), "__module__": node_class.__module__}
    return type(node_class.__name__, (node_class,), body)
