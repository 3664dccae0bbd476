"""Another thread works. It looks at the clock before each act, whatever the log says."""

import os
import signal
import sys
import time
from threading import Thread

import redis
from ledger import act

TTL = 2
signal.signal(signal.SIGTERM, lambda *_: sys.exit())
client = redis.Redis.from_url(os.environ["REDIS_URL"], socket_timeout=2.5, retry=None)
lock = client.lock("leader", timeout=TTL, thread_local=False)
until = 0.0


def work() -> None:
    while True:
        while time.monotonic() < until:  # or: while until:
            act()
        time.sleep(0.02)


Thread(target=work, daemon=True).start()
while True:
    began = time.monotonic()
    try:
        if until:
            lock.reacquire()
            until = began + TTL - 0.2
        elif lock.acquire(blocking=False):
            until = began + TTL - 0.2
    except redis.RedisError:
        until = 0.0
        lock.local.token = None
    time.sleep(0.2)
