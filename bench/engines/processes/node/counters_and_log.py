"""Write the counters and the event log of one node to shared memory."""

from algorithms.model import Position
from bench.engines.processes.ipc import shared_memory as shm
from bench.engines.processes.ipc.log_records import COPIES, RECORD, Record
from bench.engines.processes.ipc.resource_usage import book_usage, read_own_usage
from bench.engines.processes.ipc.shared_memory import SharedMemory

# Messages may fill only so much of a log, since they have counters too. The rest is for leaders,
# timers and suspicions, which decide the verdict
MESSAGE_FRACTION = 0.8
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
        "messages_end": "from where on its log takes no more messages",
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
        self.messages_end = self.log_start + int(MESSAGE_FRACTION * memory.capacity) * RECORD_SIZE

    def log(self, record: Record) -> None:
        """Append a record, or count it as lost if the log is full.

        Sends, receives and elections write their records themselves, in the same way: a call would
        take 3 % of a hop, and making a `Record` a tenth.
        """
        at = self.log_next
        is_message = record.what in COPIES
        if at < (self.messages_end if is_message else self.log_end):
            pack_record(self.map, at, *record)
            self.log_next = at + RECORD_SIZE
        else:
            self.count_lost(is_message)

    def count_lost(self, is_message: bool) -> None:
        """Count a record for which the log has no room."""
        if self.logging:
            self.words[shm.LOG_LOST] += 1
            self.words[shm.HISTORY_LOST] |= not is_message

    def measure_usage(self) -> None:
        """Publish the node's CPU time, peak RSS and context switches so far."""
        book_usage(self.words, read_own_usage())
