"""The leader is the replica that has a lock in Redis.

Replace `work`, and run a replica on each machine:

    REDIS_URL=redis://localhost:6379/0 python redis_leader.py
    REDIS_SENTINELS=one:26379,two:26379,three:26379 python redis_leader.py

Sentinel needs exactly three Redis servers, and each new leader then waits a TTL before it works.
A leader exits when its lock may have expired. Let systemd, Docker or Kubernetes start it again.
A lease does not exclude two leaders: only a store that checks the fencing token does.
"""

import faulthandler
import os
import signal
import sys
import time
from contextlib import suppress
from threading import Event, Thread

import redis

NAME = "my-service"
PRIMARY = "mymaster"  # as the sentinels call it
TTL = 3.0  # seconds without renewal after which another replica leads
# At the end, the interpreter writes what it was doing. A log that is not read could block it
NOWHERE = os.open(os.devnull, os.O_WRONLY)

# Redis has no fencing tokens. Its clock serves as one. The last token, which Redis keeps, guards
# against a clock that is set back. If Redis forgets that token, too, tokens fall.
TOKEN = """
local now = redis.call('TIME')
local last = tonumber(redis.call('GET', KEYS[1]) or 0)
local token = string.format('%d', math.max(last + 1, now[1] * 1000000 + now[2]))
redis.call('SET', KEYS[1], token)
return token
"""


def work(token: int) -> None:
    """Replace this.

    Send the token with each write, to a store that refuses any lower than the highest it has seen.
    """
    while True:
        time.sleep(1)


def stop_after(seconds: float) -> None:
    """Exit after some seconds, unless this is called again.

    A thread of the interpreter does it, whatever else the process does. An alarm would not do: in a
    container this may be process 1, and Linux drops every signal to it that has no handler.
    """
    faulthandler.dump_traceback_later(max(seconds, 0.001), exit=True, file=NOWHERE)


def connect() -> redis.Redis:
    """The server at one address, or whichever is the primary if there are sentinels."""
    if "REDIS_SENTINELS" not in os.environ:
        return redis.Redis.from_url(os.environ["REDIS_URL"], socket_timeout=TTL / 3)
    addresses = [address.split(":") for address in os.environ["REDIS_SENTINELS"].split(",")]
    return redis.Sentinel(addresses, socket_timeout=TTL / 3).master_for(
        PRIMARY, socket_timeout=TTL / 3
    )


def replicate(client: redis.Redis) -> None:
    """With sentinels, raise an error unless a replica of Redis has received the last write.

    An isolated primary goes on renewing the lock, while the sentinels promote another server.
    """
    if "REDIS_SENTINELS" in os.environ and client.wait(1, int(TTL / 6 * 1000)) < 1:
        raise redis.TimeoutError("no replica of Redis has confirmed the lock")


def outwait_old_leader() -> None:
    """With sentinels, wait until a leader that holds the lock on a former primary has exited.

    The replica of Redis that has just confirmed this lock may have confirmed that one before.
    """
    if "REDIS_SENTINELS" in os.environ:
        time.sleep(TTL)


def take(client: redis.Redis, lock: redis.lock.Lock) -> int:
    """Wait until this replica has the lock, and return its token."""
    while True:
        try:
            # This also connects, which can take longer than the lock holds
            uptime = client.info("server")["uptime_in_seconds"]
            # A restarted Redis may have lost the lock of a leader that is still working. The
            # uptime is negative if its clock was set back
            has_restarted = 0 <= uptime <= TTL
            began = time.monotonic()
            if not has_restarted and lock.acquire(blocking=False):
                stop_after(began + TTL - time.monotonic())
                token = int(client.eval(TOKEN, 1, f"{NAME}-token"))
                replicate(client)
                return token
        except redis.RedisError as error:
            # Only a leader has a reason to end. Redis may have given the lock all the same, and
            # then nobody leads until it expires
            faulthandler.cancel_dump_traceback_later()
            print(error, flush=True)
            time.sleep(1)
        time.sleep(0.1)


def renew(lock: redis.lock.Lock, over: Event) -> None:
    """Keep the lock until the work is over."""
    # Otherwise this thread may take the signal that should end `work`
    signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGTERM})
    while not over.wait(TTL / 3):
        began = time.monotonic()
        try:
            lock.reacquire()
            replicate(lock.redis)
            stop_after(began + TTL - time.monotonic())
        except redis.exceptions.LockError:
            os._exit(1)  # Redis lost it, and another replica may lead
        except redis.RedisError as error:
            print(error, flush=True)  # the next attempt may succeed in time


def main() -> None:
    # Raised in `work`, so that the lock is free only after it
    signal.signal(signal.SIGTERM, lambda *_: sys.exit())
    client = connect()
    lock = client.lock(NAME, timeout=TTL, thread_local=False)
    token = take(client, lock)
    over = Event()
    renewer = Thread(target=renew, args=(lock, over), daemon=True)
    renewer.start()
    try:
        outwait_old_leader()
        print("became leader", flush=True)
        work(token)
    finally:
        print("stopped leading", flush=True)
        over.set()
        renewer.join()
        with suppress(redis.RedisError):  # it expires
            lock.release()


if __name__ == "__main__":
    main()
