"""How a program finds its service."""

import socket
from pathlib import Path

import pytest

from bench.services.workload.endpoint_variables import (
    Endpoint,
    endpoint_variables,
    find_unreachable,
    make_endpoint,
    parse_through,
)


@pytest.mark.parametrize(
    ("value", "servers", "written"),
    [
        ("redis://me:pass:w@rd@cache:1/0?x=1", [("cache", 1)], "redis://me:pass:w@rd@here:9/0?x=1"),
        ("redis://cache/0", [("cache", 6379)], "redis://here:9/0"),
        ("jdbc:postgresql://one,two:6/db", [("one", 5432), ("two", 6)], "jdbc:postgresql://here:9/db"),
        ("cache:80", [("cache", 80)], "here:9"),
        ("http://[::1]:2379", [("::1", 2379)], "http://here:9"),
        ("me:p/w@tcp(db:3306)/app?x=1", [("db", 3306)], "me:p/w@tcp(here:9)/app?x=1"),
        ("port=5 host=db dbname=app", [("db", 5)], "port=9 host=here dbname=app"),
        ("Server=db;Port=5;Uid=me", [("db", 5)], "Server=here;Port=9;Uid=me"),
    ],
)
def test_a_copy_gets_the_same_value_with_another_server(value: str, servers: list, written: str) -> None:
    way = make_endpoint("URL", {"URL": value}, Path())
    assert (way.servers, way.with_address("here:9")) == (servers, written)


@pytest.mark.parametrize("value", ["cache", "host=cache password=secret", "redis://me:secret@cache:port/0", ""])
def test_a_value_without_a_server_is_refused_and_not_repeated(value: str) -> None:
    with pytest.raises(ValueError, match="URL names no host and port") as refused:
        Endpoint("URL", value)
    assert "secret" not in str(refused.value)


def test_a_server_must_be_there() -> None:
    with socket.create_server(("127.0.0.1", 0)) as server:
        port = server.getsockname()[1]
        given = {"URL": f"redis://me:secret@127.0.0.1:{port}/0"}
        assert find_unreachable({"URL": ""}, given) is None
    closed = find_unreachable({"URL": ""}, given)
    assert all(part in closed for part in (f"127.0.0.1:{port}", "URL=BACKEND"))
    assert "secret" not in closed
    unset = find_unreachable({"URL": ""}, {})
    assert all(part in unset for part in ("URL is not set", "URL=BACKEND"))


@pytest.mark.parametrize(
    ("value", "name"),
    [
        ("rediss://cache:1", "cache"),
        ("host=db port=1 sslmode=verify-full", "db"),
        ("postgres://db/app?sslmode=disable", None),
        ("https://10.0.0.1", None),
    ],
)
def test_a_tls_server_keeps_its_name(value: str, name: str | None) -> None:
    assert make_endpoint("URL", {"URL": value}, Path()).tls_name == name


def test_a_service_that_is_not_installed_is_named_with_its_package(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PATH", "")
    assert find_unreachable({"URL": "redis"}, {}).startswith("redis-server not installed; apt install redis-server")
    assert "conda-forge kubernetes-server" in find_unreachable({"KUBECONFIG": "kubernetes"}, {})
    assert "KUBECONFIG=kubernetes" in find_unreachable({"KUBECONFIG": ""}, {})


def test_a_list_of_variables_says_which_servers_to_start() -> None:
    assert parse_through("URL,OTHER=etcd") == {"URL": "", "OTHER": "etcd"}
    with pytest.raises(
        ValueError, match=r"'URL=oracle' names no backend to start; choose from etcd, .* your own server"
    ):
        parse_through("URL=oracle")


def test_a_file_with_the_address_of_a_server_is_copied_for_each_copy(tmp_path: Path) -> None:
    config = tmp_path / "config"
    config.write_text("clusters:\n- cluster:\n    server: https://kube:6443/x\n    name: here\n")
    copied = Path(make_endpoint("KUBECONFIG", {"KUBECONFIG": str(config)}, tmp_path).with_address("here:9"))
    assert "    server: https://here:9/x\n    tls-server-name: kube\n    name: here" in copied.read_text()
    assert copied.stat().st_mode & 0o777 == 0o600
    config.write_text("server: http://one\nserver: http://two\n")
    with pytest.raises(ValueError, match="the file in KUBECONFIG names 2 servers"):
        make_endpoint("KUBECONFIG", {"KUBECONFIG": str(config)}, tmp_path)


def test_a_file_that_is_not_there_is_not_taken_for_a_server() -> None:
    assert (
        find_unreachable({"KUBECONFIG": ""}, {"KUBECONFIG": "/no/where"}) == "KUBECONFIG names a file that is not there"
    )


def test_host_and_port_may_be_in_two_variables(tmp_path: Path) -> None:
    way = make_endpoint("DB_HOST:DB_PORT", {"DB_HOST": "db", "DB_PORT": "5"}, tmp_path)
    assert way.servers == [("db", 5)]
    assert way.assign("here:9") == {"DB_HOST": "here", "DB_PORT": "9"}
    assert endpoint_variables("DB_HOST:DB_PORT", "redis://me@here:7/0") == {"DB_HOST": "here", "DB_PORT": "7"}
    assert endpoint_variables("URL", "redis://here:7/0") == {"URL": "redis://here:7/0"}
    assert find_unreachable({"DB_HOST:DB_PORT": ""}, {"DB_HOST": "db"}).startswith("the variable DB_PORT is not set")


def test_a_host_without_its_port_is_refused_with_what_would_be_right() -> None:
    with pytest.raises(ValueError, match="write REDIS_HOST:REDIS_PORT=redis, with the variable of the port"):
        parse_through("REDIS_HOST=redis")
    with pytest.raises(ValueError, match="if two variables have them, write DB_HOSTNAME:DB_PORT"):
        Endpoint("DB_HOSTNAME", "db")
