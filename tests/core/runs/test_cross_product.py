"""The cross product of algorithms and failure patterns: what runs, what is left out, and why."""

import pytest

from algorithms import ALGORITHMS
from bench.commands.pytest_benchmark_helper import run_cell
from bench.errors import BadInputError
from bench.runs.options.settings import choose_settings, complete_options
from bench.runs.plan.trial_numbering import Schedule

SIMULATED = {"profile": "pipes", "engine": "simulate", "delta": "50ms", "trials": "1"}


def test_the_default_profile_crosses_sizes_and_patterns_on_both_engines() -> None:
    settings = choose_settings({}, "default")
    assert {grid.delta for grid in settings.grids} == {"50ms"}
    for engine, counts in (("processes", (6, 5, 6)), ("simulate", (len(ALGORITHMS), 1, 6))):
        grids = [it for it in settings.grids if (it.engine, it.detector) == (engine, "heartbeat:probe=all")]
        algorithms = {name for grid in grids for name in grid.algorithms}
        sizes = {n for grid in grids for n in grid.nodes}
        faults = {fault for grid in grids for fault in grid.faults if not fault.startswith("none")}
        assert (len(algorithms), len(sizes), len(faults)) == counts
    assert {it.engine for it in Schedule(settings, {}).list_exclusions()} <= {"simulate"}


def test_a_run_with_its_own_sizes_has_thirty_trials_of_all_six_algorithms() -> None:
    settings = choose_settings({"nodes": "8"}, "")
    assert (len(settings.algorithms), settings.trials) == (6, 30)


@pytest.mark.parametrize("options", [{"nodes": "200"}, {"engine": "simulate"}, {"latency": "90ms"}])
def test_pipes_has_no_fixed_delta(options: dict[str, str]) -> None:
    assert {grid.delta for grid in choose_settings(options, "pipes").grids} == {"auto"}


def test_a_profile_runs_the_grids_that_apply_to_the_named_algorithm() -> None:
    schedule = Schedule(choose_settings({"algorithms": "sublinear"}, "default"), {})
    assert {it.scenario.detector for it in schedule.select("processes")} == {"perfect"}
    assert "leader-crash" in {it.scenario.fault for it in schedule.select("processes")}
    assert "pause:leader,for=700ms" in {it.fault for it in schedule.list_exclusions()}


def test_real_systems_take_the_first_grid_of_a_profile_for_algorithms() -> None:
    assert complete_options({"algorithms": "redis-lock"}, "quick").also == ()


def test_a_run_of_which_no_cell_applies_is_refused() -> None:
    options = {"algorithms": "ring", "nodes": "4", "faults": "loss:0.1"}
    assert Schedule(choose_settings(options, "pipes"), {}).list_exclusions() == []
    with pytest.raises(BadInputError, match="ring assumes reliable channels"):
        choose_settings(options | {"within_model": "true"}, "pipes")


def test_a_given_horizon_holds_without_a_quorum() -> None:
    options = {"algorithms": "raft", "nodes": "4", "faults": "cascade:2", "horizon": "22s"}
    (row,), _ = run_cell(SIMULATED | options)
    assert row.no_quorum
    assert row.timeouts > 50


@pytest.mark.parametrize("engine", ["simulate", "processes"])
def test_a_crash_at_any_message_hits_a_node_during_the_election(engine: str) -> None:
    options = {"algorithms": "lamport", "faults": "crash-at:any,nth=2", "engine": engine}
    (row,), _ = run_cell(SIMULATED | options)
    assert "(candidate)" in row.fault_log
    assert (row.faults_fired, row.verdict) == (1, "elected")
