"""Elects by a lock in Redis, and logs each operation. The first argument names one habit of real programs."""

import os
import signal
import sys
import time
from contextlib import suppress
from threading import Thread

import redis

habit = sys.argv[1]
signal.signal(signal.SIGTERM, lambda *_: os._exit(0))
client = redis.Redis.from_url(os.environ["REDIS_URL"], socket_timeout=30)
if habit == "discovers":  # asks for the real address, and leaves the first connection idle
    directory = client
    client = redis.Redis("127.0.0.1", int(directory.config_get("port")["port"]), password=os.getenv("REDIS_PASSWORD"))
lock = client.lock("leader", timeout=15 if habit == "long-lease" else 1, sleep=0.05)


def work() -> None:
    while True:
        print("operation")
        time.sleep(0.05)
        print("done")
        time.sleep(1.5 if habit in ("rare", "forgets") else 0)


while habit in ("scans", "jobs", "unlocked-jobs"):
    with suppress(redis.RedisError):
        if lock.acquire(blocking=False) or habit == "unlocked-jobs":
            print("operation")
            time.sleep(0.01 if habit == "scans" else 0.15)
            print("done")
            lock.release()
    time.sleep(0.2)


def may_work(retries: int = 2) -> bool:
    """Take the lock for a job, or wrongly go on without it after a timeout or an error."""
    try:
        return lock.acquire(blocking_timeout=4) or habit == "stops-waiting"
    except redis.TimeoutError:
        return habit == "fails-open"
    except redis.ConnectionError:
        time.sleep(1)
        return may_work(retries - 1) if retries else habit == "stops-retrying"


if habit in ("fails-open", "fails-closed", "stops-waiting", "stops-retrying", "deletes-any"):
    client = redis.Redis.from_url(os.environ["REDIS_URL"], socket_timeout=5, retry=None)
    lock = client.lock("job", timeout=10 if habit == "stops-waiting" else 4, sleep=0.05)
    while True:
        if may_work():
            print("operation")
            time.sleep(2.5 if habit == "deletes-any" else 0.5)
            print("done")
            with suppress(redis.RedisError):
                client.delete("job") if habit == "deletes-any" else lock.release()
        time.sleep(0.9)

try:
    if not lock.acquire(blocking_timeout=2 if habit == "standby-exits" else None):
        sys.exit("another replica leads")
except redis.RedisError:
    if habit != "numb":
        raise
    signal.pause()  # as if only the electing thread had died
Thread(target=work, daemon=True).start()  # goes on while Redis does not answer
while True:
    time.sleep(0.3)
    try:
        lock.extend(0.6) if habit == "adds" else lock.reacquire()
    except redis.RedisError:
        if habit not in ("forgets", "numb"):
            raise
        signal.pause()  # as if only the renewing thread had died
