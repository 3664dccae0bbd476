"""A service that elects its leader by leases in a folder. A word says how it misbehaves."""

import os
import signal
import socket
import sys
import time
from pathlib import Path

TTL = 0.5
folder, how, mine = Path(os.environ["LEASES"]), sys.argv[1], -1
if how == "deaf":
    signal.signal(signal.SIGTERM, signal.SIG_IGN)
if how == "quits":
    sys.exit("no configuration")
if how == "greedy":  # asks no other copy
    print("became leader")
    signal.pause()
if how == "visits":  # its service, once
    host, port = os.environ["URL"].split(":")
    socket.create_connection((host, int(port))).close()
if how == "background" and os.fork():
    sys.exit()
while True:
    newest = max((int(name) for name in os.listdir(folder)), default=0)
    if newest == mine:
        os.utime(folder / str(mine))
    elif mine >= 0:
        mine = -1
        print("no comment" if how == "silent" else "lost leadership")
    if mine < 0 and (not newest or time.time() > os.path.getmtime(folder / str(newest)) + TTL):
        try:
            (folder / str(newest + 1)).touch(exist_ok=False)  # only one can
            mine = newest + 1
            print("became leader")
        except FileExistsError:
            pass
    time.sleep(0.05)
