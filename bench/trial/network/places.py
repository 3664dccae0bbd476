"""Decide at which place of a latency matrix each node stands: by name, or else by position."""

import re
from collections.abc import Sequence
from functools import lru_cache

from bench.trial.network.latency import Places, get_given_graph, get_matrix
from bench.trial.network.measurements import Matrix
from bench.trial.network.names import find_spelling, fold_place, is_numbering

SHARED_LABEL = re.compile(r" \(.*\)$")  # a label of several nodes is followed by the node's id


def place_nodes(latency: str, topology: str, n: int) -> Places:
    """Return the places of n nodes in the matrix `latency`; none if that is no matrix.

    If the matrix names every node of the graph `topology`, each is at its namesake. Otherwise the
    nodes take the places in turn. Nodes without names are called by their positions.
    """
    matrix = get_matrix(latency)
    if matrix is None:
        return ()
    in_turn = range(min(n, len(matrix.round_trip_ms)))
    labels = name_nodes(topology, len(in_turn))
    named = match_names(labels, matrix.places)
    return tuple(named.values() if len(named) == len(labels) else in_turn)


def name_nodes(topology: str, n: int) -> tuple[str, ...]:
    """Return the names of the nodes of a user's graph, or else the first n positions."""
    graph = get_given_graph(topology)
    return graph.labels if graph else tuple(map(str, range(n)))


def has_numbered_places(matrix: Matrix) -> bool:
    """Return whether the places have numbers as names, which do not merely count the rows."""
    return any(map(str.isdecimal, matrix.places)) and not is_numbering(matrix.places)


@lru_cache(maxsize=8)  # every trial asks
def match_names(labels: Sequence[str], places: Sequence[str]) -> dict[str, int]:
    """Return the index of the place of each label that names exactly one."""
    rows = {place: row for row, place in enumerate(places)}
    if len(rows) < len(places):
        return {}
    found = {}
    for label in labels:
        spellings = (label, SHARED_LABEL.sub("", label))
        matches = (find_spelling(it, rows, fold_place) for it in spellings)
        if place := next(filter(None, matches), None):
            found[label] = rows[place]
    return found
