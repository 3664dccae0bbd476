"""Fork children that die with their parent, however the parent ends."""

import ctypes
import os
import signal
import sys
from collections.abc import Callable
from contextlib import suppress

from bench._support.host.platforms import HAS_FORK, IS_LINUX, IS_MACOS

KILL = 9  # SIGKILL, which Windows does not name
PR_SET_PDEATHSIG = 1
PR_SET_CHILD_SUBREAPER = 36
# Loaded once before forking, which saves a seventh of the start-up time
prctl = ctypes.CDLL(None).prctl if IS_LINUX else None
# The ids of running threads that never hold a lock which a forked child could need
HARMLESS_THREADS: set[int] = set()


def die_with_parent(parent: int, how: int = KILL) -> None:
    """Have Linux signal this process when `parent` exits (PR_SET_PDEATHSIG).

    If the parent has already exited, the signal is sent now. Other systems have no such call, and
    rely on a lifeline: see `Guard` and `SpawnedProcess`.
    """
    if prctl is None:
        return
    prctl(PR_SET_PDEATHSIG, how)
    if os.getppid() != parent:
        os.kill(os.getpid(), how)


def adopt_orphans() -> None:
    """Have Linux make this process the parent of its orphaned descendants (a child subreaper)."""
    if prctl is not None:
        prctl(PR_SET_CHILD_SUBREAPER, 1)


def fork(work: Callable[[], None], log: "os.PathLike[str]") -> int:
    """Run `work` in a child that dies with this process, and return its pid.

    The child's output goes to `log`. Other threads may only wait or send signals during the fork: a
    lock that they hold stays locked in the child.
    """
    parent = os.getpid()
    pid = os.fork()
    if pid > 0:
        return pid
    try:
        signal.signal(signal.SIGTERM, signal.SIG_DFL)
        die_with_parent(parent)
        file = os.open(log, os.O_WRONLY | os.O_CREAT | os.O_TRUNC | os.O_APPEND)
        os.dup2(file, 1)
        os.dup2(file, 2)
        with suppress(SystemExit):
            work()
    except BaseException:
        import traceback

        os.write(2, traceback.format_exc().encode())
    finally:
        os._exit(0)


def is_fork_safe() -> bool:
    """Return whether `fork` exists and no other Python thread can hold a lock.

    On macOS, system libraries start threads that Python does not see.
    """
    threads = sys._current_frames().keys() - HARMLESS_THREADS
    return HAS_FORK and not IS_MACOS and len(threads) == 1
