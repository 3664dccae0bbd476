"""Run functions in fresh interpreters that import this copy of the suite.

The spawn method of `multiprocessing` does not fit: each start changes `__main__` and `sys.path` for
all threads, it cannot be used inside a `Pool`, and a child that is interrupted while starting
prints a traceback.
"""

import io
import os
import signal
import subprocess
import sys
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager, suppress
from multiprocessing import Pipe
from threading import Thread
from typing import Any

import bench._support.import_path as standard
from bench._support.host.children import reset_sigchld
from bench._support.host.guard import SCRATCH_VARIABLE, start_guard
from bench._support.host.limited_prints import output_of_children
from bench._support.host.platforms import IS_LINUX
from bench._support.host.python_command import python_command
from bench.errors import REPEATABLE

# A terminal sends these to the whole process group, but only the parent should react. Windows lacks
# some
TERMINAL_SIGNALS = [
    getattr(signal, name) for name in ("SIGINT", "SIGHUP", "SIGQUIT") if hasattr(signal, name)
]

if sys.platform == "win32":
    from multiprocessing.connection import PipeConnection

    Connection = PipeConnection

    @contextmanager
    def passing(handle: int) -> Iterator[dict[str, Any]]:
        """Yield the options of `Popen` for a child that inherits `handle` and ignores Ctrl-C."""
        os.set_handle_inheritable(handle, True)
        yield {
            "startupinfo": subprocess.STARTUPINFO(lpAttributeList={"handle_list": [handle]}),
            "creationflags": subprocess.CREATE_NEW_PROCESS_GROUP,
        }

else:
    from multiprocessing.connection import Connection as Connection

    @contextmanager
    def passing(handle: int) -> Iterator[dict[str, Any]]:
        """Yield the options of `Popen` for a child that inherits `handle` and ignores Ctrl-C."""
        before = signal.pthread_sigmask(signal.SIG_BLOCK, TERMINAL_SIGNALS)
        try:
            yield {"pass_fds": [handle]}
        finally:
            signal.pthread_sigmask(signal.SIG_SETMASK, before)


class SpawnedProcess:
    """A process that calls `work(pipe, *given)`. The parent's end of the pipe is `pipe`.

    The keywords are further variables of its environment. Its descendants end with it.
    """

    def __init__(self, work: Callable[..., None], *given: Any, **environment: str) -> None:
        self.guard = start_guard()
        self.pipe, there = Pipe()
        command = python_command(__name__, "begin", there.fileno())
        output = output_of_children()
        with there, passing(there.fileno()) as options:
            self.process = subprocess.Popen(
                command,
                stdin=subprocess.PIPE,
                stdout=output,
                stderr=output,
                env=os.environ | REPEATABLE | environment | {SCRATCH_VARIABLE: self.guard.scratch},
                process_group=self.guard.group,
                **options,
            )
        self.pid = self.process.pid
        try:
            self.guard.watch(self.pid)
            self.pipe.send((sys.path, standard.folders))
            self.pipe.send(standard.origins)
            self.pipe.send((work, given))
        except OSError:  # it was killed, which the reader of the pipe will notice
            pass
        except BaseException:
            self.end()
            raise

    def is_alive(self) -> bool:
        return self.process.poll() is None

    def wait(self) -> None:
        self.process.wait()

    def end(self, how: int | None = None) -> None:
        """Kill the process, or send it the signal `how`; then reap it and close the pipes."""
        with closing(self.guard), self.pipe, self.process:
            if how is None:
                self.process.kill()
            else:
                self.process.send_signal(how)


def begin(inherited: str) -> None:
    """Receive a function from the parent and call it: the entry point of the child."""
    handle = int(inherited)
    pipe = Connection(handle)
    # Linux has `die_with_parent`, which needs no thread
    if not IS_LINUX:
        Thread(target=exit_at_end_of, args=[os.dup(0)], daemon=True).start()
    with open(os.devnull) as nothing:
        os.dup2(nothing.fileno(), 0)
    # An algorithm's prints leave as whole lines: a kill loses none, and two workers garble none
    for stream in (sys.stdout, sys.stderr):
        if isinstance(stream, io.TextIOWrapper):
            stream.reconfigure(line_buffering=True, write_through=False)
    reset_sigchld()
    for name in TERMINAL_SIGNALS:
        signal.signal(name, signal.SIG_IGN)
    if sys.platform != "win32":
        # Otherwise its own children would inherit the pipe and the blocked signals
        os.set_inheritable(handle, False)
        signal.pthread_sigmask(signal.SIG_UNBLOCK, TERMINAL_SIGNALS)
    with suppress(EOFError, ConnectionError):  # the parent has already exited
        standard.set_path(*pipe.recv())
        standard.origins.update(pipe.recv())
        work, given = pipe.recv()
        work(pipe, *given)


def discard_output() -> None:
    """Discard all that this process and its children print from now on."""
    with open(os.devnull, "wb") as nothing:
        for stream in (1, 2):
            os.dup2(nothing.fileno(), stream)


def exit_at_end_of(lifeline: int) -> None:
    """Exit when the parent does, and so closes its end of a pipe to which it never writes."""
    os.read(lifeline, 1)
    os._exit(1)
