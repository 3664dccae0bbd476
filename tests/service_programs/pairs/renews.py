"""One thread works and renews its lock. It stops if it does not know whether it still has it."""

import os
import signal
import sys
import time

import redis
from ledger import act

signal.signal(signal.SIGTERM, lambda *_: sys.exit())
client = redis.Redis.from_url(os.environ["REDIS_URL"], socket_timeout=2.5, retry=None)
lock = client.lock("leader", timeout=2)
while True:
    began = time.monotonic()
    try:
        if not lock.acquire(blocking=False):
            time.sleep(0.2)
            continue
    except redis.RedisError:
        continue
    print("became leader")
    until = began + 1.8
    while time.monotonic() < until:
        end = min(until, time.monotonic() + 0.3)
        while time.monotonic() < end:
            act()
        began = time.monotonic()
        try:
            lock.reacquire()
        except redis.RedisError:
            break  # or: began = time.monotonic()
        until = began + 1.8
    lock.local.token = None
    print("stopped leading")
