"""Track when a program's replicas use the CPU, from the kernel's scheduler statistics.

A leader that is blocked on a reply cannot log that it has stepped down. But it does no work either,
which shows: none of its threads is scheduled.
"""

import os
import time
from collections.abc import Callable, Sequence, Set
from contextlib import suppress
from pathlib import Path
from threading import Event, Thread

import msgspec

from bench.trial.execution_record import FOREVER, LeadershipInterval, PauseInterval

Interval = tuple[int, int]  # begin and end (ns)

SAMPLE_INTERVAL = 0.02  # seconds
PROCESS_SCAN_INTERVAL = 0.5  # seconds between scans for new processes
# ns without CPU time that end a burst: more than one sample, and less than a client's retry delay
MAX_BURST_GAP_NS = 45_000_000
# a burst of at least this length counts as work
MIN_WORK_NS = 200_000_000
# The fraction of a burst's possible samples in which the thread must have run
MIN_SAMPLE_DENSITY = 0.5
MIN_IDLE_NS = 200_000_000  # the shortest time without CPU that counts as idle
STEP_DOWN_NS = 100_000_000  # how long a replica may run in order to log that it stepped down
# a background thread runs for at least this fraction of the time in which its replica does not lead
BACKGROUND_FRACTION = 0.5
# only bursts of this length count towards that; a polling thread sleeps now and then
LONG_BURST_NS = 1_000_000_000


class CpuBurst(msgspec.Struct):
    """An interval in which a thread was never idle for longer than `MAX_BURST_GAP_NS`."""

    thread: str
    begin: int
    end: int
    samples: int = 1  # in how many samples it had run
    # intervals in which it was runnable, but other programs had the CPUs
    queued: list[Interval] = []


