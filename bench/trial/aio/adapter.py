"""Define `AsyncioNode`, the class in which a user describes an asyncio program."""

import inspect
from collections.abc import Callable, Hashable, Sequence
from functools import cached_property
from typing import Any

from msgspec.structs import replace

from algorithms.model import Node, Replica, View

Leader = str | Sequence[Any] | None  # a host, `host:port`, an address pair, or none


class AsyncioNode(Node):
    """A node that runs a program which is written for asyncio.

    Subclass it, declare the program's times, and write `main` and `status`. Engines never use this
    instance as their node, so its attributes and methods may have any name.

    Attributes:
        heartbeat_s: the time between two heartbeats of the program's leader.
        timeout_s: how long a node waits for one; or the shortest and the longest such time.
        kinds, periodic: what `kind` returns for the messages of an election, and for heartbeats.
        own_modules: installed packages of which each node needs an instance of its own.
        host: the address of this node.
        peers: the addresses of all other nodes. Addresses are ordered like the ids.
    """

    model = replace(Replica.model, start="all")
    heartbeat_s: float
    timeout_s: float | tuple[float, float]
    kinds: Sequence[Hashable] = ()
    periodic: Sequence[Hashable] = ()
    own_modules: Sequence[str] = ()
    term = 0

    def __init_subclass__(cls) -> None:
        cls._check_parameters()
        cls._check_init()
        cls._collect_parameters()
        if not inspect.iscoroutinefunction(cls.main):
            raise TypeError(f"{cls.__name__}.main is no coroutine; write: async def main(self)")
        for name in ("status", "kind"):
            if inspect.iscoroutinefunction(getattr(cls, name)):
                raise TypeError(f"{cls.__name__}.{name} cannot wait; write it without async")

    def __init__(
        self,
        view: View,
        host: str,
        peers: list[str],
        open_directory: Callable[[], str],
        **parameters: Any,
    ) -> None:
        self.host = host
        self.peers = peers
        self.__open_directory = open_directory
        super().__init__(view, **parameters)

    @cached_property
    def directory(self) -> str:
        """Return the path of a directory that is empty in each trial, and survives a crash."""
        return self.__open_directory()

    async def main(self) -> None:
        """Start the program. Its other tasks go on if this returns."""

    def status(self) -> tuple[Leader, int]:
        """Return the leader that this node follows, and its term, or 0 if there are no terms."""
        raise NotImplementedError

    def kind(self, data: bytes) -> Hashable | list[Hashable]:
        """Return the type of the message in `data`, or a list if it holds several.

        On a stream, None is a reply to the last request. Without this method, all messages are
        heartbeats.
        """
        return None


def as_tuple(declared: Any) -> tuple[Any, ...]:
    """Return the members of a declaration; `("vote")` is no tuple, but its meaning is clear."""
    is_single = isinstance(declared, str | bytes) or not hasattr(declared, "__iter__")
    return (declared,) if is_single else tuple(declared)
