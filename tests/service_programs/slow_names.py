"""Runs a command that finds Redis as cache.test, where the first of two name servers is silent.

It needs a network and mounted folders of its own: `unshare --map-root-user --net --mount`.
"""

import os
import socket
import subprocess
import sys
from pathlib import Path
from tempfile import TemporaryDirectory
from threading import Thread

from bench._support.host.fork import die_with_parent

PORT = 7001
HEAD = 12  # bytes before a question
ADDRESS = b"\xc0\x0c\0\1\0\1\0\0\0\0\0\4\x7f\0\0\1"  # of what was asked for: 127.0.0.1


def serve(door: socket.socket) -> None:
    """Answer any question for an address of version 4, and no other."""
    while True:
        asked, who = door.recvfrom(1000)
        end = asked.index(b"\0", HEAD) + 5
        is_known = asked[end - 4 : end - 2] == b"\0\1"
        counts = b"\0\1\0\1\0\0\0\0" if is_known else b"\0\1\0\0\0\0\0\0"
        door.sendto(asked[:2] + b"\x81\x80" + counts + asked[HEAD:end] + ADDRESS * is_known, who)


subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
with TemporaryDirectory() as folder, socket.socket(type=socket.SOCK_DGRAM) as silent:
    silent.bind(("127.0.0.2", 53))
    door = socket.socket(type=socket.SOCK_DGRAM)
    door.bind(("127.0.0.3", 53))
    Thread(target=serve, args=(door,), daemon=True).start()
    names = Path(folder, "resolv.conf")
    names.write_text("nameserver 127.0.0.2\nnameserver 127.0.0.3\n")
    subprocess.run(["mount", "--bind", names, "/etc/resolv.conf"], check=True)

    parent = os.getpid()
    redis = ["redis-server", "--port", str(PORT), "--save", "", "--dir", folder]
    given = os.environ | {"REDIS_URL": f"redis://cache.test:{PORT}/0"}
    with (
        subprocess.Popen(redis, stdout=subprocess.DEVNULL, preexec_fn=lambda: die_with_parent(parent)) as server,
        subprocess.Popen(sys.argv[1:], env=given, preexec_fn=lambda: die_with_parent(parent)) as program,
    ):
        code = program.wait()
        server.kill()
sys.exit(code)
