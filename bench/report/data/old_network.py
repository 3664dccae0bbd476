"""Find the stored trials to which today's code would give another δ, other delays or other values.

They ran under `Settings.old_network`. Reports keep them apart from newer trials, and `compare`
blames no algorithm for the difference.
"""

from itertools import permutations

import pandas as pd

from bench.report.data.grouping import read_schedule
from bench.runs.plan.trial_numbering import Block
from bench.runs.storage.manifest import Manifest
from bench.trial.faults.parser import list_delays, parse_joined
from bench.trial.network.latency import get_matrix, is_bundled
from bench.trial.network.measurements import GivenGraph, Matrix
from bench.trial.network.names import find_spelling, fold_attribute
from bench.trial.network.places import has_numbered_places
from bench.trial.network.routes import MAX_EXACT_NODES, OLD_MAX_EXACT_NODES

OLD_NETWORK = "before 0.7.0"


def mark_old_network(
    trials: pd.DataFrame, manifest: Manifest, newer: Manifest | None = None
) -> "pd.Series[bool]":
    """Mark the trials that may differ from those of today's code.

    A `newer` run has the names of the places of a matrix, which earlier versions did not store.
    """
    marks = pd.Series(False, trials.index)
    if not any(grid.old_network for grid in (manifest.settings.grids if manifest.settings else ())):
        return marks
    schedule = read_schedule(manifest)
    # A run that was extended past its last trial wrapped around to the first
    numbers = trials["trial"] % max(1, schedule.total)
    for block in schedule.blocks:
        if block.grid.old_network and may_differ(block, manifest, newer or manifest):
            marks |= numbers.between(block.numbers.start, block.numbers.stop, inclusive="left")
    return marks


def mark_beside_newer(trials: pd.DataFrame, manifest: Manifest) -> "pd.Series[bool]":
    """Mark those of them whose size, fault and network also have newer trials, as after a merge."""
    is_old = mark_old_network(trials, manifest)
    if not is_old.any():
        return is_old
    networks = [trials[column] for column in ("n", "fault_spec", "topology", "link_delay")]
    return is_old & ~is_old.groupby(networks).transform("all")


def may_differ(block: Block, manifest: Manifest, newer: Manifest) -> bool:
    """Return whether the rules matter to a block. It reads none of the user's files."""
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
        named = newer.measurements.get(delay)
        if isinstance(named, Matrix) and has_numbered_places(named):
            return True
        has_unused_places = is_auto and len(matrix.round_trip_ms) > n
        if grid.routed or has_unused_places or has_one_sided_zero(matrix):
            return True
    return False


def has_one_sided_zero(matrix: Matrix) -> bool:
    rows = matrix.round_trip_ms
    return any(rows[a][b] == 0 < rows[b][a] for a, b in permutations(range(len(rows)), 2))
