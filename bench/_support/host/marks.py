"""Mark a process so that all its descendants can be found and killed. Only Linux can do that.

The mark is the soft limit on file locks, which Linux has not enforced since 2.4.25. Every child
inherits it, and keeps it as an orphan, in a new session and in another program. Unlike a process
group, it has no effect on the signals of a terminal, such as Ctrl-Z.

A mark is a random *family* plus a pid, so that one guard can find the descendants of many nodes.
"""

import os
import signal
import sys
import warnings
from collections.abc import Container, Iterator
from contextlib import contextmanager, suppress

from bench._support.host.platforms import IS_LINUX
from bench.errors import ElectionBenchWarning

RLIMIT_LOCKS = 10  # which Python does not name
UNMARKED = 0  # stands for a soft limit that is as high as the hard one
FAMILY_SIZE = 1 << 22  # the largest pid
MARKS = range(1 << 62, 1 << 63)  # far above any limit that someone would set


def make_family() -> int:
    """Return the first mark of a new family."""
    return MARKS.start + int.from_bytes(os.urandom(5)) * FAMILY_SIZE


def read_mark(pid: int = 0) -> int:
    """Return the mark of a process, by default this one; `UNMARKED` if it is gone or not ours."""
    if sys.platform == "linux" and IS_LINUX:
        import resource

        with suppress(OSError):
            limit, _ = resource.prlimit(pid, RLIMIT_LOCKS)
            if limit in MARKS:
                return limit
    return UNMARKED


def set_mark(mark: int, pid: int = 0) -> None:
    """Mark a process, by default this one, and the children that it starts from now on."""
    if sys.platform == "linux" and IS_LINUX:
        import resource

        with suppress(OSError, ValueError):  # it is gone, or has a hard limit
            _, hard = resource.prlimit(pid, RLIMIT_LOCKS)
            soft = hard if mark == UNMARKED else mark
            resource.prlimit(pid, RLIMIT_LOCKS, (soft, hard))


def warn_if_marks_fail() -> None:
    """Warn if the hard limit on file locks leaves no room for a mark."""
    if sys.platform == "linux" and IS_LINUX:
        import resource

        _, hard = resource.getrlimit(RLIMIT_LOCKS)
        if hard != resource.RLIM_INFINITY and hard < MARKS[-1]:
            what = "processes that a handler starts may outlive the run"
            why = f"the hard limit on file locks (ulimit -Hx) is {hard}"
            hint = "make it unlimited to have them killed"
            warnings.warn(f"{what}, because {why}; {hint}", ElectionBenchWarning, 1)


@contextmanager
def unmarked() -> Iterator[None]:
    """Let the children that this process starts within the block outlive it."""
    mark = read_mark()
    set_mark(UNMARKED)
    try:
        yield
    finally:
        set_mark(mark)


def list_pids() -> set[int]:
    """Return the pids of all processes; none if the system does not tell."""
    with suppress(OSError):
        return {int(name) for name in os.listdir("/proc") if name.isdigit()}
    return set()


def is_resource_tracker(pid: int) -> bool:
    """Return whether a process is the one that removes the semaphores of a killed pool.

    `multiprocessing` starts it, and it exits by itself once the pool's processes are gone.
    """
    with suppress(OSError), open(f"/proc/{pid}/cmdline", "rb") as command:
        return b"from multiprocessing.resource_tracker import main" in command.read()
    return False


def kill_marked(marks: Container[int]) -> bool:
    """Kill all other processes that have one of `marks`, and return whether there was any."""
    seen = {os.getpid()}
    has_killed = False
    # A process may fork between the listing and its death
    while new := list_pids() - seen:
        seen |= new
        for pid in new:
            if read_mark(pid) in marks and not is_resource_tracker(pid):
                has_killed = True
                with suppress(OSError):
                    os.kill(pid, signal.SIGKILL)  # type: ignore[attr-defined, unused-ignore]
    return has_killed


def kill_family(family: int | str) -> bool:
    """Do what `kill_marked` does, for all marks of a family."""
    first = int(family)
    return kill_marked(range(first, first + FAMILY_SIZE))
