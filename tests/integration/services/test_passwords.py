"""PostgreSQL and Patroni need a password, which their clients get and no result holds."""

import json
import shlex
import sys
from base64 import b64encode
from collections.abc import Iterator
from contextlib import closing, contextmanager, suppress
from http.client import HTTPConnection
from pathlib import Path
from tempfile import TemporaryDirectory

import psutil
import pytest

from bench.services.adapters.applications.patroni import Patroni
from bench.services.adapters.servers.postgres import Postgres
from bench.services.catalogue import format_missing
from bench.services.infra.process_groups import Servers
from bench.services.model import System, ask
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

    password = servers.system.credentials["PGPASSWORD"]
    for server in servers.all:
        url = servers.system.url.format(f"{server.host}:{server.ports[0]}")
        for replication in ("false", "true"):
            psycopg.connect(url, replication=replication).close()
            for wrong in ("", "postgres"):
                with pytest.raises(psycopg.OperationalError, match="password"):
                    psycopg.connect(url, replication=replication, password=wrong)
        with psycopg.connect(url) as session:
            assert session.execute("SHOW unix_socket_directories").fetchone() == ("",)
        assert server.folder.stat().st_mode & 0o077 == 0
        for log in server.folder.glob("*log"):  # error messages quote them
            assert password not in log.read_text()
    for process in list_processes(servers):
        with suppress(psutil.NoSuchProcess):
            assert password not in " ".join(process.cmdline())


def test_postgresql_needs_the_password() -> None:
    with serve(Postgres, 1) as servers:
        check_postgres(servers)
    assert Postgres({}).password != Postgres({}).password


def reload_patroni(address: str, password: str) -> int:
    """Send a request that changes something to Patroni's REST API, and return the HTTP status."""
    login = b64encode(f"postgres:{password}".encode()).decode()
    with closing(HTTPConnection(address)) as connection:
        connection.request("POST", "/reload", headers={"Authorization": f"Basic {login}"} if password else {})
        return connection.getresponse().status


@parametrize("n", [1], nightly=[3])
def test_patroni_and_its_etcd_need_the_password(n: int, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("HOME", str(tmp_path))
    with serve(Patroni, n) as servers:
        check_postgres(servers)
        for server in servers.all:
            rest_api, etcd = (f"{server.host}:{port}" for port in server.ports[1:3])
            assert reload_patroni(rest_api, "") == reload_patroni(rest_api, "postgres") == 401
            assert reload_patroni(rest_api, servers.system.credentials["PGPASSWORD"]) == 202
            assert "user name is empty" in ask(etcd, "/v3/kv/put", {"key": "YQ=="})["message"]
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


def test_a_run_stores_no_password(tmp_path: Path) -> None:
    need_system("postgres-lock")
    passwords = tmp_path / "passwords"
    for name, rest in (("leads", f"exec {LEADER}"), ("fails", "exit 1")):
        command = json.dumps(["sh", "-c", TELL.format(passwords, rest)])
        (tmp_path / f"{name}.toml").write_text(
            f'command = {command}\nthrough = "DATABASE_URL=postgres"\nleads = "became leader"'
        )
    options = ("-a", "leads.toml,postgres-lock", "-n", "2", "-f", "leader-crash", "-t", "1", "-o", "run")
    done = run_command("election-bench", "run", *options, cwd=tmp_path)
    trials = {row["algorithm"]: row for row in rows(tmp_path / "run")}
    assert trials["leads.toml"]["failover_s"]
    assert trials["postgres-lock"]["failover_s"]
    assert (tmp_path / "run" / "report.html").exists()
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
