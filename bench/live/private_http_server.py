"""Serve a page that only the user who started the command can reach.

The server listens on 127.0.0.1, and every URL begins with a secret token. It refuses foreign Host
headers (DNS rebinding) and foreign Origin headers (CSRF). The standard library's server is enough
for one page and a few viewers.
"""

import secrets
import time
from collections.abc import Callable, Iterator
from hmac import compare_digest
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler
from math import inf
from socketserver import ThreadingTCPServer
from threading import Thread
from typing import Any, NamedTuple
from urllib.parse import urlsplit

from msgspec import MsgspecError

from bench._support.host.platforms import IS_WINDOWS
from bench.errors import ElectionBenchError

# On any port, since requests may come through a tunnel
LOCAL_HOSTNAMES = ("127.0.0.1", "localhost")
MAX_BODY_BYTES = 1000
REQUEST_TIMEOUT_S = 10.0  # for a client to send its request
SINGLE_USE_TTL_S = 120.0  # for a browser to start
CONTENT_SECURITY_POLICY = (  # the page runs only its own code, and connects only to this server
    "default-src 'none'",
    "script-src 'unsafe-inline'",
    "style-src 'unsafe-inline'",
    "connect-src 'self'",
    "img-src data:",
    "base-uri 'none'",
    "form-action 'none'",
    "frame-ancestors 'none'",
)
RESPONSE_HEADERS = {
    "Cache-Control": "no-store",
    "Content-Security-Policy": "; ".join(CONTENT_SECURITY_POLICY),
    "Referrer-Policy": "no-referrer",  # the address holds the secret
    "X-Content-Type-Options": "nosniff",
}


class PageResponse(NamedTuple):
    """An HTTP response with a complete or a streamed body."""

    content_type: str
    body: bytes | Iterator[bytes] = b""
    file: str = ""  # if set, the browser downloads the body under this name
    status: HTTPStatus = HTTPStatus.OK
    location: str = ""  # the target of a redirect


class RequestRefusedError(ElectionBenchError):
    """A request is refused; the message says why."""


# Takes the path and the POST body, which is None for a GET
Respond = Callable[[str, bytes | None], PageResponse]


class PageServer(ThreadingTCPServer):
    """An HTTP server on a daemon thread.

    Unlike `http.server.HTTPServer` it does not look up its own name, which can take long on macOS.

    Parameters:
        respond: handles requests; an error that it raises becomes a 403 response.
        port: the port to listen on; 0 for any free one.
    """

    daemon_threads = True
    # On Windows, this would let two servers share a port
    allow_reuse_address = not IS_WINDOWS

    def __init__(self, respond: Respond, port: int = 0) -> None:
        super().__init__(("127.0.0.1", port), Handler)
        self.respond = respond
        self.secret = secrets.token_urlsafe(24)
        self.server_port = self.server_address[1]
        self.address = f"http://127.0.0.1:{self.server_port}/{self.secret}/"
        self.single_use: dict[str, tuple[str, float]] = {}  # by path: its page, and its expiry
        Thread(target=self.serve_forever, daemon=True).start()

    def single_use_address(self, page: str = "") -> str:
        """Return an address without the secret that redirects to `page`, but only once and soon."""
        path = f"/{secrets.token_urlsafe(24)}"
        self.single_use[path] = page, time.monotonic() + SINGLE_USE_TTL_S
        return f"http://127.0.0.1:{self.server_port}{path}"

    def redeem(self, path: str) -> str | None:
        """Use up a single-use path, and return where it leads, or None if it is not valid."""
        page, expiry = self.single_use.pop(path, ("", -inf))
        return f"/{self.secret}/{page}" if time.monotonic() < expiry else None

    def __exit__(self, *how: Any) -> None:
        self.shutdown()
        super().__exit__(*how)

    def handle_error(self, request: object, client_address: object) -> None:
        """Ignore the error: a client has disconnected."""


class Handler(BaseHTTPRequestHandler):
    """The handler of one request."""

    server: PageServer
    timeout = REQUEST_TIMEOUT_S

    def do_GET(self) -> None:
        self.answer(None)

    def do_POST(self) -> None:
        length = self.headers.get("Content-Length", "")
        posted = b""
        if length.isdecimal():
            posted = self.rfile.read(min(int(length), MAX_BODY_BYTES))
        self.answer(posted)

    def check_origin(self) -> None:
        """Raise RequestRefusedError if the Host or the Origin is foreign."""
        host = self.headers.get("Host", "")
        if urlsplit(f"//{host}").hostname not in LOCAL_HOSTNAMES:
            raise RequestRefusedError("the Host header is not localhost")
        origin = self.headers.get("Origin")
        if origin not in (None, f"http://{host}"):
            raise RequestRefusedError("cross-origin requests are refused")

    def authorize(self) -> str:
        """Return the path after the secret, or raise RequestRefusedError if that is wrong."""
        _, secret, *path = self.path.split("/", 2)
        if not path or not compare_digest(secret.encode(), self.server.secret.encode()):
            raise RequestRefusedError(
                "the URL is incomplete or has expired; open the one that the command printed"
            )
        return path[0]

    def route(self, posted: bytes | None) -> PageResponse:
        """Return the response to a request that is allowed."""
        self.check_origin()
        if location := self.server.redeem(self.path):
            return PageResponse("text/plain", status=HTTPStatus.SEE_OTHER, location=location)
        return self.server.respond(self.authorize(), posted)

    def answer(self, posted: bytes | None) -> None:
        """Send the response, or a 403 with the reason."""
        try:
            found = self.route(posted)
        except (RequestRefusedError, ValueError, MsgspecError) as error:
            reason = f"{error}\n".encode()
            found = PageResponse("text/plain; charset=utf-8", reason, status=HTTPStatus.FORBIDDEN)
        self.send_response(found.status)
        for name, value in RESPONSE_HEADERS.items():
            self.send_header(name, value)
        self.send_header("Content-Type", found.content_type)
        if found.location:
            self.send_header("Location", found.location)
        if found.file:
            self.send_header("Content-Disposition", f'attachment; filename="{found.file}"')
        pieces = found.body
        if isinstance(pieces, bytes):
            self.send_header("Content-Length", str(len(pieces)))
            pieces = iter([pieces])
        self.end_headers()
        for piece in pieces:
            self.wfile.write(piece)

    def log_message(self, format: str, *values: object) -> None:
        """Suppress the access log."""
