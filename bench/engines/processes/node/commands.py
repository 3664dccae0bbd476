"""Carry out the commands that the launcher sends to a node."""

from functools import partial
from typing import TYPE_CHECKING, assert_never

import msgspec

from bench.engines.base.handler_errors import HANDLER_ERRORS
from bench.engines.processes.ipc import log_records as records
from bench.engines.processes.ipc import pipe_frames
from bench.engines.processes.ipc import shared_memory as shm
from bench.engines.processes.ipc.log_records import Record
from bench.engines.processes.ipc.pipe_frames import (
    NodeCommand,
)
from bench.trial.faults.plan import cut_links

if TYPE_CHECKING:
    from bench.engines.processes.node.worker import Worker


# One case for each command: splitting the function would hide the list
def handle_command(  # noqa: C901, PLR0912, PLR0913
    worker: "Worker", command: NodeCommand, generation: int, sequence: int, number: int, flags: int
) -> None:
    """Execute a command from the launcher and acknowledge it."""
    if generation != worker.generation and command != NodeCommand.RESET:
        return
    match command:
        case NodeCommand.RESET:
            handle_reset(worker, generation, number, flags)
        case NodeCommand.WAKE:
            worker.wake()
            worker.suspicions.start_detector()
        case NodeCommand.BEGIN:
            worker.begin()
        case NodeCommand.SUSPECT:
            worker.suspicions.note_crash(number, is_old=bool(flags & pipe_frames.RECOVERS))
        case NodeCommand.TRUST:
            worker.suspicions.suspected.discard(number)
            worker.suspicions.trust(number)
        case NodeCommand.CUT:
            cut = cut_links(worker.scenario.partitions[flags], list(worker.scenario.live), number)
            mine = {target for source, target in cut if source == worker.position}
            worker.transport.set_partition(worker.transport.cut | mine)
            worker.log(Record(records.PARTITIONED, value=len(mine), time=worker.clock()))
        case NodeCommand.HEAL:
            worker.transport.set_partition(set())
        case NodeCommand.SILENCE:
            stop_heartbeats(worker)
        case NodeCommand.CATCH_UP:
            catch_up(worker)
        case NodeCommand.COLLECT:
            worker.measure_usage()
        case NodeCommand.MARKER:
            pass
        case _:
            assert_never(command)
    worker.words[shm.ACK] = sequence


def handle_reset(worker: "Worker", generation: int, incarnation: int, flags: int) -> None:
    """Reset for the next trial, reporting any exception that the algorithm raises."""
    recovers = bool(flags & pipe_frames.RECOVERS)
    try:
        worker.reset(generation, incarnation if recovers else 0)
        if flags & pipe_frames.BEGINS:
            worker.begin()
    except HANDLER_ERRORS as error:
        worker.fail("its birth", error)
    if flags & pipe_frames.INITIATOR:
        worker.ready.append(partial(recover if recovers else start, worker))
    worker.publish_pending()


def start(worker: "Worker") -> None:
    now = worker.clock()
    worker.log(Record(records.STARTED, time=now))
    worker.run_handler("on_start", worker.node.on_start, now)


def recover(worker: "Worker") -> None:
    """Run `on_recover` with the saved record."""
    data = worker.memory.read_saved(worker.position)
    record_class = worker.node.record
    saved = None
    if data and record_class is not None:
        saved = msgspec.msgpack.decode(data, type=record_class)
    worker.run_handler("on_recover", lambda: worker.node.on_recover(saved), worker.clock())
    # A heartbeat may have woken it, before the command to wake came
    worker.suspicions.start_detector()


def stop_heartbeats(worker: "Worker") -> None:
    """Stop heartbeats. Those in flight still arrive."""
    worker.suspicions.detector = None
    worker.is_ending = True
    # Nodes without heartbeats of their own may still finish an election that has just begun
    if worker.scenario.own_heartbeat is not None:
        worker.silenced = True
        worker.timers.clear()
    worker.publish_pending()


def catch_up(worker: "Worker") -> None:
    """Handle the messages and timers that became due during a pause, and log its end."""
    worker.deliver_due()
    now = worker.clock()
    while worker.timers and min(worker.timers.values()) <= now:
        worker.fire(worker.clock())
    worker.log(Record(records.CAUGHT_UP, time=worker.clock()))
