"""Redis with Sentinel: a primary and its replicas, each beside a sentinel that elects a new primary
with the others.

A server here is both processes. They are killed, paused and partitioned together.
"""

from collections.abc import Mapping
from typing import Any

from algorithms.model import choice, count
from algorithms.parameter import seconds
from bench.services.adapters.servers.redis import Redis
from bench.services.model import Server, View, wait_until

SENTINEL = 'setpriv --pdeathsig KILL sh -c "sleep 1; exec redis-sentinel sentinel.conf"'
START_WITH_SENTINEL = f"{SENTINEL} & exec redis-server redis.conf"


class RedisSentinel(Redis):
    """The sentinels wait for `down_after` before they replace a primary; its operator asks them to
    before it leaves.
    """

    name = "redis-sentinel"
    own_source = "`sentinel.conf`"
    elects = True
    decides = "down_after = {down_after} s"
    programs = {**Redis.programs, "redis-sentinel": "apt install redis-sentinel"}
    servers = 3
    wants = 2
    period = 0.05
    down_after: float = seconds(
        30, 0.1, "seconds of silence after which a sentinel takes the primary to be down"
    )
    failover_timeout: float = seconds(
        180, 1, "seconds that a failover may take; after a split vote, sentinels wait twice as long"
    )
    planned: str = choice(
        "yes", "no", meaning="whether SENTINEL FAILOVER precedes a graceful shutdown"
    )
    min_replicas: int = count(
        "replicas that must be connected, or the primary refuses writes (min-replicas-to-write)"
    )
    max_lag: float = seconds(
        10, 1, "seconds of silence after which a replica no longer counts (min-replicas-max-lag)"
    )

    def __init__(self, parameters: Mapping[str, Any]) -> None:
        super().__init__(parameters)
        self.silence = self.down_after
        # Room for two retries after a split vote, or for six minutes of shorter ones
        self.rest = max(360.0, 4 * self.failover_timeout)

    def prepare(self, server: Server) -> None:
        primary = f"{server.peers[0].host} {server.peers[0].ports[0]}"
        quorum = len(server.peers) // 2 + 1
        redis = [f"port {server.ports[0]}", 'save ""', f"min-replicas-to-write {self.min_replicas}"]
        redis.append(f"min-replicas-max-lag {self.max_lag:.0f}")
        if server.index:
            redis.append(f"replicaof {primary}")
        sentinel = [f"port {server.ports[1]}", f"sentinel monitor main {primary} {quorum}"]
        sentinel.append(f"sentinel down-after-milliseconds main {self.down_after * 1000:.0f}")
        sentinel.append(f"sentinel failover-timeout main {self.failover_timeout * 1000:.0f}")
        if self.password:
            redis.append(f"masterauth {self.password}")
            sentinel.append(f"sentinel auth-pass main {self.password}")
        self.write_config(server, "redis.conf", *redis)
        self.write_config(server, "sentinel.conf", *sentinel)

    def command(self, server: Server) -> list[str]:
        return ["sh", "-c", START_WITH_SENTINEL]

    def query_sentinel(self, server: Server) -> dict[str, str]:
        """Return what the sentinel of `server` knows about the primary."""
        reply = self.talk(server, b"SENTINEL MASTER main\r\n", port=1)
        words = reply.decode().split("\r\n")[2::2]
        return dict(zip(words[::2], words[1::2], strict=False))

    def view(self, server: Server) -> View:
        role, _, info = self.talk(server, b"ROLE\r\nINFO server\r\n").partition(b"# Server")
        ends = b"shutdown_in" in info  # it refuses writes and waits for its replicas
        is_led = "down" not in self.query_sentinel(server)["flags"]
        return View(b"master" in role and not ends, is_led)

    def is_ready(self, server: Server) -> bool:
        role = self.talk(server, b"ROLE\r\n")
        if b"master" not in role and b"connected" not in role:
            return False  # sentinels do not promote a replica before its first sync
        told = self.query_sentinel(server)  # sentinels cannot elect before they know each other
        return told["num-slaves"] == told["num-other-sentinels"] == str(len(server.peers) - 1)

    def hand_over(self, server: Server) -> None:
        """Request a failover, and wait for the new primary.

        Otherwise the other sentinels would wait for `down_after`.
        """
        if self.planned == "yes" and b"master" in self.talk(server, b"ROLE\r\n"):
            self.talk(server, b"SENTINEL FAILOVER main\r\n", port=1)
            wait_until(lambda: self.query_sentinel(server)["port"] != str(server.ports[0]), 10)
