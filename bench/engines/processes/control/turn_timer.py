"""Time the turn of a node without its wait for a core, so that only a real hang looks like one."""

from bench._support.host.core_waits import list_threads, read_core_waits


class TurnTimer:
    """How long one node would have needed for its turn so far, on a machine of its own.

    Attributes:
        seconds: that time, since the timer was made.
        waits: how long (ns) each thread of the node and of its children had waited for a core.
    """

    def __init__(self, pid: int) -> None:
        self.pid = pid
        self.seconds = 0.0
        self.waits = self.read_waits()

    def read_waits(self) -> dict[int, int]:
        return {thread: read_core_waits(thread).total_ns for thread in list_threads(self.pid)}

    def advance(self, real_s: float, running: int) -> None:
        """Add the node's part of `real_s` seconds, in which `running` nodes had their turn."""
        before = self.waits
        self.waits = self.read_waits()
        if not any(self.waits.values()):  # the system does not tell, so they may share one core
            self.seconds += real_s / running
            return
        # Threads wait at the same time, so their waits do not add up
        waited_ns = max(total - before.get(thread, 0) for thread, total in self.waits.items())
        self.seconds += max(0.0, real_s - waited_ns / 1e9)
