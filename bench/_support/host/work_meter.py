"""Tell the time that a process works or blocks from the time that it waits for a core."""

import os
import resource
import time
from contextlib import suppress
from functools import cache
from typing import NamedTuple

from bench._support.host.platforms import IS_LINUX

SCHEDULER_STATISTICS = "/proc/{}/schedstat"  # only Linux has them
# A shorter time off the CPU is not examined: the two clocks are not read at the same instant
MIN_BLOCKED_NS = 20_000
MIN_FROZEN_NS = 1_000_000  # nor is a shorter time on the CPU, which is less than a tick
# Linux's CPUCLOCK_PROF of the calling thread: its CPU time as the timer interrupt has sampled it
SAMPLED_CPU_CLOCK = -4


class CoreWaits(NamedTuple):
    """How long and how often a process has waited for a core."""

    total_ns: int = 0
    times: int = 0

    @classmethod
    def parse(cls, statistics: bytes) -> "CoreWaits":
        _, total, times = statistics.split()
        return cls(int(total), int(times))


def read_core_waits(pid: int) -> CoreWaits:
    """Return the waits of a process so far; none if the system does not tell."""
    try:
        with open(SCHEDULER_STATISTICS.format(pid), "rb") as file:
            return CoreWaits.parse(file.read())
    except OSError:
        return CoreWaits()


def count_blockings() -> int:
    """Count how often this process has given up its core, as to sleep or for I/O."""
    return resource.getrusage(resource.RUSAGE_SELF).ru_nvcsw


@cache
def read_tick_ns() -> int | None:
    """Return the period of the timer interrupt, or None without `SAMPLED_CPU_CLOCK`."""
    with suppress(OSError):
        if IS_LINUX:
            return round(time.clock_getres(SAMPLED_CPU_CLOCK) * 1e9)
    return None


@cache
def can_measure_work() -> bool:
    """Return whether `WorkMeter` works here; a sandbox may count CPU time in coarse ticks."""
    blockings = count_blockings()
    readings = set()
    for _ in range(5):
        time.sleep(0.0002)
        readings.add(time.thread_time_ns())
    return len(readings) > 3 and count_blockings() > blockings


class WorkMeter:
    """Measures what this thread would take on a core of its own: CPU time, sleep and I/O."""

    def __init__(self) -> None:
        self.excused_at = 0
        self.tick = read_tick_ns()
        self.statistics: int | None = None  # open for as long as the process lives
        with suppress(OSError):
            self.statistics = os.open(SCHEDULER_STATISTICS.format("self"), os.O_RDONLY)
        self.restart()

    def restart(self) -> None:
        """Leave out the time since the last lap."""
        self.blockings = count_blockings()
        self.sampled = time.clock_gettime_ns(SAMPLED_CPU_CLOCK) if self.tick else 0
        self.waited = self.read_waited()
        self.wall = time.monotonic_ns()
        self.cpu = time.thread_time_ns()

    def excuse(self) -> None:
        """Count only the CPU time of the current lap, whatever has blocked in it."""
        self.excused_at = time.monotonic_ns()

    def lap(self) -> int:
        """Return the ns since the last lap."""
        wall = time.monotonic_ns()
        cpu = time.thread_time_ns()
        worked = cpu - self.cpu
        off_cpu = wall - self.wall - worked
        if off_cpu < MIN_BLOCKED_NS and worked < MIN_FROZEN_NS:
            self.wall = wall
            self.cpu = cpu
            return worked
        length = self.confirm_work(worked) + self.measure_blocked(off_cpu)
        self.restart()
        return length

    def confirm_work(self, worked: int) -> int:
        """Return this lap's ns on the CPU, unless timer interrupts show that it did not run.

        When a hypervisor freezes a core, the guest may book that as CPU time of the current thread:
        up to 99 ms at once, in 7 of 120 trials on a throttled virtual machine [measured].
        """
        if not self.tick:
            return worked
        sampled = time.clock_gettime_ns(SAMPLED_CPU_CLOCK) - self.sampled
        is_plausible = worked <= 2 * (sampled + self.tick)
        return worked if is_plausible else sampled

    def measure_blocked(self, off_cpu: int) -> int:
        """Return how many of this lap's ns off the CPU were no wait for a core."""
        if count_blockings() == self.blockings or self.excused_at >= self.wall:
            return 0
        waited = self.read_waited() - self.waited
        return max(0, off_cpu - waited)

    def read_waited(self) -> int:
        if self.statistics is None:
            return 0
        return CoreWaits.parse(os.pread(self.statistics, 100, 0)).total_ns


class FixedCostMeter(WorkMeter):
    """Gives every lap the same length, so that a test can repeat a trial exactly."""

    def __init__(self, cost_ns: int) -> None:
        super().__init__()
        self.cost_ns = cost_ns

    def lap(self) -> int:
        return self.cost_ns
