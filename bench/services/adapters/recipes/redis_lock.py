"""A lock in Redis, with the `Lock` of redis-py.

The lock does not renew itself. `contend` is the loop that most users write: acquire the lock, renew
it three times per TTL, and step down if that fails. If the reply to `acquire` is lost, redis-py
does not know that it holds the lock, and there is no leader until it expires. Redis has no fencing
tokens, so the server's wall clock serves as one; a counter would restart at 1 with a server that
has no persistence.
"""

import os
import time
from typing import Any, ClassVar

from algorithms.model import number
from algorithms.parameter import seconds
from bench.services.adapters.servers.redis import Redis
from bench.services.model import ClockedRecipe, System

FENCING_TOKEN_SCRIPT = """
local time, last = redis.call('TIME'), tonumber(redis.call('GET', KEYS[1]) or 0)
local token = string.format('%d', math.max(last + 1, time[1] * 1000000 + time[2]))
redis.call('SET', KEYS[1], token)
return token
"""  # monotonic while the server runs, even if its clock is set back


class RedisLock(ClockedRecipe):
    """The lock expires `ttl` after its last renewal, whatever became of its holder; a leader that
    leaves releases it.
    """

    name = "redis-lock"
    service: ClassVar[type[System]] = Redis
    packages = ("redis",)
    own = {"ttl": "0", "deadline": "no"}
    own_source = "[Lock](https://redis.readthedocs.io/en/latest/lock.html)"
    ttl: float = seconds(3, 0, "how long the lock holds without renewal, in seconds; 0: forever")
    retries: float = number(10, 0, "how often the client repeats a command that failed")
    timeout: float = seconds(5, 0.01, "how long the client waits for an answer, in seconds")
    poll: float = seconds(0.1, 0.001, "how long a follower waits between two attempts, in seconds")

    def client_options(self) -> dict[str, Any]:
        """Return the client's password, and its timeout and retry options."""
        from redis.backoff import ExponentialWithJitterBackoff
        from redis.retry import Retry

        retry = Retry(ExponentialWithJitterBackoff(base=0.01, cap=1), int(self.retries))
        password = os.environ["REDIS_PASSWORD"]
        return {"password": password, "socket_timeout": self.timeout, "retry": retry}

    def connect(self) -> Any:
        """Return a client of the server."""
        from redis import Redis as Client

        return Client(self.host, self.port, **self.client_options())

    def contend(self) -> None:
        client = self.connect()
        lock = client.lock(self.key, timeout=self.ttl or None)
        while not lock.acquire(blocking=False):
            time.sleep(self.poll)
        token = int(client.eval(FENCING_TOKEN_SCRIPT, 1, self.key + "-token"))
        try:
            while True:
                began = time.monotonic()
                if not (lock.reacquire() if self.ttl else lock.owned()):
                    break
                self.renewed(began, token)
                time.sleep(self.ttl / 3 or 1)
        finally:
            self.lost()
            lock.release()
