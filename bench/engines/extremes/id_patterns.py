"""Arrange the ids 1 to n in the orders that tend to make elections cheap or expensive."""

from collections.abc import Callable, Iterator
from itertools import chain, product
from operator import gt, lt, ne

from algorithms.model import Id, ascending

Ids = tuple[Id, ...]
GapFilter = Callable[[Id, Id], bool]  # selects a gap of a ring by the ids before and after it
GAP_FILTERS: tuple[GapFilter, ...] = (ne, lt, gt)  # every gap, the rising ones, the falling ones


def list_patterns(n: int) -> Iterator[Ids]:
    """Yield sorted ids and then grown rings, each in both directions. Some may be equal."""
    yield ascending(n)
    yield ascending(n)[::-1]
    if n < 4:
        return
    for selects, turns in product(GAP_FILTERS, (True, False)):
        ring = grow_ring(n, selects, turns)
        for core in (ring, ring[::-1]):
            padded = pad_ring(core, n)
            yield padded
            yield padded[::-1]


def list_zigzags(n: int) -> tuple[Ids, Ids]:
    """Return the ids n, 1, n − 1, 2 and so on, in both directions.

    If only local maxima become candidates, sorted ids leave one. These leave n/2, in sorted order.
    """
    ids = ascending(n)
    pairs = zip(reversed(ids), ids, strict=True)
    zigzag = tuple(chain.from_iterable(pairs))[:n]
    return zigzag, zigzag[::-1]


def grow_ring(n: int, selects: GapFilter, turns: bool) -> Ids:
    """Grow the ring of the two highest ids into the largest one of at most n nodes.

    Many algorithms eliminate candidates in rounds. If a lower id is put beside each candidate that
    needs an opponent, the first round only leads back to the smaller ring, so each step costs one
    more round. A ring that `turns` after each step suits rounds that alternate their direction.
    """
    ring: Ids = (n, n - 1)
    # The worst rings grow by a constant factor, so they need only O(log n) steps
    for _ in range(2 * n.bit_length()):
        larger = fill_gaps(ring, selects)
        if len(larger) > n:
            break
        ring = larger[::-1] if turns else larger
    return ring


def fill_gaps(ring: Ids, selects: GapFilter) -> Ids:
    """Put a new, lower id into each selected gap of a ring."""
    lowest = min(ring)
    filled = list[Id]()
    for before, after in zip(ring, ring[1:] + ring[:1], strict=True):
        filled.append(before)
        if selects(before, after):
            lowest -= 1
            filled.append(lowest)
    return tuple(filled)


def pad_ring(ring: Ids, n: int) -> Ids:
    """Add the missing low ids as one slope up to the highest, where they win no round."""
    top = ring.index(n)
    return ascending(n - len(ring)) + ring[top:] + ring[:top]
