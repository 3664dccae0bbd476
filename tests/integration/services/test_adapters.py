"""What services do by themselves, as their own sources say: settings that they change, tokens that they repeat, clocks."""

import importlib.util
import inspect
import re
import subprocess
import sys
import tempfile
from collections.abc import Callable
from pathlib import Path

import pytest

from bench.services.adapters.servers.etcd import Etcd
from bench.services.catalogue import ADAPTERS, RECIPES, SYSTEMS
from bench.services.harness.options_and_rows import make_system_scenario, read_parameters, skip_reason
from bench.services.harness.resolve_adapter import load_adapter
from bench.services.harness.trial_worker import TrialRequest, TrialWorker, package_versions
from bench.services.infra import netns as network
from bench.services.infra.netns import namespace_hint
from bench.services.model import Recipe, Server, System
from bench.trial.faults.plan import Plan
from tests import ROOT
from tests.helpers.needs import need_system
from tests.helpers.nightly import parametrize

AHEAD = """
from bench.services.harness.resolve_adapter import resolve_adapter
from bench.services.infra.process_groups import Servers
recipe, folder = resolve_adapter(sys.argv[1]), pathlib.Path(sys.argv[2])
servers, led = Servers(recipe.service({}), recipe.service.servers, folder), []
os.environ.update(servers.system.credentials)
there, here = os.pipe()
try:
    servers.wait_for_leader()
    for me in range(2):
        if not os.fork():
            now = time.time
            time.time = lambda: now() + 3600 * me
            ports = [server.ports[0] for server in servers.all]
            contender = recipe(me, ports, "key", {"ttl": 4.0})
            threading.Thread(target=insist, args=(contender,), daemon=True).start()
            os.write(here, b"+" * contender.leading.wait(6 if me else 60))
            if me: os.write(here, b".")
            signal.pause()
        led.append(os.read(there, 1))
    print(led == [b"+", b"+"])
finally:
    servers.close()
"""
CLOCKS = {"pysyncobj-lock": True, "redis-lock": False, "etcd-lease": False, "kubernetes-lease": False}


def run(code: str, name: str) -> str:
    """What a program prints: a process of its own, because it forks. Its servers may run under another account."""
    with tempfile.TemporaryDirectory() as folder:
        Path(folder).chmod(0o711)
        command = [sys.executable, "-c", code, name, folder]
        return subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True, cwd=ROOT).stdout


INSIST = """
import os, pathlib, signal, sys, threading, time
def insist(contender):
    while True:  # as in a trial: one that raised an exception comes back
        try:
            contender.contend()
        except Exception:
            time.sleep(0.1)
"""
SURVIVE = """
from bench.services.harness.resolve_adapter import resolve_adapter
from bench.services.infra.process_groups import Servers
recipe, folder = resolve_adapter(sys.argv[1]), pathlib.Path(sys.argv[2])
servers, tokens = Servers(recipe.service({}), recipe.service.servers, folder), []
os.environ.update(servers.system.credentials)
try:
    for me in range(4):
        servers.wait_for_leader()
        there, here = os.pipe()
        if not (leader := os.fork()):
            contender = recipe(me, [servers.all[0].ports[0]], "key", {"ttl": 2.0})
            threading.Thread(target=insist, args=(contender,), daemon=True).start()
            contender.leading.wait()
            os.write(here, str(contender.token).encode())
            signal.pause()
        tokens.append(int(os.read(there, 99)))
        for who in range(len(servers.all)):
            servers.crash(who)
        os.kill(leader, signal.SIGKILL)
        for who in range(len(servers.all)):
            servers.recover(who)
    print(tokens == sorted(set(tokens)), tokens)
finally:
    servers.close()
"""


