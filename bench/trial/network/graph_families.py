"""Build the graphs that `--topology` names, such as `torus` or `geometric:0.35`.

Node processes build them too, so this module does without networkx.

To add a family, write its function, and list it in `PLAIN_FAMILIES` or `RANDOM_FAMILIES`.
"""

from collections.abc import Callable
from contextlib import suppress
from itertools import combinations, pairwise
from math import dist, isqrt, log, pi, sqrt
from random import Random
from typing import NamedTuple

from bench.trial.network.graph import Graph, Pairs

MAX_PAIRWISE_NODES = 2_000  # of a family that draws for each pair of nodes
# A family is refused if none of its first graphs is connected. One that passes gets so many more
# draws that no trial lacks a graph
PROBING_DRAWS = 100
PROBING_PAIRS = 5_000_000
MAX_DRAWS = 100_000


# -- graphs without a parameter ------------------------------------------------------------------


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


def line(n: int, seed: int) -> Pairs:
    """Link each position to the next."""
    return list(pairwise(range(n)))


def star(n: int, seed: int) -> Pairs:
    """Link position 0 to all others."""
    return [(0, leaf) for leaf in range(1, n)]


def ring(n: int, seed: int) -> Pairs:
    """Link each position to the next, and the last to the first."""
    closing = [(n - 1, 0)] if n > 2 else []
    return line(n, seed) + closing


# The gate has cases on each of these, so a new one would change every baseline
GRAPHS: dict[str, Callable[[int, int], Pairs]] = {
    "grid": grid,
    "torus": torus,
    "hypercube": hypercube,
    "random regular": random_regular,
    "tree": tree,
}
PLAIN_FAMILIES = GRAPHS | {"line": line, "star": star, "ring": ring}
TREES = ("tree", "line", "star")


# -- random graphs with a parameter --------------------------------------------------------------


def geometric(n: int, radius: float, rng: Random) -> Pairs:
    """Place the nodes at random in the unit square, and link those at most `radius` apart."""
    points = [(rng.random(), rng.random()) for _ in range(n)]
    return [(a, b) for a, b in combinations(range(n), 2) if dist(points[a], points[b]) <= radius]


def erdos_renyi(n: int, probability: float, rng: Random) -> Pairs:
    """Link each pair of nodes with a probability: the graph G(n, p)."""
    return [pair for pair in combinations(range(n), 2) if rng.random() < probability]


def barabasi_albert(n: int, links: float, rng: Random) -> Pairs:
    """Begin with a star, and link each further node to some others, in proportion to their degree.

    A.-L. Barabási, R. Albert, Science 286(5439), 1999.
    """
    m = int(links)
    pairs = star(m + 1, 0)
    ends = [end for pair in pairs for end in pair]  # each node once for each of its links
    for new in range(m + 1, n):
        peers = set[int]()
        while len(peers) < m:
            peers.add(rng.choice(ends))
        for peer in sorted(peers):
            pairs.append((new, peer))
            ends += (new, peer)
    return pairs


class RandomFamily(NamedTuple):
    """Graphs that are drawn with one parameter."""

    draw: Callable[[int, float, Random], Pairs]
    letter: str  # that stands for the parameter
    meaning: str
    accepts: Callable[[float], bool]
    # The parameter at which a graph of n nodes is mostly connected; None if it always is
    connecting: Callable[[int], float] | None = None


RANDOM_FAMILIES = {
    "geometric": RandomFamily(
        geometric,
        "R",
        "a radius in the unit square, such as 0.35",
        accepts=lambda radius: 0 < radius <= 2,
        connecting=lambda n: sqrt((log(n) + 5) / (pi * n)),
    ),
    "erdos-renyi": RandomFamily(
        erdos_renyi,
        "P",
        "the probability of a link, such as 0.2",
        accepts=lambda probability: 0 < probability <= 1,
        connecting=lambda n: min(1, (log(n) + 1) / n),
    ),
    "barabasi-albert": RandomFamily(
        barabasi_albert,
        "M",
        "the links of each new node, such as 2",
        accepts=lambda links: links >= 1 and links.is_integer(),
    ),
}
FAMILY_NAMES = [*PLAIN_FAMILIES, *(f"{name}:{it.letter}" for name, it in RANDOM_FAMILIES.items())]


# -- by name -------------------------------------------------------------------------------------


def is_family(name: str) -> bool:
    """Return whether a name is that of a family, even if its parameter is wrong."""
    return name in PLAIN_FAMILIES or name.partition(":")[0] in RANDOM_FAMILIES


def is_random(name: str) -> bool:
    """Return whether a name stands for another graph in each trial."""
    return name == "random regular" or name.partition(":")[0] in RANDOM_FAMILIES


def parse_family(name: str) -> tuple[RandomFamily, float]:
    """Return the family and parameter of a name such as `geometric:0.35`, or raise ValueError."""
    kind, _, text = name.partition(":")
    family = RANDOM_FAMILIES[kind]
    with suppress(ValueError):
        if family.accepts(float(text)):
            return family, float(text)
    letter = family.letter
    raise ValueError(f"no topology {name!r}; write {kind}:{letter}, with {letter} {family.meaning}")


def build_graph(name: str, n: int, seed: int, draws: int = MAX_DRAWS) -> Graph:
    """Return a connected graph of a family, or raise ValueError if so many `draws` find none."""
    if name in PLAIN_FAMILIES:
        return Graph(n, PLAIN_FAMILIES[name](n, seed))
    family, value = parse_family(name)
    if family.connecting is None and n <= value:
        raise ValueError(f"{name} cannot have {n} nodes; it has at least {value + 1:.0f}")
    if family.connecting and n > MAX_PAIRWISE_NODES:
        raise ValueError(f"{name} cannot have {n:,} nodes; the limit is {MAX_PAIRWISE_NODES:,}")
    rng = Random(f"{seed}/topology")
    for _ in range(draws):
        graph = Graph(n, family.draw(n, value, rng))
        if graph.is_connected:
            return graph
    assert family.connecting is not None
    hint = f"raise {family.letter} to about {family.connecting(n):.2g}"
    raise ValueError(f"none of {draws:,} graphs {name} with {n:,} nodes was connected; {hint}")


def check_family(name: str, n: int) -> None:
    """Raise ValueError unless every seed will give a connected graph of n nodes."""
    build_graph(name, n, seed=0, draws=max(5, min(PROBING_DRAWS, PROBING_PAIRS // n**2)))
