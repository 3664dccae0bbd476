"""Lead while kazoo holds a lock, and a recent `sync` shows that the session lives."""

import contextlib
import os
import time

from kazoo.client import KazooClient
from kazoo.exceptions import KazooException
from kazoo.handlers.threading import KazooTimeoutError
from work import work_until

client = KazooClient(os.environ["ZOOKEEPER"], timeout=4)
while True:
    with contextlib.suppress(KazooException, KazooTimeoutError):
        client.start(timeout=2)
        lock = client.Lock("/job")
        if lock.acquire(timeout=5):
            while True:
                asked = time.monotonic()
                client.sync_async("/job").get(timeout=1)
                if not client.exists_async(f"/job/{lock.node}").get(timeout=1):
                    break
                work_until(asked + 0.3)
    client.stop()
    time.sleep(0.1)
