"""Serve a stand-in for the Kubernetes API server that supports only Leases.

Like the real one, it stores them in etcd and uses optimistic concurrency on the resource version.
"""

import json
from base64 import b64decode, b64encode
from contextlib import suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

from bench.services.model import ask


class LeaseHandler(BaseHTTPRequestHandler):
    """Store each Lease in etcd under its URL path."""

    protocol_version = "HTTP/1.1"
    etcd = ""
    token = ""

    def parse_request(self) -> bool:
        """Read a request's headers, and refuse it unless they have the token."""
        if not super().parse_request():
            return False
        is_known = self.headers["Authorization"] == f"Bearer {self.token}"
        if not is_known:
            self.send_error(401)
        return is_known

    def respond(self, status: int, lease: dict[str, Any], version: str = "") -> None:
        if version:
            lease["metadata"]["resourceVersion"] = version
        text = json.dumps(lease or {"kind": "Status", "code": status}).encode()
        with suppress(OSError):  # the client may have disconnected
            self.send_response(status)
            self.send_header("Content-Type", "application/json")
            self.send_header("Content-Length", str(len(text)))
            self.end_headers()
            self.wfile.write(text)

    def do_GET(self) -> None:
        key = b64encode(urlsplit(self.path).path.encode()).decode()
        found = ask(self.etcd, "/v3/kv/range", {"key": key}).get("kvs")
        if not found:
            return self.respond(404, {})
        lease = json.loads(b64decode(found[0]["value"]))
        return self.respond(200, lease, found[0]["mod_revision"])

    def do_PUT(self) -> None:
        text = self.rfile.read(int(self.headers["Content-Length"]))
        lease = json.loads(text)
        meta = lease["metadata"]
        path = urlsplit(self.path).path
        status = 200
        if self.command == "POST":
            path += f"/{meta['name']}"  # only the body has the name
            status = 201
        key = b64encode(path.encode()).decode()
        value = b64encode(text).decode()
        unchanged = {"key": key, "target": "MOD", "mod_revision": meta.get("resourceVersion", "0")}
        put = {"request_put": {"key": key, "value": value}}
        done = ask(self.etcd, "/v3/kv/txn", {"compare": [unchanged], "success": [put]})
        if done.get("succeeded"):
            self.respond(status, lease, done["header"]["revision"])
        else:
            self.respond(409, {})

    do_POST = do_PUT  # noqa: N815

    def log_message(self, *_: object) -> None:
        """Suppress request logging."""


def serve(host: str, port: str, etcd_port: str) -> None:
    """Serve the API on `port`, with the etcd of the same host as its store."""
    LeaseHandler.etcd = f"{host}:{etcd_port}"
    LeaseHandler.token, _, _ = Path("tokens.csv").read_text().partition(",")
    ThreadingHTTPServer((host, int(port)), LeaseHandler).serve_forever()
