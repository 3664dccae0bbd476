"""Define the wire format of an inbox: frames of at most PIPE_BUF bytes.

Writes of that size are atomic. A frame is a header, the encoded message and the excluded positions
of its key (two bytes each). `split_frame` fragments a longer one into frames whose headers differ
only in length and in the flags `MORE_FOLLOWS` and `CONTINUES`. A delayed frame ends with the time
at which it is due.
"""

import os
import select
import struct
from collections.abc import Callable, Iterator, Mapping
from enum import IntEnum
from typing import NamedTuple

import msgspec

PIPE_BUF = select.PIPE_BUF
READ_BYTES = 1 << 16  # read at once: what most pipes hold

# length, flags, kind, generation, source, excluded positions, sequence, depth, number of the key,
# port, time sent (ns)
HEADER = struct.Struct("<HBBIHHIIIqq")
LENGTH_AND_FLAGS = struct.Struct("<HB")  # with which a header begins
FLAGS_OFFSET = 2  # where in a header the flags are
DUE = struct.Struct("<q")  # ns

# Flags of a frame
MORE_FOLLOWS = 1  # the next frame from this source continues the message
IS_COMMAND = 2  # from the launcher
FROM_DETECTOR = 4  # a message of a failure detector, or another periodic one: no election traffic
CONTINUES = 8  # this frame continues the message of the one before
IS_DELAYED = 16  # its receiver holds it until it is due


class NodeCommand(IntEnum):
    """A command from the launcher: the kind of a frame with the flag `IS_COMMAND`.

    The frame's number is a position, and its port holds the flags below.
    """

    RESET = 0  # become a node of the next trial
    WAKE = 1  # do what has been prepared
    SUSPECT = 2  # a node crashed
    MARKER = 3  # only acknowledge: all messages before it are then handled
    COLLECT = 4  # measure the use of resources
    BEGIN = 5  # the measured interval begins
    TRUST = 6  # a node is back
    CUT = 7  # read the faults on the links from shared memory again
    SILENCE = 8  # stop heartbeats
    CATCH_UP = 9  # handle all that became due during a pause


# Flags of a command
INITIATOR = 1  # with RESET and SUSPECT: wait for WAKE, then act
BEGINS = 2  # with RESET: the measured interval begins at once
RECOVERS = 4  # with RESET: recover from a crash; with SUSPECT: learn of an earlier crash

encode = msgspec.msgpack.Encoder().encode


def pack_command(
    kind: NodeCommand, generation: int, sequence: int, number: int = 0, port: int = 0
) -> bytes:
    """Pack a command from the launcher into a frame."""
    size = HEADER.size
    return HEADER.pack(size, IS_COMMAND, kind, generation, 0, 0, sequence, 0, number, port, 0)


def read_frames(inbox: int) -> bytes:
    """Read whole frames from an inbox, blocking while it is empty."""
    data = os.read(inbox, READ_BYTES)
    if len(data) < READ_BYTES:
        return data
    # A pipe holds 16 memory pages, and on some machines that is more than `READ_BYTES`. So a full
    # read may end inside a frame. The rest is there, because each frame was written at once.
    end = 0  # of the last frame whose header is complete
    while end < len(data):
        missing = end + HEADER.size - len(data)
        data += os.read(inbox, max(0, missing))
        end += HEADER.unpack_from(data, end)[0]
    return data + os.read(inbox, end - len(data))


class FrameIO(NamedTuple):
    """How a node reads its inbox and writes to those of the others, given their descriptors."""

    read: Callable[[int], bytes]  # waits for input, and returns whole frames
    write: Callable[[int, bytes], object]  # writes a whole frame, or raises BlockingIOError
    transit: Mapping[int, int] = {}  # how long (ns) a frame takes to a peer on another host


PIPES = FrameIO(read_frames, os.write)


def split_frame(frame: bytes) -> list[bytes]:
    """Fragment a frame that exceeds PIPE_BUF; the length in its header is ignored."""
    _, flags, *values = HEADER.unpack_from(frame)
    room = PIPE_BUF - HEADER.size - DUE.size
    frames = []
    for start in range(HEADER.size, len(frame), room):
        piece = frame[start : start + room]
        its_flags = flags
        if start > HEADER.size:
            its_flags |= CONTINUES
        if start + room < len(frame):
            its_flags |= MORE_FOLLOWS
        frames.append(HEADER.pack(HEADER.size + len(piece), its_flags, *values) + piece)
    return frames


def delay_frame(frame: bytes, due: int) -> bytes:
    """Return a frame that its receiver holds until the time `due` (ns)."""
    start = LENGTH_AND_FLAGS.pack(len(frame) + DUE.size, frame[FLAGS_OFFSET] | IS_DELAYED)
    return start + frame[LENGTH_AND_FLAGS.size :] + DUE.pack(due)


def read_due(frame: bytes) -> int:
    """Return when (ns) a delayed frame is due."""
    return int(DUE.unpack_from(frame, len(frame) - DUE.size)[0])


def list_frames(data: bytes) -> Iterator[bytes]:
    """Yield the frames of one read."""
    offset = 0
    while offset < len(data):
        length = HEADER.unpack_from(data, offset)[0]
        yield data[offset : offset + length]
        offset += length
