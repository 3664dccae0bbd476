"""Say which faults and failure detectors an algorithm's model covers."""

from collections.abc import Mapping
from functools import cache

from bench.engines.base.validate_grid import (
    may_remove_node,
    needs_perfect_detector,
    undetectable_crash_reason,
)
from bench.trial.failure_detector import DIRECT, PROBE_ALL, Detector
from bench.trial.faults.parser import Fault
from bench.trial.faults.planner import is_covered
from bench.trial.scenario import Scenario, allows_recovery, handles_recovery
from bench.verify.timelines.timeline import (
    TAKES_DOWN,
    Kind,
    TimedFault,
    to_fault,
)

Budgets = Mapping[tuple[Kind, ...], int]  # the most faults of some kinds in one timeline
DIRECT_HEARTBEATS = f"{Detector.HEARTBEAT}:{DIRECT}"
DETECTORS = (
    DIRECT_HEARTBEATS,
    Detector.HEARTBEAT,
    f"{Detector.HEARTBEAT}:{PROBE_ALL}",
    Detector.PERFECT,
)
# These make a hop take longer, so a synchronous model excludes them
LATE = (Kind.DELAY, Kind.REORDERING, Kind.SLOW)


def list_detectors(scenario: Scenario) -> tuple[str, ...]:
    """List the failure detectors that the algorithm of a scenario can run with."""
    node_class = scenario.node_class
    model = node_class.model
    if model.pulse or needs_perfect_detector(model) or undetectable_crash_reason(node_class):
        return (Detector.PERFECT,)
    return DETECTORS


def may_restart_all(scenario: Scenario, saves: bool) -> bool:
    """Return whether an algorithm must survive a restart of a majority, or of all nodes.

    A node that `saves` a record, or waits out a lease, keeps its promises by itself. Any other may
    rely on the memory of the nodes that stay up.
    """
    node_class = scenario.node_class
    return handles_recovery(node_class) and (saves or node_class.model.safety == "lease")


def list_kinds(
    scenario: Scenario, budgets: Budgets, is_timed: bool = True, restarts_all: bool = False
) -> list[Kind]:
    """List the kinds of fault that a trial may have, for a time or else throughout."""
    node_class = scenario.node_class
    excluded = {kind for kinds, most in budgets.items() if not most for kind in kinds}
    if not node_class.model.spares(scenario.n):
        excluded.update([Kind.CRASH] if restarts_all else TAKES_DOWN)
    if not allows_recovery(node_class):
        excluded.add(Kind.RESTART)

    kinds = []
    for kind, example in list_examples(is_timed).items():
        if kind not in excluded and tolerates(scenario, kind, example):
            kinds.append(kind)
    return kinds


@cache
def list_examples(is_timed: bool) -> dict[Kind, Fault]:
    """Return a fault of each kind, about which the catalogue can be asked."""
    if not is_timed:
        steady = (Kind.LOSS, Kind.DUPLICATION, Kind.REORDERING, Kind.SLOW)
        return {kind: to_fault(TimedFault(kind), 1.0) for kind in steady}
    timed = [kind for kind in Kind if kind not in (Kind.SLOW, Kind.NONE)]
    return {kind: to_fault(TimedFault(kind, ("0",), at=0), 1.0) for kind in timed}


def tolerates(scenario: Scenario, kind: Kind, example: Fault) -> bool:
    """Return whether the model covers a fault, and the nodes can detect it."""
    model = scenario.node_class.model
    if example.form.needs_heartbeats and scenario.has_perfect_detector:
        return False
    if may_remove_node(example) and undetectable_crash_reason(scenario.node_class):
        return False
    # With the default latency, messages overtake each other without a further delay
    is_late = kind in LATE and (kind != Kind.REORDERING or scenario.latency)
    if is_late and model.timing == "synchronous":
        return False
    return scenario.n > 1 and is_covered((example,), model.timing, model.channels)
