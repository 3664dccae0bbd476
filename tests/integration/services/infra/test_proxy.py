"""The way of a contender to its service, as a network cuts it: at both ends."""

import socket
from collections.abc import Iterator
from pathlib import Path

import pytest

from bench.services.infra.proxy import BLACKHOLED, Proxy


@pytest.fixture
def service() -> Iterator[socket.socket]:
    with socket.create_server(("127.0.0.1", 0)) as door:
        door.settimeout(10)
        yield door


def test_a_service_gives_up_who_is_cut_off_and_who_hears_of_it_afterwards(
    service: socket.socket, tmp_path: Path
) -> None:
    proxy = Proxy(2, [[service.getsockname()]], tmp_path / "log", keepalive_timeout=0.2)
    proxy.open()
    try:
        with (
            socket.create_connection(("127.0.0.1", proxy.ports[0][0])) as lost,
            service.accept()[0] as its_end,
            socket.create_connection(("127.0.0.1", proxy.ports[1][0])) as other,
            service.accept()[0] as other_end,
        ):
            proxy.cut[0] = BLACKHOLED
            its_end.settimeout(10)
            assert its_end.recv(1) == b""
            lost.settimeout(0.1)
            with pytest.raises(TimeoutError):
                lost.recv(1)
            other.sendall(b"x")
            assert other_end.recv(1) == b"x"
            proxy.heal()
            lost.settimeout(10)
            assert lost.recv(1) == b""
    finally:
        proxy.close()
        proxy.pipe.close()


def test_a_reply_does_not_reveal_the_address_of_a_server(service: socket.socket, tmp_path: Path) -> None:
    real = "{}:{}".format(*service.getsockname())
    proxy = Proxy(1, [[service.getsockname()]], tmp_path / "log", hidden=[real])
    proxy.open()
    try:
        with socket.create_connection(("127.0.0.1", proxy.ports[0][0]), 10) as client, service.accept()[0] as server:
            server.sendall(f"members: {real}".encode())
            assert client.recv(99).decode() == f"members: 127.0.0.1:{proxy.ports[0][0]}"
    finally:
        proxy.close()
