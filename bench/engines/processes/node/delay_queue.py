"""Hold delayed messages in their receiver until they are due.

So the delay belongs to the network: a message arrives, whatever becomes of its sender.
"""

from heapq import heappop, heappush
from itertools import count
from typing import NamedTuple

from bench.engines.processes.ipc import pipe_frames


class HeldMessage(NamedTuple):
    """A frame that has been read, but is not due yet."""

    due: int  # ns
    order: int  # of arrival, which keeps the fragments of a message together
    frame: bytes


class DelayQueue:
    """The delayed frames of one node.

    Attributes:
        held: a heap of them.
        election_frames: how many of them are election traffic.
    """

    def __init__(self) -> None:
        self.order = count()
        self.clear()

    def clear(self) -> None:
        self.held: list[HeldMessage] = []
        self.election_frames = 0

    def hold(self, frame: bytes) -> None:
        """Keep a frame with the flag `IS_DELAYED`."""
        heappush(self.held, HeldMessage(pipe_frames.read_due(frame), next(self.order), frame))
        self.election_frames += is_election_message([frame])

    def take_due(self, now: int) -> bytes:
        """Remove and return the frames that are due at `now` (ns), in order."""
        frames = []
        while self.held and self.held[0].due <= now:
            frame = heappop(self.held).frame
            self.election_frames -= is_election_message([frame])
            frames.append(frame)
        return b"".join(frames)


def is_election_message(frames: list[bytes]) -> bool:
    """Return whether a message is election traffic rather than detector traffic."""
    return not frames[0][pipe_frames.FLAGS_OFFSET] & pipe_frames.FROM_DETECTOR
