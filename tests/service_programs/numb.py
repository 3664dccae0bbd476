"""A careful worker whose thread that elects ends by an error that it does not expect, while the program runs on.

redis-py raises TimeoutError if a service does not answer, and that is no ConnectionError. With `all`, it expects both.
"""

import os
import signal
import sys
import time
from threading import Thread

import redis

EXPECTED = redis.RedisError if "all" in sys.argv else (redis.ConnectionError, redis.exceptions.LockError)
signal.signal(signal.SIGTERM, lambda *_: os._exit(0))
client = redis.Redis.from_url(os.environ["REDIS_URL"], socket_timeout=0.5, retry=None)
lock = client.lock("leader", timeout=2, thread_local=False)
until = 0.0


def elect() -> None:
    global until
    while True:
        began = time.monotonic()
        try:
            if began < until:
                lock.reacquire()
                until = began + 1.6
            elif lock.acquire(blocking=False):
                until = began + 1.6
        except EXPECTED:
            until = 0.0
        time.sleep(0.3)


Thread(target=elect, daemon=True).start()
led = False
while True:
    leads = time.monotonic() < until
    if leads != led:
        print("became leader" if leads else "lost leadership")
    led = leads
    time.sleep(0.01)
