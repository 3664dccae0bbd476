"""Takes a lock in Redis for long jobs, or for work that others compete for. The first argument says which."""

import os
import signal
import sys
import time

import redis

habit = sys.argv[1]
signal.signal(signal.SIGTERM, lambda *_: os._exit(0))
client = redis.Redis.from_url(os.environ["REDIS_URL"])


def acquire(ttl: int) -> int:
    """Wait for the lock, and return its fencing token."""
    while not client.set("lock", "", nx=True, ex=ttl):
        time.sleep(0.05)
    return client.incr("token")


if habit == "loses-every-race":  # never steps down, but gets work only while no newer leader takes it
    token = acquire(1)
    while True:
        client.expire("lock", 1)
        if int(client.get("newest") or 0) <= token:
            client.set("newest", token, ex=2)
            print("wrote", token)
        time.sleep(0.1)

while True:
    token = acquire(5)
    print("started", token)
    overruns = habit == "first-job-overruns" and token == 1
    for _ in range(70 if overruns else 40):  # a pause stops the job's progress
        time.sleep(0.1)
    print("done")
    if int(client.get("token")) == token:
        client.delete("lock")
    time.sleep(0.2)