class CpuMonitor:
    """Sample the threads of replicas, and record when they ran.

    Parameters:
        find: returns the PIDs of a replica.

    Attributes:
        bursts: for each replica, when it ran.
        stalls: when this process itself was not scheduled, as on a busy machine.
    """

    def __init__(self, n: int, find: Callable[[int], Sequence[int]]) -> None:
        self.list_pids = find
        self.bursts: list[list[CpuBurst]] = [[] for _ in range(n)]
        self.stalls: list[Interval] = []
        self.process_trees: list[Sequence[int]] = []  # the PIDs of each replica
        # The last schedstat of each thread, by its directory: run time (ns), run queue wait (ns)
        # and number of time slices
        self.schedstats: dict[str, list[int]] = {}
        self.last: dict[str, CpuBurst] = {}  # the latest burst of each thread

    def run(self, over: Event) -> None:
        """Sample all replicas until `over` is set."""
        Thread(target=self.scan_processes, args=(over,), daemon=True).start()
        before = time.monotonic_ns()
        while not over.wait(SAMPLE_INTERVAL):
            now = time.monotonic_ns()
            if now - before > MAX_BURST_GAP_NS:
                self.stalls.append((before, now))
            for who, family in enumerate(self.process_trees):
                for pid in family:
                    self.sample(who, f"/proc/{pid}/task", before, now)
            before = now

    def scan_processes(self, over: Event) -> None:
        """Scan for new processes, in a separate thread because a scan outlasts a sample."""
        while not over.wait(PROCESS_SCAN_INTERVAL):
            self.process_trees = [self.list_pids(who) for who in range(len(self.bursts))]

    def sample(self, who: int, folder: str, before: int, now: int) -> None:
        """Record which threads of a process ran since the last sample."""
        with suppress(OSError):  # it may exit meanwhile
            for thread in os.listdir(folder):
                path = f"{folder}/{thread}"
                with open(f"{path}/schedstat") as file:
                    used = [int(word) for word in file.read().split()]
                known = self.schedstats.get(path, [0, 0, 0])
                if known != used:
                    self.schedstats[path] = used
                    ran = used[0] - known[0]
                    queued = used[1] - known[1]
                    self.record(who, path, before, now, ran, queued)

    def record(  # noqa: PLR0913 (what the kernel says, and when)
        self, who: int, path: str, before: int, now: int, ran: int, queued: int
    ) -> None:
        """Record that a thread ran for `ran` ns and waited for `queued` ns between samples."""
        last = self.last.get(path)
        # Time on the run queue is not voluntary idleness
        if last is not None and before - last.end - queued <= MAX_BURST_GAP_NS:
            last.end = now
            last.samples += 1
        else:
            name = Path(path, "comm").read_text().strip()
            # If this sample is late, the thread may have woken long after the previous one
            woke = max(before, now - ran - queued)
            last = CpuBurst(name, woke, now)
            self.last[path] = last
            self.bursts[who].append(last)
        if queued:
            begin = now - queued
            # The wait may have begun before the last sample; count no time twice
            if last.queued:
                begin = max(begin, last.queued[-1][1])
            last.queued.append((begin, begin + queued))

    # -- analysis ----------------------------------------------------------------------------------

    def longest_stall(self, begin: int, end: int) -> int:
        """Return the longest time (ns) in [begin, end] for which this process did not run.

        The replicas' output is read that much later.
        """
        within = [min(right, end) - max(left, begin) for left, right in self.stalls]
        return max([0, *within])

    def busy_intervals(self, who: int) -> list[Interval]:
        """Return the intervals in which any thread of a replica ran."""
        return [(it.begin, it.end) for it in self.bursts[who]]

    def background_threads(self, intervals: Sequence[LeadershipInterval], over: int) -> set[str]:
        """Return the names of threads that run constantly, even in replicas that do not lead.

        The JVM has such threads, and their activity proves nothing. If all threads qualify, the
        program is busy-polling for the leadership, and the result is empty.
        """
        idle = 0
        still: dict[str, int] = {}  # by thread name, the time outside long bursts
        names = {it.thread for bursts in self.bursts for it in bursts}
        for who, bursts in enumerate(self.bursts):
            if not bursts:
                continue
            began = bursts[0].begin
            leading = [(it.begin, it.end) for it in intervals if it.position == who]
            idle += measure_gaps(leading, began, over)
            for name in names:
                own = [(it.begin, it.end) for it in bursts if it.thread == name]
                running = [(left, right) for left, right in own if right - left > LONG_BURST_NS]
                gaps = measure_gaps([*leading, *running], began, over)
                still[name] = still.get(name, 0) + gaps
        background = {
            name for name, gaps in still.items() if gaps < (1 - BACKGROUND_FRACTION) * idle
        }
        return background if background != names else set()

    def final_blocked_interval(self, interval: LeadershipInterval) -> PauseInterval | None:
        """Return the idle interval at the end of a leadership, or None if there is none.

        The replica may wake at the very end to log that it stepped down. Earlier idle intervals do
        not count, since many leaders sleep between tasks.
        """
        runs = self.busy_intervals(interval.position)
        if interval.end == FOREVER or not runs:  # without samples, nothing is known
            return None
        # It was also idle while other programs had the CPUs
        begin = interval.end - STEP_DOWN_NS - self.step_down_delay(interval)
        for left, right in find_gaps(runs, interval.begin, interval.end):
            if right - left >= MIN_IDLE_NS and right >= begin:
                begin = min(begin, left)
        if interval.end - begin < MIN_IDLE_NS:
            return None
        return PauseInterval(interval.position, begin, interval.end)

    def step_down_delay(self, interval: LeadershipInterval) -> int:
        """Return the run queue wait (ns) that prolonged a leadership's last `STEP_DOWN_NS`."""
        if interval.end == FOREVER:
            return 0
        ran = []
        for it in self.bursts[interval.position]:
            ran += find_gaps(it.queued, max(it.begin, interval.begin), min(it.end, interval.end))
        gaps = find_gaps(self.busy_intervals(interval.position), interval.begin, interval.end)
        # A short gap at the end is not sleep: that run queue wait has not been reported yet
        slept = [it for it in gaps if it[1] < interval.end or it[1] - it[0] >= STEP_DOWN_NS]
        queued = find_gaps([*ran, *slept], interval.begin, interval.end)
        begin = interval.end - STEP_DOWN_NS
        for left, right in reversed(queued):
            if right > begin:
                begin -= right - left
        return max(0, interval.end - STEP_DOWN_NS - max(begin, interval.begin))

    def work_intervals(
        self, who: int, begin: int, end: int, background: Set[str]
    ) -> list[Interval]:
        """Return the parts of [begin, end] in which a replica did more than retry a request."""
        found = []
        for it in self.bursts[who]:
            left = max(it.begin, begin)
            right = min(it.end, end)
            # On a busy machine samples are sparse, and the time between them is unknown
            scheduled = measure_gaps(it.queued, it.begin, it.end)
            often = it.samples * SAMPLE_INTERVAL * 1e9 >= MIN_SAMPLE_DENSITY * scheduled
            # There a program may also take seconds to exit, with little left to do
            is_long = measure_gaps(it.queued, left, right) >= MIN_WORK_NS
            if it.thread not in background and often and is_long:
                found.append((left, right))
        return found


def find_gaps(spans: Sequence[Interval], begin: int, end: int) -> list[Interval]:
    """Return the parts of [begin, end] that no span covers."""
    found = []
    for left, right in sorted(spans):
        if left >= end:
            break
        if left > begin:
            found.append((begin, left))
        begin = max(begin, right)
    if begin < end:
        found.append((begin, end))
    return found


def measure_gaps(spans: Sequence[Interval], begin: int, end: int) -> int:
    """Return the total length of the parts of [begin, end] that no span covers."""
    return sum(right - left for left, right in find_gaps(spans, begin, end))
