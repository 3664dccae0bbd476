"""Write down the shared memory of a node process."""

from bench.engines.processes.ipc import shared_memory as shm
from bench.engines.processes.ipc.launcher_protocol import NodeState
from bench.engines.processes.ipc.log_records import RECORD, Record


def node_state(*log: Record, alive: bool = True, incarnations: int = 0, **counters: tuple[int, int]) -> NodeState:
    """A node's shared memory. Each counter has its values at the start and at the end of the trial."""
    before, after = [0] * shm.BLOCK_WORDS, [0] * shm.BLOCK_WORDS
    for name, values in counters.items():
        word = getattr(shm, name)
        before[word], after[word] = values
    records = b"".join(RECORD.pack(*record) for record in log)
    return NodeState(alive, incarnations, tuple(before), tuple(after), memoryview(records))
