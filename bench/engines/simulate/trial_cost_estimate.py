"""Estimate the cost of a trial from a small simulation and the message complexity."""

import math
import time
from typing import NamedTuple

import msgspec

from algorithms import ALGORITHMS
from bench.engines.simulate.run_trial import Simulate
from bench.trial.handlers_apart import runs_handlers
from bench.trial.network.graph_families import GRAPHS
from bench.trial.scenario import Scenario

# Larger elections are extrapolated by their message complexity
MAX_ESTIMATE_NODES = 256


class CostEstimate(NamedTuple):
    """The estimated cost of a trial."""

    cpu_s: float  # CPU time to simulate it
    duration_s: float  # from its start to its end
    messages: float


def predict_messages(algorithm: str, n: int) -> float:
    """Return an election's message complexity for n nodes, or n log n if it is unknown."""
    if algorithm in ALGORITHMS:
        bound = ALGORITHMS[algorithm].claims.all
        for formula in (bound.mean, bound.worst):
            if formula.value is None:
                continue
            value = formula.value(n, n)
            if math.isfinite(value) and value > 0:
                return value
    return n * math.log2(n + 1)


def shrink_scenario(scenario: Scenario, latency: str | None) -> Scenario:
    """Return the scenario reduced to a size and a horizon that are quick to simulate."""
    n = min(scenario.n, MAX_ESTIMATE_NODES)
    ends = 3 + 40 * scenario.delta  # in case it does not terminate
    ends += scenario.plan.length
    if n < scenario.n and scenario.topology not in GRAPHS:  # it may not exist at that size
        scenario = msgspec.structs.replace(scenario, topology="grid", routed=False, latency="")
        latency = None
    return msgspec.structs.replace(
        scenario,
        ids=scenario.ids[:n],
        dead=tuple(position for position in scenario.dead if position < n),
        latency=scenario.latency if latency is None else latency,
        horizon=min(scenario.horizon, ends),
    )


@runs_handlers
def estimate_cost(scenario: Scenario, latency: str | None = None) -> CostEstimate:
    """Estimate the cost of a trial by simulation; `latency` overrides the hop time."""
    smaller = shrink_scenario(scenario, latency)
    whole = predict_messages(scenario.algorithm, scenario.n)
    growth = whole / predict_messages(scenario.algorithm, smaller.n)
    if growth > 1:
        Simulate().run(smaller)  # warm-up: the time for imports must not be extrapolated
    began = time.process_time()
    execution = Simulate().run(smaller)
    busy = (time.process_time() - began) * growth
    return CostEstimate(busy, execution.end / 1e9, sum(execution.sent.values()) * growth)
