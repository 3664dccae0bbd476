"""List the graphs that a model allows among a few nodes."""

from functools import cache
from itertools import combinations, permutations

from algorithms.model import Model, Position
from bench.trial.network.graph_families import GRAPHS
from bench.trial.network.topology import choose_graph, format_links

EVERY_GRAPH = "all"  # as the value of `--topology`
DEFAULT_GRAPH = "grid"  # for a single execution, and for more nodes
MAX_EVERY_GRAPH_NODES = 5  # they have 21 graphs, and six have 112, each with 720 orders of ids
Shape = tuple[tuple[Position, Position], ...]  # the links of a graph, in canonical form


def searches_every_graph(model: Model, n: int, topology: str) -> bool:
    return topology == EVERY_GRAPH and model.is_on_graph and n <= MAX_EVERY_GRAPH_NODES


def list_graphs(model: Model, n: int, topology: str) -> list[str]:
    """List the values of `--topology` that a search needs: the default, then the sparsest first."""
    if not searches_every_graph(model, n, topology):
        return [DEFAULT_GRAPH if topology == EVERY_GRAPH else topology]
    default = canonical_shape(tuple(GRAPHS[choose_graph(model, DEFAULT_GRAPH)](n, 0)), n)
    others = sorted(list_connected(n) - {default}, key=lambda shape: (len(shape), shape))
    if model.topology == "tree":
        others = [shape for shape in others if len(shape) == n - 1]
    return [DEFAULT_GRAPH, *map(format_links, others)]


@cache
def list_connected(n: int) -> frozenset[Shape]:
    """Return the connected graphs of n nodes, up to isomorphism.

    Each has a node whose removal leaves it connected, so each grows from one of n - 1 nodes.
    """
    if n == 1:
        return frozenset({()})
    new = n - 1
    choices = [peers for count in range(1, n) for peers in combinations(range(new), count)]
    return frozenset(
        canonical_shape((*smaller, *((peer, new) for peer in peers)), n)
        for smaller in list_connected(new)
        for peers in choices
    )


def canonical_shape(links: Shape, n: int) -> Shape:
    """Return the first of all ways to number the nodes of a graph."""
    return min(
        tuple(sorted((min(to[a], to[b]), max(to[a], to[b])) for a, b in links))
        for to in permutations(range(n))
    )
