"""Give nodes their addresses, and stand in for the sockets that a program inspects."""

import socket
from typing import Any, NamedTuple

Address = tuple[str, int]

OWN_NAMES = frozenset({None, "", "localhost", "127.0.0.1", "0.0.0.0", "::", "::1"})
BROADCAST_NAMES = frozenset({"<broadcast>", "255.255.255.255", "127.255.255.255"})
HOSTS_PER_SUBNET = 150


def name_host(rank: int) -> str:
    """Return the address of the node with the `rank`-th lowest id, from 0.

    The numbers that vary have three digits, so that addresses also have the ids' order as text.
    """
    subnet, host = divmod(rank, HOSTS_PER_SUBNET)
    return f"127.0.{100 + subnet}.{101 + host}"


class Socket(NamedTuple):
    """What a program may ask of the socket behind a server or a transport."""

    here: Address
    there: Address | None
    type: int
    family: int = socket.AF_INET
    proto: int = 0

    def getsockname(self) -> Address:
        return self.here

    def getpeername(self) -> Address | None:
        return self.there

    def fileno(self) -> int:
        return -1

    def getsockopt(self, *_option: Any) -> int:
        return 0

    def setsockopt(self, *_option: Any) -> None:
        """Ignore an option such as `TCP_NODELAY`."""


def describe_socket(here: Address, there: Address | None, is_stream: bool) -> dict[str, Any]:
    """Return the extra information of a transport."""
    kind = socket.SOCK_STREAM if is_stream else socket.SOCK_DGRAM
    return {"sockname": here, "peername": there, "socket": Socket(here, there, kind)}
