"""List the addresses on which processes can be reached."""

import socket
from contextlib import suppress

import psutil


def list_listeners(pid: int) -> set[tuple[str, int]]:
    """Return host and port of the listening TCP sockets, and of all UDP sockets, of a process and its descendants."""
    root = psutil.Process(pid)
    found = set()
    for process in (root, *root.children(recursive=True)):
        with suppress(psutil.NoSuchProcess):
            for it in process.net_connections("inet"):
                if it.status == psutil.CONN_LISTEN or it.type == socket.SOCK_DGRAM:
                    found.add((it.laddr.ip.removeprefix("::ffff:"), it.laddr.port))  # Java maps IPv4 to IPv6
    return found
