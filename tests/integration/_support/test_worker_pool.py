"""Workers: what becomes of the things of one that was killed."""

import os
import signal
import subprocess
import sys
import time
from contextlib import closing
from multiprocessing.connection import Connection
from pathlib import Path

import psutil
import pytest

from bench._support.host.fresh_interpreter import SpawnedProcess
from bench._support.host.worker_pool import WorkerPool, map_in_order, worker_main
from bench.errors import HarnessError
from tests import ROOT


def make_large(thing: int) -> bytes:
    return bytes([thing]) * 10**7


def find_workers() -> list[psutil.Process]:
    """The workers of this process, which has other children, too."""
    return [child for child in psutil.Process().children() if "host.fresh_interpreter" in " ".join(child.cmdline())]


def die(thing: int) -> None:
    os.kill(os.getpid(), signal.SIGKILL)


@pytest.mark.nightly
def test_half_a_message_of_a_killed_worker_is_done_again() -> None:
    results = map_in_order(make_large, range(6))
    assert next(results) == make_large(0)
    time.sleep(0.5)  # nobody reads now, so the workers are in the middle of sending
    workers = find_workers()
    assert workers
    for worker in workers:
        worker.kill()
    assert list(results) == [make_large(thing) for thing in range(1, 6)]


def name_worker(thing: int) -> int:
    return os.getpid()


def test_a_pool_keeps_its_workers_for_other_work_and_replaces_those_that_died() -> None:
    with closing(WorkerPool()) as pool:
        first = set(pool.map_in_order(name_worker, range(64)))
        assert list(pool.map_in_order(abs, [-1, -2, -3])) == [1, 2, 3]
        assert set(pool.map_in_order(name_worker, range(64))) <= first
        for pid in first:
            os.kill(pid, signal.SIGKILL)
        second = set(pool.map_in_order(name_worker, range(64)))
        assert not second & first
    assert not any(map(psutil.pid_exists, second))


def test_a_batch_that_always_kills_its_worker_ends_the_run() -> None:
    with pytest.raises(HarnessError, match="killed again and again"):
        list(map_in_order(die, range(1)))


def test_a_worker_heeds_no_terminal_from_its_first_moment() -> None:
    worker = SpawnedProcess(worker_main, abs, [-1], os.getpid())
    os.kill(worker.pid, signal.SIGINT)
    assert worker.pipe.recv() == [1]
    worker.end()


def test_a_start_that_is_interrupted_leaves_nothing_and_is_silent(
    monkeypatch: pytest.MonkeyPatch, capfd: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr(Connection, "send", lambda pipe, thing: signal.raise_signal(signal.SIGINT))
    before = find_workers()  # of another test, perhaps
    signal.signal(signal.SIGINT, signal.default_int_handler)  # which a command in the background ignores
    with pytest.raises(KeyboardInterrupt):
        SpawnedProcess(worker_main, abs, [-1], os.getpid())
    assert find_workers() == before
    assert capfd.readouterr().err == ""


SCRIPT = """
import pickle, sys
from concurrent.futures import ThreadPoolExecutor
from multiprocessing import get_context
from bench._support.host.worker_pool import map_in_order
class Mine: pass
def work(_): return list(map_in_order(abs, [-1, -2]))
before = list(sys.path)
with ThreadPoolExecutor(3) as threads, get_context("fork").Pool(1) as pool:
    print(pool.map(work, [0]), *threads.map(work, range(3)))
pickle.dumps(Mine())
print(before == sys.path)
"""


def test_workers_start_in_threads_and_in_a_pool_and_leave_the_script_alone(tmp_path: Path) -> None:
    (tmp_path / "script.py").write_text(SCRIPT)
    command = [sys.executable, str(tmp_path / "script.py")]
    environment = {**os.environ, "PYTHONPATH": str(ROOT)}
    done = subprocess.run(command, env=environment, capture_output=True, text=True, check=False)
    assert (done.stdout, done.stderr) == ("[[1, 2]] [1, 2] [1, 2] [1, 2]\nTrue\n", "")
