"""Find the stored trials to which today's code would give another δ, other delays or other values.

They ran under `Settings.old_network`.
"""

from collections.abc import Sequence
from itertools import permutations

from bench.runs.plan.trial_numbering import Block
from bench.runs.storage.manifest import Manifest
from bench.trial.faults.parser import list_delays, parse_joined
from bench.trial.network.latency import get_matrix, is_bundled
from bench.trial.network.measurements import GivenGraph, Matrix
from bench.trial.network.names import find_spelling, fold_attribute
from bench.trial.network.places import has_numbered_places
from bench.trial.network.routes import MAX_EXACT_NODES, OLD_MAX_EXACT_NODES


def may_differ(block: Block, manifest: Manifest, others: Sequence[Manifest]) -> bool:
    """Return whether the rules matter to a block. It reads none of the user's files.

    `others` may have the names of the places of a matrix, which earlier versions did not store.
    """
    _, grid, n, fault = block
    is_auto = grid.delta == "auto"
    if grid.routed and is_auto and OLD_MAX_EXACT_NODES < n <= MAX_EXACT_NODES:
        return True
    delays = [grid.latency, *list_delays(parse_joined(fault))]
    graph = manifest.measurements.get(grid.topology)
    if isinstance(graph, GivenGraph):
        misspelt = grid.declared.keys() - graph.attributes.keys()
        if any(find_spelling(name, graph.attributes, fold_attribute) for name in misspelt):
            return True
        if graph.delays_ms:
            delays.remove(grid.latency)
    for delay in delays:
        matrix = get_matrix(delay) if is_bundled(delay) else manifest.measurements.get(delay)
        if not isinstance(matrix, Matrix) or len(matrix.round_trip_ms) == 1:
            continue
        named = [it.measurements.get(delay) for it in (manifest, *others)]
        if any(isinstance(it, Matrix) and has_numbered_places(it) for it in named):
            return True
        has_unused_places = is_auto and len(matrix.round_trip_ms) > n
        if grid.routed or has_unused_places or has_one_sided_zero(matrix):
            return True
    return False


def has_one_sided_zero(matrix: Matrix) -> bool:
    rows = matrix.round_trip_ms
    return any(rows[a][b] == 0 < rows[b][a] for a, b in permutations(range(len(rows)), 2))
