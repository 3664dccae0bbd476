"""Compute each node's ports and where they lead, leaving out nodes that are down.

An algorithm for rings or complete graphs names its topology. For algorithms on any graph, the
scenario chooses from `GRAPHS`, or lists the links.
"""

import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from functools import cached_property, lru_cache
from itertools import pairwise
from math import isqrt
from random import Random
from typing import Any

from algorithms.model import NEXT, PREVIOUS, Arrangement, Id, Model, Node, Port, Position
from algorithms.reelection import Links as Links

Down = tuple[Position, ...]
LinkBuilder = Callable[[Position, Down, Sequence[Id], bool], Links]
Pairs = list[tuple[Position, Position]]
# Larger complete graphs do not store their links, and list them in another order
MAX_STORED_COMPLETE = 1024
LINKS = re.compile(r"\d+-\d+(/\d+-\d+)*")  # a graph as pairs of positions, such as 0-1/1-2


def nearest_live(position: Position, step: int, down: Down, n: int) -> Position:
    """Return the nearest live position on a ring of n, in steps of 1 or -1."""
    beside = (position + step) % n
    while beside in down:
        beside = (beside + step) % n
    return beside


def unidirectional_ring(position: Position, down: Down, ids: Sequence[Id], named: bool) -> Links:
    """Return one link, NEXT, to the next live position; there must be another."""
    return {NEXT: (nearest_live(position, 1, down, len(ids)), PREVIOUS)}


def bidirectional_ring(position: Position, down: Down, ids: Sequence[Id], named: bool) -> Links:
    """Return two links, NEXT and PREVIOUS, to the nearest live positions.

    Both lead to the same node if only two are alive. A message sent over NEXT arrives from
    PREVIOUS, so the receiver knows the side even then.
    """
    after = nearest_live(position, 1, down, len(ids))
    before = nearest_live(position, -1, down, len(ids))
    return {NEXT: (after, PREVIOUS), PREVIOUS: (before, NEXT)}


class Distances(Mapping[Port, tuple[Position, Port]]):
    """Links of a node to all others, labelled with distances.

    They are computed on demand, so n nodes do not store n² links.
    """

    __slots__ = ("n", "ports", "position")

    def __init__(self, position: Position, n: int) -> None:
        self.position = position
        self.n = n
        self.ports = range(1, n)

    def __getitem__(self, port: Port) -> tuple[Position, Port]:
        if not 0 < port < self.n:
            raise KeyError(port)
        return (self.position + port) % self.n, self.n - port

    def __iter__(self) -> Iterator[Port]:
        return iter(self.ports)

    def __len__(self) -> int:
        return len(self.ports)


def complete(position: Position, down: Down, ids: Sequence[Id], named: bool) -> Links:
    """Return a link to every other live node.

    It is labelled with the neighbour's id if `named` (KT1), else with a distance (KT0).
    """
    n = len(ids)
    if not named and not down and n > MAX_STORED_COMPLETE:
        return Distances(position, n)
    left_out = {position, *down}
    peers = [peer for peer in range(n) if peer not in left_out]
    if named:
        own = ids[position]
        return {ids[peer]: (peer, own) for peer in peers}
    return {(peer - position) % n: (peer, (position - peer) % n) for peer in peers}


TOPOLOGIES: dict[str, LinkBuilder] = {
    "unidirectional ring": unidirectional_ring,
    "bidirectional ring": bidirectional_ring,
    "complete": complete,
}


