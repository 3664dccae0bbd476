"""Run short jobs under redis-py's `Lock`."""

import os
import time

import redis
from redis.lock import Lock
from work import work_until

client = redis.StrictRedis.from_url(os.environ["REDIS_URL"], socket_timeout=0.5)
while True:
    try:
        lock = Lock(client, "job", timeout=2)
        asked = time.monotonic()
        if lock.acquire(blocking=False):
            work_until(asked + 1.2)
            lock.release()
            time.sleep(0.2)
    except redis.RedisError:
        pass
    time.sleep(0.05)
