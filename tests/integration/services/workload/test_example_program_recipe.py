"""The recipes of the documentation, against real backends and as PID 1 of a container."""

import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path
from tempfile import TemporaryDirectory

import pytest

from tests.helpers.example_programs import AS_FIRST, serve, start
from tests.helpers.try_commands import RECIPES

REDIS_TTL = 3.0  # seconds, in `redis_leader.py`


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


@pytest.mark.parametrize("name", ["etcd-leader"])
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
