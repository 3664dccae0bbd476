"""What further services do by themselves: settings that they change, tokens that they repeat, clocks."""

import pytest

from bench.services.catalogue import SYSTEMS
from tests.helpers.needs import need_system
from tests.integration.services import test_adapters as sample
from tests.integration.services.test_adapters import INSIST, run

AHEAD = """
from bench.services.harness.resolve_adapter import resolve_adapter
from bench.services.infra.process_groups import Servers
recipe, folder = resolve_adapter(sys.argv[1]), pathlib.Path(sys.argv[2])
servers, led = Servers(recipe.service({}), recipe.service.servers, folder), []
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


@pytest.mark.parametrize("name", CLOCKS)
def test_in_which_libraries_a_clock_that_is_ahead_takes_the_lock(name: str) -> None:
    need_system(name)
    assert run(INSIST + AHEAD, name) == f"{CLOCKS[name]}\n"


FOLLOWER = """
import pathlib, subprocess, sys, time
import psycopg
from bench.services.adapters.servers.postgres import Postgres
from bench.services.model import wait_until
from bench.services.infra.process_groups import Servers
servers = Servers(Postgres({}), 1, pathlib.Path(sys.argv[2]))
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


def test_postgresql_ends_the_session_of_a_follower_that_died() -> None:
    """Otherwise each takes away a connection, until nobody can connect any more."""
    need_system("postgres-lock")
    assert run(FOLLOWER, "postgres-lock") == "True\n"


@pytest.mark.parametrize("name", ["postgres-lock", "etcd-lease", "kubernetes-lease", "zookeeper-election", "nats-kv"])
def test_a_token_is_never_given_again_after_a_crash_of_the_service(name):
    sample.test_a_token_is_never_given_again_after_a_crash_of_the_service(name)


# keepalived needs a network for each server
@pytest.mark.parametrize("name", [it for it in SYSTEMS if it not in ("etcd", "keepalived")])
def test_each_server_starts_again_with_the_data_that_it_has(name):
    sample.test_each_server_starts_again_with_the_data_that_it_has(name)


@pytest.mark.parametrize(
    ("name", "asked", "in_force"),
    [
        ("zookeeper-election", {"ttl": "1"}, {"ttl": 3}),
        ("zookeeper-election", {"ttl": "60"}, {"ttl": 40}),
        ("patroni", {"loop_wait": "20"}, {"ttl": 30, "loop_wait": 10}),
    ],
)
def test_a_row_says_what_a_service_made_of_the_settings(name, asked, in_force):
    sample.test_a_row_says_what_a_service_made_of_the_settings(name, asked, in_force)
