"""Send the messages of one node, subject to link faults and partitions.

Messages may be delayed, dropped, duplicated or reordered.
"""

import random
import select
from collections import deque
from heapq import heappop, heappush
from itertools import count
from typing import NamedTuple

from algorithms.model import Position
from bench.engines.processes.ipc import pipe_frames
from bench.trial.fault_plan import LinkFaults
from bench.trial.network.latency import make_link_sampler

MAX_REORDER_DELAY = 2  # in delta: how long a message waits to be overtaken


class HeldMessage(NamedTuple):
    """A delayed message."""

    due: int  # ns
    order: int  # sequence number, which breaks ties between equal due times
    peer: Position
    frames: list[bytes]
    may_be_overtaken: bool  # it then leaves right after the next message to that node


class Transport:
    """The sending side of one node, with its outboxes by position.

    It never blocks: frames for a full inbox are queued until `poll` reports room.
    """

    def __init__(
        self, position: Position, outboxes: list[int], poll: select.poll, io: pipe_frames.FrameIO
    ) -> None:
        self.write_frame = io.write
        self.position = position
        self.outboxes = outboxes
        self.poll = poll
        self.queues: dict[Position, deque[bytes]] = {}  # frames for inboxes that are full
        self.order = count()
        self.reset(0, 0)

    def reset(self, seed: int, delta: int) -> None:
        """Clear all state for a new trial whose bound on one hop is `delta` (ns)."""
        for peer in self.queues:
            self.poll.unregister(self.outboxes[peer])
        self.queues.clear()
        self.seed = seed
        self.delta = delta
        self.held: list[HeldMessage] = []  # a heap
        self.pending = 0  # how many held messages are election messages
        self.write_delay = 0  # delay (ns) of messages after a write to stable storage
        self.extra_delay = 0  # the delay (ns) that applies to the current event
        self.cut: set[Position] = set()
        self.link_faults = LinkFaults()
        self.has_link_faults = False  # whether messages may be delayed, dropped or duplicated
        self.fast_path = True  # whether every message is sent immediately, exactly once

    def begin(self, link_faults: LinkFaults) -> None:
        """Apply these link faults from now on."""
        self.link_faults = link_faults
        self.write_delay = int(link_faults.write * 1e9)
        is_unreliable = link_faults.loss or link_faults.duplicate or link_faults.reorder
        self.has_link_faults = bool(is_unreliable or link_faults.delay or link_faults.write)
        self.fast_path = not self.has_link_faults and not self.cut
        if not self.has_link_faults:
            return  # seeding a generator takes a fifth of a node's reset
        self.rng = random.Random(f"{self.seed}/weather/{self.position}")
        delay = link_faults.delay
        self.delay = make_link_sampler(delay, 1.0, self.rng) if delay else None
        self.last_due: dict[Position, int] = {}  # of the last message on each link (ns)
        self.overtaken: dict[Position, list[bytes]] = {}  # frames that wait for the next message

    def set_partition(self, peers: set[Position]) -> None:
        """Cut the links to `peers`, and heal all others."""
        self.cut = peers
        self.fast_path = not self.has_link_faults and not self.cut

    def draw_copies(self, peer: Position) -> int:
        """Draw how many copies of the next message to `peer` are sent: 0, 1 or 2."""
        link_faults = self.link_faults
        if peer in self.cut:
            return 0
        if link_faults.loss and self.rng.random() < link_faults.loss:
            return 0
        if link_faults.duplicate and self.rng.random() < link_faults.duplicate:
            return 2
        return 1

    def put(self, peer: Position, frames: list[bytes], now: int) -> None:
        """Send the frames of one message, now or after its planned delay (`now` in ns)."""
        if not self.has_link_faults:
            for frame in frames:
                self.transmit(peer, frame)
            return
        if is_election_message(frames):
            self.pending += 1
        due = now + self.extra_delay
        if self.delay is not None:
            due += self.delay(self.position, peer)
        due = max(due, self.last_due.get(peer, 0))  # links are FIFO
        self.last_due[peer] = due

        before = self.overtaken.pop(peer, None)
        reorder = self.link_faults.reorder
        if before is None and reorder and self.rng.random() < reorder:
            self.overtaken[peer] = frames
            latest = due + MAX_REORDER_DELAY * self.delta
            self.hold(latest, peer, frames, may_be_overtaken=True)
            return
        self.hold(due, peer, frames)
        if before is not None:
            self.hold(due, peer, before)
        self.release(now)

    def hold(
        self, due: int, peer: Position, frames: list[bytes], may_be_overtaken: bool = False
    ) -> None:
        """Keep a message until it is `due` (ns)."""
        heappush(self.held, HeldMessage(due, next(self.order), peer, frames, may_be_overtaken))

    def release(self, now: int) -> None:
        """Send all delayed messages that are due."""
        while self.held and self.held[0].due <= now:
            message = heappop(self.held)
            if message.may_be_overtaken:
                if self.overtaken.get(message.peer) is not message.frames:
                    continue  # it was overtaken, and is sent then
                del self.overtaken[message.peer]
            if is_election_message(message.frames):
                self.pending -= 1
            for frame in message.frames:
                self.transmit(message.peer, frame)

    def transmit(self, peer: Position, frame: bytes) -> None:
        """Write a frame, or queue it behind others for the same inbox."""
        queue = self.queues.get(peer)
        if queue is None:
            try:
                self.write_frame(self.outboxes[peer], frame)
                return
            except BlockingIOError:
                queue = deque()
                self.queues[peer] = queue
                self.poll.register(self.outboxes[peer], select.POLLOUT)
        queue.append(frame)

    def flush(self) -> None:
        """Write frames that were queued for full inboxes."""
        for peer in list(self.queues):
            queue = self.queues[peer]
            try:
                while queue:
                    self.write_frame(self.outboxes[peer], queue[0])
                    queue.popleft()
            except BlockingIOError:
                continue
            del self.queues[peer]
            self.poll.unregister(self.outboxes[peer])


def is_election_message(frames: list[bytes]) -> bool:
    """Return whether a message is election traffic rather than detector traffic."""
    return not frames[0][pipe_frames.FLAGS_OFFSET] & pipe_frames.FROM_DETECTOR
