"""The shapes of `cut:every`, and what held while a cut lasted, on written histories."""

from itertools import combinations

import networkx as nx
import pytest

from bench.trial.cut_outcome import Leadership, classify_cut, rank_example
from bench.trial.faults.cut_shapes import leaves_majority, list_shapes, read_links, shuffle_followers

SECOND = 10**9


def are_alike(cut, other, n):
    graphs = [nx.empty_graph(n), nx.empty_graph(n)]
    for graph, links in zip(graphs, (cut, other), strict=True):
        graph.add_edges_from([(0, 0), *read_links(links)])  # the loop marks the leader
    return nx.is_isomorphic(*graphs)


def test_the_shapes_are_the_rooted_graphs_except_the_empty_one():
    assert [len(list_shapes(n)) + 1 for n in (3, 4, 5, 6)] == [6, 20, 90, 544]  # OEIS A000666
    assert not any(are_alike(one, other, 4) for one, other in combinations(list_shapes(4), 2))


def test_shuffling_keeps_the_shape_and_reaches_every_follower():
    assert all(are_alike(shape, shuffle_followers(shape, 5, 7), 5) for shape in list_shapes(5))
    assert {shuffle_followers("leader-f1", 5, seed) for seed in range(30)} == {f"leader-f{k}" for k in (1, 2, 3, 4)}


def test_half_of_the_nodes_are_no_majority():
    assert not leaves_majority("leader-f2/leader-f3/f1-f2/f1-f3", 4)
    assert leaves_majority("leader-f2/leader-f3/f1-f2", 4)
    assert sum(not leaves_majority(shape, 5) for shape in list_shapes(5)) == 5


def classify(changes, has_quorum=True, length=5):
    """Classify a cut from 0 s on, with a timeout of 0.5 s. Before it, node 0 serves."""
    history = [
        Leadership(int(at * SECOND), frozenset(leaders), serving) for at, leaders, serving in [(-1, [0], 0), *changes]
    ]
    return classify_cut(history, 0, length * SECOND, 0.5, has_quorum)


@pytest.mark.parametrize(("missing_ns", "outcome"), [(0, "undisturbed"), (1, "undisturbed"), (1000, None)])
def test_a_cut_of_four_timeouts_has_an_outcome_even_if_its_times_were_rounded(missing_ns, outcome):
    history = [Leadership(-1, frozenset([0]), 0)]
    assert classify_cut(history, 0, SECOND - missing_ns, 0.25, has_quorum=True) == outcome


DEPOSED = [(0, [0], None), (0.4, [0, 1], 1)]
HISTORIES = {
    "nothing happens": ([], "undisturbed"),
    "only the healing deposes the leader": ([(5.1, [], None), (5.5, [1], 1)], "undisturbed"),
    "the old leader steps down within two timeouts": ([*DEPOSED, (1.39, [1], 1)], "recovers"),
    "it takes longer": ([*DEPOSED, (1.41, [1], 1)], "stale leader"),
    "it stays": (DEPOSED, "stale leader"),
    "a slow recovery": ([(0, [0], None), (4.5, [0, 1], 1), (4.6, [1], 1)], "recovers"),
    "only the healing ends a deadlock": ([(0, [0], None), (5.1, [0], 0)], "no leader"),
    "eight changes in five seconds": (
        [(0.6 * turn, [turn % 2], turn % 2) for turn in range(1, 9)],
        "leaders keep changing",
    ),
    "one late takeover": ([*DEPOSED, (0.5, [1], 1), (4.4, [2], 2)], "recovers"),
    "four early changes": ([(0.3 * turn, [turn % 2], turn % 2) for turn in range(1, 5)], "recovers"),
}


@pytest.mark.parametrize("name", HISTORIES)
def test_the_outcome_is_what_held_during_the_cut(name):
    changes, outcome = HISTORIES[name]
    assert classify(changes) == outcome


def test_without_a_quorum_a_second_leader_is_split_brain():
    assert classify(DEPOSED, has_quorum=False) == "split brain"


@pytest.mark.parametrize(
    ("at", "outcome"),
    [(-0.5, "undisturbed"), (1, "split brain"), (5.1, "split brain")],
    ids=["before", "cut", "healing"],
)
def test_any_overlap_since_the_cut_began_is_split_brain(at, outcome):
    changes = [(at, [0, 1], 0), (at + 0.001, [0], 0)]
    assert classify(changes, has_quorum=False) == outcome
    assert classify(changes, has_quorum=True) != "split brain"


def test_a_short_cut_tells_nothing():
    assert classify([], length=1) is None


def test_the_example_is_the_smallest_cut_of_the_worst_outcome_that_leaves_a_majority():
    small, large, hopeless = "leader-f1", "leader-f1/f1-f2", "leader-f1/leader-f2/f1-f2"
    assert (
        rank_example("no leader", small, 3, 9)
        < rank_example("no leader", large, 3, 1)
        < rank_example("stale leader", small, 3, 0)
    )
    assert rank_example("no leader", hopeless, 3, 0) is None
    assert rank_example("recovers", small, 3, 0) is None
