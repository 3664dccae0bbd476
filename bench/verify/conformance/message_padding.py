"""Wrap any algorithm so that it sends large messages.

An engine may take another code path for a message that does not fit into one write. That must
change neither the algorithm's behaviour nor the counts.
"""

from functools import cache
from typing import Any
from urllib.parse import quote, unquote

import msgspec

from algorithms.model import Key, Message, Node, Port, Position
from bench.oracle.theorem_check import claims_of
from bench.trial.scenario import find_algorithm

PADDING = "x" * 10_000


def padded_algorithm_name(algorithm: str) -> str:
    """Return the name under which an algorithm with padded messages is loaded.

    Its own name is quoted, so that its colon, dots and slashes are not parsed as part of this one.
    """
    quoted = quote(algorithm, safe="").replace(".", "%2E")
    return f"{__name__}:{quoted}"


@cache
def __getattr__(name: str) -> type[Node]:
    """Return the algorithm with this quoted name, with padded messages.

    It sends the same messages, each longer by `PADDING`, and receives them without it.
    """
    if name.startswith("__"):
        raise AttributeError(name)
    node_class: type[Node] = find_algorithm(unquote(name))
    longer = {kind: add_padding(kind) for kind in node_class.messages}
    shorter = {long: kind for kind, long in longer.items()}

    def lengthen(msg: Message) -> Any:
        return longer[type(msg)](*msgspec.structs.astuple(msg))

    def shorten(msg: Message) -> Message:
        *fields, _ = msgspec.structs.astuple(msg)
        return shorter[type(msg)](*fields)

    class Long(node_class):  # type: ignore[valid-type, misc]
        messages = tuple(shorter)
        claims = claims_of(node_class)

        def send(self, port: Port, msg: Message) -> None:
            super().send(port, lengthen(msg))

        def broadcast(self, msg: Message) -> None:
            super().broadcast(lengthen(msg))

        def pass_on(self, port: Port, msg: Message) -> None:
            super().pass_on(port, lengthen(msg))

        def deliver(self, source: Position, port: Port, key: Key, msg: Message) -> bool:
            return bool(super().deliver(source, port, key, shorten(msg)))

    # It differs from the algorithm only in the length of its messages
    Long.__name__ = node_class.__name__
    Long._handlers = node_class._handlers
    return Long


def add_padding(kind: type[Message]) -> Any:
    """Return a subclass of a message type with a long field at its end."""
    padding = ("conformance_padding", str, PADDING)  # a message may have a `padding` of its own
    return msgspec.defstruct(kind.__name__, [padding], bases=(kind,), frozen=True)
