"""The recipes of the documentation, against real backends and as PID 1 of a container."""

import os
import signal
import socket
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path
from tempfile import TemporaryDirectory
from urllib.request import urlopen

import pytest

from bench.services.adapters.servers.redis_sentinel import RedisSentinel
from bench.services.harness.resolve_adapter import EXAMPLE_PROGRAMS, resolve_adapter
from bench.services.infra.process_groups import Servers
from bench.services.workload.service_toml import Service
from tests import ROOT
from tests.helpers.example_programs import AS_FIRST, PYTHON, TELL_TOKEN, end, serve, start
from tests.helpers.needs import need, need_networks, need_system
from tests.helpers.nightly import parametrize
from tests.helpers.try_commands import KUBECONFIG, RECIPES
from tests.helpers.waiting import wait_until

REDIS_TTL = 3.0  # seconds, in `redis_leader.py`

TOOLS = ROOT / "tests" / "service_programs"
DOWN = 27  # seconds without power in `programs/outage.py`


@pytest.fixture
def folder() -> Iterator[Path]:
    """For the data of servers, which may run under another account."""
    with TemporaryDirectory() as name:
        Path(name).chmod(0o711)
        yield Path(name)


def await_line(process: subprocess.Popen[str], words: str) -> str:
    """Wait until a program prints some words, and return what follows them in that line."""
    assert process.stdout is not None
    said = []
    for line in process.stdout:
        said.append(line)
        if words in line:
            return line.partition(words)[2].strip()
    raise AssertionError(f"it never printed {words!r}, but {said}")


@parametrize("name", ["etcd-leader"], nightly=EXAMPLE_PROGRAMS)
def test_a_leader_without_its_backend_exits_in_a_container(name: str, folder: Path) -> None:
    with serve(name, folder) as (servers, environment, command), start(command, environment, *AS_FIRST) as leader:
        await_line(leader, "became leader")
        for who in servers.pids:
            servers.pause(who)
        assert leader.wait(15) == 1


def test_no_replica_takes_the_lock_before_redis_has_run_for_one_ttl(folder: Path) -> None:
    """A restart loses the lock, and its holder may work for that long."""
    with serve("redis-leader", folder) as (servers, environment, command):
        servers.crash(0)
        with start(command, environment) as standby:
            await_line(standby, "onnect")  # it has started, and reports the outage
            restarted = time.monotonic()
            servers.start(0)
            await_line(standby, "became leader")
            assert time.monotonic() - restarted > REDIS_TTL  # load only makes it later


# Sends itself SIGTERM while a lock is renewed, at a moment when the main thread cannot take it.
# Another thread that accepts the signal would end the process.
SIGNAL_WHILE_RENEWING = """
import os, runpy, signal, sys
from threading import Event, Thread
from unittest.mock import Mock
renew = runpy.run_path(sys.argv[1])["renew"]
renewed = Event()
renew.__globals__.update(TTL=0.03, stop_after=lambda seconds: renewed.set())
Thread(target=renew, args=(Mock(), Event()), daemon=True).start()
assert renewed.wait(60)
signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGTERM})
os.kill(os.getpid(), signal.SIGTERM)
assert signal.SIGTERM in signal.sigpending()
"""


def test_the_thread_that_renews_a_lock_leaves_sigterm_to_the_work() -> None:
    """Only a signal to the main thread interrupts a long call in `work`."""
    pytest.importorskip("redis")
    subprocess.run([sys.executable, "-c", SIGNAL_WHILE_RENEWING, RECIPES / "redis_leader.py"], check=True)


@pytest.mark.nightly
@pytest.mark.parametrize("name", PYTHON)
def test_a_standby_waits_for_its_backend_and_for_the_leader(name: str, folder: Path) -> None:
    """And each leader has a higher token than the one before."""
    with serve(name, folder) as (servers, environment, command):
        words = [sys.executable, "-c", TELL_TOKEN, command[-1]]
        for who in servers.pids:
            servers.pause(who)
        with start(words, environment) as first:
            time.sleep(6)  # longer than a request may take, and a lock holds
            assert first.poll() is None
            for who in servers.pids:
                servers.resume(who)
            token = int(await_line(first, "token"))
            with start(words, environment) as second:
                time.sleep(2)
                assert second.poll() is None
                first.terminate()
                assert first.wait(10) == 0
                assert int(await_line(second, "token")) > token > 0


