"""Tell a node the time, and let it wait: on the wall clock, or on a virtual one.

A node gets the time of a trial only from its `NodeClock`, and the launcher only from `Nodes.now`.
That is why both clocks can share all other code.
"""

import os
import select
import time
from collections import deque
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager, nullcontext
from typing import Protocol

from algorithms.model import Position
from bench._support.host.work_meter import CpuMeter
from bench.engines.processes.ipc import shared_memory as shm
from bench.engines.processes.ipc.pipe_frames import read_frames
from bench.engines.processes.ipc.turns import Turns
from bench.engines.processes.node.transport import Transport
from bench.trial.execution_record import FOREVER

FD_SETSIZE = 1024  # select accepts only lower descriptors


class NodeClock(Protocol):
    """All that the event loop knows about time."""

    @property
    def now(self) -> Callable[[], int]:
        """Return the function that reads the time (ns)."""

    def sleep(self, seconds: float) -> None:
        """Do nothing for so long."""

    def wait(self, deadline: int) -> tuple[bool, bool]:
        """Wait until `deadline` (ns) at most.

        Return whether the node has frames to read, and whether a full inbox has room again.
        """

    def setting_up(self) -> AbstractContextManager[None]:
        """Enclose work of the harness, which should take no time."""


class WallClock:
    """Real time, which includes the wait for a core."""

    def __init__(self, now: Callable[[], int], inbox: int, transport: Transport) -> None:
        self.now = now
        self.inbox = inbox
        self.transport = transport
        self.poll = transport.poll.poll

    def sleep(self, seconds: float) -> None:
        time.sleep(seconds)

    def wait(self, deadline: int) -> tuple[bool, bool]:
        timeout_ms = None if deadline == FOREVER else max(0.0, (deadline - self.now()) / 1e6)
        if timeout_ms is None or self.inbox >= FD_SETSIZE:
            events = self.poll(timeout_ms)
        # Only `poll` watches full inboxes, but it would round a fraction of a millisecond up
        elif self.transport.queues and timeout_ms >= 1:
            events = self.poll(int(timeout_ms))
        else:
            readable, _, _ = select.select([self.inbox], [], [], timeout_ms / 1e3)
            if not self.transport.queues:
                return bool(readable), False
            events = self.poll(0)
        has_frames = self.inbox in dict(events)
        return has_frames, len(events) > has_frames

    def setting_up(self) -> AbstractContextManager[None]:
        return nullcontext()


class MeterWords:
    """The `Counters` of a node's meter, among its words of shared memory."""

    def __init__(self, words: memoryview) -> None:
        self.words = words

    def count_freeze(self) -> None:
        self.words[shm.FREEZES] += 1

    def read_asleep(self) -> int:
        return self.words[shm.ASLEEP]

    def note_unattributed(self, wait_ns: int) -> None:
        self.words[shm.UNATTRIBUTED] = max(self.words[shm.UNATTRIBUTED], wait_ns)


class VirtualClock:
    """The time of a node with a machine to itself: its own work counts, and idle time is skipped.

    The node runs only in the turns that `control/virtual_nodes.py` gives it. This clock also reads
    and writes its pipes, since waiting for one ends a turn.

    Attributes:
        time: of this node (ns). A long handler takes it beyond the window.
        window_end: the node may act only before this time (ns).
        unread: frames that have left the inbox, so that it has room for more.
    """

    def __init__(self, position: Position, inbox: int, turns: Turns, meter: CpuMeter) -> None:
        self.position = position
        self.inbox = inbox
        self.turns = turns
        self.meter = meter
        self.poll = select.poll()
        self.poll.register(inbox, select.POLLIN)
        self.time = 0
        self.is_stopped = False
        self.unread = deque[bytes]()
        self.begin_turn()

    def now(self) -> int:
        """Return the time (ns), but only once the window has reached it.

        The event loop reads it before each handler and before that handler's effects. So a node
        that crashes during a long handler has sent nothing.
        """
        if not self.is_stopped:
            self.time += self.meter.lap()
        while self.time >= self.window_end:
            self.end_turn(self.time)
        return self.time

    def sleep(self, seconds: float) -> None:
        self.time += round(seconds * 1e9)

    def wait(self, deadline: int) -> tuple[bool, bool]:
        self.time += self.meter.lap()
        while True:
            due = self.time if self.unread else max(self.time, deadline)
            if due < self.window_end:
                self.time = due
                return bool(self.unread), False
            self.end_turn(due)

    @contextmanager
    def setting_up(self) -> Iterator[None]:
        self.is_stopped = True
        yield
        self.is_stopped = False
        self.meter.restart()

    # -- turns -------------------------------------------------------------------------------------

    def begin_turn(self) -> None:
        """Wait for a turn, and empty the inbox."""
        start, self.window_end = self.turns.take(self.position)
        self.time = max(self.time, start)
        self.meter.restart()
        while self.poll.poll(0):
            self.meter.excuse()  # another node may hold the pipe's lock while it waits for a core
            self.unread.append(read_frames(self.inbox))
            self.time += self.meter.lap()

    def end_turn(self, due: int, is_blocked: bool = False) -> None:
        """Report to the launcher, and return in the next turn."""
        self.turns.report(self.position, self.time, due, is_blocked)
        self.begin_turn()

    # -- pipes -------------------------------------------------------------------------------------

    def read(self, _inbox: int) -> bytes:
        """Wait for frames, and return them."""
        if not self.unread:
            self.wait(FOREVER)
        # One read at a time, as on the wall clock: joining them added 0.9 ms to 500 kB [measured]
        return self.unread.popleft()

    def write(self, outbox: int, frame: bytes) -> None:
        """Write a frame. No time passes while a full inbox is emptied."""
        while True:
            self.meter.excuse()
            try:
                os.write(outbox, frame)
                return
            except BlockingIOError:
                self.time += self.meter.lap()
                self.end_turn(self.time, is_blocked=True)
