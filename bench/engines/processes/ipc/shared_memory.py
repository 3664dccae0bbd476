"""Lay out the memory that the processes of a cluster share.

Each node is the only writer of its own block and log. The memory is one anonymous mapping, created
before the forks, so it survives SIGKILL and costs no messages:

    ids | scenario | network state | for each node: words, error | for each node: event log

All nodes read the same ids here. A tuple in each node took 84 bytes per id, 8 GB in all on a ring
of 10,000 nodes [measured].

Words are 8 bytes and written atomically. A node writes log record, word and pipe in that order, and
counts a message as handled only after all its effects.
"""

import mmap
import struct
import time
from array import array
from bisect import bisect_left
from collections.abc import Callable

import msgspec

from bench.engines.processes.ipc import pipe_frames
from bench.engines.processes.ipc.log_records import RECORD
from bench.engines.processes.ipc.stable_storage import StableStorage
from bench.trial.faults.network_state import NetworkState
from bench.trial.scenario import Scenario

# -- the words of a node, by index -----------------------------------------------------------------

TRAFFIC = 0  # sent messages in the high half, handled ones in the low half
PENDING = 1  # `NO_WORK`, `WORKING`, `FAILED`, or the time (ns) at which the next timer is due
ACK = 2  # the number of the last command that it executed
SINCE = 3  # when its log began (ns)
LOG_LOST = 4  # records for which the log had no room
RECEIVED = 5
STALE = 6
TIMEOUTS = 7
DEPTH = 8
MAX_HOP = 9  # ns
CPU = 10  # ns
RSS = 11  # kB
SWITCHES = 12
LEADER_ID = 13  # 0 until it decides, and `NO_LEADER_NAMED` if it then names none
SUSPECTS = 14  # a checksum of the positions that its detector suspects
DROPPED = 15
DUPLICATED = 16
FATAL = 17  # 1 if it failed with an error that ends the command
LAST_BEAT = 18  # when its detector, or without one a timer, last sent heartbeats (ns)
TOOK_OFFICE = 19  # when it last became the leader (ns)
HELD = 20  # delayed frames that it held at the last marker, including heartbeats
SHORTEST_TIMER = 21  # that it has set (ns); 0 if none
SAVED = 22  # where `StableStorage` has its record
HISTORY_LOST = 23  # 1 if the log has lost a record that concerns no message
CPU_READ = 24  # the CPU time and the switches of its current process, when they were last read
SWITCHES_READ = 25
FIRST_RSS = 26  # of that process before its first trial (kB)
MAX_DETECTOR_HOP = 27  # as `MAX_HOP`, for the messages of the suite's detector
RECEIVED_DEPTH = 28  # of the longest chain of messages that has reached it
MAX_SEND_WAIT = 29  # the longest that a message waited here for the ones before it (ns)
FREEZES = 30  # how often its CPU time may have included a freeze of the machine
ASLEEP = 31  # for how long the launcher, which writes this word, saw it sleep in its turns (ns)
UNATTRIBUTED = 32  # its longest wait of which the virtual clock knows nothing else (ns)
RECEIVED_SEGMENTS = 33  # the part of `RECEIVED` that is in no count
SLOW_CLOCK = 34  # for how long its drifting clock has been slow (ns), which survives a crash
SENT_BY_KIND = 35  # the first of several words, one for each kind of message
NO_LEADER_NAMED = 1 << 63  # which is no id
MAX_MESSAGE_TYPES = 100  # of an algorithm
MAX_KINDS = MAX_MESSAGE_TYPES + 3  # with those of `Reelection` and the detector
BYTES_BY_KIND = SENT_BY_KIND + MAX_KINDS
BLOCK_WORDS = BYTES_BY_KIND + MAX_KINDS

# Values of `PENDING`; any other is a time
NO_WORK = 0
WORKING = 1
FAILED = 2

# -- the block of a node ---------------------------------------------------------------------------

ERROR_BYTES = 1023  # room for the text; its length takes `LENGTH_BYTES` more
LENGTH_BYTES = 4
ERROR = BLOCK_WORDS * 8  # where in a block the error is
CACHE_LINE = 64  # bytes; no two blocks share a cache line


