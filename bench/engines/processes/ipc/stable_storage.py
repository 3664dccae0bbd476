"""Keep the record that each node has saved, in shared memory that survives its crash."""

import mmap

from algorithms.model import Position
from bench.trial.limits import LimitError

SAVED_BYTES = 500_000  # of one record; pages that are never touched cost nothing
SLOTS = 2


class StableStorage:
    """Two slots for each node, which it writes in turn.

    One word of each node, in `latest`, holds the length and the slot of its last record. That is
    written last, so a node that is killed while it saves keeps the record before.
    """

    def __init__(self, latest: memoryview) -> None:
        self.latest = latest
        self.map = mmap.mmap(-1, len(latest) * SLOTS * SAVED_BYTES)

    def save(self, node: Position, data: bytes) -> None:
        """Replace the record of a node, or raise LimitError."""
        if len(data) > SAVED_BYTES:
            room = f"real processes allow at most {SAVED_BYTES:,}, so use -e simulate"
            raise LimitError(f"a saved record has {len(data):,} bytes; {room}")
        slot = (self.latest[node] + 1) % SLOTS
        start = _locate(node, slot)
        self.map[start : start + len(data)] = data
        self.latest[node] = len(data) * SLOTS + slot

    def read(self, node: Position) -> bytes:
        """Return the record of a node, which is empty if it has saved none."""
        length, slot = divmod(self.latest[node], SLOTS)
        start = _locate(node, slot)
        return self.map[start : start + length]


def _locate(node: Position, slot: int) -> int:
    return (node * SLOTS + slot) * SAVED_BYTES
