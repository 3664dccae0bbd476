"""Servers that one strike after the other finds as new."""

import os
import signal
import socket
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

import psutil
import pytest

from bench.services.infra.process_groups import kill_descendants, remove_segments, wait_until
from bench.services.probe.at_requests.backend_pool import ServerPool
from bench.services.workload.endpoint_variables import Endpoint
from bench.services.workload.program_spec import Program
from tests import ROOT
from tests.helpers.needs import need_system

homes: list[ServerPool] = []  # of the test that runs


@pytest.fixture
def folder() -> Iterator[Path]:
    """A folder that servers under another account may enter, unlike those of pytest; at last, no home runs any more."""
    with TemporaryDirectory() as name:
        Path(name).chmod(0o711)
        yield Path(name)
        while homes:
            end_home(homes.pop())


def end_home(home: ServerPool) -> None:
    """End a home with its servers, and nothing else: later tests need the process that forks their commands."""
    remove_segments(kill_descendants(home.pid))
    os.kill(home.pid, signal.SIGKILL)
    os.waitpid(home.pid, 0)


# Prints the shared memory that is left of a home where a machine forbids namespaces
ENDED = """
import pathlib, psutil, sys
from bench.services.infra import process_groups
process_groups.command_succeeds = lambda *command: False
from bench.services.infra.process_groups import kill_children, wait_until
from bench.services.probe.at_requests.backend_pool import ServerPool
from bench.services.workload.program_spec import Program
home = ServerPool(Program(command=["true"]), {"URL": "postgres"}, pathlib.Path(sys.argv[1], "home"))
home.acquire()
ours = {str(it.pid) for it in psutil.Process().children(recursive=True)}
def find_ours():
    segments = [line.split() for line in open("/proc/sysvipc/shm")]
    return [number for _, number, _, _, creator, *_ in segments if creator in ours]
assert find_ours()
kill_children()
wait_until(lambda: not find_ours(), 10)  # the others of its processes may still end
print(find_ours())
"""


def make_home(service: str, folder: Path) -> ServerPool:
    home = ServerPool(Program(command=["true"]), {"URL": service}, folder / "home")
    homes.append(home)
    return home


def find_url(home: ServerPool) -> str:
    """Where the server of a home is, once it is ready."""
    return home.acquire().environment["URL"]


def connect(url: str) -> Any:
    import psycopg

    return psycopg.connect(url, autocommit=True)


def test_a_server_forgets_what_the_last_strike_has_stored(folder: Path) -> None:
    need_system("postgres-lock")
    home = make_home("postgres", folder)
    url = find_url(home)
    with connect(url) as client:
        client.execute("CREATE TABLE work (it int)")
        client.execute("SELECT pg_advisory_lock(1)")
        assert home.release() is None
        assert find_url(home) == url  # so it did not start again
        with connect(url) as other:
            assert other.execute("SELECT pg_try_advisory_lock(1)").fetchone() == (True,)
            assert other.execute("SELECT to_regclass('work')").fetchone() == (None,)
            other.execute("CREATE ROLE somebody")
    home.release()
    assert find_url(home) != url


def test_a_server_that_was_killed_is_named_and_replaced(folder: Path) -> None:
    need_system("redis-lock")
    home = make_home("redis", folder)
    find_url(home)
    (server,) = psutil.Process(home.pid).children()
    server.kill()
    # Its first thread may end before the others, and only then has the process ended. The kernel counts them;
    # a list of them breaks off if one ends meanwhile
    assert wait_until(lambda: server.num_threads() == 1, 30)
    assert wait_until(lambda: server.status() == psutil.STATUS_ZOMBIE, 30)
    assert home.release().startswith("redis-0 ended by itself by SIGKILL")
    socket.create_connection(Endpoint("URL", find_url(home)).servers[0]).close()
    os.kill(home.pid, signal.SIGKILL)
    with pytest.raises((OSError, EOFError)):
        home.release()


def test_no_shared_memory_is_left_of_a_server_that_ends_with_its_home(folder: Path) -> None:
    need_system("postgres-lock")
    command = [sys.executable, "-c", ENDED, str(folder)]
    done = subprocess.run(command, cwd=ROOT, env=os.environ | {"PYTHONPATH": str(ROOT)}, capture_output=True, text=True)
    assert done.stdout == "[]\n", done.stderr