class Graph:
    """An undirected graph without parallel links.

    Its n positions include those that are down.
    """

    def __init__(self, n: int, links: Iterable[tuple[Position, Position]]) -> None:
        self.views: dict[tuple[Down, bool], Graph] = {}  # a cache of `without`
        peers: list[set[Position]] = [set() for _ in range(n)]
        for one, other in links:
            peers[one].add(other)
            peers[other].add(one)
        self.neighbours = [sorted(found) for found in peers]

    @cached_property
    def edges(self) -> int:
        """Count the links."""
        return sum(map(len, self.neighbours)) // 2

    @cached_property
    def diameter(self) -> int:
        """Return the longest shortest path, in hops."""
        longest = 0
        for start in range(len(self.neighbours)):
            _, hops = self.reach(start)[-1]
            longest = max(longest, hops)
        return longest

    def reach(
        self,
        start: Position,
        within: Iterable[Position] | None = None,
    ) -> list[tuple[Position, int]]:
        """Return (position, hops) for all that `start` reaches, in breadth-first order.

        If `within` is given, paths use only positions in it.
        """
        if within is None:
            within = range(len(self.neighbours))
        left = set(within) - {start}
        found = [(start, 0)]
        # The list grows meanwhile
        for position, hops in found:
            for peer in self.neighbours[position]:
                if peer in left:
                    left.discard(peer)
                    found.append((peer, hops + 1))
        return found

    def without(self, down: Down, close_holes: bool = False) -> "Graph":
        """Return the graph without the links of the positions `down`. It may be disconnected.

        With `close_holes`, the neighbours of each hole are joined in a chain, as the old rules did.
        """
        if not down:
            return self
        if (down, close_holes) not in self.views:
            gone = set(down)
            links = self.list_chains(down) if close_holes else []
            for position, peers in enumerate(self.neighbours):
                if position not in gone:
                    links += [(position, peer) for peer in peers if peer not in gone]
            self.views[down, close_holes] = Graph(len(self.neighbours), links)
        return self.views[down, close_holes]

    def list_chains(self, down: Down) -> Pairs:
        """List the links that join the neighbours of each hole that the positions `down` leave."""
        links: Pairs = []
        left = set(down)
        while left:
            hole = {position for position, _ in self.reach(min(left), left)}
            edge = {peer for position in hole for peer in self.neighbours[position]}
            links += pairwise(sorted(edge.difference(down)))
            left -= hole
        return links

    def links(self, position: Position, down: Down, ids: Sequence[Id], named: bool) -> Links:
        """Return a link to every neighbour, labelled with its id if `named`, else a number."""
        neighbours = self.without(down).neighbours
        peers = neighbours[position]
        if named:
            own = ids[position]
            return {ids[peer]: (peer, own) for peer in peers}
        return {port: (peer, neighbours[peer].index(position)) for port, peer in enumerate(peers)}


def grid(n: int, seed: int) -> Pairs:
    """Build a grid that is as square as possible; the last row may be short."""
    width = isqrt(n - 1) + 1
    pairs = []
    for p in range(n):
        right = p + 1
        below = p + width
        if right < n and right % width:
            pairs.append((p, right))
        if below < n:
            pairs.append((p, below))
    return pairs


def torus(n: int, seed: int) -> Pairs:
    """Build a near-square grid whose rows and columns are rings of at least 3 nodes."""
    heights = [height for height in range(3, isqrt(n) + 1) if n % height == 0]
    if not heights:
        sizes = "r x c with r and c at least 3, such as 9, 12, 16 or 64"
        raise ValueError(f"a torus cannot have {n} nodes; it has {sizes}")
    width = n // max(heights)
    pairs = []
    for p in range(n):
        row = p // width * width  # where it begins
        pairs.append((p, row + (p + 1) % width))
        pairs.append((p, (p + width) % n))
    return pairs


def hypercube(n: int, seed: int) -> Pairs:
    """Link the positions that differ in one bit."""
    if n & (n - 1):
        sizes = "a power of two, such as 4, 8, 16 or 32"
        raise ValueError(f"a hypercube cannot have {n} nodes; it has {sizes}")
    pairs = []
    for bit in range(n.bit_length() - 1):
        pairs += [(p, p ^ (1 << bit)) for p in range(n)]
    return pairs


def random_regular(n: int, seed: int) -> Pairs:
    """Build two random rings through all nodes that share no link.

    So every node has four links, and the graph is connected. For large n this is equivalent to a
    random 4-regular graph (J. H. Kim, N. C. Wormald, J. Combin. Theory B 81(1), 2001).
    """
    if n < 5:
        raise ValueError(f"a 4-regular graph cannot have {n} nodes; it has at least 5")
    rng = Random(f"{seed}/topology")
    positions = list(range(n))
    while True:
        pairs: Pairs = []
        for _ in range(2):
            rng.shuffle(positions)
            following = positions[1:] + positions[:1]
            pairs += zip(positions, following, strict=True)
        if len({frozenset(pair) for pair in pairs}) == 2 * n:
            return pairs


