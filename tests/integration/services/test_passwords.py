"""On a shared loopback, servers that can run code need a secret, which their clients get and no result holds."""

import json
import os
import shlex
import ssl
import subprocess
import sys
from base64 import b64encode
from collections.abc import Iterator
from contextlib import closing, contextmanager, suppress
from http.client import HTTPConnection, HTTPSConnection
from itertools import product
from pathlib import Path
from tempfile import TemporaryDirectory

import psutil
import pytest

from bench.services.adapters.applications.patroni import Patroni, locate_certificate
from bench.services.adapters.applications.redis_cluster import RedisCluster
from bench.services.adapters.servers.postgres import Postgres
from bench.services.adapters.servers.redis import Redis
from bench.services.adapters.servers.redis_sentinel import RedisSentinel
from bench.services.catalogue import format_missing
from bench.services.infra.process_groups import Servers
from bench.services.model import Server, System, talk
from bench.services.probe.leader_faults import start_backends
from bench.services.workload.program_spec import Program
from tests import ROOT
from tests.helpers.commands import bench, run_command
from tests.helpers.example_programs import end
from tests.helpers.needs import need_containers, need_system
from tests.helpers.nightly import parametrize
from tests.helpers.run_rows import rows
from tests.helpers.try_commands import PROGRAMS


@contextmanager
def serve(system: type[System], n: int) -> Iterator[Servers]:
    """Run servers without network namespaces."""
    if missing := format_missing(system):
        pytest.skip(missing)
    if system.detaches:
        need_containers()
    with TemporaryDirectory() as folder:
        Path(folder).chmod(0o711)  # as in a trial
        servers = Servers(system({}), n, Path(folder))
        try:
            servers.wait_for_leader()
            yield servers
        finally:
            end(servers)


def list_processes(servers: Servers) -> list[psutil.Process]:
    """Return the processes of all servers."""
    roots = [psutil.Process(pid) for pid in servers.pids.values()]
    return [it for root in roots for it in (root, *root.children(recursive=True))]


def check_postgres(servers: Servers) -> None:
    """Assert that PostgreSQL needs the password, and that other users cannot find it."""
    import psycopg

    for server in servers.all:
        url = servers.system.url.format(f"{server.host}:{server.ports[0]}")
        for replication in ("false", "true"):
            psycopg.connect(url, replication=replication).close()
            for wrong in ("", "postgres"):
                with pytest.raises(psycopg.OperationalError, match="password"):
                    psycopg.connect(url, replication=replication, password=wrong)
        with psycopg.connect(url) as session:
            assert session.execute("SHOW unix_socket_directories").fetchone() == ("",)
    check_hidden(servers)


def check_hidden(servers: Servers) -> None:
    """Assert that other users cannot find the password, and that it is new each time."""
    password = servers.system.password
    assert password != type(servers.system)({}).password
    for server in servers.all:
        assert server.folder.stat().st_mode & 0o077 == 0
        for log in server.folder.glob("*log"):  # error messages quote them
            assert password not in log.read_text()
    for process in list_processes(servers):
        with suppress(psutil.NoSuchProcess):
            assert password not in " ".join(process.cmdline())


def test_postgresql_needs_the_password() -> None:
    with serve(Postgres, 1) as servers:
        check_postgres(servers)


@parametrize(
    ("system", "n", "ports"), [(Redis, 1, [0])], nightly=[(RedisSentinel, 3, [0, 1]), (RedisCluster, 3, [0, 2])]
)
def test_redis_needs_the_password(system: type[Redis], n: int, ports: list[int]) -> None:
    with serve(system, n) as servers:
        for server, port in product(servers.all, ports):
            assert talk(server, b"PING\r\n", port).startswith(b"-NOAUTH")
            assert servers.system.talk(server, b"PING\r\n", port) == b"+PONG\r\n"
        url = servers.system.url.format(f"127.0.0.1:{servers.all[0].ports[0]}")
        assert subprocess.check_output(["redis-cli", "-u", url, "ping"]) == b"PONG\n"
        check_hidden(servers)


def test_two_servers_of_redis_take_the_password_of_the_one_variable(tmp_path: Path) -> None:
    need_system("redis-lock")
    ping = "redis-cli -p $ONE ping | grep PONG && redis-cli -p $TWO ping | grep PONG"
    program = Program(command=["true"], prepare=ping, environment={"PATH": os.environ["PATH"]})
    started: list[Servers] = []
    try:
        start_backends(program, {"HOST:ONE": "redis", "HOST:TWO": "redis"}, tmp_path, started)
    finally:
        for servers in started:
            end(servers)


# In a process of its own, because importing PySyncObj breaks psutil
ASK_PYSYNCOBJ = """
import pathlib, sys
from bench.services.adapters.servers.pysyncobj import Pysyncobj
from bench.services.infra.process_groups import Servers
from bench.services.model import wait_until
from pysyncobj.utility import TcpUtility, UtilityException
servers = Servers(Pysyncobj({}), 1, pathlib.Path(sys.argv[1]))
def answers(password):
    try:
        return bool(TcpUtility(password, timeout=5).executeCommand(servers.url, ["status"]))
    except UtilityException:
        return False
try:
    servers.wait_for_leader()
    print(answers(servers.system.password), answers(None), answers("other"))
finally:
    servers.close()
"""


