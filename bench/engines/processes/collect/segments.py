"""Take the segments of a simulated TCP out of an observation, so that no count includes them."""

from collections.abc import Collection

from msgspec.structs import replace

from algorithms.effects import Segment
from bench.engines.processes.collect.message_accounting import records_of
from bench.engines.processes.ipc import shared_memory as shm
from bench.engines.processes.ipc.launcher_protocol import NodeState, Observation
from bench.engines.processes.ipc.log_records import COPIES, RECEIVE, RECORD
from bench.trial.scenario import Scenario


def remove_segments(observation: Observation, scenario: Scenario) -> Observation:
    """Return an observation whose logs and counters know of no `Segment`."""
    messages = enumerate(scenario.node_class.messages)
    kinds = {number for number, kind in messages if issubclass(kind, Segment)}
    if not kinds:
        return observation
    return replace(observation, nodes=[_remove_at_node(it, kinds) for it in observation.nodes])


def _remove_at_node(state: NodeState, kinds: Collection[int]) -> NodeState:
    log = bytearray()
    for record in records_of(state):
        is_message = record.what in COPIES or record.what == RECEIVE
        if not (is_message and record.kind in kinds):
            log += RECORD.pack(*record)
    before = _remove_from_words(state.before, kinds)
    after = _remove_from_words(state.after, kinds)
    return replace(state, before=before, after=after, log=memoryview(log))


def _remove_from_words(counted: tuple[int, ...], kinds: Collection[int]) -> tuple[int, ...]:
    words = list(counted)
    words[shm.RECEIVED] -= words[shm.RECEIVED_SEGMENTS]
    for kind in kinds:
        words[shm.SENT_BY_KIND + kind] = 0
        words[shm.BYTES_BY_KIND + kind] = 0
    return tuple(words)
