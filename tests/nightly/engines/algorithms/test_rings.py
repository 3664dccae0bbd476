"""Rings: every arrangement of six nodes, and means over random arrangements and draws."""

from math import log2, sqrt
from random import Random
from statistics import fmean, stdev

import pytest

from algorithms import ALGORITHMS
from bench.engines.simulate.run_trial import Simulate
from tests.core.algorithms.test_rings import ADDED, everybody, scenario
from tests.integration.algorithms.test_rings import check_every_arrangement


@pytest.mark.parametrize("name", ADDED)
def test_every_arrangement_of_six_and_every_subset_of_five(name: str) -> None:
    check_every_arrangement(name, 6, 5)


@pytest.mark.parametrize("n", [64, 256, 1024])
def test_higham_przytycka_stays_below_its_bound(n: int) -> None:
    rates = []
    for seed in range(30):
        ids = tuple(Random(seed).sample(range(1, n + 1), n))
        rates.append(ALGORITHMS["higham_przytycka"].claims.messages(everybody(ids))["Envelope"] / (n * log2(n)))
    assert max(rates) < 1.271
    assert 0.94 < fmean(rates) < 1.06


def close(sample: list[float], mean: float, known_to: float) -> bool:
    """Whether the mean of a sample is within four standard errors of `mean`, which is rounded to `known_to`."""
    return abs(fmean(sample) - mean) <= 4 * stdev(sample) / sqrt(len(sample)) + known_to


@pytest.mark.parametrize(("name", "turns", "n", "mean"), [
    ("franklin", 2, 16, 3.68), ("franklin", 2, 64, 4.92), ("peterson", 1, 16, 4.52), ("peterson", 1, 64, 6.25),
])  # fmt: skip
def test_mean_rounds_of_random_arrangements(name: str, turns: int, n: int, mean: float) -> None:
    claims, orders = ALGORITHMS[name].claims, [Random(seed).sample(range(1, n + 1), n) for seed in range(1000)]
    rounds = [claims.messages(everybody(tuple(ids)))["Token"] / (turns * n) for ids in orders]
    assert close(rounds, mean, 0.02)  # the expected means are sampled, too


@pytest.mark.parametrize(("values", "n", "mean"), [("2", 4, 29.05), ("2", 8, 97.44), ("n", 5, 23.31), ("n", 8, 40.2)])
def test_means_over_draws(values: str, n: int, mean: float) -> None:
    plans = [scenario("itai_rodeh", tuple(range(1, n + 1)), seed=s, parameters={"range": values}) for s in range(600)]
    assert close([sum(Simulate().run(plan).sent.values()) for plan in plans], mean, 0.005)