def align_to_cache_line(size: int) -> int:
    """Round a size in bytes up to whole cache lines."""
    return -(-size // CACHE_LINE) * CACHE_LINE


BLOCK_BYTES = align_to_cache_line(ERROR + LENGTH_BYTES + ERROR_BYTES)

NETWORK_BYTES = 1 << 22  # a fault on the links takes at most 30 bytes for each node

_decode_network = msgspec.msgpack.Decoder(NetworkState).decode
_decode = msgspec.msgpack.Decoder(Scenario).decode


class SharedMemory:
    """The mapping of a cluster of n nodes whose logs hold `capacity` records each."""

    def __init__(self, n: int, capacity: int) -> None:
        self.capacity = capacity
        self.clock: Callable[[], int] = time.monotonic_ns  # of all times in this memory
        self.scenario = 8 * n  # where it is, after the ids
        # With room for the longest latency file; pages that are never touched cost nothing
        self.scenario_bytes = (1 << 24) + 16 * n
        self.network = align_to_cache_line(self.scenario + LENGTH_BYTES + self.scenario_bytes)
        self.blocks = align_to_cache_line(self.network + LENGTH_BYTES + NETWORK_BYTES)
        self.logs = self.blocks + n * BLOCK_BYTES
        self.map = mmap.mmap(-1, self.logs + n * capacity * RECORD.size)
        whole = memoryview(self.map)
        self.ids = whole[: self.scenario].cast("q")
        self.words = whole[self.blocks : self.logs].cast("Q")
        self.log_words = whole[self.logs :].cast("q")
        self.storage = StableStorage(self.column(SAVED))

    def write(self, start: int, what: str, data: bytes, room: int) -> None:
        """Store length-prefixed bytes; raise ValueError if they exceed `room`."""
        if len(data) > room:
            raise ValueError(f"{what} of {len(data)} bytes does not fit into {room}")
        end = start + LENGTH_BYTES + len(data)
        self.map[start:end] = struct.pack("<I", len(data)) + data

    def read_text(self, start: int) -> bytes:
        """Return the bytes that `write` stored, which are empty if it never did."""
        (length,) = struct.unpack_from("<I", self.map, start)
        first = start + LENGTH_BYTES
        return self.map[first : first + length]

    def write_scenario(self, scenario: Scenario) -> None:
        """Write the scenario of the next trial, for all nodes."""
        data = pipe_frames.encode(msgspec.structs.replace(scenario, ids=()))
        self.write(self.scenario, "a scenario", data, self.scenario_bytes)
        self.ids[:] = array("q", scenario.ids)
        self.write_network(())

    def read_scenario(self) -> Scenario:
        """Read the scenario of the current trial.

        Its ids are a view of this memory that can be read like a tuple.
        """
        stored = _decode(self.read_text(self.scenario))
        return msgspec.structs.replace(stored, ids=self.ids)

    def write_network(self, state: NetworkState) -> None:
        """Write the faults on the links, for all nodes."""
        self.write(self.network, "a network state", pipe_frames.encode(state), NETWORK_BYTES)

    def read_network(self) -> NetworkState:
        data = self.read_text(self.network)
        return _decode_network(data) if data else ()

    # -- nodes -------------------------------------------------------------------------------------

    def block_of(self, node: int) -> int:
        """Return the byte offset of the block of `node`."""
        return self.blocks + node * BLOCK_BYTES

    def write_error(self, node: int, text: str) -> None:
        """Store the description of an exception that `node` raised."""
        kept = text.encode()[:ERROR_BYTES]
        self.write(self.block_of(node) + ERROR, "an error", kept, ERROR_BYTES)

    def read_error(self, node: int) -> str:
        return self.read_text(self.block_of(node) + ERROR).decode(errors="replace")

    def save(self, node: int, data: bytes) -> None:
        """Write a record to the stable storage of `node`."""
        self.storage.save(node, data)

    def read_saved(self, node: int) -> bytes:
        return self.storage.read(node)

    def words_of(self, node: int) -> memoryview:
        first = node * (BLOCK_BYTES // 8)
        return self.words[first : first + BLOCK_WORDS]

    def column(self, word: int) -> memoryview:
        """Return a view of one word of every node, by position."""
        return self.words[word :: BLOCK_BYTES // 8]

    def clear(self, node: int) -> None:
        """Set all words of `node` to 0, except those of its process; its log begins now."""
        words = self.words_of(node)
        acknowledged = words[ACK]
        first_rss = words[FIRST_RSS]
        start = self.block_of(node)
        self.map[start : start + BLOCK_BYTES] = bytes(BLOCK_BYTES)
        words[ACK] = acknowledged
        words[FIRST_RSS] = first_rss
        words[SINCE] = self.clock()

    # -- event logs --------------------------------------------------------------------------------

    def log_offset(self, node: int) -> int:
        """Return the byte offset of the first record of `node`."""
        return self.logs + node * self.capacity * RECORD.size

    def read_log(self, node: int) -> memoryview:
        """Return a view of the records of `node`, oldest first."""
        start = self.log_offset(node)
        return memoryview(self.map)[start : start + self.count_records(node) * RECORD.size]

    def count_records(self, node: int) -> int:
        """Count the records in the log of `node`.

        Records of earlier trials may follow in memory. Their timestamps are lower, so a binary
        search finds the first. No word counts the records, because updating it was a fifth of the
        cost of logging.
        """
        since = self.words_of(node)[SINCE] or 1  # no time is below 0: an unused log is empty
        step = RECORD.size // 8
        # The time is the last word of a record
        first_time = (self.log_offset(node) - self.logs) // 8 + step - 1

        def is_old(index: int) -> bool:
            return self.log_words[first_time + index * step] < since

        return bisect_left(range(self.capacity), True, key=is_old)
