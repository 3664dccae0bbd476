"""What the Python programs of this study share: the work of a leader, and a clean exit."""

import os
import signal
import socket
import time

STEP_S = 0.02
_channel = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
signal.signal(signal.SIGTERM, lambda *_: os._exit(0))


def operate():
    """Report one operation of a leader to `try`."""
    host, _, port = os.environ["ELECTION_BENCH_ACT"].rpartition(":")
    _channel.sendto(b"", (host, int(port)))


def work_until(deadline):
    """Operate until a monotonic deadline, so that a pause alone causes no overlap."""
    while time.monotonic() < deadline:
        operate()
        time.sleep(STEP_S)