@parametrize(
    "name", ["redis-lock"], nightly=["postgres-lock", "etcd-lease", "kubernetes-lease", "zookeeper-election", "nats-kv"]
)
def test_a_token_is_never_given_again_after_a_crash_of_the_service(name: str) -> None:
    """PostgreSQL repeated transaction numbers in two of three crashes, and a counter in Redis begins again at 1."""
    need_system(name)
    told = run(INSIST + SURVIVE, name)
    assert told.startswith("True"), told


RETURN = """
import pathlib, sys
from bench.services.harness.resolve_adapter import resolve_adapter
from bench.services.infra.process_groups import Servers
servers = Servers(resolve_adapter(sys.argv[1])({}), 3, pathlib.Path(sys.argv[2]))
try:
    servers.wait_for_leader()
    for who in range(3):
        servers.crash(who)
        servers.recover(who)
        servers.wait_for_leader()
    print("all are back")
finally:
    servers.close()
"""


# keepalived needs a network for each server
@parametrize("name", ["etcd"], nightly=[it for it in SYSTEMS if it != "keepalived"])
def test_each_server_starts_again_with_the_data_that_it_has(name: str) -> None:
    need_system(name)
    assert run(RETURN, name) == "all are back\n"


# A lease of etcd lasts at least one and a half election timeouts
@pytest.mark.nightly
@pytest.mark.parametrize(
    ("name", "asked", "in_force"),
    [
        ("etcd-lease", {"ttl": "0.5"}, {"ttl": 2}),
        ("zookeeper-election", {"ttl": "1"}, {"ttl": 3}),
        ("zookeeper-election", {"ttl": "60"}, {"ttl": 40}),
        ("patroni", {"loop_wait": "20"}, {"ttl": 30, "loop_wait": 10}),
    ],
)
def test_a_row_says_what_a_service_made_of_the_settings(
    name: str, asked: dict[str, str], in_force: dict[str, float]
) -> None:
    need_system(name)
    lane = TrialWorker(name, read_parameters(name, asked))
    try:
        lane.submit(TrialRequest(n=3, plan=Plan(), settle_time=1, horizon=60))
        seen = lane.finish()
    finally:
        lane.close()
    assert (seen.stop, seen.settings) == ("settled", in_force), seen.error


@pytest.mark.parametrize(
    ("settings", "says"),
    [
        ({"kernel/unprivileged_userns_clone": 0}, "sysctl -w kernel.unprivileged_userns_clone=1"),
        (
            {"kernel/apparmor_restrict_unprivileged_userns": 1, "user/max_user_namespaces": 100},
            "sysctl -w kernel.apparmor_restrict_unprivileged_userns=0",
        ),
        ({"user/max_user_namespaces": 0}, "sysctl -w user.max_user_namespaces=10000"),
        ({"user/max_user_namespaces": 100}, "run as root; in a container, start it with --privileged"),
    ],
)
def test_the_hint_names_the_switch_that_this_distribution_has(
    settings: dict[str, int], says: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    for name, value in settings.items():
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).write_text(f"{value}\n")
    monkeypatch.setattr(network, "KERNEL_SETTINGS", tmp_path)
    monkeypatch.setattr(network, "which", lambda program: program)  # all are installed
    assert namespace_hint().endswith(says)


