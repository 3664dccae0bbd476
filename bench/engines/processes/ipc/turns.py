"""Define how a launcher gives its nodes turns on the virtual clock, and how they report back.

A signal begins a turn, and one pipe takes the reports of all nodes. So a cluster needs two more
descriptors, whatever its size.
"""

import _signal  # type: ignore[import-not-found]
import mmap
import os
import select
import signal
import struct
from typing import NamedTuple

from algorithms.model import Position

YOUR_TURN = int(signal.SIGUSR2)
TURN_SIGNALS = (YOUR_TURN,)
WINDOW = struct.Struct("<qq")  # its start and its end (ns)
REPORT = struct.Struct("<qqq?")


class Report(NamedTuple):
    """What a node says at the end of its turn."""

    position: Position
    time: int  # on its clock (ns)
    due: int  # when it next has work (ns), unless a frame arrives
    is_blocked: bool  # whether a full inbox has ended its turn early


class Turns:
    """The channel of a cluster of n nodes, which is made before they are forked.

    Attributes:
        has_turn: a byte for each node, which the launcher sets and the node clears.
    """

    def __init__(self, n: int) -> None:
        # The nodes inherit this, so that a turn waits for one that is still starting
        signal.pthread_sigmask(signal.SIG_BLOCK, TURN_SIGNALS)
        self.window = mmap.mmap(-1, WINDOW.size)
        self.has_turn = mmap.mmap(-1, n)
        self.reader, self.writer = os.pipe()
        self.poll = select.poll()
        self.poll.register(self.reader, select.POLLIN)

    def close(self) -> None:
        os.close(self.reader)
        os.close(self.writer)

    # -- in the launcher ---------------------------------------------------------------------------

    def open_window(self, start: int, end: int) -> None:
        """Let the next turns cover the time from `start` until just before `end` (ns)."""
        WINDOW.pack_into(self.window, 0, start, end)

    def withdraw(self, position: Position) -> None:
        """Take back any turn of a node that has died, which its next process must not use."""
        self.has_turn[position] = False

    def give(self, position: Position, pid: int) -> None:
        self.has_turn[position] = True
        os.kill(pid, YOUR_TURN)

    def read_reports(self, timeout_s: float) -> list[Report]:
        """Return the new reports, after waiting up to `timeout_s` of real time for the first."""
        if not self.poll.poll(timeout_s * 1e3):
            return []
        data = os.read(self.reader, 1024 * REPORT.size)
        return list(map(Report._make, REPORT.iter_unpack(data)))

    # -- in a node ---------------------------------------------------------------------------------

    def take(self, position: Position) -> tuple[int, int]:
        """Wait for a turn, and return the start and the end of its window (ns)."""
        # `signal.sigwait` makes an enum of its result, which was 4% of a node's time [measured]
        _signal.sigwait(TURN_SIGNALS)
        # On macOS, `sigwait` also returns when a paused process resumes (XNU's kern_sig.c)
        while not self.has_turn[position]:
            _signal.sigwait(TURN_SIGNALS)
        self.has_turn[position] = False
        return WINDOW.unpack_from(self.window)

    def report(self, position: Position, time: int, due: int, is_blocked: bool) -> None:
        """Send the fields of a `Report`."""
        os.write(self.writer, REPORT.pack(position, time, due, is_blocked))
