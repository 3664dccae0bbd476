"""Tell the time that a process works or blocks from the time that it waits for a core.

A *helper* is another thread of the process, or a child process. While a thread waits for a helper,
it also waits for that helper to get a core. So a helper costs its CPU time, and the helper's wait
for a core is taken off the time for which the thread was blocked.

The waits of some helpers are unknown, such as those of the child of a child. The time beside them
counts only as far as it was certainly spent asleep.
"""

import os
import resource
import sys
import time
from contextlib import suppress
from functools import cache
from typing import Protocol

from bench._support.host.core_waits import (
    SCHEDULER_STATISTICS,
    CoreWaits,
    list_threads,
    read_core_waits,
)
from bench._support.host.helper_hooks import HELPERS
from bench._support.host.platforms import IS_LINUX

# A shorter time off the CPU is not examined: the two clocks are not read at the same instant
MIN_BLOCKED_NS = 20_000
MIN_FROZEN_NS = 1_000_000  # nor is a shorter time on the CPU, which is less than a tick
MIN_HELPED_NS = 5000  # some of the clocks of helpers count whole microseconds
# A helper uses some CPU time after its last reading. Any more shows a helper whose waits are
# unknown, such as the child of a child
MAX_UNSEEN_NS = 500_000
MAX_UNSEEN_FRACTION = 0.1
# Linux's CPUCLOCK_PROF of the calling thread: its CPU time as the timer interrupt has sampled it
SAMPLED_CPU_CLOCK = -4


def count_blockings() -> int:
    """Count how often this process has given up its core, as to sleep or for I/O."""
    return resource.getrusage(resource.RUSAGE_SELF).ru_nvcsw


def read_children_ns() -> int:
    """Return the CPU time of all descendants: those that have ended, and those that live on."""
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    ended = round((usage.ru_utime + usage.ru_stime) * 1e9)
    return ended + sum(read_core_waits(thread).cpu_ns for thread in list_descendant_threads())


def list_descendant_threads() -> set[int]:
    if sys.platform == "linux" and IS_LINUX:
        with suppress(ChildProcessError):  # it has no child, which is the quickest to learn
            os.waitid(os.P_ALL, 0, os.WEXITED | os.WNOHANG | os.WNOWAIT)
            own = map(int, os.listdir("/proc/self/task"))
            return set(list_threads(os.getpid())).difference(own)
    return set()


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
    readings = set()
    for _ in range(5):
        time.sleep(0.0002)
        readings.add(time.thread_time_ns())
    return len(readings) > 3


@cache
def can_measure_blocking() -> bool:
    """Return whether this system tells a sleep from a wait for a core, which macOS does not."""
    blockings = count_blockings()
    for _ in range(5):
        time.sleep(0.0002)
        if count_blockings() > blockings:
            return True
    return False


class Counters(Protocol):
    """What a meter shares with the process that watches it."""

    def count_freeze(self) -> None:
        """Note a lap whose CPU time may include a freeze of the machine."""

    def read_asleep(self) -> int:
        """Return the ns so far in which a `SleepSampler` saw this process asleep."""

    def note_unattributed(self, wait_ns: int) -> None:
        """Note a wait of which nothing but those samples is known."""


class CpuMeter:
    """Measures the CPU time of this thread, which is all of its work if it never blocks.

    With `WorkMeter` in its place, the catalogue's nodes took a tenth more CPU time [measured].
    """

    def __init__(self, shared: Counters) -> None:
        self.shared = shared
        self.tick = read_tick_ns()
        self.restart()

    def restart(self) -> None:
        """Leave out the time since the last lap."""
        self.sampled = time.clock_gettime_ns(SAMPLED_CPU_CLOCK) if self.tick else 0
        self.cpu = time.thread_time_ns()

    def excuse(self) -> None:
        """Count only the CPU time of the current lap, whatever has blocked in it."""

    def lap(self) -> int:
        """Return the ns since the last lap."""
        cpu = time.thread_time_ns()
        worked = cpu - self.cpu
        self.cpu = cpu
        if worked >= MIN_FROZEN_NS:
            self.check_freeze(worked)
            self.restart()
        return worked

    def check_freeze(self, worked: int) -> None:
        """Count a freeze if timer interrupts saw far less than this lap's ns on the CPU.

        When a hypervisor freezes a core, the guest may book that as CPU time of the current thread:
        up to 99 ms at once, in 7 of 120 trials on a throttled virtual machine [measured]. That is
        no proof: on a busy core, a thread may do all of its work between the interrupts.
        """
        if self.tick:
            sampled = time.clock_gettime_ns(SAMPLED_CPU_CLOCK) - self.sampled
            if worked > 2 * (sampled + self.tick):
                self.shared.count_freeze()


