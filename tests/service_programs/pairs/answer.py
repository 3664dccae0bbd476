"""Renews a lease in etcd, and reads the answer: the lease may be gone by then."""

import os
import signal
import sys
import time
from urllib.parse import urlsplit

from etcd3gw import Etcd3Client
from etcd3gw.exceptions import Etcd3Exception
from ledger import act

TTL = 2
signal.signal(signal.SIGTERM, lambda *_: sys.exit())
url = urlsplit(os.environ["ETCD_URL"])
client = Etcd3Client(url.hostname, url.port, timeout=1)
while True:
    began = time.monotonic()
    lock = client.lock("leader", ttl=TTL)
    try:
        leads = lock.acquire()
        if not leads:
            lock.lease.revoke()
            time.sleep(0.2)
        while leads:
            until = began + TTL - 0.2
            while time.monotonic() < min(until, began + 0.4):
                act()
            began = time.monotonic()
            left = lock.refresh()
            leads = left > 0  # or: leads = True
    except Etcd3Exception:
        time.sleep(0.2)