def test_patroni_is_skipped_where_only_network_namespaces_are_allowed(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    need_system("patroni")
    shim = tmp_path / "unshare"
    shim.write_text('#!/bin/sh\ncase "$*" in *--pid*) exit 1; esac\nexec /usr/bin/unshare "$@"\n')
    shim.chmod(0o755)
    crash = make_system_scenario("patroni", {}, 3, "leader-crash", 1, 0)
    assert skip_reason(crash) is None
    monkeypatch.setenv("PATH", str(tmp_path), prepend=":")
    assert skip_reason(crash).startswith("leader-crash for patroni: this machine forbids namespaces; ")
    assert skip_reason(make_system_scenario("etcd", {}, 3, "partition:halves,for=1s", 1, 0)) is None


def find_defaults(call: Callable[..., object]) -> dict[str, object]:
    """The defaults of a function's arguments."""
    return {name: argument.default for name, argument in inspect.signature(call).parameters.items()}


def test_the_own_settings_of_recipes_are_the_defaults_of_their_libraries() -> None:
    etcd, kazoo, redis = map(pytest.importorskip, ("etcd3gw", "kazoo.client", "redis"))
    theirs = find_defaults(redis.Redis.__init__)["socket_timeout"], find_defaults(redis.Redis.__init__)["retry"]
    for name in ("redis-lock", "redis-sentinel-lock", "redlock"):
        own = read_parameters(name, {"defaults": "yes"})
        assert (own["timeout"], own["retries"]) == (theirs[0], theirs[1].get_retries()), name
    assert (
        read_parameters("zookeeper-election", {"defaults": "yes"})["ttl"] == find_defaults(kazoo.KazooClient)["timeout"]
    )
    assert not find_defaults(etcd.Etcd3Client)["timeout"]
    assert read_parameters("etcd-lease", {"defaults": "yes"})["timeout"] == 0


LOST = """
import pathlib, sys, threading, time
from etcd3gw import Etcd3Client
from etcd3gw.exceptions import ConnectionTimeoutError
from bench.services.harness.resolve_adapter import resolve_adapter
from bench.services.adapters.servers.etcd import Etcd
from bench.services.catalogue import ADAPTERS, RECIPES, SYSTEMS
from bench.services.infra.process_groups import Servers
servers, send = Servers(Etcd({}), 1, pathlib.Path(sys.argv[2])), Etcd3Client.transaction
def lose(client, body):
    Etcd3Client.transaction = send
    send(client, body)
    raise ConnectionTimeoutError("etcd has done it, but the answer is lost")
try:
    servers.wait_for_leader()
    Etcd3Client.transaction = lose
    contender = resolve_adapter(sys.argv[1])(0, [servers.all[0].ports[0]], "key", {"ttl": 60.0})
    threading.Thread(target=contender.contend, daemon=True).start()
    print(contender.leading.wait(10))
finally:
    servers.close()
"""


def test_a_contender_finds_the_lock_that_etcd_gave_it_without_an_answer() -> None:
    need_system("etcd-lease")
    assert run(LOST, "etcd-lease") == "True\n"


@pytest.mark.parametrize(
    ("name", "settings", "file", "says"),
    [
        ("keepalived", {}, "keepalived.conf", ["version 2", "advert_int 1"]),
        ("keepalived", {"advert": "0.1"}, "keepalived.conf", ["version 3", "advert_int 0.1"]),  # 2 has whole seconds
        (
            "zookeeper-election",
            {},
            "zoo.cfg",
            ["tickTime=2000", "minSessionTimeout=3000"],
        ),  # all clients live by a tick
        ("zookeeper", {}, "zoo.cfg", ["tickTime=2000", "minSessionTimeout=4000"]),
    ],
)
def test_a_service_gets_the_settings_that_its_documentation_names(
    name: str, settings: dict[str, str], file: str, says: list[str], tmp_path: Path
) -> None:
    adapter = load_adapter(name)
    system = (adapter.service if issubclass(adapter, Recipe) else adapter)(read_parameters(name, settings))
    server = Server(0, tmp_path, "10.77.0.2", "10.78.0.2", [1, 2, 3, 4])
    server.peers = [server]
    system.prepare(server)
    assert {*says} <= {line.strip() for line in (tmp_path / file).read_text().splitlines()}


def test_etcd_asks_before_it_stands_for_election_as_it_does_by_default_since_3_5() -> None:
    server = Server(0, Path(), "127.0.0.1", "127.0.0.1", [1, 2])
    server.peers = [server]
    assert "--pre-vote=true" in Etcd({}).command(server)


def test_a_client_library_is_not_called_like_its_server() -> None:
    need_system("redis-lock")
    assert re.fullmatch(r"redis-py [\d.]+", *package_versions(RECIPES["redis-lock"].packages))


def test_the_own_settings_of_a_library_are_those_of_its_example() -> None:
    """Kubernetes' components use 15, 10 and 2 s; the Python port has no defaults, and users copy its example."""
    need_system("kubernetes-lease")
    kubernetes = importlib.util.find_spec("kubernetes")
    assert kubernetes is not None
    example = (Path(str(kubernetes.origin)).parent / "leaderelection" / "example.py").read_text()
    names = {"ttl": "lease_duration", "renew": "renew_deadline", "retry": "retry_period"}
    shown = {name: float(example.partition(f"{theirs}=")[2].partition(",")[0]) for name, theirs in names.items()}
    assert read_parameters("kubernetes-lease", {"defaults": "yes"}).items() >= shown.items()


def test_the_programs_to_copy_have_the_ttl_that_was_measured() -> None:
    recipes = {
        "postgres": "postgres-lock",
        "etcd": "etcd-lease",
        "redis": "redis-lock",
    }
    for name, recipe in recipes.items():
        text = (ROOT / "bench" / "docs" / "recipes" / f"{name}_leader.py").read_text()
        assert re.search(rf"^TTL\b.* = {read_parameters(recipe, {})['ttl']:g}\b", text, re.MULTILINE)


def test_each_file_has_an_adapter_with_a_name() -> None:
    known = {*ADAPTERS.values(), *(recipe.service for recipe in RECIPES.values())}
    files = {path.stem for path in (ROOT / "bench" / "services" / "adapters").glob("*/[!_]*.py")}
    assert files == {it.__module__.rpartition(".")[2] for it in known}, "give its class a `name`"


@pytest.mark.parametrize("name", [*RECIPES, *SYSTEMS])
def test_an_adapter_says_what_it_is(name: str) -> None:
    adapter = ADAPTERS[name]
    assert adapter.format_summary(), "the docstring of its module is missing"
    assert adapter.format_timing_note(), "the docstring of its class is missing"
    if issubclass(adapter, System):
        assert adapter.programs or adapter.version is not System.version, "it needs `programs`, or a `version`"


@pytest.mark.nightly
@pytest.mark.parametrize("name", CLOCKS)
def test_in_which_libraries_a_clock_that_is_ahead_takes_the_lock(name: str) -> None:
    need_system(name)
    assert run(INSIST + AHEAD, name) == f"{CLOCKS[name]}\n"


FOLLOWER = """
import os, pathlib, subprocess, sys, time
import psycopg
from bench.services.adapters.servers.postgres import Postgres
from bench.services.model import wait_until
from bench.services.infra.process_groups import Servers
servers = Servers(Postgres({}), 1, pathlib.Path(sys.argv[2]))
os.environ.update(servers.system.credentials)
contend = "from bench.services.harness.resolve_adapter import resolve_adapter; import sys; "
contend += "resolve_adapter('postgres-lock')(0, [int(sys.argv[1])], 'key', {'ttl': 0.0}).contend()"
try:
    servers.wait_for_leader()
    with psycopg.connect(servers.url, autocommit=True) as session:
        count = lambda: session.execute("SELECT count(*) FROM pg_locks WHERE locktype = 'advisory'").fetchone()[0]
        copies = []
        for there in (1, 2):
            copies.append(subprocess.Popen([sys.executable, "-c", contend, str(servers.all[0].ports[0])]))
            assert wait_until(lambda: count() == there, 20)
        copies[1].kill()
        print(wait_until(lambda: count() == 1, 10))
        copies[0].kill()
finally:
    servers.close()
"""


@pytest.mark.nightly
def test_postgresql_ends_the_session_of_a_follower_that_died() -> None:
    """Otherwise each takes away a connection, until nobody can connect any more."""
    need_system("postgres-lock")
    assert run(FOLLOWER, "postgres-lock") == "True\n"
