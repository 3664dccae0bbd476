"""Run servers and replicas under a supervisor process that reaps them all.

It cleans up when it exits, and when the harness does.
"""

import os
import shutil
import signal
import tempfile
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from multiprocessing.connection import Connection
from pathlib import Path

from bench._support.host.fork import adopt_orphans, die_with_parent
from bench._support.host.fresh_interpreter import SpawnedProcess
from bench._support.host.marks import UNMARKED, set_mark
from bench.services.infra.process_groups import kill_children
from bench.services.model import wait_until

# Set in the environment of programs under test, to the directory of their trial
TRIAL_VARIABLE = "ELECTION_BENCH_TRIAL"
STOP_RETRY_INTERVAL = 2  # seconds after which a stop that had no effect is repeated
REMOVAL_TIMEOUT = 5  # seconds


def run_supervisor(
    pipe: Connection, parent: int, folder: Path, work: Callable[[Connection, Path], None]
) -> None:
    """Run `work` until it returns, the pipe closes or this process gets SIGTERM."""
    # It survives the harness's guard and a signal to its process group, and can clean up
    set_mark(UNMARKED)
    os.setsid()
    for name in (signal.SIGHUP, signal.SIGQUIT):
        signal.signal(name, signal.SIG_DFL)  # inherited by the programs that it starts
    with reaping_scope(folder), suppress(EOFError, BrokenPipeError):  # the harness has exited
        die_with_parent(parent, signal.SIGTERM)
        work(pipe, folder)


@contextmanager
def reaping_scope(folder: Path) -> Iterator[None]:
    """Create `folder`; on exit or SIGTERM, kill all descendants and delete it."""

    def stop(_signal: int, _frame: object) -> None:
        signal.signal(signal.SIGTERM, signal.SIG_IGN)
        # Python ignores exceptions in places such as at-fork hooks. The work would then continue,
        # so the alarm stops it again
        signal.alarm(STOP_RETRY_INTERVAL)
        raise SystemExit

    signal.signal(signal.SIGALRM, stop)
    signal.signal(signal.SIGTERM, stop)
    adopt_orphans()
    try:
        folder.mkdir()
        folder.chmod(0o711)  # servers may run under another account
        yield
    finally:
        signal.alarm(0)
        signal.signal(signal.SIGTERM, signal.SIG_IGN)
        kill_children()
        shutil.rmtree(folder, ignore_errors=True)


class Supervisor:
    """The harness's handle on a supervisor process.

    `work` receives the other end of `pipe`, and a directory for its files.
    """

    def __init__(self, work: Callable[[Connection, Path], None]) -> None:
        self.folder = Path(tempfile.mkdtemp(prefix="election-bench-"))
        # That proved there is space. The supervisor recreates it, as this process may be killed
        # first
        self.folder.rmdir()
        self.process = SpawnedProcess(run_supervisor, os.getpid(), self.folder, work)
        self.pipe = self.process.pipe

    def close(self) -> None:
        """Stop the supervisor and everything that it started."""
        self.process.end(signal.SIGTERM)
        if self.folder.exists():  # the supervisor was killed
            kill_trial_processes(self.folder)
            wait_until(self.remove_folder, REMOVAL_TIMEOUT)

    def remove_folder(self) -> bool:
        """Return whether the directory is gone; a dying server may still have written to it."""
        shutil.rmtree(self.folder, ignore_errors=True)
        return not self.folder.exists()


def kill_trial_processes(folder: Path) -> None:
    """Kill the programs under test that a killed supervisor left behind.

    Only their main processes die with it.
    """
    import psutil

    for process in psutil.process_iter():
        with suppress(psutil.Error):
            if process.environ().get(TRIAL_VARIABLE) == str(folder):
                process.kill()
