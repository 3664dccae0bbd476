"""Compute each node's ports and where they lead, leaving out nodes that are down.

An algorithm for rings or complete graphs names its topology. For algorithms on any graph, the
scenario names a family or a file, or lists the links.
"""

import os
import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from functools import lru_cache
from typing import Any
from zlib import crc32

from algorithms.model import NEXT, PREVIOUS, Arrangement, Id, Model, Node, Port, Position
from algorithms.reelection import Links as Links
from bench._support.notices import print_note
from bench.trial.network.graph import Down, Graph
from bench.trial.network.graph_families import (
    FAMILY_NAMES,
    GRAPHS,
    PLAIN_FAMILIES,
    TREES,
    build_graph,
    is_family,
    is_random,
    parse_family,
)
from bench.trial.network.latency import get_given_graph, use_measurements

LinkBuilder = Callable[[Position, Down, Sequence[Id], bool], Links]
MAX_NAME_LENGTH = 24  # of a graph whose links are spelled out for readers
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


def get_graph(name: str, n: int, seed: int) -> Graph:
    """Return the graph `name` over n positions, or raise ValueError if there is none.

    The `seed` determines what is random in it.
    """
    if is_family(name):
        return _get_of_family(name, n, seed if is_random(name) else 0)
    if LINKS.fullmatch(name):
        return parse_links(name, n)
    given = get_given_graph(name)
    if given is None:
        raise ValueError(f"no topology {name!r}; {suggest_topology()}")
    if len(given.labels) != n:
        raise ValueError(f"{name} has {len(given.labels):,} nodes, not {n:,}")
    return get_of_links(n, given.links)


_get_of_family = lru_cache(maxsize=8)(build_graph)
get_of_links = lru_cache(maxsize=8)(Graph)  # a graph keeps its diameter from trial to trial


def suggest_topology() -> str:
    files = "a GraphML, GML or CSV file, or links such as 0-1/1-2"
    return f"choose from {', '.join(FAMILY_NAMES)}, or give {files}"


def check_topology_name(name: str) -> None:
    """Raise ValueError unless a text names a graph. A file is read, and kept under its name."""
    if name in PLAIN_FAMILIES or LINKS.fullmatch(name) or get_given_graph(name):
        return
    if is_family(name):
        parse_family(name)
    elif os.path.lexists(name) or os.path.splitext(name)[1]:
        load_graph(name)
    else:
        raise ValueError(f"no topology {name!r}; {suggest_topology()}")


def load_graph(name: str) -> None:
    """Read the file of a graph, and say what it holds."""
    # Node processes never need networkx
    from bench.trial.network.graph_reader import describe_graph, read_graph

    graph = read_graph(name)
    use_measurements({name: graph})
    print_note(f"read {name!r}: {describe_graph(graph)}")


def count_nodes(name: str) -> int | None:
    """Return the nodes of a graph that a file or its links give; None for a family."""
    if LINKS.fullmatch(name):
        return 1 + max(map(int, re.findall(r"\d+", name)))
    given = get_given_graph(name)
    return len(given.labels) if given else None


def format_links(pairs: Iterable[tuple[Position, Position]]) -> str:
    """Name a graph by its links."""
    return "/".join(f"{one}-{other}" for one, other in pairs)


@lru_cache(maxsize=8)
def parse_links(text: str, n: int) -> Graph:
    """Return the graph with these links, or raise ValueError unless it connects n nodes."""
    pairs = [(int(one), int(other)) for one, other in re.findall(r"(\d+)-(\d+)", text)]
    if any(one == other or max(one, other) >= n for one, other in pairs):
        raise ValueError(
            f"each link of {shorten(text)} must join two of the positions 0 to {n - 1}"
        )
    graph = Graph(n, pairs)
    if not graph.is_connected:
        raise ValueError(f"the links {shorten(text)} do not connect all {n} nodes")
    return graph


def choose_graph(model: Model, name: str) -> str:
    """Return the graph whose links an algorithm for graphs uses when the scenario names this one.

    Raises:
        ValueError: if the algorithm needs a tree, and the user's own graph has a cycle.
    """
    if model.topology != "tree" or name in TREES:
        return name
    n = count_nodes(name)
    if n is None:
        return "tree"
    if get_graph(name, n, 0).edges >= n:
        raise ValueError(
            f"the links of {shorten(name)} have a cycle, and the model declares a tree"
        )
    return name


def is_overlay(model: Model, name: str) -> bool:
    """Return whether an algorithm has other links than those of the graph `name`."""
    return not model.is_on_graph or choose_graph(model, name) != name


def names_graph(text: str) -> bool:
    """Return whether a row's topology is a value of `--topology`, and not a model's own."""
    return bool(text) and text not in TOPOLOGIES


def shorten(name: str) -> str:
    """Return a graph's name for readers: a file without its directory, and many links by a code."""
    if not LINKS.fullmatch(name):
        return re.split(r"[/\\]", name)[-1]
    if len(name) <= MAX_NAME_LENGTH:
        return name
    return f"{name.count('-')}-links-{crc32(name.encode()):08x}"[:-4]


def normalize_topology(name: str) -> str:
    """Return one text for all orders of a graph's links, or all spellings of a family's number."""
    if LINKS.fullmatch(name):
        ends = [[*map(int, link.split("-"))] for link in name.split("/")]
        return format_links(sorted({(min(it), max(it)) for it in ends}))
    kind, _, number = name.partition(":")
    with suppress(ValueError):
        return f"{kind}:{float(number)}"
    return name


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
