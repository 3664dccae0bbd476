"""Add up the CPU time, context switches and memory of a node over all its incarnations.

A node books its own usage when it is told to. The launcher books that of a node which it kills.
"""

import resource
import time
from contextlib import suppress
from typing import NamedTuple

from bench._support.host.platforms import IS_LINUX, IS_MACOS
from bench.engines.processes.ipc import shared_memory as shm

MAXRSS_PER_KB = 1024 if IS_MACOS else 1  # macOS counts bytes


class Usage(NamedTuple):
    """What one process has used since it was forked."""

    cpu_ns: int
    switches: int
    peak_rss_kb: int

    @classmethod
    def of(cls, usage: resource.struct_rusage) -> "Usage":
        return cls(
            cpu_ns=int((usage.ru_utime + usage.ru_stime) * 1e9),
            switches=usage.ru_nvcsw + usage.ru_nivcsw,
            peak_rss_kb=usage.ru_maxrss // MAXRSS_PER_KB,
        )


def read_own_usage() -> Usage:
    return Usage.of(resource.getrusage(resource.RUSAGE_SELF))


def read_cpu_ns(pid: int) -> int | None:
    """Return the CPU time of another process, or None if the system does not tell."""
    with suppress(OSError):
        if IS_LINUX:
            return time.clock_gettime_ns(~pid << 3 | 2)  # what clock_getcpuclockid(3) returns
    return None


def book_usage(words: memoryview, usage: Usage) -> None:
    """Add what a process has used since its last reading to the words of its node."""
    words[shm.CPU] += max(0, usage.cpu_ns - words[shm.CPU_READ])
    words[shm.SWITCHES] += max(0, usage.switches - words[shm.SWITCHES_READ])
    skip_usage(words, usage)


def skip_usage(words: memoryview, usage: Usage) -> None:
    """Take a reading, and leave out the CPU time and switches since the last."""
    words[shm.CPU_READ] = usage.cpu_ns
    words[shm.SWITCHES_READ] = usage.switches
    words[shm.RSS] = max(words[shm.RSS], usage.peak_rss_kb)
