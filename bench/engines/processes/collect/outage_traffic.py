"""Read what `all_messages` adds to `messages` from the logs of a trial's nodes."""

from bench.engines.processes.ipc import shared_memory as shm
from bench.engines.processes.ipc.launcher_protocol import Observation
from bench.engines.processes.ipc.log_records import ELECT, EPOCH, SEND, select_records
from bench.trial.execution_record import classify, kinds_of
from bench.trial.outage_traffic import OutageTraffic
from bench.trial.scenario import Scenario


def read_outage_traffic(observation: Observation, scenario: Scenario) -> OutageTraffic | None:
    """Return the heartbeats, suspicions and relays of a trial, or None if a log overflowed."""
    if any(state.after[shm.LOG_LOST] for state in observation.nodes):
        return None
    traffic = OutageTraffic()
    paths = scenario.paths
    if scenario.has_perfect_detector and paths is None:
        return traffic
    classes = [classify(kind) for kind in kinds_of(scenario.node_class)]
    for position, state in enumerate(observation.nodes):
        # As in the simulator, a handler sends in the instant in which it changes its leader
        changes = select_records(state.log, (ELECT, EPOCH))
        instants = {record.time: record.time + record.work for record in changes}
        for record in select_records(state.log, (SEND,)):
            if record.time < observation.counted_from:
                continue
            links = paths.count_links(position, record.peer) if paths else 1
            match classes[record.kind]:
                case "detector":
                    traffic.heartbeats[instants.get(record.time, record.time)] += links
                case "election" | "announcement":
                    traffic.relays += links - 1
    return traffic
