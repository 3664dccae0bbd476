"""Servers that elect among themselves: the first that reaches a majority leads. With `alone`, none asks for a majority."""

import sys
import time
from http.client import HTTPConnection
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from threading import Thread

number, address, peers, how = int(sys.argv[1]), sys.argv[2], sys.argv[3].split(","), sys.argv[4]
LATE, WAIT = 0.8, 2.0  # seconds after which what a server knows is too old; and before it leads
confirmed = wanted = 0.0


class Answer(BaseHTTPRequestHandler):
    """`/leader` answers 200 if this server leads, and `/` always."""

    def do_GET(self) -> None:
        now = time.monotonic()
        leads = (how == "alone" and wanted) or (now - confirmed < LATE and now - wanted > WAIT and wanted)
        self.send_response(200 if self.path == "/" or leads else 503)
        self.end_headers()

    def log_message(self, *_: object) -> None:
        """Say nothing."""


def reaches(peer: str) -> bool:
    """Whether a server answers."""
    connection = HTTPConnection(peer, timeout=0.2)
    try:
        connection.request("GET", "/")
        return connection.getresponse().status == 200
    except OSError:
        return False
    finally:
        connection.close()


Thread(target=ThreadingHTTPServer((address, 7000), Answer).serve_forever, daemon=True).start()
while True:
    began = time.monotonic()
    there = [peer for peer in peers if reaches(peer)]
    first = bool(there) and there[0] == peers[number - 1] and (how == "alone" or 2 * len(there) > len(peers))
    if not first or not wanted or began - confirmed > LATE:
        wanted = began if first else 0.0
    confirmed = began
    time.sleep(0.1)
