"""Find out when the pause of a real process has ended, which takes a simulated node no time."""

from algorithms.model import Id
from bench.engines.processes.ipc.log_records import CAUGHT_UP, ELECT, EPOCH, select_records


def find_pause_end(log: bytes | memoryview, own_id: Id, resumed: int) -> int | None:
    """Return when (ns) a node that was `resumed` could act again; None if it never caught up.

    That is when it had handled all that waited for it. But if it won an election meanwhile and
    stayed leader, it has acted since then: a long backlog must not hide that split brain.
    """
    won = None
    for record in select_records(log, (CAUGHT_UP, ELECT, EPOCH)):
        if record.time < resumed:
            continue
        if record.what == CAUGHT_UP:
            return won or record.time
        if record.what == EPOCH or record.value != own_id:
            won = None
        elif won is None:
            won = record.time + record.work
    return None
