"""PySyncObj: Python processes that share objects, here a set of locks, and elect a leader with
Raft.
"""

import signal
from typing import ClassVar

from algorithms.parameter import seconds
from bench._support.host.python_command import python_command
from bench.services.model import Server, System, View

LEADER_STATE = 2


class Pysyncobj(System):
    """A follower stands for election 0.4 to 1.4 s after the last heartbeat; a broken connection is
    down for up to 5 s.
    """

    name = "pysyncobj"
    needs_quorum = True
    decides = "0.4 to 1.4 s, fixed"
    packages: ClassVar[tuple[str, ...]] = ("pysyncobj",)
    servers = 3
    silence = 1.4  # the election timeout is 0.4 to 1.4 s
    belief = 30.0  # its `leaderFallbackTimeout`
    ttl: float = seconds(3, 0.5, "how long a silent client keeps a lock, in seconds")

    def command(self, server: Server) -> list[str]:
        listen = f"{server.bind_address}:{server.ports[0]}"
        others = [it for it in server.peers if it is not server]
        addresses = [f"{it.host}:{it.ports[0]}" for it in (server, *others)]
        return python_command(__name__, "run_server", listen, self.ttl, *addresses)

    def view(self, server: Server) -> View:
        from pysyncobj.utility import TcpUtility

        address = f"{server.admin}:{server.ports[0]}"
        status = TcpUtility(timeout=1).executeCommand(address, ["status"])
        leads = status["state"] == LEADER_STATE
        return View(leads, status["leader"] is not None, status["raft_term"])

    def version(self) -> str:
        from importlib.metadata import version

        return f"pysyncobj {version('pysyncobj')}"


def run_server(listen: str, ttl: str, me: str, *others: str) -> None:
    """Run one server until it is killed."""
    from pysyncobj import SyncObj, SyncObjConf
    from pysyncobj.batteries import ReplLockManager

    SyncObj(me, others, SyncObjConf(bindAddress=listen), [ReplLockManager(float(ttl), me)])
    signal.pause()
