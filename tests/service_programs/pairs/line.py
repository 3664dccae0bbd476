"""Copies stand in a line in ZooKeeper. The first one leads, and each other one waits for the one before it."""

import os
import signal
import sys
import time
from threading import Event

from kazoo.client import KazooClient
from ledger import act

LONGEST = 1.0  # seconds between two acts, after which the session may be over


def find_line() -> list[str]:
    return sorted(client.get_children("/line"))


def wait_for_end(name: str) -> None:
    """Wait until a copy has left the line."""
    gone = Event()
    if client.exists(f"/line/{name}", watch=lambda _: gone.set()):
        gone.wait()


signal.signal(signal.SIGTERM, lambda *_: sys.exit())
client = KazooClient(os.environ["ZOOKEEPER_URL"], timeout=4)
client.start(timeout=60)
client.add_listener(lambda state: state == "CONNECTED" or os._exit(1))  # it may lose its place
try:
    me = client.create("/line/", ephemeral=True, sequence=True, makepath=True).rpartition("/")[2]
    line = find_line()
    while me != line[0]:  # or: if me != line[0]:
        wait_for_end(line[line.index(me) - 1])
        line = find_line()
    last = time.monotonic()
    while time.monotonic() < last + LONGEST:
        last = time.monotonic()
        act()
finally:
    client.stop()
