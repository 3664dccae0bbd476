"""Measure how much CPU time other programs use during a run.

The load average cannot tell: it includes the run's own processes.
"""

import os
import time
from contextlib import suppress
from math import isnan, nan

from bench._support.host.platforms import IS_WINDOWS

_orphans_cpu_s: list[float] = []  # of our processes that another process has reaped


def note_orphans(parent: int) -> None:
    """Count the CPU time of a process's children as ours, before it is killed and loses them."""
    import psutil

    with suppress(psutil.Error, OSError):
        for child in psutil.Process(parent).children(recursive=True):
            with suppress(psutil.Error):
                times = child.cpu_times()
                _orphans_cpu_s.append(times.user + times.system)


def read_foreign_cpu_seconds() -> float:
    """Return the CPU seconds of the whole machine, less those of this process and its children.

    A child counts once it has been reaped. Time that a hypervisor stole counts as foreign. The
    result is NaN if the system does not tell.
    """
    import psutil

    if IS_WINDOWS:  # it does not report the time of children
        return nan
    try:
        times = psutil.cpu_times()._asdict()
    except OSError:
        return nan
    # Guest time is included in user time
    not_busy = ("idle", "iowait", "guest", "guest_nice")
    busy: float = sum(seconds for name, seconds in times.items() if name not in not_busy)
    own = os.times()
    children = own.children_user + own.children_system + sum(_orphans_cpu_s)
    return busy - own.user - own.system - children


class OtherLoad:
    """The mean number of cores that other programs have used since this object was created."""

    def __init__(self) -> None:
        self.began = time.monotonic()
        self.before = read_foreign_cpu_seconds()

    def read(self) -> float | None:
        """Return that number, or None if it is unknown.

        So it is within a second, because the kernel counts in ticks of 10 ms.
        """
        elapsed = time.monotonic() - self.began
        if elapsed < 1:
            return None
        used = read_foreign_cpu_seconds() - self.before
        return None if isnan(used) else round(max(0.0, used / elapsed), 2)
