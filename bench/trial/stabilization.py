"""Decide whether the network of a trial became stable, so that an algorithm had to recover.

This is the global stabilization time of Dwork, Lynch and Stockmeyer (JACM 35(2), 1988).
"""

from collections import Counter

from bench.trial.availability import HOPS_PER_TIMEOUT
from bench.trial.execution_record import EventKind, Execution
from bench.trial.scenario import Scenario

RECOVERY_TIMEOUTS = 10  # for which the horizon must leave time after the last fault
DELAYING = {EventKind.PAUSE, EventKind.DEGRADE}
TRANSIENT = {*DELAYING, EventKind.CUT, EventKind.SUSPECT}


def ends_with_faulty_links(execution: Execution) -> bool:
    """Return whether a cut, or a timed or targeted loss or delay, was in force at the end."""
    begun = Counter(it.origin for it in execution.fired if it.links)
    if not begun:
        return False
    ends = (EventKind.HEAL, EventKind.RESTORE)
    ended = Counter(it.origin for it in execution.fired if it.what in ends)
    return any(not fault.startswith(("duplicate:", "reorder:")) for fault, _ in begun - ended)


def has_stabilized(execution: Execution, scenario: Scenario) -> bool:
    """Return whether all lost and late messages were due to faults that ended in good time."""
    happened = {fired.what for fired in execution.fired}
    if not happened & TRANSIENT or scenario.plan.link_faults.loss or scenario.plan.drift:
        return False
    detector = scenario.detector_timing
    if detector and detector.timeout < detector.period + scenario.delta:
        return False  # it suspects live nodes without any fault
    is_punctual = execution.slowest_hop <= round(scenario.delta * 1e9)
    if not is_punctual and not (happened & DELAYING and _has_timely_links(scenario)):
        return False
    return not ends_with_faulty_links(execution) and _had_time_to_recover(execution, scenario)


def _has_timely_links(scenario: Scenario) -> bool:
    """Return whether a hop takes at most δ while no timed fault is in force."""
    steady = scenario.plan.link_faults
    if steady.slow or steady.write or steady.reorder or scenario.cpu or scenario.routed:
        return False
    delays = [it for it in (scenario.latency, *steady.delays) if it not in ("", "0")]
    return scenario.bound_delays(delays) <= scenario.delta


def _had_time_to_recover(execution: Execution, scenario: Scenario) -> bool:
    plan = scenario.plan
    timing = scenario.heartbeats
    timeout = timing.timeout if timing else HOPS_PER_TIMEOUT * scenario.delta
    last = (execution.fired[-1].time - execution.counted_from) / 1e9
    stable_from = max(last, plan.length) + scenario.bound_delays(plan.spikes)
    return scenario.horizon - stable_from >= RECOVERY_TIMEOUTS * timeout
