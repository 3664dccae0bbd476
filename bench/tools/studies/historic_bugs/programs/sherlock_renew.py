"""Lead for as long as sherlock renews the lock."""

import os
import time

import redis
import sherlock
from work import work_until

client = redis.Redis.from_url(os.environ["REDIS_URL"], socket_timeout=0.5)
while True:
    try:
        lock = sherlock.RedisLock("job", client=client, expire=2)
        asked = time.monotonic()
        holds = lock.acquire(blocking=False)
        while holds:
            work_until(asked + 0.7)
            asked = time.monotonic()
            holds = lock.renew()
    except (redis.RedisError, sherlock.LockException):
        pass
    time.sleep(0.1)
