"""Note what the kernel forgets about the threads and children that a handler waits for.

Their waits for a core vanish when they end, so each is read just before. And to the kernel, a
thread that sleeps looks like one that waits for another: only the call tells them apart.
"""

import os
import subprocess
import sys
import threading
import time
from collections.abc import Callable
from contextlib import suppress
from functools import cache, partial, update_wrapper, wraps
from types import ModuleType
from typing import Any

from bench._support.host.core_waits import CoreWaits, list_threads, read_core_waits
from bench._support.host.platforms import IS_LINUX

BLOCKING_CALLS = ((time, "sleep"), (os, "fsync"), (os, "fdatasync"))  # these wait for no helper


class HelperLog:
    """What the hooks have seen since `restart`. Before its first call, they do nothing.

    Attributes:
        slept_ns: in `BLOCKING_CALLS`, without the wait for a core.
        ended: the last statistics of threads and children, by their ids.
        is_polling: whether the next sleep waits for a child that was found to be running.
    """

    def __init__(self) -> None:
        self.is_on = False
        self.slept_ns = 0
        self.ended: dict[int, CoreWaits] = {}
        self.is_polling = False

    def restart(self) -> None:
        self.is_on = True
        self.slept_ns = 0
        self.ended.clear()
        self.is_polling = False

    def read_helpers(self) -> dict[int, CoreWaits]:
        """Return the statistics of all helpers that are known, by their ids."""
        threads = set(list_threads(os.getpid())) - {os.getpid()}
        running = {thread: read_core_waits(thread) for thread in threads}
        return self.ended | {thread: waits for thread, waits in running.items() if waits.times}

    def block(self, function: Callable[..., None], *arguments: Any, **named: Any) -> None:
        """Make one of `BLOCKING_CALLS`."""
        if not self.is_on or self.is_polling:
            self.is_polling = False
            function(*arguments, **named)
            return
        waited = read_core_waits("thread-self").total_ns
        began = time.monotonic_ns()
        function(*arguments, **named)
        took = time.monotonic_ns() - began
        waited = read_core_waits("thread-self").total_ns - waited
        self.slept_ns += max(0, took - waited)

    def note_child(self, pid: int, options: int) -> None:
        """Wait for a child as `os.waitpid` would, but leave it there, and read its statistics."""
        if sys.platform == "linux" and self.is_on and pid > 0 and options in (0, os.WNOHANG):
            with suppress(ChildProcessError):  # it has been reaped before
                end = os.waitid(os.P_PID, pid, os.WEXITED | os.WNOWAIT | options)
                self.is_polling = end is None
                self.ended[pid] = read_core_waits(pid)


HELPERS = HelperLog()


class ThreadEnd:
    """Lives among the local values of a thread, which deletes it as the last that it does."""

    def __init__(self, thread: int) -> None:
        self.thread = thread

    def __del__(self) -> None:
        if HELPERS.is_on:
            HELPERS.ended[self.thread] = read_core_waits(self.thread)


class Hook:
    """Takes the place of a built-in function, and calls `through` with that and the arguments.

    Like the original, it is pickled by its name, and gets no instance as a class attribute.
    """

    def __init__(self, module: ModuleType, name: str, through: Callable[..., Any]) -> None:
        original = getattr(module, name)
        update_wrapper(self, original)
        self.__module__ = module.__name__  # `os` has its functions from `posix`
        self.name = name
        self.call = partial(through, original)

    def __call__(self, *arguments: Any, **named: Any) -> Any:
        return self.call(*arguments, **named)

    def __reduce__(self) -> str:
        return self.name


@cache
def install_hooks() -> None:
    """Install the hooks. A module that has imported a function by name keeps the original."""
    if IS_LINUX:  # only there does blocking count
        hook_blocking_calls()
        hook_children()
        hook_threads()


def hook_blocking_calls() -> None:
    for module, name in BLOCKING_CALLS:
        setattr(module, name, Hook(module, name, HELPERS.block))


def hook_children() -> None:
    real_poll = subprocess.Popen.poll  # it has its own reference to `os.waitpid`

    def waitpid(real_waitpid: Callable[[int, int], object], pid: int, options: int, /) -> object:
        HELPERS.note_child(pid, options)
        return real_waitpid(pid, options)

    @wraps(real_poll)
    def poll(child: "subprocess.Popen[Any]") -> int | None:
        HELPERS.note_child(child.pid, os.WNOHANG)
        return real_poll(child)

    os.waitpid = Hook(os, "waitpid", waitpid)
    subprocess.Popen.poll = poll  # type: ignore[assignment, method-assign]


def hook_threads() -> None:
    local = threading.local()

    def begin_thread(*_event: object) -> None:
        sys.setprofile(None)
        local.end = ThreadEnd(threading.get_native_id())

    threading.setprofile(begin_thread)
