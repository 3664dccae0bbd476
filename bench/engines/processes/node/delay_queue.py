"""Hold delayed messages in their receiver until they are due.

So the delay belongs to the network: a message arrives, whatever becomes of its sender.
"""

from heapq import heappop, heappush
from itertools import count

from bench.engines.processes.ipc.pipe_frames import FLAGS_OFFSET, FROM_DETECTOR


class DelayQueue:
    """The delayed frames of one node.

    Attributes:
        held: a heap of them, each after when it is due (ns) and its order of arrival. That order
            keeps the fragments of a message together.
        election_frames: how many of them are election traffic.
    """

    def __init__(self) -> None:
        self.order = count()
        self.clear()

    def clear(self) -> None:
        self.held: list[tuple[int, int, bytes]] = []
        self.election_frames = 0

    def hold(self, frame: bytes, due: int) -> None:
        """Keep a frame with the flag `IS_DELAYED` until it is `due` (ns)."""
        heappush(self.held, (due, next(self.order), frame))
        self.election_frames += not frame[FLAGS_OFFSET] & FROM_DETECTOR

    def take_due(self, now: int) -> bytes:
        """Remove and return the frames that are due at `now` (ns), in order."""
        frames = []
        while self.held and self.held[0][0] <= now:
            _, _, frame = heappop(self.held)
            self.election_frames -= not frame[FLAGS_OFFSET] & FROM_DETECTOR
            frames.append(frame)
        return b"".join(frames)
