"""Works for a while, and gives its lock back. By then, another copy may have it."""

import os
import signal
import sys
import time
from contextlib import suppress

import redis
from ledger import act

signal.signal(signal.SIGTERM, lambda *_: sys.exit())
client = redis.Redis.from_url(os.environ["REDIS_URL"], socket_timeout=0.5, retry=None)
lock = client.lock("leader", timeout=2)
while True:
    with suppress(redis.RedisError):
        began = time.monotonic()
        if lock.acquire(blocking=False):
            print("became leader")
            while time.monotonic() < began + 1.5:
                act()
            print("stopped leading")
            lock.release()  # or: client.delete("leader")
    time.sleep(0.05)
