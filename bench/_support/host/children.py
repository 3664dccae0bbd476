"""Start and reap child processes, however the host program handles SIGCHLD.

It may ignore the signal, so that the kernel reaps children at once, or reap all children in a
handler. `waitpid` then fails with ECHILD.
"""

import os
import signal
from collections.abc import Mapping
from contextlib import suppress
from typing import Any

# A child would inherit an ignored SIGCHLD, and could not wait for its own children
SIGNALS_TO_RESET = [signal.SIGCHLD] if hasattr(signal, "SIGCHLD") else []


def start_child(command: list[str], environment: Mapping[str, str], **more: Any) -> int:
    """Start a program with the arguments of `os.posix_spawn`, and return its pid."""
    return os.posix_spawn(command[0], command, environment, setsigdef=SIGNALS_TO_RESET, **more)


def await_child(pid: int) -> None:
    """Wait until a child has exited."""
    with suppress(ChildProcessError):
        os.waitpid(pid, 0)


def kill_child(pid: int) -> None:
    """Kill a child and reap it."""
    with suppress(ProcessLookupError):
        os.kill(pid, signal.SIGKILL)
    await_child(pid)


def kill_group(group: int) -> None:
    """Kill what is left of a process group."""
    # macOS refuses to signal a group of zombies
    with suppress(ProcessLookupError, PermissionError):
        os.killpg(group, signal.SIGKILL)


def reset_sigchld() -> None:
    """Restore the default SIGCHLD handling. Only for processes that the suite owns."""
    for one in SIGNALS_TO_RESET:
        signal.signal(one, signal.SIG_DFL)
