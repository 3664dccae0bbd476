"""Compare what the nodes' detectors suspected with which nodes were down."""

from algorithms.model import Position
from bench.engines.processes.ipc import shared_memory as shm
from bench.engines.processes.ipc.launcher_protocol import Observation
from bench.engines.processes.ipc.log_records import SUSPECTED, TRUSTED, select_records
from bench.trial.execution_record import EventKind
from bench.trial.scenario import Scenario


def was_down(observation: Observation, position: Position, time: int) -> bool:
    """Return whether a fault kept a node down at `time` (ns)."""
    for fired in reversed(observation.fired):
        is_relevant = fired.takes_node_down or fired.what == EventKind.RECOVER
        if is_relevant and fired.position == position and fired.time <= time:
            return fired.takes_node_down
    return False


def has_missed_crash(observation: Observation, scenario: Scenario) -> bool:
    """Return whether the log of a live node shows that it trusted a crashed one at the end."""
    crashed = {it for it in scenario.live if not observation.nodes[it].alive}
    if scenario.detector_timing is None or not crashed:
        return False
    for position, state in enumerate(observation.nodes):
        is_known = state.alive and not state.after[shm.HISTORY_LOST]
        if is_known and crashed - read_suspects(observation, position):
            return True
    return False


def read_suspects(observation: Observation, position: Position) -> set[Position]:
    """Return the nodes that a node has come to suspect since it last started."""
    own = [fired for fired in observation.fired if fired.position == position]
    started = max((it.time for it in own if it.what == EventKind.RECOVER), default=0)
    suspects = set[Position]()
    for record in select_records(observation.nodes[position].log, (SUSPECTED, TRUSTED)):
        if record.what == TRUSTED:
            suspects.discard(record.peer)
        elif record.time >= started:
            suspects.add(record.peer)
    return suspects
