"""A leader that ends by an alarm without a handler, which Linux drops for process 1. `handled` gives it one."""

import os
import signal
import sys
import time

import redis

TTL = 1.0


def ask(command: str, *words: object) -> object:
    """What Redis answers; nothing if it does not."""
    try:
        return client.execute_command(command, *words)
    except redis.RedisError:
        return None


signal.signal(signal.SIGTERM, lambda *_: sys.exit())
if "handled" in sys.argv:
    signal.signal(signal.SIGALRM, lambda *_: os._exit(1))
me = f"{os.uname().nodename}-{os.getpid()}".encode()
client = redis.Redis.from_url(os.environ["REDIS_URL"], socket_timeout=0.3)
began = time.monotonic()
while not ask("SET", "leader", me, "NX", "PX", int(TTL * 1000)):
    time.sleep(0.1)
    began = time.monotonic()
print("became leader")
while True:
    signal.setitimer(signal.ITIMER_REAL, max(0.001, began + TTL - time.monotonic()))
    time.sleep(TTL / 4)
    now = time.monotonic()
    if ask("GET", "leader") == me and ask("PEXPIRE", "leader", int(TTL * 1000)):
        began = now
