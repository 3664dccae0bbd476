"""Choose the links that the live page draws between its nodes."""

from collections.abc import Collection, Iterator
from itertools import combinations, islice, pairwise

from algorithms.model import Model, Position
from bench.trial.network.graph import Pairs
from bench.trial.scenario import Scenario

MAX_LINKS_PER_NODE = 5  # more cannot be told apart


def list_drawn_links(model: Model, scenario: Scenario, down: Collection[Position]) -> Pairs:
    """Return each link between nodes that are up, or no link if there are too many to draw."""
    most = MAX_LINKS_PER_NODE * scenario.n
    links = list(islice(_list_links(model, scenario, down), most + 1))
    return links if len(links) <= most else []


def _list_links(
    model: Model, scenario: Scenario, down: Collection[Position]
) -> Iterator[tuple[Position, Position]]:
    """Yield the links of the graph that `--topology` names, or else those of the algorithm."""
    up = [position for position in range(scenario.n) if position not in down]
    if scenario.routed or model.is_on_graph:
        graph = scenario.whole_graph if scenario.routed else scenario.graph_without((), model)
        for one in up:
            peers = (other for other in graph.neighbours[one] if other not in down)
            yield from ((one, other) for other in peers if one < other)
    elif model.topology.endswith("ring") and len(up) > 2:
        yield from pairwise([*up, up[0]])  # a ring closes around the nodes that are down
    else:
        yield from combinations(up, 2)
