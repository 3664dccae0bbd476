"""Redis with Sentinel, and clients that write: how long writes fail, and which are lost although
they were acknowledged.

The primary does not wait for its replicas. One that resumes or is isolated goes on acknowledging
writes, and forgets them when it joins the new primary.
"""

from functools import cache
from typing import Any

from bench.services.adapters.servers.redis_sentinel import RedisSentinel
from bench.services.model import Server


@cache
def get_client(server: Server, password: str) -> Any:
    """Return the cached client of `server`, which reuses its connection until that fails."""
    from redis import Redis
    from redis.backoff import NoBackoff
    from redis.retry import Retry

    return Redis(
        server.admin,
        server.ports[0],
        password=password,
        socket_timeout=1,
        retry=Retry(NoBackoff(), 0),
        decode_responses=True,
    )


class RedisFailover(RedisSentinel):
    """The sentinels wait for `down_after`; what the old primary acknowledges until one of them
    reaches it is lost.
    """

    name = "redis-failover"
    packages = ("redis",)

    def write(self, server: Server, value: str) -> bool:
        return bool(get_client(server, self.password).sadd("writes", value))

    def read(self, server: Server) -> set[str]:
        return set(get_client(server, self.password).smembers("writes"))
