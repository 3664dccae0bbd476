"""Rings: every small arrangement in the simulator, and the draws of anonymous nodes on both engines."""

from collections.abc import Iterator
from itertools import combinations, permutations

import pytest

from algorithms import ALGORITHMS
from bench.engines.processes.launcher_client import LauncherClient
from bench.engines.simulate.run_trial import Simulate
from bench.regress.oracle.theorem_check import check_trial, variants
from tests.core.algorithms.test_rings import ADDED, scenario
from tests.helpers.exactness import Tally, differences


def arrangements(largest: int, largest_of_subsets: int) -> Iterator[tuple[tuple[int, ...], tuple[int, ...]]]:
    """All orders of ids with all sets of initiators; with more than `largest_of_subsets` nodes, all nodes start."""
    for n in range(2, largest + 1):
        sizes = range(1, n + 1) if n <= largest_of_subsets else (n,)
        starts = [chosen for k in sizes for chosen in combinations(range(n), k)]
        yield from ((ids, chosen) for ids in permutations(range(1, n + 1)) for chosen in starts)


def check_every_arrangement(name: str, largest: int, largest_of_subsets: int) -> None:
    """Counts, leader and depth in simulation are as claimed, with random hops and in lockstep."""
    for seed, (ids, starts) in enumerate(arrangements(largest, largest_of_subsets)):
        for parameters in variants(ALGORITHMS[name]):
            for latency in ("", "1ms"):
                initiators = ",".join(map(str, starts))
                plan = scenario(name, ids, seed=seed, initiators=initiators, parameters=parameters, latency=latency)
                assert check_trial(Simulate(), plan).wrong == [], (ids, starts, parameters, latency)


@pytest.mark.parametrize("name", ADDED)
def test_every_small_arrangement(name: str) -> None:
    check_every_arrangement(name, 4, 3)


def test_draws_of_the_anonymous_are_told_apart_from_those_they_pass_on(engine: LauncherClient) -> None:
    for seed in range(40):
        plan = scenario("itai_rodeh", (3, 1, 2), seed=seed, delta=0.05, parameters={"range": "2"}, initiators="one")
        real, simulated = engine.run(plan), Simulate().run(plan)
        assert real.draws == simulated.draws
        assert differences(engine, plan, Tally()) == []
        assert all(len(drawn) <= real.depth // 3 for drawn in real.draws.values())
