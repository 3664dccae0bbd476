"""Finishes its work when it is asked to end, and gives its lock back."""

import os
import signal
import time
from contextlib import suppress

import redis
from ledger import act

over: list[int] = []
signal.signal(signal.SIGTERM, lambda what, _: over.append(what))
client = redis.Redis.from_url(os.environ["REDIS_URL"], socket_timeout=0.5, retry=None)
lock = client.lock("leader", timeout=2)
until = 0.0


def finish() -> None:
    """Work on for a while, but not for longer than the lock holds."""
    end = min(until, time.monotonic() + 0.7)
    while time.monotonic() < end:
        act()


def release() -> None:
    with suppress(redis.RedisError):
        lock.release()


while not over:
    began = time.monotonic()
    with suppress(redis.RedisError):
        if began < until:
            lock.reacquire()
            until = began + 1.8
        elif lock.acquire(blocking=False):
            until = began + 1.8
    while not over and time.monotonic() < min(until, began + 0.3):
        act()
    time.sleep(0 if began < until else 0.1)
if time.monotonic() < until:
    for step in (finish, release):  # or: for step in (release, finish):
        step()
