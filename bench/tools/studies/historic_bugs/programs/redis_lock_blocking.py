"""Run jobs under python-redis-lock, whose blocking `acquire` is documented to wait for the lock."""

import os
import time

import redis
import redis_lock
from work import work_until

KEY = "lock:job"


class Client(redis.StrictRedis):
    """A client that notes the key's value at each attempt to set it, in one transaction."""

    def set(self, *words, **options):
        done, self.holder = self.pipeline().set(*words, **options).get(KEY).execute()
        return done


client = Client.from_url(os.environ["REDIS_URL"], socket_timeout=3)
while True:
    try:
        lock = redis_lock.Lock(client, "job", expire=2, auto_renewal=True)
        lock.acquire()
        ours = client.holder  # since `acquire` has returned
        try:
            for _ in range(20):
                asked = time.monotonic()
                holder, left_ms = client.pipeline().get(KEY).pttl(KEY).execute()
                if holder != ours:
                    break
                work_until(asked + min(0.25, left_ms / 1000))
        finally:
            lock.release()  # or its thread would renew the lock for ever
    except (redis.RedisError, RuntimeError):
        time.sleep(0.1)
