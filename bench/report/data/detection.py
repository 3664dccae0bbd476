"""Read from stored trials which failure detector ran, and whether it prolonged a failover."""

import math
import re
from typing import Any

import pandas as pd

from algorithms import ALGORITHMS
from algorithms.model import Position
from bench.report.data.results import Results
from bench.trial.execution_record import EventKind
from bench.trial.failure_detector import HeartbeatTiming, ProbingTiming, parse_detector
from bench.trial.fault_plan import cut_links
from bench.trial.faults import partition_of

# An entry of the fault log that takes nodes away: fault, action, position, role and time
OUTAGE = re.compile(r"(\S+): (crash|pause|cut) (\d+) \((\w+)\) after (\d+\.\d+)s")


def list_detectors(results: Results) -> "pd.Series[Any]":
    """Return the timing of the heartbeat detector of each trial, or None if that did not run."""
    trials = results.trials
    own = {name for name in results.algorithms if has_pulse(results, name)}
    texts = trials["detector"].mask(trials["algorithm"].isin(own), "")
    timings = map(_read_detector, texts, trials["heartbeat_s"], trials["timeout_s"])
    return pd.Series(list(timings), trials.index, dtype=object)


def has_pulse(results: Results, name: str) -> bool:
    """Return whether an algorithm declares its own heartbeats, as far as the run recorded it."""
    algorithm = results.variant(name).algorithm
    if algorithm in ALGORITHMS:
        return ALGORITHMS[algorithm].model.pulse is not None
    return algorithm in results.metadata.own_heartbeats


def _read_detector(text: str, period: float, timeout: float) -> HeartbeatTiming | None:
    """Parse a trial's detector, unless its times (s) show heartbeats of the algorithm's own."""
    timing = parse_detector(text, 1.0) if text else None
    if timing is None or math.isnan(period):  # older runs lack the times
        return timing
    has_timeout = any(math.isclose(timeout, it) for it in (timing.timeout, timing.checked_timeout))
    has_run = math.isclose(period, timing.period) and has_timeout
    return timing if has_run else None


def mark_one_by_one(results: Results) -> "pd.Series[bool]":
    """Mark the trials whose failover waited while the detector found adjacent nodes in turn.

    Such a trial lost two adjacent nodes, started its election again, and needed the time of two
    detections besides the algorithm's own timeouts.
    """
    trials = results.trials
    marked = pd.Series(False, trials.index)
    timings = list_detectors(results)
    failover = trials["failover_s"].fillna(trials["failover_time_s"])
    # A longer wait belongs to a later election
    waited = trials["waited_s"].where(trials["waited_s"] < failover, 0)
    for index in trials.index[timings.notna() & (trials["epochs"] > 1)]:
        timing = timings[index]
        # The fault may come a period after the last heartbeat
        is_long = failover[index] - waited[index] > 2 * timing.timeout - timing.period
        if is_long and not isinstance(timing, ProbingTiming):
            marked[index] = _lost_adjacent_nodes(trials.loc[index], timing.timeout, failover[index])
    return marked


def _lost_adjacent_nodes(trial: Any, timeout: float, failover: float) -> bool:
    """Return whether a node had two predecessors to find during the first failover (s)."""
    outages = OUTAGE.findall(trial["fault_log"])
    began = next((float(time) for *_, role, time in outages if role == "leader"), math.nan)
    dead = trial["dead"].split(",")
    live = [position for position in range(trial["n"]) if str(position) not in dead]
    stopped = set[Position]()
    cut = set[tuple[Position, Position]]()
    watchers = set(live)
    for fault, action, target, _, time in outages:
        # Earlier ones had been found by then
        if not began - timeout <= float(time) < began + failover:
            continue
        if action == EventKind.CUT:
            cut |= cut_links(partition_of(fault), live, int(target))
            # Only those that miss the old leader elect
            watchers &= {other for source, other in cut if source == int(target)}
        else:
            stopped.add(int(target))

    for watcher in watchers - stopped:
        place = live.index(watcher)
        before = (live[(place - step) % len(live)] for step in (1, 2))
        if all(other in stopped or (other, watcher) in cut for other in before):
            return True
    return False
