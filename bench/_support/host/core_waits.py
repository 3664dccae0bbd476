"""Read from the kernel how long a process has waited for a core."""

import os
from contextlib import suppress
from typing import NamedTuple

SCHEDULER_STATISTICS = "/proc/{}/schedstat"  # only Linux has them


class CoreWaits(NamedTuple):
    """How long and how often a thread has waited for a core."""

    total_ns: int = 0
    times: int = 0
    cpu_ns: int = 0  # that it has used in between


def read_core_waits(thread: int | str) -> CoreWaits:
    """Return the waits of a thread so far; none if the system does not tell.

    The id of a process is also that of its first thread.
    """
    try:
        with open(SCHEDULER_STATISTICS.format(thread), "rb") as file:
            cpu, total, times = map(int, file.read().split())
    except OSError:
        return CoreWaits()
    return CoreWaits(total, times, cpu)


def list_threads(pid: int) -> list[int]:
    """List the threads of a process and of its descendants; none if the system does not tell."""
    threads = []
    with suppress(OSError):  # any of them may end meanwhile
        for thread in os.listdir(f"/proc/{pid}/task"):
            threads.append(int(thread))
            with suppress(OSError), open(f"/proc/{pid}/task/{thread}/children") as children:
                for child in children.read().split():
                    threads += list_threads(int(child))
    return threads
