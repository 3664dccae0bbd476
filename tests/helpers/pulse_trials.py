"""Plan trials of the algorithms that send heartbeats."""

from typing import Any

from algorithms import ALGORITHMS
from bench.trial.faults.parser import parse_joined
from bench.trial.scenario import Scenario

WITH_PULSE = tuple(name for name, node_class in ALGORITHMS.items() if node_class.model.pulse is not None)


def scene(algorithm: str, n: int, fault: str, delta: float, **fields: Any) -> Scenario:
    return Scenario(
        algorithm=algorithm,
        ids=tuple(range(1, n + 1)),
        seed=n,
        delta=delta,
        horizon=20,
        faults=parse_joined(fault),
        **fields,
    )
