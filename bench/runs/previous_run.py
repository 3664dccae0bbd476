"""Find the run that a new one repeats: the newest with the same cells and conditions.

Only manifests are read, and of most runs only the keys of `RunHead`.
"""

from collections.abc import Collection, Hashable, Iterator, Mapping
from contextlib import suppress
from datetime import datetime
from itertools import product
from pathlib import Path

import msgspec

from bench.engines.base.interface import Settings
from bench.errors import BadInputError
from bench.run_options import CONDITION_OPTIONS
from bench.runs.code_version import has_other_code, list_untyped_parameters
from bench.runs.storage.manifest import Manifest
from bench.runs.storage.reader import check_readable, read_manifest
from bench.runs.storage.sibling_runs import list_manifests
from bench.runs.storage.tolerant_csv_reader import read_file
from bench.trial.faults.spec import read_fault
from bench.trial.labels import pair
from bench.trial.parameter_units import normalize_value

# What the trials of a cell share, besides their algorithm, its parameters, their size and fault
CONDITIONS = (*CONDITION_OPTIONS, "dead", "all_start", "routed")


class RunHead(msgspec.Struct):
    """The keys of a manifest that rule out most runs."""

    created: str
    finished: bool
    settings: Settings


def find_run_before_edit(folder: Path, manifest: Manifest) -> Path | None:
    """Return the newest finished and readable run that a run repeats, if it had other code."""
    for other in list_candidates(manifest):
        with suppress(BadInputError, OSError, ValueError):
            before = read_manifest(other)
            if other.samefile(folder) or not is_repetition(before, manifest):
                continue
            check_readable(other)
            is_edited = has_other_code(before, manifest, pair_names(before, manifest))
            return other if is_edited else None
    return None


def list_candidates(manifest: Manifest) -> list[Path]:
    """List the finished runs with the same sizes and options that began no later, newest first."""
    if manifest.settings is None or not manifest.created:
        return []
    wanted = outline(manifest.settings)
    began = datetime.fromisoformat(manifest.created)
    decoder = msgspec.json.Decoder(RunHead)
    found = dict[Path, datetime]()
    for path in map(Path, list_manifests(Path("results"))):
        # Anything may lie in its place
        with suppress(OSError, ValueError, TypeError, RecursionError, BadInputError):
            head = decoder.decode(read_file(path))
            created = datetime.fromisoformat(head.created)
            if head.finished and created <= began and outline(head.settings) == wanted:
                found[path] = created
    # Of runs that began in the same second, the last written stays first
    return [path.parent for path in sorted(found, key=found.__getitem__, reverse=True)]


def outline(settings: Settings) -> set[Hashable]:
    """Return the cells of a run without their algorithms."""
    return {cell for grid in settings.grids for cell in list_elections(grid)}


def list_elections(grid: Settings) -> Iterator[Hashable]:
    """Yield a key for each size and fault of a grid, with its conditions."""
    conditions = tuple(getattr(grid, name) for name in CONDITIONS)
    faults = [read_fault(text).key for text in grid.faults]
    return product([conditions], grid.nodes, faults)


def is_repetition(before: Manifest, after: Manifest) -> bool:
    """Return whether two runs have the same cells, whatever their code, seeds and trials."""
    if before.settings is None or after.settings is None or before.list_changed_files(after):
        return False
    aliases = pair_names(before, after)
    untyped = list_untyped_parameters(before, after, aliases)
    return list_cells(before.settings, {}, untyped) == list_cells(after.settings, aliases, untyped)


def pair_names(before: Manifest, after: Manifest) -> dict[str, str]:
    """Return what the earlier run calls each algorithm of the later one."""
    return pair(after.sources, before.sources)


def list_cells(
    settings: Settings, aliases: Mapping[str, str], untyped: Mapping[str, Collection[str]]
) -> set[Hashable]:
    """Return a key for each cell, with the algorithms renamed and without `untyped` parameters."""
    cells = set[Hashable]()
    for grid in settings.grids:
        for own_name in grid.algorithms:
            algorithm = aliases.get(own_name, own_name)
            texts = grid.parameters.get(own_name, {})
            typed = texts.keys() - untyped.get(algorithm, ())
            parameters = frozenset((name, normalize_value(texts[name])) for name in typed)
            cells.update(product([(algorithm, parameters)], list_elections(grid)))
    return cells
