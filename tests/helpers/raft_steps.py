"""Take one Raft server through single events."""

from algorithms.model import Effect, Node, Send, View
from algorithms.quorum.raft import Raft


def hear(node: Node, port: int, kind: str, *fields: object) -> None:
    """A message of that kind arrives; a mutated algorithm has its own classes of messages."""
    (message,) = (it for it in node.messages if it.__name__ == kind)
    node.deliver(0, port, (0, ()), message(*fields))


def server(node_class: type[Node] = Raft, term: int = 0, voted: int = 0, **parameters: object) -> Node:
    """Server 2 of five, started or recovered."""
    values = {
        name: parameter.parse(parameter.default) for name, parameter in node_class.parameters.items()
    } | parameters
    node = node_class(View(2, (1, 3, 4, 5), 5, "test"), **values)
    node.on_recover(node_class.record(term, voted)) if term and node_class.record else node.on_start()
    take(node)
    return node


def take(node: Node) -> list[Effect]:
    """The effects of a node since the last call."""
    effects = list(node.effects)
    node.effects.clear()
    return effects


def grants(node: Node, port: int, term: int, log: tuple[int, int] = (1, 1)) -> bool:
    """Whether the server gives its vote to the server behind `port`."""
    hear(node, port, "RequestVote", term, *log)
    (vote,) = (it.msg for it in take(node) if isinstance(it, Send))
    return "granted=True" in str(vote)
