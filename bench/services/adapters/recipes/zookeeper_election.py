"""An ephemeral node in ZooKeeper, with the `Election` of kazoo.

Each replica creates an ephemeral sequential znode, and the oldest one leads. A leader steps down as
soon as its connection is lost (SUSPENDED), or when the ensemble's leader has not answered for
two thirds of a session timeout. The price is that every backend failover deposes it. In kazoo 2.11
a replica that loses its session while waiting can win with the znode of that session, which soon
disappears and causes split brain, so the recipe checks the znode's owner. The fencing token is the
znode's sequence number. ZooKeeper clamps session timeouts between `minSessionTimeout` (two ticks by
default) and 40 s, and kazoo does not expose the negotiated value.
"""

import re
import socket
import time

from algorithms.model import choice
from algorithms.parameter import milliseconds
from bench.services.adapters.servers.zookeeper import ZooKeeper
from bench.services.model import Recipe


class ZooKeeperElection(Recipe):
    """ZooKeeper ends a silent session after `ttl`, at the end of a tick; a leader without a
    connection steps down.
    """

    name = "zookeeper-election"
    service = ZooKeeper
    packages = ("kazoo",)
    own = {"ttl": "10", "shortest": "0"}
    own_source = "`KazooClient`"
    shortest: float = milliseconds(
        3000, 0, "shortest session that the service grants, in ms (minSessionTimeout); 0: two ticks"
    )
    step_down: str = choice(
        "suspended", "lost", meaning="the state of the connection in which a leader steps down"
    )

    def contend(self) -> None:
        from kazoo.client import KazooClient, KazooState

        client = KazooClient(f"{self.host}:{self.port}", timeout=self.ttl)
        over = client.handler.event_object()

        def listen(state: str) -> None:
            if state == KazooState.LOST or (
                state == KazooState.SUSPENDED and self.step_down == "suspended"
            ):
                self.lost()
                over.set()

        def work() -> None:
            over.clear()
            while not over.is_set():
                began = time.monotonic()
                # A server without a quorum still serves reads for many seconds, but only the
                # ensemble's leader can answer a sync
                client.sync("/")
                node = client.exists(f"/{self.key}/{election.lock.node}")
                if node is None or node.owner_session_id != client.client_id[0]:
                    break
                self.granted = self.granted or self.query_session_timeout(client.client_id[0])
                token = int(election.lock.node[-10:]) + 1
                if self.step_down == "lost":
                    self.lead(token)
                    over.wait()
                    break
                held = self.granted or self.ttl
                interval = held / 3
                # A follower reports live sessions to the ensemble's leader only twice a tick. So a
                # partition can hide this renewal, and the session then counts from the one before
                self.lead(token, began - interval + held)
                over.wait(interval)
            self.lost()

        client.add_listener(listen)
        try:
            client.start()
            election = client.Election(f"/{self.key}", str(self.me))
            while True:
                election.run(work)
        finally:
            self.lost()
            client.stop()
            client.close()

    def query_session_timeout(self, session: int) -> float:
        """Return the negotiated timeout of `session` in seconds, or 0 if it is not found.

        Only the session's own server knows it, and the proxy sends each new connection to the next
        server.
        """
        for _ in range(9):
            with socket.create_connection((self.host, self.port), timeout=1) as connection:
                connection.sendall(b"cons")
                told = b"".join(iter(lambda: connection.recv(1 << 16), b"")).decode()
            if found := re.search(rf"sid={session:#x},.*?to=(\d+)", told):
                return int(found[1]) / 1000
        return 0
