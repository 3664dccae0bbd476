"""A process that ends what it has started, however it is ended."""

import os
import signal
import time
from multiprocessing.connection import Connection
from pathlib import Path

import pytest

from bench.services.infra.supervisor import Supervisor


def is_running(pid: int) -> bool:
    return Path("/proc", str(pid)).exists()


def fork_while_told_to_end(pipe: Connection, folder: Path) -> None:
    """Get SIGTERM in what Python calls after a fork, where it drops each exception."""
    os.register_at_fork(after_in_parent=lambda: os.kill(os.getpid(), signal.SIGTERM))
    child = os.fork()
    if child == 0:
        time.sleep(60)
        os._exit(0)
    pipe.send(child)
    time.sleep(20)
    pipe.send("the work was done")


def test_a_keeper_ends_although_python_dropped_its_exception() -> None:
    keeper = Supervisor(fork_while_told_to_end)
    child = keeper.pipe.recv()  # so it went on after the signal
    with pytest.raises(EOFError):
        keeper.pipe.recv()
    keeper.process.wait()
    assert not is_running(child)
    assert not keeper.folder.exists()
    keeper.close()
