"""The live page answers its own reader and nobody else."""

import http.client
from collections.abc import Iterator
from urllib.parse import urlsplit
from urllib.request import ProxyHandler, build_opener

import pytest

from bench.live.main import open_page
from bench.live.private_http_server import PageResponse, PageServer


@pytest.fixture
def server() -> Iterator[PageServer]:
    with PageServer(lambda path, posted: PageResponse("text/plain", f"{path} {posted}".encode())) as server:
        yield server


def ask(server: PageServer, path: str, method: str = "GET", **headers: str) -> tuple[int, str]:
    connection = http.client.HTTPConnection("127.0.0.1", server.server_port, timeout=5)
    connection.request(method, path, b"action" if method == "POST" else None, headers)
    answer = connection.getresponse()
    return answer.status, answer.read().decode()


def test_who_knows_the_address_gets_an_answer(server: PageServer) -> None:
    path = urlsplit(server.address).path
    assert ask(server, path) == (200, " None")
    assert ask(server, f"{path}action", "POST", Origin=f"http://127.0.0.1:{server.server_port}") == (
        200,
        "action b'action'",
    )
    assert ask(server, path, Host="localhost:8000") == (200, " None"), "through a tunnel it has another port"


def test_nobody_else_does(server: PageServer) -> None:
    path = urlsplit(server.address).path
    for other in ("/", "/views", path[:-2] + "/", path.upper(), "*"):
        assert ask(server, other)[0] == 403, other
    for host in ("rebound.example", f"rebound.example:{server.server_port}", "127.0.0.1.example", "", "[", "0.0.0.0"):
        assert ask(server, path, Host=host)[0] == 403, host
    for origin in ("http://other.example", "null", "https://127.0.0.1", f"http://localhost:{server.server_port}"):
        assert ask(server, path, "POST", Origin=origin)[0] == 403, origin


def test_the_browser_gets_an_address_that_works_once(server: PageServer, monkeypatch: pytest.MonkeyPatch) -> None:
    opened = list[str]()
    monkeypatch.setenv("DISPLAY", ":0")
    monkeypatch.setattr("webbrowser.open", opened.append)
    open_page(server, "1/")
    (address,) = opened
    assert server.secret not in address
    assert ask(server, urlsplit(address).path, Host="rebound.example")[0] == 403
    with build_opener(ProxyHandler({})).open(address) as page:
        assert (page.url, page.read()) == (f"{server.address}1/", b"1/ None")
    assert ask(server, urlsplit(address).path)[0] == 403


def test_an_unused_address_expires(server: PageServer, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("bench.live.private_http_server.SINGLE_USE_TTL_S", 0)
    assert ask(server, urlsplit(server.single_use_address()).path)[0] == 403


def test_only_this_machine_reaches_it(server: PageServer) -> None:
    assert server.server_address[0] == "127.0.0.1"


def test_two_run_side_by_side_with_secrets_of_their_own(server: PageServer) -> None:
    with PageServer(server.respond) as other:
        assert ask(server, urlsplit(other.address).path)[0] == 403
