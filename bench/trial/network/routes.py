"""Find the shortest paths of a graph, and the time that a message takes on them.

Messages take the paths of the whole graph: a crash stops a node's process, not its router.
"""

import math
from array import array
from collections.abc import Collection, Sequence
from functools import cached_property, lru_cache
from heapq import heappop, heappush
from random import Random

from algorithms.model import Position
from bench.trial.network.graph import Graph
from bench.trial.network.latency import (
    LinkSampler,
    choose_delta,
    compute_mean_delay,
    make_sampler,
    read_matrix,
    round_up_to_ms,
)
from bench.trial.network.measurements import GivenGraph

# Up to this size the longest path is exact, which takes a search from every node
MAX_EXACT_NODES = 300
Delays = tuple[tuple[int, ...], ...]  # in ns, for each position in the order of its neighbours


class Routes:
    """The shortest paths of a graph. Their lengths are in ns, or without `delays` in links."""

    def __init__(self, graph: Graph, delays: Delays | None) -> None:
        self.graph = graph
        self.delays = delays
        self.found: dict[Position, Sequence[int]] = {}

    def lengths_from(self, source: Position) -> Sequence[int]:
        """Return the length of the shortest path to each position."""
        if source not in self.found:
            lengths = self.search(source)
            self.found[source] = array("q", map(lengths.__getitem__, range(len(lengths))))
        return self.found[source]

    def search(self, source: Position) -> dict[Position, int]:
        """Return the lengths to all that can be reached: breadth first, or by Dijkstra's method."""
        if self.delays is None:
            return dict(self.graph.reach(source))
        lengths = {source: 0}
        queue = [(0, source)]
        while queue:
            length, position = heappop(queue)
            if length > lengths[position]:
                continue
            peers = self.graph.neighbours[position]
            for peer, delay in zip(peers, self.delays[position], strict=True):
                if length + delay < lengths.get(peer, math.inf):
                    lengths[peer] = length + delay
                    heappush(queue, (length + delay, peer))
        return lengths

    @cached_property
    def links(self) -> list[dict[Position, int]]:
        """Return the length of each link, by the positions at its ends."""
        neighbours = self.graph.neighbours
        if self.delays is None:
            return [dict.fromkeys(peers, 1) for peers in neighbours]
        return [dict(zip(*own, strict=True)) for own in zip(neighbours, self.delays, strict=True)]

    @cached_property
    def longest(self) -> int:
        """Return the longest of the shortest paths, or in a large graph a bound on it."""
        n = len(self.graph.neighbours)
        if n > MAX_EXACT_NODES:
            return 2 * max(self.lengths_from(0))
        return max(max(self.lengths_from(source)) for source in range(n))


_get_routes = lru_cache(maxsize=8)(Routes)  # the algorithms of a trial share them


class Network:
    """A graph with the delays of its links.

    Parameters:
        latency: a model for every link, or a matrix; or the graph itself, if it has delays.
        is_overlay: whether neighbours, too, use the shortest path instead of their own link.
    """

    def __init__(self, graph: Graph, latency: str | GivenGraph, is_overlay: bool) -> None:
        self.latency = latency
        self.is_overlay = is_overlay
        self.routes = _get_routes(graph, _list_delays(graph, latency))
        # The latency of every link, if they are all equally fast
        self.model = latency if self.routes.delays is None else None

    def prepare(self, source: Position) -> None:
        """Find the ways of the messages from one position."""
        self.length(source, source)

    def length(self, source: Position, target: Position) -> int:
        """Return the length of a message's way, in the unit of `Routes`."""
        link = None if self.is_overlay else self.routes.links[source].get(target)
        return link or self.routes.lengths_from(source)[target] or 1

    def make_sampler(self, delta: float, rng: Random) -> LinkSampler:
        """Return a sampler of the delay of a message. A random latency is drawn for each link."""
        if not isinstance(self.model, str):
            return self.length
        draw = make_sampler(self.model, delta, rng)
        return lambda source, target: sum(draw() for _ in range(self.length(source, target)))

    def to_seconds(self, length: float, delta: float) -> float:
        """Return the mean time that a path of this length takes."""
        if isinstance(self.model, str):
            return length * compute_mean_delay(self.model, delta)
        return length / 1e9

    def mean_distance(self, source: Position, live: Collection[Position], delta: float) -> float:
        """Return the mean time (s) of the shortest paths from a position to the other live ones.

        The paths avoid the nodes that are down, because an algorithm for graphs cannot use those.
        If the live ones have no other way, which only an overlay survives, they cross them.
        """
        whole = self.routes.graph
        graph = whole.without(tuple(sorted(set(range(len(whole.neighbours))).difference(live))))
        lengths = Routes(graph, _list_delays(graph, self.latency)).search(source)
        if len(lengths) < len(live):
            lengths = self.routes.search(source)
        return self.to_seconds(sum(lengths[it] for it in live) / (len(live) - 1), delta)

    @property
    def slowest_path(self) -> float:
        """Return the bound (s) on a message over the shortest path, as `choose_delta` does."""
        if isinstance(self.model, str):
            return self.routes.longest * choose_delta(self.model)
        return round_up_to_ms((self.routes.longest + 1) / 1e9)


def _list_delays(graph: Graph, latency: str | GivenGraph) -> Delays | None:
    """Return the delay of each link, or None if all have the same latency model."""
    ends = list(enumerate(graph.neighbours))
    if isinstance(latency, GivenGraph):
        delays = {}
        for (one, other), ms in zip(latency.links, latency.delays_ms, strict=True):
            delays[one, other] = delays[other, one] = max(1, round(ms * 1e6))
        return tuple(tuple(delays[source, peer] for peer in peers) for source, peers in ends)
    rows = read_matrix(latency)
    if rows is None:
        return None
    size = len(rows)
    return tuple(
        tuple(rows[source % size][peer % size] for peer in peers) for source, peers in ends
    )
