"""A lock that the servers of PySyncObj share, with its `ReplLockManager`.

Replicas join the cluster as non-voting members. The library renews the lock in the background;
`tryAcquire` renews it too, and returns whether it is still held. Clients judge expiry by the wall
clock, so all clocks must be synchronized. There is no fencing token.
"""

import os
import time
from contextlib import suppress

from bench.services.adapters.servers.pysyncobj import Pysyncobj
from bench.services.model import ClockedRecipe


class PysyncobjLock(ClockedRecipe):
    """The others wait until the lock was not renewed for `ttl`; a graceful shutdown releases
    it.
    """

    name = "pysyncobj-lock"
    service = Pysyncobj
    packages = ("pysyncobj",)
    own = {"deadline": "no"}
    own_source = "`ReplLockManager`"
    apart = True

    def contend(self) -> None:
        from pysyncobj import SyncObj, SyncObjConf, SyncObjException
        from pysyncobj.batteries import ReplLockManager

        lock = ReplLockManager(self.ttl, str(self.me))
        settings = SyncObjConf(password=os.environ["PYSYNCOBJ_PASSWORD"] or None)
        member = SyncObj(None, [f"{self.host}:{port}" for port in self.ports], settings, [lock])
        try:
            while True:
                began, pause = time.monotonic(), 0.1
                # The servers may have no leader, while the lock is still valid
                with suppress(SyncObjException):
                    if lock.tryAcquire(self.key, sync=True, timeout=self.ttl / 3):
                        self.renewed(began)
                        pause = self.ttl / 3
                    else:
                        self.lost()
                time.sleep(pause)
        finally:
            self.lost()
            lock.release(self.key, sync=True, timeout=1)
            lock.destroy()
            member.destroy()
