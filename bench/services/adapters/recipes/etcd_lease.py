"""A key in etcd that disappears with its lease, with the `Lock` of etcd3gw.

The leader renews the lease three times per TTL, and retries after an error until its local lease
deadline. Followers watch the key. An etcd3gw watch has no connect timeout, so a follower whose
server is partitioned blocks until the network heals. The fencing token is the creation revision of
the key. etcd counts TTLs in whole seconds, and grants at least 1.5 election timeouts (2 s).
"""

import math
import time
from contextlib import suppress
from typing import Any

from algorithms.parameter import seconds
from bench.services.adapters.servers.etcd import Etcd
from bench.services.model import ClockedRecipe


class EtcdLease(ClockedRecipe):
    """The others wait until the lease has expired, `ttl` after its last renewal; a leader that
    leaves gives it back.
    """

    name = "etcd-lease"
    service = Etcd
    packages = ("etcd3gw",)
    own = {"ttl": "30", "timeout": "0", "deadline": "no"}
    own_source = "`Etcd3Client.lock`"
    timeout: float = seconds(
        1, 0, "how long the client waits for an answer, in seconds; 0: forever"
    )

    def try_acquire(self, lock: Any) -> bool:
        """Try to acquire the lock, and return whether this replica holds it.

        After an error etcd may have granted the lock anyway, which would leave the group leaderless
        for `ttl`, so ask until the outcome is known.
        """
        from etcd3gw.exceptions import Etcd3Exception

        try:
            return bool(lock.acquire())
        except Etcd3Exception:
            while True:
                time.sleep(0.1)
                with suppress(Etcd3Exception):
                    return bool(lock.is_acquired())

    def contend(self) -> None:
        from etcd3gw import Etcd3Client
        from etcd3gw.exceptions import Etcd3Exception, WatchTimedOut

        client = Etcd3Client(self.host, self.port, timeout=self.timeout or None)
        lock = client.lock(self.key, ttl=math.ceil(self.ttl))
        while not self.try_acquire(lock):
            if lock.lease is not None:
                lock.lease.revoke()
            # The key may be gone already, or expire before the watch starts
            with suppress(WatchTimedOut, IndexError):
                _, entry = client.get(lock.key, metadata=True)[0]
                following = int(entry["mod_revision"]) + 1
                client.watch_once(lock.key, timeout=self.ttl, start_revision=following)
        _, entry = client.get(lock.key, metadata=True)[0]
        try:
            while True:
                began = time.monotonic()
                try:
                    if (granted := lock.refresh()) <= 0:
                        break
                except Etcd3Exception:
                    if not began < self.until < math.inf:
                        raise
                    time.sleep(0.1)  # another server may answer before the lease expires
                    continue
                self.ttl = self.granted = granted
                self.renewed(began, int(entry["create_revision"]))
                time.sleep(self.ttl / 3)
        finally:
            self.lost()
            lock.release()
