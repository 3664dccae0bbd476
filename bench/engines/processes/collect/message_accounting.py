"""Account for every message of a trial from the nodes' counters and logs."""

from collections import Counter
from collections.abc import Iterator
from typing import NamedTuple

from algorithms.model import Position
from bench.engines.processes.ipc import shared_memory as shm
from bench.engines.processes.ipc.launcher_protocol import NewRecords, NodeState, Observation
from bench.engines.processes.ipc.log_records import (
    COPIES,
    DROP,
    DUPLICATE,
    MESSAGE_FIELDS,
    RECEIVE,
    SEND,
    Record,
    read_records,
)
from bench.trial.execution_record import COMPLETE, EventKind

WORD_OF = {RECEIVE: shm.RECEIVED, DROP: shm.DROPPED, DUPLICATE: shm.DUPLICATED}


def records_of(state: NodeState | NewRecords) -> Iterator[Record]:
    """Iterate over the event log of a node, oldest first."""
    return read_records(state.log)


def count_node(state: NodeState, quiescent: bool, since: int) -> list[int]:
    """Return a node's counters for the measured interval.

    If it may have been killed before it updated them, the message counters are rebuilt from its log
    and all others are 0.
    """
    is_updated = state.alive and quiescent and not state.incarnations
    if is_updated or state.after[shm.LOG_LOST]:
        words = [after - before for before, after in zip(state.before, state.after, strict=True)]
        words[shm.DEPTH] = state.after[shm.DEPTH]
        return words
    words = [0] * shm.BLOCK_WORDS
    for record in records_of(state):
        if record.time < since:
            continue
        if record.what == SEND:
            words[shm.SENT_BY_KIND + record.kind] += 1
            words[shm.BYTES_BY_KIND + record.kind] += record.size
            words[shm.DEPTH] = max(words[shm.DEPTH], record.depth)
        elif record.what in WORD_OF:
            words[WORD_OF[record.what]] += 1
    return words


class Deliveries(NamedTuple):
    """The fate of the messages that were sent and not dropped."""

    received: int
    lost: int  # to dead nodes or by them
    in_flight: int  # between live nodes


def count_copies(observation: Observation) -> Counter[tuple[Position, Position, int]]:
    """Count the undropped copies of each message, by source, target and sequence number."""
    copies = Counter[tuple[Position, Position, int]]()
    for source, state in enumerate(observation.nodes):
        for what, peer, sequence, time in MESSAGE_FIELDS.iter_unpack(state.log):
            if what in COPIES and time >= observation.counted_from:
                message = (source, peer, sequence)
                copies[message] = copies.get(message, 0) + COPIES[what]
    return copies


def match_messages(observation: Observation, sent: int, received: int, detects: bool) -> Deliveries:
    """Classify messages as received, lost or in flight by matching the logs.

    The identity sent + duplicated = received + dropped + lost + in_flight, with none in flight at
    quiescence, thus checks the counters instead of defining them. If a log overflowed, matching is
    impossible: the difference of the counters `sent` (without dropped messages) and `received` then
    counts as lost, or as in flight if the trial did not end. With heartbeats (`detects`), some
    messages are already in flight when the measured interval begins.
    """
    nodes = observation.nodes
    died = {fired.position for fired in observation.fired if fired.what == EventKind.CRASH}
    died |= {position for position, state in enumerate(nodes) if not state.alive}
    if not died and not detects and observation.stop in COMPLETE:
        return Deliveries(received, lost=0, in_flight=0)
    if any(state.after[shm.LOG_LOST] for state in nodes):
        missing = max(0, sent - received)
        if observation.stop in COMPLETE:
            return Deliveries(sent - missing, lost=missing, in_flight=0)
        return Deliveries(sent - missing, lost=0, in_flight=missing)

    copies = count_copies(observation)
    arrived = 0
    for target, state in enumerate(nodes):
        for what, peer, sequence, _ in MESSAGE_FIELDS.iter_unpack(state.log):
            if what != RECEIVE:
                continue
            message = (peer, target, sequence)
            if message in copies:
                copies[message] -= 1
                arrived += 1
    lost = 0
    for (source, target, _), left in copies.items():
        if source in died or target in died:
            lost += left
    return Deliveries(arrived, lost, in_flight=copies.total() - lost)
