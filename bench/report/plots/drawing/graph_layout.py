"""Place the nodes of a graph in a plane."""

from collections.abc import Sequence
from typing import Any, NamedTuple

import numpy as np

from algorithms.model import Position
from bench.trial.network.graph import Graph
from bench.trial.network.measurements import GivenGraph
from bench.trial.network.routes import Routes
from bench.trial.network.topology import get_graph

Points = np.ndarray[Any, Any]  # a row of x and y for each position
COORDINATES = (("lon", "lat"), ("longitude", "latitude"), ("x", "y"))  # as node attributes
ITERATIONS = 200


class DrawnGraph(NamedTuple):
    """What a picture of a graph needs."""

    labels: Sequence[str]
    links: Sequence[tuple[Position, Position]]
    points: Points


def lay_out(topology: GivenGraph | str, n: int) -> DrawnGraph:
    """Place a user's graph at its own coordinates, and any other by its links."""
    if isinstance(topology, str):
        graph = get_graph(topology, n, 0)
        links = [(a, b) for a, peers in enumerate(graph.neighbours) for b in peers if a < b]
        return DrawnGraph([f"node {it}" for it in range(n)], links, _minimise_stress(graph))
    attributes = {name.lower(): values for name, values in topology.attributes.items()}
    for x, y in COORDINATES:
        if x in attributes and y in attributes:
            points = np.column_stack([attributes[x], attributes[y]])
            return DrawnGraph(topology.labels, topology.links, points)
    return DrawnGraph(topology.labels, topology.links, _minimise_stress(Graph(n, topology.links)))


def _minimise_stress(graph: Graph) -> Points:
    """Return points whose distances are close to the hops between the nodes.

    It begins with classical scaling, and then follows Gansner, Koren and North, "Graph drawing by
    stress majorization", 2004. The layout of networkx that does this needs SciPy.
    """
    n = len(graph.neighbours)
    routes = Routes(graph, None)
    hops = np.array([routes.lengths_from(source) for source in range(n)], dtype=float)
    centring = np.eye(n) - 1 / n
    sizes, directions = np.linalg.eigh(-centring @ hops**2 @ centring / 2)
    points: Points = np.random.default_rng(1).normal(0, 0.01, (n, 2))  # no two may coincide
    points[:, :n] += (directions * np.sqrt(sizes.clip(0)))[:, :-3:-1]

    weights = np.divide(1, hops**2, out=np.zeros_like(hops), where=hops > 0)
    inverse = np.linalg.pinv(np.diag(weights.sum(axis=1)) - weights)
    for _ in range(ITERATIONS):
        distances = np.linalg.norm(points[:, None] - points, axis=2)
        pulls = weights * hops / distances.clip(1e-9)
        points = inverse @ (np.diag(pulls.sum(axis=1)) - pulls) @ points
    return points
