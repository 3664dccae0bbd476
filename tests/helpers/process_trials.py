"""Run single trials with faults on real processes."""

from collections.abc import Callable

from bench.engines.processes.launcher_client import LauncherClient
from bench.engines.simulate.run_trial import Simulate
from bench.trial.failure_detector import parse_detector
from bench.trial.faults.parser import parse_joined
from bench.trial.measure_row import make_row
from bench.trial.row import Trial
from bench.trial.scenario import Scenario
from tests import ROOT

LEASE = f"{ROOT}/bench/docs/programs/majority_lease.py:MajorityLease"


def scene(
    algorithm: str,
    fault: str,
    n: int = 5,
    detector: str = "perfect",
    delta: float = 0.05,
    seed: int = 1,
    **more: object,
) -> Scenario:
    return Scenario(
        algorithm=algorithm,
        ids=tuple((3 * p) % n + 1 if n % 3 else p + 1 for p in range(n)),
        seed=seed,
        delta=delta,
        horizon=20,
        faults=parse_joined(fault),
        detector=str(parse_detector(detector, delta) or "perfect"),
        **more,  # type: ignore[arg-type]
    )


def trial(engine: LauncherClient | Simulate, scenario: Scenario) -> Trial:
    row, _ = make_row(engine.run(scenario), scenario, "", 0, 0, engine.name)
    assert row.unaccounted == 0, (scenario.algorithm, scenario.fault, row.fault_log)
    assert not row.is_broken, (scenario.algorithm, scenario.fault, row)
    return row


def check_drift(run: Callable[[Scenario], Trial]) -> None:
    """Isolate the holder of a lease. At a drift of 50%, it leads for 38 delta, and a rival asks within 27."""
    isolated = "partition:leader-alone,for=800ms"
    options = {"n": 3, "delta": 0.015, "parameters": {"lease": "20", "hold": "19"}}
    exact, drifting = (run(scene(LEASE, fault, **options)) for fault in (isolated, f"{isolated}+drift:0.5"))
    assert (exact.violations, exact.overlap_s) == (0, 0)
    assert drifting.violations > 0
    assert drifting.overlap_s > 0


def run_election(engine: LauncherClient, algorithm: str, n: int, horizon: float = 20, delta: float = 0.05) -> Trial:
    scenario = Scenario(algorithm=algorithm, ids=tuple(range(1, n + 1)), seed=1, delta=delta, horizon=horizon)
    return make_row(engine.run(scenario), scenario, "test", 0, 0, engine.name)[0]
