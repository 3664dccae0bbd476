"""Say at which places of its latency matrices the nodes of a run stand, or refuse a missing one."""

from collections.abc import Iterator, Sequence

from bench._support.plural import pluralize
from bench.engines.base.interface import Settings
from bench.errors import BadInputError
from bench.trial.network.latency import get_given_graph, get_matrix, is_bundled
from bench.trial.network.measurements import Matrix
from bench.trial.network.names import is_numbering, list_names
from bench.trial.network.places import has_numbered_places, match_names, name_nodes, place_nodes
from bench.trial.network.topology import shorten


def list_matrices(settings: Settings) -> Iterator[tuple[Settings, str, Matrix]]:
    """Yield each grid with the name and the contents of each matrix that delays its messages."""
    for grid in settings.grids:
        for name in grid.delays:
            if matrix := get_matrix(name):
                yield grid, name, matrix


def check_places(settings: Settings) -> None:
    """Refuse a matrix that names some nodes of a graph, but not all."""
    for grid, name, matrix in list_matrices(settings):
        graph = get_given_graph(grid.topology)
        # Neither default labels nor the regions of a bundled matrix were written for this graph
        if graph is None or is_numbering(matrix.places) or is_bundled(name):
            continue
        missing = list_unplaced(graph.labels, matrix)
        if 0 < len(missing) < len(graph.labels):
            option = "--latency" if name == grid.link_latency else "--faults"
            problem = f"{name} has no place for {list_names(missing)} of {shorten(grid.topology)}"
            hint = f"add round trips, or use its names: {list_names(matrix.places)}"
            raise BadInputError(f"{option}: {problem}; {hint}")


def list_unplaced(labels: Sequence[str], matrix: Matrix) -> list[str]:
    """List the nodes whose names the matrix lacks."""
    named = match_names(labels, matrix.places)
    return [label for label in labels if label not in named]


def describe_places(settings: Settings) -> Iterator[str]:
    """Say how graphs and matrices are joined, and which places have no node."""
    for grid, name, matrix in list_matrices(settings):
        size = len(matrix.round_trip_ms)
        graph = get_given_graph(grid.topology)
        if graph and size > 1:
            yield describe_join(shorten(grid.topology), graph.labels, name, matrix)
        for n in grid.nodes:
            if graph is None and has_numbered_places(matrix):
                labels = name_nodes(grid.topology, min(n, size))
                yield describe_join("the nodes, numbered from 0,", labels, name, matrix)
            rows = sorted(set(place_nodes(name, grid.topology, n)))
            if len(rows) < size:
                places = list_names(map(matrix.name_place, rows))
                used = f"only {len(rows):,} of the {size:,} places of {name}"
                yield f"with {pluralize(n, 'node')}, {used} count: {places}"


def describe_join(topology: str, labels: Sequence[str], latency: str, matrix: Matrix) -> str:
    missing = list_unplaced(labels, matrix)
    if not missing:
        return f"{topology} and {latency} are joined by name"
    reason = f"{latency} has no place for {list_names(missing)}"
    if len(missing) == len(labels):
        reason = f"{topology} and {latency} have no name in common"
    first = f"{labels[0][:40]!r} is at the place {matrix.name_place(0)[:40]!r}"
    return f"{reason}, so positions decide: {first}, and so on in turn"