def tree(n: int, seed: int) -> Pairs:
    """Build a binary tree, filled level by level."""
    return [(p, (p - 1) // 2) for p in range(1, n)]


GRAPHS: dict[str, Callable[[int, int], Pairs]] = {
    "grid": grid,
    "torus": torus,
    "hypercube": hypercube,
    "random regular": random_regular,
    "tree": tree,
}


@lru_cache(maxsize=8)
def get_graph(name: str, n: int, seed: int) -> Graph:
    """Return the graph `name` over n positions, or raise ValueError if there is none.

    The `seed` determines what is random in it.
    """
    if LINKS.fullmatch(name):
        return parse_links(name, n)
    if name not in GRAPHS:
        raise ValueError(f"no topology {name!r}; choose from {', '.join(GRAPHS)}")
    return Graph(n, GRAPHS[name](n, seed))


def format_links(pairs: Iterable[tuple[Position, Position]]) -> str:
    """Name a graph by its links."""
    return "/".join(f"{one}-{other}" for one, other in pairs)


def parse_links(text: str, n: int) -> Graph:
    """Return the graph with these links, or raise ValueError unless it connects n nodes."""
    pairs = [(int(one), int(other)) for one, other in re.findall(r"(\d+)-(\d+)", text)]
    if any(one == other or max(one, other) >= n for one, other in pairs):
        raise ValueError(f"each link of {text} must join two of the positions 0 to {n - 1}")
    graph = Graph(n, pairs)
    if len(graph.reach(0)) < n:
        raise ValueError(f"the links {text} do not connect all {n} nodes")
    return graph


def choose_graph(model: Model, name: str) -> str:
    """Return the graph on which an algorithm runs when the scenario names this one.

    Raises:
        ValueError: if the algorithm needs a tree, and these links have a cycle.
    """
    if model.topology != "tree":
        return name
    if name in GRAPHS:
        return "tree"
    if name.count("-") >= len(set(re.findall(r"\d+", name))):
        raise ValueError(f"the links {name} have a cycle, and the model declares a tree")
    return name


def names_graph(text: str) -> bool:
    """Return whether a text is a value of `--topology`, and not a model's own topology."""
    return text in GRAPHS or bool(LINKS.fullmatch(text))


def graphs_of(n: int) -> list[str]:
    """Return the names of the graphs that can have n nodes."""
    found = []
    for name in GRAPHS:
        with suppress(ValueError):
            get_graph(name, n, 0)
            found.append(name)
    return found


# One argument for each thing on which a theorem may depend
def make_arrangement(  # noqa: PLR0913
    node_class: type[Node],
    *,
    ids: Sequence[Id],
    initiators: Iterable[Position],
    dead: Iterable[Position],
    crashed: Iterable[Position],
    parameters: Mapping[str, Any],
    topology: str,
    seed: int,
    draws: Mapping[Position, tuple[int, ...]] = {},
) -> Arrangement:
    """Build the arrangement of an election, on which its theorems are evaluated.

    Nodes that `crashed` need not be among the `dead`, which are down from the start. The seed
    matters only for random graphs.
    """
    down = tuple(sorted({*dead, *crashed}))
    edges = 0
    diameter = 0
    if node_class.model.is_on_graph:
        graph = get_graph(choose_graph(node_class.model, topology), len(ids), seed).without(down)
        edges = graph.edges
        # It takes long to find, and most theorems do not need it
        if "diameter" in node_class.model.knows:
            diameter = graph.diameter
    return Arrangement(
        ids=tuple(ids),
        initiators=tuple(initiators),
        dead=down,
        crashed=tuple(crashed),
        parameters=parameters,
        draws=draws,
        edges=edges,
        diameter=diameter,
    )
