"""A lock in Redis with replicas and Sentinel, with the `Lock` of redis-py.

Replication is asynchronous, so a failover may lose the lock or its latest renewals. `contend` is
the same as for a single server; only the client differs: it discovers the primary through the
sentinels.
"""

import os
from collections.abc import Mapping
from contextlib import suppress
from typing import Any

from algorithms.parameter import seconds
from bench.services.adapters.recipes.redis_lock import RedisLock
from bench.services.adapters.servers.redis_sentinel import RedisSentinel


class RedisSentinelLock(RedisLock):
    """As with a single server; if the primary fails, the lock cannot be renewed until Sentinel has
    replaced it.
    """

    name = "redis-sentinel-lock"
    service = RedisSentinel
    apart = True
    reach = 2
    own = RedisLock.own | {"down_after": "30", "timeout": "5"}
    own_source = "`Lock` and `sentinel.conf`"
    down_after: float = seconds(
        5, 0.1, "seconds of silence after which a sentinel takes the primary to be down"
    )
    timeout: float = seconds(1, 0.01, "how long the client waits for an answer, in seconds")

    def __init__(self, me: int, ports: list[int], key: str, parameters: Mapping[str, Any]) -> None:
        super().__init__(me, ports, key, parameters)
        self.proxy_ports: dict[int, int] = {}  # server port -> the proxy port that forwards to it

    @classmethod
    def retry_time(cls, parameters: Mapping[str, Any]) -> float:
        return float((parameters["retries"] + 1) * parameters["timeout"])

    def connect(self) -> Any:
        from redis import Redis, RedisError
        from redis.sentinel import Sentinel

        host, ways = self.host, self.proxy_ports
        options = {"password": os.environ["REDIS_PASSWORD"], "socket_timeout": self.timeout}
        for port in set(self.ports[::2]) - {*ways.values()}:
            with suppress(RedisError):  # a server that is down is not the primary
                config = Redis(host, port, **options).config_get("port")
                ways[int(config["port"])] = port

        class Finder(Sentinel):  # type: ignore[misc]
            def discover_master(self, service_name: str) -> tuple[str, int]:
                return host, ways[super().discover_master(service_name)[1]]

        sentinels = [(self.host, port) for port in self.ports[1::2]]
        finder = Finder(sentinels, sentinel_kwargs=options)
        return finder.master_for("main", **self.client_options())
