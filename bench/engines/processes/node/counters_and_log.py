"""Write the counters and the event log of one node to shared memory."""

import resource

from algorithms.model import Position
from bench._support.host.platforms import IS_MACOS
from bench.engines.processes.ipc import shared_memory as shm
from bench.engines.processes.ipc.log_records import RECORD, Record
from bench.engines.processes.ipc.shared_memory import SharedMemory

MAXRSS_PER_KB = 1024 if IS_MACOS else 1  # macOS counts bytes
RECORD_SIZE = RECORD.size
pack_record = RECORD.pack_into


class Journal:
    """The counters (words) and the event log of one node."""

    __slots__ = {
        "log_end": "where its log ends",
        "log_next": "where its next record goes",
        "log_start": "where its log begins in the memory",
        "logging": "whether there is an event log",
        "map": "the memory as bytes",
        "memory": "what all nodes share",
        "position": "of the node",
        "words": "those of this node",
    }

    def __init__(self, position: Position, memory: SharedMemory) -> None:
        self.position = position
        self.memory = memory
        self.map = memory.map
        self.words = memory.words_of(position)
        self.logging = memory.capacity > 0
        self.log_start = memory.log_offset(position)
        self.log_next = self.log_start
        self.log_end = self.log_start + memory.capacity * RECORD_SIZE

    def log(self, record: Record) -> None:
        """Append a record, or count it as lost if the log is full.

        Sends, receives and elections write their records themselves, in the same way: a call would
        take 3 % of a hop, and making a `Record` a tenth.
        """
        at = self.log_next
        if at < self.log_end:
            pack_record(self.map, at, *record)
            self.log_next = at + RECORD_SIZE
        elif self.logging:
            self.words[shm.LOG_LOST] += 1

    def measure_usage(self) -> None:
        """Publish the process's cumulative CPU time, peak RSS and context switches."""
        usage = resource.getrusage(resource.RUSAGE_SELF)
        words = self.words
        words[shm.CPU] = int((usage.ru_utime + usage.ru_stime) * 1e9)
        words[shm.RSS] = usage.ru_maxrss // MAXRSS_PER_KB
        words[shm.SWITCHES] = usage.ru_nvcsw + usage.ru_nivcsw
