"""Measure for how long this process did not run, as in a paused container or virtual machine."""

import time
from collections.abc import Iterator
from contextlib import contextmanager

from bench._support.host.platforms import IS_LINUX, IS_WINDOWS

MACHINE_STALLED = "this machine stood still"
MACHINE_OVERLOADED = "this machine was overloaded"
MAX_STALL = 1.0  # seconds that invalidate a trial; a busy machine delays a process for far less
TICK = 0.1  # seconds: the longest sleep between two ticks, in which a stall could hide


def read_clock() -> float:
    """Return the seconds on a clock that keeps running while the machine is suspended."""
    if IS_WINDOWS:
        return time.monotonic()
    clock = time.CLOCK_BOOTTIME if IS_LINUX else time.CLOCK_MONOTONIC  # type: ignore[attr-defined, unused-ignore]
    return time.clock_gettime(clock)  # type: ignore[attr-defined, no-any-return, unused-ignore]


def describe_stall(seconds: float) -> str:
    return f"{MACHINE_STALLED} for {seconds:.1f} s"


class StallMeter:
    """Measures the gaps between the ticks of a process that never blocks for long.

    Attributes:
        longest: the longest gap in seconds, beyond the time that the process meant to sleep.
    """

    def __init__(self) -> None:
        self.reset()

    def reset(self) -> None:
        """Forget all stalls."""
        self.longest = 0.0
        self.skip()

    def skip(self) -> None:
        """Do not count the time since the last tick, in which this process waited for another."""
        self.last_tick = read_clock()

    def tick(self, slept: float = 0.0) -> float:
        """Note that this process runs, and return the seconds that it lost since the last tick."""
        before = self.last_tick
        self.last_tick = read_clock()
        stall = self.last_tick - before - slept
        self.longest = max(self.longest, stall)
        return stall

    def sleep(self, seconds: float) -> float:
        """Sleep, and return the longest stall (s) since the last tick before it."""
        end = time.monotonic() + seconds
        longest = 0.0
        while True:
            step = min(max(0.0, end - time.monotonic()), TICK)
            time.sleep(step)
            longest = max(longest, self.tick(step))
            if step < TICK:
                return longest


@contextmanager
def watch_stalls() -> Iterator[StallMeter]:
    """Yield a meter that a thread keeps ticking, so that the caller may block."""
    from bench._support.host.background_thread import repeating  # node processes never need it

    meter = StallMeter()
    try:
        with repeating(lambda: meter.tick(TICK), TICK):
            yield meter
    finally:
        meter.tick(TICK)
