"""Find the algorithms with a wait that the virtual clock cannot attribute, in warm-up trials."""

from collections.abc import Sequence

from bench.engines.processes.collect.build_execution import measure_unattributed
from bench.engines.processes.launcher_client import LauncherClient
from bench.trial.scenario import Scenario


def find_waiting(scenarios: Sequence[Scenario]) -> set[str]:
    """Run some unrecorded trials, and return the algorithms that have such a wait in any."""
    waiting = set[str]()
    with LauncherClient(tuple(sorted({it.algorithm for it in scenarios}))) as launcher:

        def waits(scenario: Scenario) -> bool:
            return measure_unattributed(launcher.observe(scenario)) is not None

        for scenario in sorted(scenarios, key=lambda it: it.n):
            # Twice, since no recorded trial has what only a first use does, such as an import
            if scenario.algorithm not in waiting and waits(scenario) and waits(scenario):
                waiting.add(scenario.algorithm)
    return waiting
