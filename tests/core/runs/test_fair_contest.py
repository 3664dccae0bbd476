"""All algorithms get the same problem: each test is a way in which the set-up once decided the result."""

from collections import defaultdict
from statistics import mean

import pytest
from msgspec.structs import replace

from bench.runs.options.settings import choose_settings
from bench.runs.plan.trial_numbering import Schedule
from bench.trial.faults.spec import read_fault
from bench.trial.network.latency import read_matrix
from tests.helpers.contests import SIM, SIX
from tests.helpers.contests import run as run

SPREAD = {"engine": "simulate", "algorithms": "bully", "nodes": "64", "faults": "none", "initiators": "spread"}


def test_the_default_profile_gives_all_six_the_same_cells_and_heartbeats():
    schedule = Schedule(choose_settings({}, "default"), {})
    assert [it for it in schedule.list_exclusions() if it.algorithm in SIX] == []
    timings = set()
    cells = defaultdict(set)
    for block in schedule.blocks:
        grid = block.grid
        assert grid.trials >= (5 if block.n < 32 else 3) or block.fault == "cut:every"  # which has 84 shapes
        cells[grid.engine, grid.latency, grid.detector, grid.initiators, block.n, block.fault] |= set(grid.algorithms)
        for planned in schedule.pick(block.numbers[: len(block.grid.algorithms)]):
            scenario = planned.scenario
            if timing := scenario.own_heartbeat or scenario.detector_timing:
                timings.add((round(timing.period, 9), round(scenario.shortest_timeout, 9)))
    assert timings == {(0.05, 0.25)}
    assert all(set(SIX) <= names for (*_, fault), names in cells.items() if fault != "cut:every")


def test_pipes_keeps_the_defaults_of_the_algorithms():
    own = choose_settings({"nodes": "5"}, "pipes")
    assert (own.algorithms, own.faults, own.parameters) == (tuple(SIX), ("none", "leader-crash"), {})
    assert choose_settings({"algorithms": "raft", "nodes": "5"}, "pipes").parameters == {}
    assert [grid.parameters for grid in choose_settings({"algorithms": "ring"}, "pipes").grids if grid.parameters] == []


def test_the_default_profile_runs_lamports_clock_and_pipes_does_not():
    (first, *_) = choose_settings({"algorithms": "lamport"}, "default").grids
    assert first.parameters == {"lamport": {"mode": "clock", "clock": "random:1000"}}
    assert not any(grid.parameters for grid in choose_settings({"algorithms": "lamport"}, "pipes").grids)


def test_a_constant_delay_changes_neither_the_initiators_nor_the_hops(run):
    trials = run(algorithms="raft", nodes=8, faults="delay:20ms", detector="perfect", initiators="one")
    assert (set(trials["messages"]), set(trials["message_delays"])) == ({21}, {3})


def test_leaderless_time_does_not_stand_in_for_a_failover(run):
    trials = run(algorithms="ring", nodes=5, faults="delay:1ms,crash:rank=5,crash-at:any,nth=2,node=0", ids="ascending")
    assert (trials["leaderless_s"] > 0).all()
    assert trials["failover_time_s"].isna().all()


def test_one_initiator_is_spread_evenly_over_the_ranks(run):
    """Bully sends n − 1 + k(k + 1) messages if k nodes are above the one that starts."""
    trials = run(algorithms="bully", nodes=8, faults="none", detector="perfect", initiators="spread", trials=16)
    assert sorted(trials["messages"]) == [7 + k * (k + 1) for k in range(8) for _ in range(2)]


def list_ranks(schedule):
    scenarios = [planned.scenario for planned in schedule]
    return [sorted(it.ids).index(it.ids[int(it.initiators)]) for it in scenarios]


def test_the_initiators_of_the_default_profile_give_bully_its_exact_mean():
    schedule = Schedule(choose_settings({"algorithms": "bully"}, "default"), {})
    blocks = [block for block in schedule.blocks if block.grid.initiators == "spread"]
    assert blocks
    for numbers, _, n, _ in blocks:
        messages = [n - 1 + (n - 1 - rank) * (n - rank) for rank in list_ranks(schedule.pick(numbers))]
        assert mean(messages) == pytest.approx((n * n - 1) / 3 + n - 1, rel=0.01), n


def test_a_run_that_stops_early_or_goes_on_still_spreads_its_initiators():
    schedule = Schedule(choose_settings(SPREAD | {"trials": 16}, "pipes"), {})
    assert {rank // 16 for rank in list_ranks(schedule[:5])} == {0, 1, 2, 3}
    assert len(set(list_ranks(schedule.pick(range(48))))) > 32


def test_under_each_fault_of_the_default_profile_the_nodes_draw_the_same_numbers():
    schedule = Schedule(choose_settings({}, "default"), {})
    blocks = [it for it in schedule.blocks if it.n == 5 and it.grid.engine == "processes" and "raft" in it.grid.names]
    scenarios = [schedule.make(it.numbers[0]).scenario for it in blocks if read_fault(it.fault).node_faults]
    assert len(scenarios) == 6
    assert len({(it.seed, it.ids) for it in scenarios}) == 1


def test_independent_faults_have_other_seeds_but_the_same_ids():
    options = {**SIM, "algorithms": "raft", "nodes": "5", "faults": "leader-crash,cascade:2", "trials": 1}
    first, second = (
        it.scenario for it in Schedule(choose_settings(options | {"independent_faults": True}, "pipes"), {})
    )
    assert (first.seed == second.seed, first.ids == second.ids) == (False, True)


def test_an_algorithm_that_the_default_profile_does_not_know_gets_the_most_trials():
    trials = defaultdict(dict)
    for _, grid, n, fault in Schedule(choose_settings({"algorithms": ["paxos", *SIX]}, "default"), {}).blocks:
        if grid.engine == "processes":
            trials[n, fault, grid.initiators] |= dict.fromkeys(grid.algorithms, grid.trials)
    assert all(own["paxos"] == max(own.values()) >= 10 for own in trials.values())
    assert {(64, "none", "all"), (32, "none", "spread")} <= trials.keys()


def test_a_stored_run_keeps_the_phases_of_its_seeds():
    settings = choose_settings({**SIM, "algorithms": "ring", "nodes": "4", "faults": "leader-crash"}, "pipes")
    older = Schedule(replace(settings, even_phases=False), {})[0].scenario
    single = Schedule(replace(settings, trials=1), {})[0].scenario
    assert older.plan == single.plan != Schedule(settings, {})[0].scenario.plan


def test_neighbours_share_a_region():
    def crossings(matrix):
        return sum(matrix[p % len(matrix)][(p + 1) % 64 % len(matrix)] > 1_000_000 for p in range(64))

    assert (crossings(read_matrix("five-regions")), crossings(read_matrix("five-regions@64"))) == (64, 5)
    assert read_matrix("five-regions@3") == tuple(row[:3] for row in read_matrix("five-regions")[:3])
