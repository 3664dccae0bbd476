"""Confirm the injections that the launcher reports against the nodes' own logs."""

from collections import Counter, defaultdict

from algorithms.model import Position
from bench.engines.processes.collect.message_accounting import records_of
from bench.engines.processes.ipc.launcher_protocol import Observation
from bench.engines.processes.ipc.log_records import PARTITIONED, select_records
from bench.trial.execution_record import FOREVER, EventKind, FiredFault
from bench.trial.faults.plan import Cut, cut_links
from bench.trial.scenario import Scenario


def is_confirmed(fired: FiredFault, observation: Observation, scenario: Scenario) -> bool:
    """Return whether the nodes' logs confirm a reported injection."""
    match fired.what:
        case EventKind.CRASH:
            return is_silent(fired, observation, until=EventKind.RECOVER)
        case EventKind.PAUSE:
            return is_silent(fired, observation, until=EventKind.RESUME)
        case EventKind.CUT:
            return is_partition_logged(fired, observation, scenario)
        case _:
            return True


def is_silent(fired: FiredFault, observation: Observation, until: str) -> bool:
    """Return whether the victim logged no event before the injection named `until`."""
    ends = [it for it in observation.fired if it.what == until and it.position == fired.position]
    end = min((it.time for it in ends if it.time > fired.time), default=FOREVER)
    begin = max(fired.time, fired.confirmed)
    log = records_of(observation.nodes[fired.position])
    return not any(begin < record.time < end for record in log)


def is_partition_logged(fired: FiredFault, observation: Observation, scenario: Scenario) -> bool:
    """Return whether each partitioned node logged the planned number of cut links."""
    own = (it.action for it in scenario.plan.injections if it.fault == fired.name)
    cut = next(action for action in own if isinstance(action, Cut))
    planned = cut_links(cut.links, list(scenario.live), fired.position)
    links = Counter(source for source, _ in planned)
    # A node may log several counts if other partitions were injected at the same time
    logged = defaultdict[Position, set[int]](set)
    for position, state in enumerate(observation.nodes):
        for record in select_records(state.log, (PARTITIONED,)):
            if fired.time <= record.time <= fired.confirmed:
                logged[position].add(record.value)
    if not any(links[position] for position in logged):
        return False
    return all(links[position] in counts for position, counts in logged.items())
