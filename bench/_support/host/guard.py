"""Kill the descendants of a process when it is no longer needed, or when this process dies.

A guard is a shell in a process group of its own, so it survives a SIGKILL of ours. It waits for the
end of a pipe, the lifeline. Those that it guards need not cooperate, so they may be paused or busy.

Every process that runs an algorithm's handlers needs a guard. A function that would simulate in the
process of the Python API needs `@runs_handlers` of `trial/handlers_apart.py` instead.
"""

import os
import shlex
import sys
from abc import ABC, abstractmethod
from collections.abc import Iterator
from contextlib import closing, contextmanager, suppress
from typing import NoReturn

from bench._support.host import marks
from bench._support.host.children import kill_child, kill_group, start_child
from bench._support.host.platforms import HAS_FORK, IS_LINUX
from bench._support.host.python_command import python_command

SCRATCH_VARIABLE = "ELECTION_BENCH_SCRATCH"  # names the `scratch` of the guard of this process


class Guard:
    """Guards one process and its descendants. This base class does nothing, as on Windows.

    Attributes:
        group: the process group in which the process must start, or None for ours.
        scratch: a directory that the process may create, and that is removed when it ends.
    """

    group: int | None = None
    scratch: str = ""

    def watch(self, pid: int) -> None:
        """Guard a process, before it starts any child."""

    def close(self) -> None:
        """Kill the process, unless it is this one, and its descendants; then end the guard."""


_lifelines: dict[Guard, int] = {}  # of the guards that this process has started and not closed


class ShellGuard(Guard, ABC):
    """A guard whose shell runs `command` when this process exits, even by SIGKILL."""

    def __init__(self, command: str) -> None:
        reader, _lifelines[self] = os.pipe()
        temporary = os.path.abspath(os.environ.get("TMPDIR") or "/tmp")
        self.scratch = os.path.join(temporary, f"election-bench-{os.urandom(8).hex()}")
        # Removed twice: `command` may kill this shell, and until then the process may still write
        remove = f"rm -rf {shlex.quote(self.scratch)}"
        # The kernel sends SIGHUP to an orphaned group that has a paused member
        shell = ["/bin/sh", "-c", f"trap '' HUP; read line; {remove}; {command}; {remove}"]
        streams = [(os.POSIX_SPAWN_DUP2, reader, 0)]  # type: ignore[attr-defined, unused-ignore]
        self.pid = start_child(shell, os.environ, file_actions=streams, setpgroup=0)
        os.close(reader)
        marks.set_mark(marks.UNMARKED, self.pid)  # or the guard of this process would kill it

    @abstractmethod
    def kill(self) -> None:
        """Do now what `command` does."""

    def close(self) -> None:
        if self in _lifelines:
            self.kill()
            kill_child(self.pid)
            os.close(_lifelines.pop(self))
            if os.path.exists(self.scratch):
                import shutil  # most runs need none

                shutil.rmtree(self.scratch, ignore_errors=True)


class MarkGuard(ShellGuard):
    """The guard of Linux, which finds every descendant by its mark."""

    def __init__(self) -> None:
        self.family = marks.make_family()
        command = python_command(marks.__name__, "kill_family", self.family)
        super().__init__(shlex.join(command))

    def watch(self, pid: int) -> None:
        marks.set_mark(self.family, pid)

    def kill(self) -> None:
        marks.kill_family(self.family)


class GroupGuard(ShellGuard):
    """The guard of macOS, which finds those that stay in its group. Ctrl-Z misses that group."""

    def __init__(self) -> None:
        super().__init__("kill -s KILL 0")
        self.group = self.pid

    def kill(self) -> None:
        kill_group(self.pid)


def start_guard() -> Guard:
    """Start the best guard that this system has for a new child."""
    if IS_LINUX:
        return MarkGuard()
    return GroupGuard() if HAS_FORK else Guard()


@contextmanager
def guard_command() -> Iterator[None]:
    """Guard this process, whose simulated handlers may start children, in a block that exits."""
    if not IS_LINUX:  # the command would have to leave the terminal's process group
        yield
        return
    with closing(MarkGuard()) as guard:
        guard.watch(os.getpid())
        os.environ[SCRATCH_VARIABLE] = guard.scratch
        try:
            yield
        except SystemExit as end:
            if guard in _lifelines and marks.kill_family(guard.family):
                exit_at_once(end)
            raise


def make_scratch_directory() -> str:
    """Create a temporary directory, which the guard of this process removes at the latest."""
    import tempfile

    scratch = os.environ.get(SCRATCH_VARIABLE) or None
    if scratch:
        os.makedirs(scratch, 0o700, exist_ok=True)
    return tempfile.mkdtemp(prefix="node-", dir=scratch)


@contextmanager
def removing_earlier_scratch() -> Iterator[None]:
    """Remove the temporary directories that exist now, once the block has ended their use."""
    scratch = os.environ.get(SCRATCH_VARIABLE, "")
    earlier = os.listdir(scratch) if os.path.isdir(scratch) else []
    yield
    for name in earlier:
        import shutil  # most runs need none

        shutil.rmtree(os.path.join(scratch, name), ignore_errors=True)


def exit_at_once(end: SystemExit) -> NoReturn:
    """Exit without Python's clean-up, which would wait forever for a pool that was killed.

    If a pool has replaced its workers meanwhile, the guard's shell kills them.
    """
    for stream in (sys.stdout, sys.stderr):
        with suppress(OSError):
            stream.flush()
    os._exit(end.code if isinstance(end.code, int) else 1)


def close_lifelines() -> None:
    """Close the lifelines in a forked child, which would keep its own guard waiting."""
    while _lifelines:
        _, lifeline = _lifelines.popitem()
        os.close(lifeline)


if HAS_FORK:
    os.register_at_fork(after_in_child=close_lifelines)