@pytest.mark.nightly
def test_an_ordinary_account_of_postgresql_can_lead(folder: Path) -> None:
    with serve("postgres-leader", folder) as (servers, environment, command):
        psycopg = pytest.importorskip("psycopg")
        with psycopg.connect(environment["DATABASE_URL"], autocommit=True) as session:
            session.execute(f"CREATE ROLE shop LOGIN PASSWORD '{servers.system.password}'")
        environment["DATABASE_URL"] = environment["DATABASE_URL"].replace("//postgres:", "//shop:")
        with start(command, environment) as leader:
            await_line(leader, "became leader")


@pytest.mark.nightly
@pytest.mark.parametrize("name", PYTHON)
def test_tokens_keep_growing_after_all_servers_crashed(name: str, folder: Path) -> None:
    with serve(name, folder) as (servers, environment, command):
        words = [sys.executable, "-c", TELL_TOKEN, command[-1]]
        with start(words, environment) as first:
            token = int(await_line(first, "token"))
            for who in [*servers.pids]:
                servers.crash(who)
            for server in servers.all:
                servers.start(server.index)
            servers.wait_for_leader()
        with start(words, environment) as second:
            assert int(await_line(second, "token")) > token


def write_variant(folder: Path, name: str, **constants: str) -> str:
    """A program with other settings, such as a shorter time to live."""
    lines = (RECIPES / name).read_text().splitlines()
    path = folder / name
    for constant, value in constants.items():
        (place,) = [place for place, line in enumerate(lines) if line.startswith(f"{constant} = ")]
        lines[place] = f"{constant} = {value}"
    path.write_text("\n".join(lines))
    return str(path)


@pytest.mark.nightly
def test_a_leader_of_kubernetes_leads_on_if_only_an_answer_was_lost(folder: Path) -> None:
    """The Lease has another version then, so each further renewal is refused."""
    need_system("kubernetes-lease")
    program = write_variant(folder, "kubernetes_leader.py", TTL="3.0", PATIENCE="0.8")
    lose = folder / "lose"
    with start([sys.executable, str(TOOLS / "leases_api.py"), str(lose)], dict(os.environ)) as api:
        assert api.stdout is not None
        (folder / "config").write_text(KUBECONFIG.format(api.stdout.readline().strip()))
        environment = os.environ | {"KUBECONFIG": str(folder / "config"), "PYTHONUNBUFFERED": "1"}
        with start([sys.executable, program], environment) as leader:
            await_line(leader, "became leader")
            lose.touch()
            await_line(leader, "Conflict")
            assert not lose.exists()
            time.sleep(4)  # longer than the Lease holds
            assert leader.poll() is None


def run_outage(outage: str, name: str, command: list[str] | None = None) -> str:
    """What `programs/outage.py` says of a program, or of another for the same service."""
    need_system(name)
    need_networks()
    recipe = resolve_adapter(name)
    assert recipe is not None
    assert issubclass(recipe, Service)
    ((variable, service),) = recipe.through.items()
    words = [sys.executable, str(TOOLS / "outage.py"), outage, service, variable]
    words += command or recipe.program.command
    return subprocess.run(
        words, env=os.environ | {"PYTHONPATH": str(ROOT)}, check=True, capture_output=True, text=True
    ).stdout


@pytest.mark.nightly
@pytest.mark.parametrize("name", ["zookeeper-leader", "curator-leader", "etcd-leader"])
def test_a_leader_exits_in_time_if_its_server_is_partitioned_with_it(name: str) -> None:
    """Such a server goes on to answer reads of ZooKeeper."""
    assert run_outage("parted", name).endswith("the first one had ended\n")


@pytest.mark.nightly
def test_a_standby_notices_soon_that_a_machine_has_its_power_again() -> None:
    after = float(run_outage("power", "postgres-leader").split()[3])
    assert after < DOWN / 2


@pytest.mark.nightly
def test_the_adapter_for_zookeeper_asks_the_leader_of_the_servers_too() -> None:
    command = [sys.executable, str(TOOLS / "adapter.py")]
    assert run_outage("parted", "zookeeper-leader", command).endswith("the first one had ended\n")


@pytest.mark.nightly
def test_a_leader_survives_a_name_server_that_is_silent() -> None:
    """Each look-up takes longer then than the lock holds."""
    need_system("redis-leader")
    need_networks()
    own = ("unshare", "--map-root-user", "--net", "--mount", sys.executable, str(TOOLS / "slow_names.py"))
    environment = os.environ | {"PYTHONPATH": str(ROOT), "PYTHONUNBUFFERED": "1"}
    with start([sys.executable, str(RECIPES / "redis_leader.py")], environment, *own) as leader:
        await_line(leader, "became leader")
        time.sleep(4)
        assert leader.poll() is None