class WorkMeter(CpuMeter):
    """Measures what this thread would take on a core of its own, with sleep, I/O and helpers."""

    def __init__(self, shared: Counters) -> None:
        self.excused_at = 0
        self.counts_blocking = can_measure_blocking()
        self.statistics: int | None = None  # open for as long as the process lives
        with suppress(OSError):
            self.statistics = os.open(SCHEDULER_STATISTICS.format("self"), os.O_RDONLY)
        super().__init__(shared)

    def restart(self) -> None:
        self.restart_helpers()
        self.blockings = count_blockings()
        self.waited = self.read_waited()
        self.wall = time.monotonic_ns()
        super().restart()

    def restart_helpers(self) -> None:
        HELPERS.restart()
        self.asleep = self.shared.read_asleep()
        # This thread's clock is read first here and last in `measure_helpers`, so that the time
        # between the readings is never taken for a helper's
        own = time.thread_time_ns()
        self.helpers = time.process_time_ns() - own + read_children_ns()
        has_had_helpers = self.helpers > MIN_BLOCKED_NS
        self.helper_waits = HELPERS.read_helpers() if has_had_helpers else {}

    def excuse(self) -> None:
        self.excused_at = time.monotonic_ns()

    def lap(self) -> int:
        wall = time.monotonic_ns()
        cpu = time.thread_time_ns()
        worked = cpu - self.cpu
        off_cpu = wall - self.wall - worked
        if off_cpu < MIN_BLOCKED_NS and worked < MIN_FROZEN_NS:
            self.wall = wall
            self.cpu = cpu
            return worked
        self.check_freeze(worked)
        blocked = self.measure_blocked(off_cpu)
        helped = self.measure_helpers()
        if helped:
            blocked = self.discount_helpers(blocked, helped)
        self.restart()
        return worked + helped + blocked

    def measure_blocked(self, off_cpu: int) -> int:
        """Return how many of this lap's ns off the CPU were no wait for a core."""
        if not self.counts_blocking or self.excused_at >= self.wall:
            return 0
        if count_blockings() == self.blockings:
            return 0
        waited = self.read_waited() - self.waited
        return max(0, off_cpu - waited)

    def measure_helpers(self) -> int:
        """Return the CPU time (ns) that helpers have used in this lap."""
        helpers = read_children_ns() + time.process_time_ns() - time.thread_time_ns()
        helped = helpers - self.helpers
        return helped if helped >= MIN_HELPED_NS else 0

    def discount_helpers(self, blocked: int, helped: int) -> int:
        """Return how many `blocked` ns were no wait for helpers that ran, or waited for a core."""
        seen = waited = 0
        for helper, now in HELPERS.read_helpers().items():
            before = self.helper_waits.get(helper, CoreWaits())
            seen += now.cpu_ns - before.cpu_ns
            waited += now.total_ns - before.total_ns
        rest = max(0, blocked - helped)
        # Helpers may wait at the same time, or during a sleep, so their sum may be too much
        slept = min(rest, HELPERS.slept_ns)
        sampled = min(rest, self.shared.read_asleep() - self.asleep)
        certain = max(slept, sampled)
        is_known = helped - seen <= max(MAX_UNSEEN_NS, MAX_UNSEEN_FRACTION * helped)
        if is_known:
            return max(certain, rest - waited)
        self.shared.note_unattributed(certain - slept)
        return certain

    def read_waited(self) -> int:
        if self.statistics is None:
            return 0
        _, total, _ = os.pread(self.statistics, 100, 0).split()
        return int(total)


class FixedCostMeter(CpuMeter):
    """Gives every lap the same length, so that a test can repeat a trial exactly."""

    def __init__(self, shared: Counters, cost_ns: int) -> None:
        super().__init__(shared)
        self.cost_ns = cost_ns

    def lap(self) -> int:
        return self.cost_ns
