"""A worker with a lock of its own making in Redis, which never works beside another one.

`test_injection_points.py` changes one line at a time, and makes it careless.
"""

import os
import signal
import sys
import time
import uuid

import redis

TTL = 3.0  # seconds
MARGIN = 0.5  # seconds before its end in which the lock is not used any more
RENEW = "return redis.call('get', KEYS[1]) == ARGV[1] and redis.call('pexpire', KEYS[1], ARGV[2]) or 0"
RELEASE = "return redis.call('get', KEYS[1]) == ARGV[1] and redis.call('del', KEYS[1]) or 0"

client = redis.Redis.from_url(os.environ["REDIS_URL"], socket_timeout=MARGIN, retry=None)
me = uuid.uuid4().hex
px = int(TTL * 1000)
led = False


def take() -> object:
    return client.set("lock", me, nx=True, px=px)


def renew() -> object:
    return client.eval(RENEW, 1, "lock", me, px)


def release() -> object:
    return client.eval(RELEASE, 1, "lock", me)


def work(until: float) -> None:
    """Work for a while, but only as long as the lock holds."""
    end = min(until, time.monotonic() + 1.8)
    while time.monotonic() < end:
        time.sleep(0.02)


def tell(leads: bool) -> None:
    """Print whether this copy leads, if that has changed."""
    global led
    if leads != led:
        print("became leader" if leads else "stopped leading", flush=True)
    led = leads


def main() -> None:
    signal.signal(signal.SIGTERM, lambda *_: sys.exit())
    until = 0.0  # when the lock may be free, on the clock of this process
    while True:
        began = time.monotonic()
        try:
            has_lock = renew() if began < until else take()
            until = began + TTL - MARGIN if has_lock else 0.0
        except redis.RedisError:
            pass  # it may have the lock, and `until` says for how long at least
        tell(time.monotonic() < until)
        try:
            work(until)
        except SystemExit:
            tell(False)
            release()
            raise
        tell(time.monotonic() < until)
        time.sleep(0 if led else 0.1)


if __name__ == "__main__":
    main()
