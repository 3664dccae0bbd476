"""Store sets of links compactly, as groups that lead from some nodes to others.

A partition of 1,000 nodes into halves cuts 500,000 directed links. Here it is four numbers.
"""

from collections.abc import Callable, Iterable, Iterator

import msgspec

from algorithms.model import Position

Link = tuple[Position, Position]  # source and target
Ranges = tuple[tuple[Position, Position], ...]  # the first and last of each series of positions
MAX_NAMED = 8  # nodes of a group, and groups, in a text


class LinkGroup(msgspec.Struct, frozen=True, array_like=True):
    """The links from each source to each target, and perhaps back. No node has one to itself."""

    sources: Ranges
    targets: Ranges
    both_ways: bool


Links = tuple[LinkGroup, ...]


def between(
    sources: Iterable[Position], targets: Iterable[Position], both_ways: bool = True
) -> Links:
    """Return the links between two sets of nodes; the result is empty if there are none."""
    one = set(sources)
    other = set(targets)
    if not one or not other or len(one | other) == 1:
        return ()
    # So that the links of node 1 read "1 to 0 and 2"
    if len(one) == 1:
        other -= one
    elif len(other) == 1:
        one -= other
    return (LinkGroup(_to_ranges(one), _to_ranges(other), both_ways),)


def targets_of(source: Position, links: Iterable[LinkGroup]) -> set[Position]:
    """Return the nodes to which one of the links leads from `source`."""
    found: set[Position] = set()
    for group in links:
        if _contains(group.sources, source):
            found.update(_list_positions(group.targets))
        if group.both_ways and _contains(group.targets, source):
            found.update(_list_positions(group.sources))
    return found - {source}


def peers_of(node: Position, links: Iterable[LinkGroup]) -> set[Position]:
    """Return the nodes that one of the links joins to `node`, in either direction."""
    return targets_of(node, (LinkGroup(it.sources, it.targets, True) for it in links))


def list_links(links: Iterable[LinkGroup]) -> set[Link]:
    """Spell out all directed links, which may be n² many."""
    found = set[Link]()
    for group in links:
        for source in _list_positions(group.sources + group.targets):
            found.update((source, target) for target in targets_of(source, [group]))
    return found


def are_among(links: Links, n: int) -> bool:
    """Return whether the links join only positions from 0 to n - 1."""
    ranges = (it for group in links for it in group.sources + group.targets)
    return all(0 <= first <= last < n for first, last in ranges)


def format_links(links: Links, name: Callable[[Position], object]) -> str:
    """Format links as `between 1 and 2, 3; from 4 to 5`, with the `name` of each node."""

    def format_nodes(ranges: Ranges) -> str:
        return _join_some([str(name(it)) for it in _list_positions(ranges)], ", ")

    texts = []
    for group in links:
        words = "between {} and {}" if group.both_ways else "from {} to {}"
        if group.sources == group.targets:
            words = "among {}"
        texts.append(words.format(format_nodes(group.sources), format_nodes(group.targets)))
    return _join_some(texts, "; ")


def _join_some(texts: list[str], separator: str) -> str:
    joined = separator.join(texts[:MAX_NAMED])
    more = len(texts) - MAX_NAMED
    return f"{joined} (+{more:,} more)" if more > 0 else joined


def _to_ranges(positions: set[Position]) -> Ranges:
    firsts = sorted(it for it in positions if it - 1 not in positions)
    lasts = sorted(it for it in positions if it + 1 not in positions)
    return tuple(zip(firsts, lasts, strict=True))


def _list_positions(ranges: Ranges) -> Iterator[Position]:
    for first, last in ranges:
        yield from range(first, last + 1)


def _contains(ranges: Ranges, position: Position) -> bool:
    return any(first <= position <= last for first, last in ranges)
