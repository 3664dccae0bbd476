"""A stand-in for the API server of Kubernetes that knows Leases alone, and changes one only for those who have seen it.

If the file that it is given exists, it removes it, carries out the next change, and never answers.
"""

import json
import sys
import time
from contextlib import suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from threading import Lock

leases, lock = {}, Lock()


class Answer(BaseHTTPRequestHandler):
    """Keeps each Lease under its path."""

    protocol_version = "HTTP/1.1"

    def answer(self, status: int, body: dict) -> None:
        text = json.dumps(body).encode()
        with suppress(OSError):  # it may have hung up
            self.send_response(status)
            self.send_header("Content-Type", "application/json")
            self.send_header("Content-Length", str(len(text)))
            self.end_headers()
            self.wfile.write(text)

    def do_GET(self) -> None:
        self.answer(200, leases[self.path]) if self.path in leases else self.answer(404, {})

    def do_POST(self) -> None:
        self.change(lambda lease: f"{self.path}/{lease['metadata']['name']}", create=True)

    def do_PUT(self) -> None:
        self.change(lambda _: self.path, create=False)

    def change(self, find_path, create: bool) -> None:
        lease = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        path, version = find_path(lease), lease["metadata"].get("resourceVersion")
        with lock:
            known = leases.get(path, {"metadata": {"resourceVersion": None}})["metadata"]["resourceVersion"]
            if known != version or create != (known is None):
                return self.answer(409, {})
            lease["metadata"]["resourceVersion"] = str(int(version or 0) + 1)
            leases[path] = lease
        if len(sys.argv) > 1 and Path(sys.argv[1]).exists():
            Path(sys.argv[1]).unlink()
            time.sleep(60)
        return self.answer(200, lease)

    def log_message(self, *_: object) -> None:
        """Say nothing."""


server = ThreadingHTTPServer(("127.0.0.1", 0), Answer)
print(server.server_port, flush=True)
server.serve_forever()
