"""Time a process without its waits for a core, so that only a real hang looks like one."""

# By name: the step of an asyncio node, which a signal may interrupt, replaces `time.monotonic`
from time import monotonic

from bench._support.host.core_waits import list_threads, read_core_waits

SAMPLE_EVERY = 0.25  # seconds; most of what is timed ends sooner, and never pays for a sample
MAX_GAP = 2.0  # seconds that count between two samples; in a longer gap the reader was suspended


class Stopwatch:
    """How long a process and its descendants would have taken so far, on a machine of their own.

    Time in which they sleep or block counts. Read it more often than every `MAX_GAP`.

    Attributes:
        seconds: that time, until the last sample.
        sampled: when that was (s), on the monotonic clock.
        waits: how long (ns) each of their threads had waited for a core by then.
    """

    def __init__(self, pid: int) -> None:
        self.pid = pid
        self.seconds = 0.0
        self.sampled = monotonic()
        self.waits: dict[int, int] | None = None

    def read(self, sharing: int = 1) -> float:
        """Return the seconds so far.

        If the system does not tell the waits, assume that `sharing` processes share one core.
        """
        passed = monotonic() - self.sampled
        if passed < SAMPLE_EVERY:
            return self.seconds + passed
        self.sampled += passed
        waits = {thread: read_core_waits(thread).total_ns for thread in list_threads(self.pid)}
        before = waits if self.waits is None else self.waits
        self.waits = waits
        if any(waits.values()):
            # Threads wait at the same time, so their waits do not add up
            waited_ns = max(total - before.get(thread, 0) for thread, total in waits.items())
            own = max(0.0, passed - waited_ns / 1e9)
        else:
            own = passed / sharing
        self.seconds += min(own, MAX_GAP)
        return self.seconds
