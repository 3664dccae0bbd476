"""Define the binary records of the event logs that nodes write to shared memory.

A record has room for a frame. A sent message is stored exactly as its frame; other records put
their values at the same offsets. Packing dominates the cost of logging: 0.13 us for eleven values,
0.09 us for the five or six of a message.
"""

import re
import struct
from collections.abc import Iterable, Iterator
from itertools import repeat
from typing import NamedTuple

from bench.engines.processes.ipc import pipe_frames

# What happened: the first value of a record
SEND = 1
RECEIVE = 2
ELECT = 3
STARTED = 4
SUSPECTED = 5
TIMER = 6
EPOCH = 7
DROP = 8  # written by the transport, like DUPLICATE
DUPLICATE = 9
TRUSTED = 10
CRASH_POINT = 11  # the node kills itself now
PARTITIONED = 12
CAUGHT_UP = 13  # the node has handled all that waited for it during a pause
INBOX_FULL = 14  # messages to the peer now wait in this node (value 1), or no longer do (0)
SAVED = 15  # the handler's further messages wait for a write to stable storage (value: ns)
NOTE = 16  # its body is a piece of a `Note`; a zero byte ends the last

COPIES = {SEND: 1, DROP: -1, DUPLICATE: 1}  # how each changes the number of copies of a message

BODY_BYTES = 24  # of a message that are kept
# what, peer, size, kind, sequence, depth, number, value, check, body, time (ns)
RECORD = struct.Struct(f"<BxHI3xB8xIIIqq{BODY_BYTES}sq")
# what, peer, size, frame, time
SEND_RECORD = struct.Struct(f"<BxHI{pipe_frames.HEADER.size + BODY_BYTES}sq")
# what, peer, kind, sequence, number, value, time
RECEIVE_RECORD = struct.Struct(f"<BxH7xB8xI4xIq{8 + BODY_BYTES}xq")
# what, sequence, number, value, check, time
ELECT_RECORD = struct.Struct(f"<B19xI4xIqq{BODY_BYTES}xq")
# what, peer, sequence, time: all that is needed to match a receive with its send
MESSAGE_FIELDS = struct.Struct(f"<BxH16xI{24 + BODY_BYTES}xq")


class Record(NamedTuple):
    """One entry of an event log.

    The time is written last, so a node that is killed while writing leaves no record.
    """

    what: int  # `SEND`, `RECEIVE` and so on
    # Position of the other side (SEND, RECEIVE, DROP, DUPLICATE, SUSPECTED, TRUSTED)
    peer: int = 0
    size: int = 0  # encoded bytes of the message (SEND)
    kind: int = 0  # index of the message kind (SEND, RECEIVE, DROP, DUPLICATE)
    # Number of the message at its source (SEND, RECEIVE, DROP, DUPLICATE);
    # or how long the node had worked on the event, in us (ELECT, EPOCH)
    sequence: int = 0
    depth: int = 0  # length of the longest chain of messages that ends with this one (SEND)
    # Term (ELECT), number of the key (SEND, RECEIVE, DROP, DUPLICATE) or epoch (EPOCH)
    number: int = 0
    # Leader (ELECT), how many links are cut (CUT_OFF), the frame's port (SEND), how many ns late
    # it fired (TIMER), when a delayed message was due (RECEIVE), or 1 if the node acts on a
    # suspicion that the log already has (SUSPECTED)
    value: int = 0
    # Checksum of the key's excluded positions (ELECT), the frame's time (SEND), when it was set
    # (TIMER), or 1 if the cause is some detector's timeout, and no notice of a crash (SUSPECTED)
    check: int = 0
    # The message (SEND) or the timer's name (TIMER), cut at `BODY_BYTES`; anything may follow it
    body: bytes = b""
    time: int = 0  # on the node's clock, in ns, when the event began that it belongs to

    @property
    def work(self) -> int:
        """Return the ns from the beginning of the handler until this effect of it."""
        if self.what == SEND:
            return self.check - self.time
        if self.what in (ELECT, EPOCH):
            return 1000 * self.sequence
        return 0


def read_records(log: bytes | memoryview) -> Iterator[Record]:
    """Iterate over the records of a log, oldest first."""
    # `Record._make` would take 0.57 instead of 0.39 µs a record [measured]
    return map(tuple.__new__, repeat(Record), RECORD.iter_unpack(log))


def select_records(log: bytes | memoryview, types: Iterable[int]) -> Iterator[Record]:
    """Iterate over the records of some types, without unpacking the others."""
    first_bytes = bytes(log[:: RECORD.size])
    for match in re.finditer(b"[%s]" % re.escape(bytes(types)), first_bytes):
        yield Record._make(RECORD.unpack_from(log, match.start() * RECORD.size))


def split_note(text: str, time: int) -> Iterator[Record]:
    """Yield the records that hold the text of a `Note`."""
    data = text.encode(errors="replace") + b"\0"
    for start in range(0, len(data), BODY_BYTES):
        yield Record(NOTE, body=data[start : start + BODY_BYTES], time=time)


def read_notes(log: bytes | memoryview) -> list[str]:
    """Return the text of each `Note` in a log."""
    data = b"".join(record.body for record in select_records(log, [NOTE]))
    return [text.decode(errors="replace") for text in data.split(b"\0") if text]


def last_event(log: bytes | memoryview) -> Iterator[Record]:
    """Iterate over the records that share the time of the last one, newest first."""
    time = None
    for offset in reversed(range(0, len(log), RECORD.size)):
        record = Record._make(RECORD.unpack_from(log, offset))
        if time not in (None, record.time):
            return
        time = record.time
        yield record


def last_record(log: bytes | memoryview) -> Record:
    """Return the last record of a non-empty log."""
    return next(read_records(log[-RECORD.size :]))
