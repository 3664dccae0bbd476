"""The families of graphs, against their definitions and against networkx."""

from statistics import mean

import networkx as nx
import pytest

from bench.trial.network.graph_families import GRAPHS, build_graph, check_family
from bench.trial.network.topology import shorten


def as_networkx(graph):
    return nx.Graph(dict(enumerate(graph.neighbours)))


@pytest.mark.parametrize("n", [2, 3, 7])
def test_plain_families(n):
    expected = {"line": nx.path_graph(n), "star": nx.star_graph(n - 1), "ring": nx.cycle_graph(n)}
    for name, graph in expected.items():
        assert nx.utils.edges_equal(as_networkx(build_graph(name, n, 0)).edges, graph.edges)


def test_the_gate_has_no_cases_on_the_newer_families():
    assert [*GRAPHS] == ["grid", "torus", "hypercube", "random regular", "tree"]


@pytest.mark.parametrize("name", ["geometric:0.35", "erdos-renyi:0.15", "barabasi-albert:1"])
def test_a_seed_gives_one_connected_graph(name):
    graphs = [build_graph(name, 16, seed).neighbours for seed in range(10)]
    assert all(nx.is_connected(nx.Graph(dict(enumerate(it)))) for it in graphs)
    assert len({str(it) for it in graphs}) == 10
    assert build_graph(name, 16, 3).neighbours == graphs[3]


@pytest.mark.parametrize(
    ("name", "draw"),
    [
        ("geometric:0.5", lambda seed: nx.random_geometric_graph(20, 0.5, seed=seed)),
        ("erdos-renyi:0.4", lambda seed: nx.gnp_random_graph(20, 0.4, seed)),
        ("barabasi-albert:2", lambda seed: nx.barabasi_albert_graph(20, 2, seed)),
    ],
)
def test_links_and_largest_degree_are_those_of_networkx(name, draw):
    ours = [as_networkx(build_graph(name, 20, seed)) for seed in range(60)]
    theirs = [draw(seed) for seed in range(60)]
    for measure in (nx.number_of_edges, lambda graph: max(dict(graph.degree).values())):
        assert mean(map(measure, ours)) == pytest.approx(mean(map(measure, theirs)), rel=0.08)


@pytest.mark.parametrize(
    ("name", "n", "reason"),
    [
        ("geometric:0.05", 30, "none of 100 graphs .* was connected; raise R to about 0.3"),
        ("erdos-renyi:0.01", 30, "raise P to about 0.15"),
        ("erdos-renyi:2", 5, "the probability of a link"),
        ("geometric", 5, "write geometric:R"),
        ("geometric:nan", 5, "write geometric:R"),
        ("barabasi-albert:1.5", 5, "the links of each new node"),
        ("barabasi-albert:5", 5, "at least 6"),
        ("geometric:0.1", 3000, "the limit is 2,000"),
    ],
)
def test_a_family_without_a_graph_is_refused(name, n, reason):
    with pytest.raises(ValueError, match=reason):
        check_family(name, n)


@pytest.mark.parametrize("name", ["geometric:0.3", "erdos-renyi:0.15"])
def test_the_advised_parameter_is_accepted(name):
    check_family(name, 30)


def test_names_for_readers_are_short():
    links = ["/".join(f"{a}-{(a + step) % 30}" for a in range(30)) for step in (1, 7)]
    first, second = map(shorten, links)
    assert first.startswith("30-links-")
    assert first != second
    assert len(first) < 16
    assert shorten("0-1/1-2") == "0-1/1-2"
    assert shorten("data/nets/backbone.gml") == shorten("C:\\nets\\backbone.gml") == "backbone.gml"
