"""Redlock: a lock in the majority of five Redis servers that know nothing of one another, with
pottery.

The leader extends the lock three times per TTL, and steps down if that fails. There is no fencing
token: each server could count leaders, but the counts would diverge.
"""

import math
import os
import sys
import time

from algorithms.model import number
from algorithms.parameter import seconds
from bench.services.adapters.servers.redis import Redis
from bench.services.model import ClockedRecipe, Server, View


class Masters(Redis):
    servers = 5

    def view(self, server: Server) -> View:
        # All are equal, so faults target the first
        return super().view(server)._replace(leads=server.index == 0)


class Redlock(ClockedRecipe):
    """The lock expires `ttl` after its last extension; a leader with only three of the five loses
    it if one fails.
    """

    name = "redlock"
    service = Masters
    packages = ("pottery", "redis")
    own = {"ttl": "10", "timeout": "5", "retries": "10", "deadline": "no"}
    own_source = "`Redlock` of pottery"
    apart = True
    timeout: float = seconds(0.1, 0.01, "how long the client waits for a server, in seconds")
    retries: float = number(0, 0, "how often the client repeats a command that failed")

    def contend(self) -> None:
        from pottery import Redlock as Lock
        from redis import Redis as Client
        from redis.backoff import ExponentialWithJitterBackoff
        from redis.retry import Retry

        retry = Retry(ExponentialWithJitterBackoff(base=0.01, cap=1), int(self.retries))
        password = os.environ["REDIS_PASSWORD"]
        masters = {
            Client(self.host, port, password=password, socket_timeout=self.timeout, retry=retry)
            for port in self.ports
        }
        lock = Lock(
            key=self.key, masters=masters, auto_release_time=self.ttl, num_extensions=sys.maxsize
        )
        lock.acquire()
        try:
            while True:
                began = time.monotonic()
                self.lead(until=began + lock.locked() if self.deadline == "yes" else math.inf)
                time.sleep(self.ttl / 3)
                lock.extend()
        finally:
            self.lost()
            lock.release()
