"""A copy that elects through ZooKeeper with the adapter of that name, and ends when it does not lead any more."""

import os
import time
from threading import Thread

from bench.services.adapters.recipes.zookeeper_election import ZooKeeperElection

host, port = os.environ["ZOOKEEPER"].split(":")
copy = ZooKeeperElection(os.getpid(), [int(port)], "key", {"ttl": 4.0})
copy.host = host
Thread(target=copy.contend, daemon=True).start()
copy.leading.wait()
print("became leader", flush=True)
while copy.leading.is_set() and time.monotonic() < copy.until:
    time.sleep(0.01)
os._exit(0)