def test_pysyncobj_needs_the_password(tmp_path: Path) -> None:
    need_system("pysyncobj")
    printed = subprocess.check_output([sys.executable, "-c", ASK_PYSYNCOBJ, tmp_path], cwd=ROOT, text=True)
    assert printed == "True False False\n"


def reload_patroni(address: str, password: str) -> int:
    """Send a request that changes something to Patroni's REST API, and return the HTTP status."""
    login = b64encode(f"postgres:{password}".encode()).decode()
    with closing(HTTPConnection(address)) as connection:
        connection.request("POST", "/reload", headers={"Authorization": f"Basic {login}"} if password else {})
        return connection.getresponse().status


def ask_etcd(server: Server, port: int, has_certificate: bool) -> int:
    """Ask etcd for its version over TLS, and return the HTTP status."""
    certificate, key = locate_certificate(server)
    context = ssl.create_default_context(cafile=certificate)
    if has_certificate:
        context.load_cert_chain(certificate, key)
    with closing(HTTPSConnection(server.host, port, context=context)) as connection:
        connection.request("GET", "/version")
        return connection.getresponse().status


@parametrize("n", [1], nightly=[3])
def test_patroni_needs_the_password_and_its_etcd_a_certificate(
    n: int, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("HOME", str(tmp_path))
    with serve(Patroni, n) as servers:
        check_postgres(servers)
        for server in servers.all:
            rest_api = f"{server.host}:{server.ports[1]}"
            assert reload_patroni(rest_api, "") == reload_patroni(rest_api, "postgres") == 401
            assert reload_patroni(rest_api, servers.system.credentials["PGPASSWORD"]) == 202
            for port in server.ports[2:]:  # for clients, and for peers
                assert ask_etcd(server, port, has_certificate=True) == 200
                with pytest.raises((ssl.SSLError, ConnectionError)):
                    ask_etcd(server, port, has_certificate=False)
    assert not [*tmp_path.iterdir()]  # Patroni writes its password file there by default


# Adds its password to a file, prints it with its URL, and then runs a program
TELL = 'echo $PGPASSWORD >> {}; echo "error: $DATABASE_URL"; {}'
LEADER = shlex.join([sys.executable, str(PROGRAMS / "session.py"), "looks"])


def check_untold(passwords: Path, folder: Path, *printed: str) -> None:
    """Assert that none of the passwords is in a file below `folder`, or in what was printed."""
    texts = [*printed, *(it.read_text(errors="replace") for it in folder.rglob("*") if it.is_file())]
    told = passwords.read_text().split()
    assert told
    assert not [password for password in told if password in "".join(texts)]


@parametrize("has_report", [False], nightly=[True])
def test_a_run_stores_no_password(has_report: bool, tmp_path: Path) -> None:
    need_system("postgres-lock")
    passwords = tmp_path / "passwords"
    for name, rest in (("leads", f"exec {LEADER}"), ("fails", "exit 1")):
        command = json.dumps(["sh", "-c", TELL.format(passwords, rest)])
        (tmp_path / f"{name}.toml").write_text(
            f'command = {command}\nthrough = "DATABASE_URL=postgres"\nleads = "became leader"'
        )
    options = ("-a", "leads.toml,postgres-lock", "-n", "2", "-f", "leader-crash", "-t", "1", "-o", "run")
    done = run_command("election-bench", "run", *options, *(() if has_report else ("--no-report",)), cwd=tmp_path)
    trials = {row["algorithm"]: row for row in rows(tmp_path / "run")}
    assert trials["leads.toml"]["failover_s"]
    assert trials["postgres-lock"]["failover_s"]
    assert (tmp_path / "run" / "report.html").exists() == has_report
    check_untold(passwords, tmp_path / "run", done.stdout, done.stderr)

    # As with `try`, the last lines of a program that fails to start are shown, but not stored
    failed = bench("run", "-a", "fails.toml", "-n", "2", "-t", "1", "-o", "failed", cwd=tmp_path, code=2)
    assert "exited 3 times" in failed.stderr
    check_untold(passwords, tmp_path / "failed", failed.stdout)


@parametrize("through", ["PGHOST:PGPORT"], nightly=["DATABASE_URL"])
def test_try_gives_the_password_to_replicas_and_stores_none(
    through: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    need_system("postgres-lock")
    monkeypatch.setenv("DATABASE_URL", "user=postgres")  # libpq takes the rest from its variables
    passwords = tmp_path / "passwords"
    out = tmp_path / "out"
    out.mkdir()
    connect = "import os, psycopg; psycopg.connect(os.environ['DATABASE_URL'])"
    done = bench(
        *("try", "-f", "crash", "--through", f"{through}=postgres", "--leads", "became leader", "--json"),
        *("--prepare", shlex.join([sys.executable, "-c", connect])),
        *("--junit", str(out / "try.xml"), "--markdown", str(out / "try.md"), "-o", str(out / "try.csv")),
        *("--", "sh", "-c", TELL.format(passwords, f"exec {LEADER}")),
    )
    assert json.loads(done.stdout)["verdict"] == "PASS"
    check_untold(passwords, out, done.stdout)
