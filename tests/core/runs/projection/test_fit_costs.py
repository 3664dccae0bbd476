"""CPU costs are fitted to CPU time, and to nothing else."""

from itertools import product

import pytest
from msgspec.structs import astuple, replace

from bench.engines.simulate.cpu_scheduler import choose_costs
from bench.engines.simulate.run_trial import Simulate
from bench.runs.projection.fit_costs import fit_costs, solve_nonnegative
from bench.trial.faults.parser import parse_joined
from bench.trial.measure_row import make_row
from bench.trial.row import Trial
from bench.trial.scenario import CpuCosts, Scenario

TRUE_COSTS = CpuCosts(start_s=50e-6, message_s=8e-6, wake_s=20e-6, byte_s=0.04e-6)


def make_scenario(algorithm: str, n: int, fault: str = "none") -> Scenario:
    ids = tuple(range(1, n + 1))
    return Scenario(algorithm=algorithm, ids=ids, seed=1, delta=0.001, horizon=10, faults=parse_joined(fault))


def measure(algorithm: str, n: int, fault: str = "none", slowdown: float = 1) -> Trial:
    """Return a row as real processes with `TRUE_COSTS` would give it."""
    scenario = make_scenario(algorithm, n, fault)
    row, _ = make_row(Simulate().run(scenario), scenario, "", 0, 0, "processes")
    switches = 3 * n + row.causal_depth
    work = (n, row.sent, switches, row.bytes)
    cpu_s = sum(amount * cost for amount, cost in zip(work, astuple(TRUE_COSTS)[:4], strict=True))
    return replace(row, cpu_s=slowdown * cpu_s, ctx_switches=switches)


@pytest.fixture(scope="module")
def rows() -> list[Trial]:
    return [measure(*cell) for cell in product(("ring", "lamport", "chang_roberts"), (4, 8, 16))]


def test_the_fit_recovers_the_costs(rows: list[Trial]) -> None:
    fitted = fit_costs(rows)
    assert len(fitted) == 9
    for cell in fitted:
        assert astuple(cell.costs) == pytest.approx(astuple(TRUE_COSTS))


def test_latency_does_not_enter_the_fit(rows: list[Trial]) -> None:
    slower = [replace(row, elect_s=9.0, agree_s=9.0, leaderless_s=9.0, wall_s=9.0) for row in rows]
    assert fit_costs(slower) == fit_costs(rows)


def test_only_plain_elections_on_real_processes_enter_the_fit(rows: list[Trial]) -> None:
    odd = replace(rows[0], cpu_s=1.0)
    others = [
        replace(odd, engine="simulate"),
        replace(odd, fault="delay:1ms"),
        replace(odd, detector="heartbeat"),
        replace(odd, verdict="unknown"),
        replace(odd, cpu_s=None),
    ]
    assert fit_costs([*rows, *others]) == fit_costs(rows)


def test_an_algorithm_with_slow_handlers_gets_costs_of_its_own(rows: list[Trial]) -> None:
    fitted = fit_costs([*rows, measure("randomized", 8, slowdown=10)])
    slow = choose_costs(fitted, make_scenario("randomized", 8))
    usual = choose_costs(fitted, make_scenario("lamport", 8))
    assert slow.message_s / usual.message_s == pytest.approx(10, rel=0.2)


def test_a_scenario_gets_the_nearest_size_of_its_phase(rows: list[Trial]) -> None:
    fitted = fit_costs([*rows, measure("ring", 32, slowdown=2), measure("ring", 4, "leader-crash")])
    ring = {(it.n, it.after_fault): it.costs for it in fitted if it.algorithm == "ring"}
    assert choose_costs(fitted, make_scenario("ring", 500)) is ring[32, False]
    assert choose_costs(fitted, make_scenario("ring", 7)) is ring[8, False]
    assert choose_costs(fitted, make_scenario("ring", 32, "leader-crash")) is ring[4, True]


def test_no_cost_is_negative() -> None:
    # Without the constraint, the solution is (2, -1)
    assert solve_nonnegative([[1, 1], [2, 3]]) == pytest.approx([0.6, 0])
