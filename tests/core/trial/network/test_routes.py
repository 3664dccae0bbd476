"""Shortest paths and their delays, against networkx."""

from itertools import permutations
from random import Random
from statistics import mean

import networkx as nx
import pytest

from bench.trial.network import routes
from bench.trial.network.graph import Graph
from bench.trial.network.graph_families import build_graph
from bench.trial.network.latency import compute_mean_delay, make_sampler
from bench.trial.network.measurements import GivenGraph
from bench.trial.network.routes import Network


def make_network(links, delays_ms, is_overlay=True):
    n = 1 + max(map(max, links))
    given = GivenGraph(tuple(map(str, range(n))), tuple(links), tuple(delays_ms))
    return Network(Graph(n, links), given, is_overlay)


@pytest.mark.parametrize("seed", range(5))
def test_paths_are_those_of_networkx(seed):
    graph = nx.connected_watts_strogatz_graph(12, 4, 0.5, seed=seed)
    delays = Random(seed).choices(range(1, 40), k=len(graph.edges))
    nx.set_edge_attributes(graph, dict(zip(graph.edges, delays, strict=True)), "weight")
    expected = dict(nx.all_pairs_dijkstra_path_length(graph))
    network = make_network(list(graph.edges), delays)
    sample = network.make_sampler(1.0, Random(0))
    for source, target in permutations(graph, 2):
        assert sample(source, target) == expected[source][target] * 1e6
    assert network.slowest_path == pytest.approx(1e-3 * nx.diameter(graph, weight="weight") + 1e-3)
    assert network.mean_distance(3, range(12), 1.0) == pytest.approx(sum(expected[3].values()) / 11e3)


def test_only_an_overlay_avoids_a_slow_link():
    triangle = [(0, 1), (1, 2), (0, 2)], [1, 2, 50]
    assert make_network(*triangle, is_overlay=True).length(0, 2) == 3e6
    assert make_network(*triangle, is_overlay=False).length(0, 2) == 50e6


def test_the_distance_avoids_crashed_nodes_if_it_can():
    triangle = make_network([(0, 1), (1, 2), (0, 2)], [1, 2, 50])
    assert triangle.mean_distance(0, [0, 2], 1.0) == 0.05
    line = make_network([(0, 1), (1, 2)], [1, 2])
    assert line.mean_distance(0, [0, 2], 1.0) == 0.003


def test_each_link_of_a_path_draws_its_own_delay():
    network = Network(build_graph("line", 5, 0), "uniform:0ms:2ms", is_overlay=True)
    sample = network.make_sampler(1.0, Random(1))
    delays = [sample(0, 4) / 1e6 for _ in range(2000)]
    assert mean(delays) == pytest.approx(4, rel=0.03)
    # One draw times four would be below 1 ms in an eighth of the messages
    assert sum(delay < 1 for delay in delays) < 20
    assert network.slowest_path == 0.008


@pytest.mark.parametrize("seed", range(20))
def test_the_longest_path_is_exact_if_the_directions_differ(seed):
    rng = Random(seed)
    graph = build_graph(rng.choice(["ring", "tree", "geometric:0.4"]), 25, seed)
    delays = tuple(tuple(rng.choice([1, 5, 90]) for _ in peers) for peers in graph.neighbours)
    found = routes.Routes(graph, delays)
    assert found.longest == max(max(found.lengths_from(source)) for source in range(25))


def test_the_longest_path_of_a_large_tree_takes_few_searches():
    tree = build_graph("tree", 2000, 0)
    assert routes.Routes(tree, None).longest == 20
    found = routes.Routes(tree, tuple((1,) * len(peers) for peers in tree.neighbours))
    assert found.longest == 20
    assert len(found.found) < 10


def test_the_bound_of_a_large_graph_covers_its_longest_path(monkeypatch):
    monkeypatch.setattr(routes, "MAX_EXACT_NODES", 4)
    assert routes.Routes(build_graph("star", 9, 0), None).longest == 2


@pytest.mark.parametrize("model", ["", "5ms", "uniform:1ms:9ms", "exp:5ms", "lognormal:5ms:0.5"])
def test_the_mean_delay_is_that_of_the_sampler(model):
    sample = make_sampler(model, 0.02, Random(1))
    drawn = mean(sample() for _ in range(5000)) / 1e9
    assert compute_mean_delay(model, 0.02) == pytest.approx(drawn, rel=0.04)
