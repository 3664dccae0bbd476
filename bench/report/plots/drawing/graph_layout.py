"""Place the nodes of a graph in a plane."""

from typing import Any

import numpy as np

from bench.trial.network.graph import Graph
from bench.trial.network.measurements import GivenGraph
from bench.trial.network.routes import Routes

Points = np.ndarray[Any, Any]  # a row of x and y for each position
ITERATIONS = 200


def lay_out(graph: Graph, given: GivenGraph | None) -> Points:
    """Place the nodes of a user's graph at their own coordinates, and any others by their links."""
    if given is None or given.coordinates is None:
        return _minimise_stress(graph)
    x, y = given.coordinates
    points = np.column_stack([given.attributes[x], given.attributes[y]])
    return points * (1, -1) if given.y_points_down and y == "y" else points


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
