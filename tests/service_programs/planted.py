"""Contenders whose behaviour is known exactly."""

import os
import time
from typing import Any

from bench.services.adapters.servers.redis import Redis
from bench.services.model import Recipe


class Planted(Recipe):
    service = Redis
    packages = ("redis",)

    def take(self, seconds: float) -> Any:
        """Take a lock that expires after so many seconds; the client, with a new fencing token."""
        from redis import Redis as Client

        client = Client(self.host, self.port, password=os.environ["REDIS_PASSWORD"])
        while not client.set(self.key, self.me, nx=True, px=round(1000 * seconds)):
            time.sleep(0.005)
        return client, int(client.incr("token"))


class SlowToLeave(Planted):
    """Works on for 0.6 s after SIGTERM; then nobody leads for 0.5 s."""

    def contend(self) -> None:
        client, token = self.take(60)
        self.lead(token)
        stop, self.lost = self.lost, lambda: None  # type: ignore[method-assign]
        try:
            time.sleep(60)
        finally:
            time.sleep(0.6)
            stop()
            time.sleep(0.5)
            client.delete(self.key)


class EndsItself(Planted):
    """The first leader ends its process, as client-go's elector recommends when it loses the leadership."""

    def contend(self) -> None:
        client, token = self.take(0.5)
        self.lead(token)
        if token == 1:
            os._exit(1)
        while client.set(self.key, self.me, px=500):
            time.sleep(0.1)


class EndsItsService(Planted):
    """The first leader ends the service, which nothing in a trial does."""

    def contend(self) -> None:
        client, token = self.take(1)
        self.lead(token)
        if not os.path.exists(os.environ["ENDED"]):
            open(os.environ["ENDED"], "w").close()
            client.shutdown(nosave=True)
        while client.set(self.key, self.me, px=1000):
            time.sleep(0.1)


class CountsDown(Planted):
    """Each leader has a lower fencing token than the one before."""

    def contend(self) -> None:
        client, token = self.take(0.5)
        while client.set(self.key, self.me, px=500):
            self.lead(1000 - token)
            time.sleep(0.1)


class ByTheClock(Planted):
    """A leader goes home at the end of an hour by the time of day."""

    def contend(self) -> None:
        client, token = self.take(60)
        self.lead(token)
        since = time.time()
        while time.time() < since + 3600:
            time.sleep(0.01)
        self.lost()
        client.delete(self.key)
        time.sleep(60)
