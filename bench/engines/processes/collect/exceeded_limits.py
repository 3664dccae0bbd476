"""Decide afterwards whether a limit, such as a full inbox or event log, has falsified a trial."""

from msgspec.structs import replace

from algorithms.model import Position
from bench.engines.processes.ipc import shared_memory as shm
from bench.engines.processes.ipc.launcher_protocol import Observation
from bench.engines.processes.ipc.log_records import INBOX_FULL, RECORD, select_records
from bench.trial.execution_record import COMPLETE, EventKind, FiredFault, Monitor, StopReason
from bench.trial.limits import BEYOND_LIMIT, LimitError
from bench.trial.scenario import Scenario


def judge_limits(observation: Observation, scenario: Scenario, monitor: Monitor) -> Observation:
    """Return an observation with the reason for its end that the suite's limits imply."""
    has_failed_node = any(state.after[shm.PENDING] == shm.FAILED for state in observation.nodes)
    if observation.error.startswith(BEYOND_LIMIT) and has_failed_node and monitor.violations:
        # A node has stopped the trial at once, so the violation came first, and it stands
        guard = "a record's or a term's size"
        return replace(observation, stop=StopReason.HORIZON, error="", guard=guard)
    if observation.error or observation.guard:
        return observation
    if limit := _check_inboxes(observation, scenario) or _check_logs(observation):
        return replace(observation, stop=StopReason.KILLED, error=str(limit))
    return observation


def _check_inboxes(observation: Observation, scenario: Scenario) -> LimitError | None:
    down = set(scenario.dead)
    born: dict[Position, int] = {}  # when a node last restarted (ns)
    for fired in observation.fired:
        if fired.what == EventKind.RECOVER:
            down.discard(fired.position)
            born[fired.position] = fired.time
        elif fired.takes_node_down:
            down.add(fired.position)
            if _list_full_inboxes(observation, fired, born.get(fired.position, 0)) - down:
                lost = "an inbox was full, and the messages that waited died with their sender"
                return LimitError(f"{lost}; use --clock virtual or -e simulate")
    return None


def _list_full_inboxes(observation: Observation, crash: FiredFault, born: int) -> set[Position]:
    """Return the nodes for which the victim of a crash still held messages."""
    is_full = {}
    for record in select_records(observation.nodes[crash.position].log, (INBOX_FULL,)):
        if born <= record.time <= max(crash.time, crash.confirmed):
            is_full[record.peer] = record.value
    return {peer for peer in is_full if is_full[peer]}


def _check_logs(observation: Observation) -> LimitError | None:
    if observation.stop not in COMPLETE:
        return None  # it did not end, whatever its logs have missed
    for state in observation.nodes:
        if state.after[shm.HISTORY_LOST]:
            full = f"the event log of a node was full at {len(state.log) // RECORD.size:,} events"
            return LimitError(f"{full}; use a shorter trial, or -e simulate")
    return None
