"""Keep the measurement by which conformance once required that nodes only compare ids."""

from bench.regress.oracle.checked_simulation import CheckedSimulator
from bench.trial.scenario import Scenario
from bench.verify.conformance.invariants import run_and_check


def measure_leader_and_counts(scenario: Scenario) -> tuple[int, dict[str, int]]:
    """Simulate a trial, and return the leader's position and the counts by kind."""
    row, kinds, _ = run_and_check(CheckedSimulator(), scenario)
    assert row.leader is not None
    counts = {kind.kind: kind.count for kind in kinds if kind.kind_class != "detector"}
    return scenario.ids.index(row.leader), counts
