"""Keep the old arguments of the functions that start, run and wait for processes."""

import os
import signal
import subprocess
import sys
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from multiprocessing.connection import Connection
from threading import Thread
from typing import Any

from bench._support.host.fork import die_with_parent
from bench._support.host.fresh_interpreter import TERMINAL_SIGNALS
from bench._support.host.worker_pool import worker_main
from bench._support.import_path import set_path
from bench.engines.base.interface import Finished, Job, Planned
from bench.engines.processes.control import local_nodes
from bench.engines.processes.dask_session import run_on_host
from bench.engines.processes.engine import ProcessesEngine
from bench.engines.processes.launcher_client import LauncherClient
from bench.engines.processes.node.worker import Worker
from bench.engines.processes.scheduler import run_cell
from bench.trial.execution_record import FOREVER
from bench.trial.external import reaper


def await_child(pid: int, options: int = 0) -> bool:
    try:
        return os.waitpid(pid, options)[0] == pid
    except ChildProcessError:
        return True


def close_all_but(*kept: int) -> None:
    if sys.platform != "win32":
        local_nodes.close_all_but(*kept, last=os.sysconf("SC_OPEN_MAX") - 1)


def die_with_keeper() -> None:
    die_with_parent(os.getppid())


def read_until_end(program: "subprocess.Popen[bytes]", lifeline: int, errors: int) -> bytes:
    exits, running = os.pipe()

    def close_at_exit() -> None:
        program.wait()
        os.close(running)

    Thread(target=close_at_exit, daemon=True).start()
    try:
        return reaper.read_until_end(program, exits, lifeline, errors)
    finally:
        os.close(exits)


def begin() -> None:
    """Receive the import path and a function through standard input, and call the function."""
    pipe = Connection(os.dup(0))
    with open(os.devnull) as nothing:
        os.dup2(nothing.fileno(), 0)
    for name in TERMINAL_SIGNALS:
        signal.signal(name, signal.SIG_IGN)
    with suppress(EOFError, ConnectionError):
        set_path(*pipe.recv())
        work, given = pipe.recv()
        work(pipe, *given)


def do_batches(
    pipe: Any, work: Callable[[Any], Any], batch: Sequence[Any], parent: int, path: list[str]
) -> None:
    sys.path[:] = path
    worker_main(pipe, work, batch, parent)


def observe_cell(engine: LauncherClient, job: Job, cell: Sequence[Planned]) -> Iterator[Finished]:
    return run_cell(ProcessesEngine(), engine, job, cell)


def observe_alone(
    sizes: tuple[int, ...], job: Job, cell: Sequence[Planned]
) -> tuple[Any, list[Finished]]:
    return run_on_host(ProcessesEngine(), sizes, job, cell)


def find_timeout(worker: Worker) -> float | None:
    deadline = worker.next_deadline()
    return None if deadline == FOREVER else max(0.0, (deadline - worker.clock()) / 1e6)