@pytest.mark.nightly
def test_a_paused_standby_does_not_delay_the_next_leader(folder: Path) -> None:
    psycopg = pytest.importorskip("psycopg")
    command = [sys.executable, write_variant(folder, "postgres_leader.py", TTL="60.0")]
    with serve("postgres-leader", folder) as (_, environment, _), ExitStack() as stack:
        session = stack.enter_context(psycopg.connect(environment["DATABASE_URL"], autocommit=True))

        def count_standbys() -> int:
            """Count the sessions whose last statement asked for the lock."""
            query = "SELECT FROM pg_stat_activity WHERE query LIKE 'SELECT pg\\_%advisory%'"
            return len(session.execute(query).fetchall())

        first = stack.enter_context(start(command, environment))
        await_line(first, "became leader")
        paused = stack.enter_context(start(command, environment))
        wait_until(lambda: count_standbys() == 1, "one standby")
        paused.send_signal(signal.SIGSTOP)
        last = stack.enter_context(start(command, environment))
        wait_until(lambda: count_standbys() == 2, "two standbys")
        first.kill()
        await_line(last, "became leader")
        assert count_standbys() == 1  # the paused one's session did not have to expire


@pytest.mark.nightly
def test_standbys_make_no_server_of_etcd_write_to_its_disk(folder: Path) -> None:
    requests, writes = "grpc_server_handled_total", "etcd_disk_wal_fsync_duration_seconds_count"

    def count(metric: str) -> float:
        with urlopen(f"{environment['ETCD_URL']}/metrics") as answer:
            lines = answer.read().decode().splitlines()
        return sum(float(line.split()[-1]) for line in lines if line.startswith(metric))

    with serve("etcd-leader", folder) as (_, environment, command), ExitStack() as stack:
        await_line(stack.enter_context(start(command, environment)), "became leader")
        asked, written = count(requests), count(writes)
        for _ in range(2):
            stack.enter_context(start(command, environment))
        wait_until(lambda: count(requests) > asked + 30, "the requests of the standbys")
        assert written > 0
        assert count(writes) - written < 5  # each attempt is more than one


@pytest.mark.nightly
def test_tokens_grow_although_the_clock_of_redis_is_set_back(folder: Path) -> None:
    need("gcc")
    need_system("redis-leader")
    library = folder / "shift.so"
    subprocess.run(["gcc", "-shared", "-fPIC", "-o", library, TOOLS / "shift.c"], check=True)
    shift = folder / "shift"
    shift.write_text("0")
    with socket.socket() as free:
        free.bind(("127.0.0.1", 0))
        port = free.getsockname()[1]
    clock = {"LD_PRELOAD": str(library), "CLOCK_SHIFT": str(shift)}
    environment = os.environ | {"REDIS_URL": f"redis://127.0.0.1:{port}/0"}
    words = [sys.executable, "-c", TELL_TOKEN, str(RECIPES / "redis_leader.py")]
    with start(["redis-server", "--port", str(port), "--save", ""], os.environ | clock) as server:
        await_line(server, "Ready to accept")
        with start(words, environment) as first:
            token = int(await_line(first, "token"))
            first.terminate()
            assert first.wait(10) == 0
        shift.write_text("-3600")
        with start(words, environment) as second:
            assert int(await_line(second, "token")) > token


@pytest.mark.nightly
def test_another_copy_leads_once_sentinels_have_replaced_the_primary(folder: Path) -> None:
    """Its token is higher, although the new primary may not have had the last one."""
    need_system("redis-sentinel-lock")
    program = write_variant(folder, "redis_leader.py", PRIMARY='"main"')
    system = RedisSentinel({"down_after": 5.0})
    system.password = ""  # the program has none for sentinels
    servers = Servers(system, 3, folder)
    try:
        servers.wait_for_leader()
        sentinels = ",".join(f"{server.host}:{server.ports[1]}" for server in servers.all)
        environment = os.environ | {"REDIS_SENTINELS": sentinels}
        words = [sys.executable, "-c", TELL_TOKEN, program]
        with start(words, environment) as first:
            token = int(await_line(first, "token"))
            with start(words, environment) as second:
                for primary in servers.poll_leaders():
                    servers.crash(primary)
                assert int(await_line(second, "token")) > token
                assert first.wait(0) == 1
    finally:
        end(servers)
