"""PySyncObj: Python processes that share objects, here a set of locks, and elect a leader with
Raft.
"""

import signal
from collections.abc import Mapping
from functools import cache, cached_property
from pathlib import Path
from threading import get_ident
from typing import Any, ClassVar

from algorithms.parameter import seconds
from bench._support.host.python_command import python_command
from bench.services.model import PASSWORD_FILE, Server, System, View

LEADER_STATE = 2


class Pysyncobj(System):
    """A follower stands for election 0.4 to 1.4 s after the last heartbeat; a broken connection is
    down for up to 5 s.
    """

    name = "pysyncobj"
    needs_quorum = True
    decides = "0.4 to 1.4 s, fixed"
    packages: ClassVar[tuple[str, ...]] = ("pysyncobj", "cryptography")  # for the password
    servers = 3
    silence = 1.4  # the election timeout is 0.4 to 1.4 s
    belief = 30.0  # its `leaderFallbackTimeout`
    ttl: float = seconds(3, 0.5, "how long a silent client keeps a lock, in seconds")

    @cached_property
    def credentials(self) -> Mapping[str, str]:  # type: ignore[override]
        return {"PYSYNCOBJ_PASSWORD": self.password}

    def prepare(self, server: Server) -> None:
        (server.folder / PASSWORD_FILE).write_text(self.password)

    def command(self, server: Server) -> list[str]:
        listen = f"{server.bind_address}:{server.ports[0]}"
        others = [it for it in server.peers if it is not server]
        addresses = [f"{it.host}:{it.ports[0]}" for it in (server, *others)]
        return python_command(__name__, "run_server", listen, self.ttl, *addresses)

    def view(self, server: Server) -> View:
        address = f"{server.admin}:{server.ports[0]}"
        status = get_client(self.password, get_ident()).executeCommand(address, ["status"])
        leads = status["state"] == LEADER_STATE
        return View(leads, status["leader"] is not None, status["raft_term"])

    def version(self) -> str:
        from importlib.metadata import version

        return f"pysyncobj {version('pysyncobj')}"


@cache
def get_client(password: str, _thread: int) -> Any:
    """Return a thread's cached client; deriving its key takes longer than a poll's period."""
    from pysyncobj.utility import TcpUtility

    return TcpUtility(password or None, timeout=1)


def run_server(listen: str, ttl: str, me: str, *others: str) -> None:
    """Run one server until it is killed."""
    from pysyncobj import SyncObj, SyncObjConf
    from pysyncobj.batteries import ReplLockManager

    settings = SyncObjConf(bindAddress=listen, password=Path(PASSWORD_FILE).read_text() or None)
    SyncObj(me, others, settings, [ReplLockManager(float(ttl), me)])
    signal.pause()
