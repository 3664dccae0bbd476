"""Measure from outside for how long a process sleeps together with all of its helpers.

The kernel keeps no account of that. But a thread that waits for a core is runnable, and not asleep,
so the load of the machine does not add to this time.
"""

import time

from bench._support.host.core_waits import list_threads

SAMPLE_EVERY_NS = 2_000_000
# States of proc_pid_stat(5): sleeping, waiting for a disk, and ended
SLEEPING_STATES = (b"S", b"D", b"Z")


def is_asleep(thread: int) -> bool:
    try:
        with open(f"/proc/{thread}/stat", "rb") as file:
            _, _, after_name = file.read().rpartition(b") ")
    except OSError:
        return False
    return after_name.startswith(SLEEPING_STATES)


class SleepSampler:
    """Samples the threads of one process and of its descendants. Only Linux shows them."""

    def __init__(self, pid: int) -> None:
        self.pid = pid
        self.sampled_at = time.monotonic_ns()
        self.was_asleep = False

    def sample(self) -> int:
        """Return the ns since the last sample if all threads slept at both, and otherwise 0."""
        now = time.monotonic_ns()
        interval = now - self.sampled_at
        if interval < SAMPLE_EVERY_NS:
            return 0
        self.sampled_at = now
        # One sample proves nothing: a thread may wake another between their readings
        was_asleep = self.was_asleep
        threads = list_threads(self.pid)
        self.was_asleep = bool(threads) and all(map(is_asleep, threads))
        return interval if was_asleep and self.was_asleep else 0
