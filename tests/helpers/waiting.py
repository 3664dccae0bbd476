"""Wait for a condition instead of sleeping for a guessed time."""

import time
from collections.abc import Callable
from contextlib import suppress
from typing import TypeVar

import psutil

T = TypeVar("T")


def wait_until(condition: Callable[[], T | None], what: str = "the condition", timeout: float = 300) -> T:
    """Poll `condition` until it returns something true, and return that.

    The timeout, in seconds, only ends a test that has failed, so it is generous enough for a busy machine.
    """
    deadline = time.monotonic() + timeout
    while not (found := condition()):
        assert time.monotonic() < deadline, f"waited {timeout:g} s for {what}"
        time.sleep(0.01)
    return found


def is_running(process: psutil.Process) -> bool:
    """Return whether a process exists, and is no zombie."""
    with suppress(psutil.NoSuchProcess):
        return process.status() != psutil.STATUS_ZOMBIE
    return False


def list_launchers(command: psutil.Process) -> list[psutil.Process]:
    """List the children of a command that have children. Other helpers may end meanwhile."""
    launchers = []
    for child in command.children():
        with suppress(psutil.NoSuchProcess):
            if child.children():
                launchers.append(child)
    return launchers
