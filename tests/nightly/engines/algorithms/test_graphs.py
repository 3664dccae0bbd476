"""The mean cost of waves over random arrangements of a graph."""

from random import Random
from statistics import fmean

from bench.engines.simulate.run_trial import Simulate
from bench.trial.network.topology import get_graph, graphs_of
from tests.core.algorithms.test_graphs import scenario


def test_waves_cost_no_more_than_harmonic_on_average() -> None:
    harmonic = sum(1 / k for k in range(1, 65))
    for topology in graphs_of(64):
        rates = []
        for seed in range(40):
            ids = tuple(Random(seed).sample(range(1, 65), 64))
            plan = scenario("echo_extinction", topology, 64, seed=seed, ids=ids)
            edges = get_graph(topology, 64, seed).edges
            rates.append(sum(Simulate().run(plan).sent.values()) / (2 * edges * (harmonic + 1)))
        assert 0.3 < fmean(rates) < 1
