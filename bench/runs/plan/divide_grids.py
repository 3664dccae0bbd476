"""Divide the grids of a profile, so that each cell runs once, with the trials that it needs."""

from collections import defaultdict
from collections.abc import Hashable, Iterator, Mapping, Sequence
from itertools import groupby, product

from msgspec.structs import replace

from bench.engines.base.interface import Settings
from bench.runs.engine_registry import get_engine
from bench.trial.algorithm_names import canonical_name


def limit_trials(grid: Settings, limits: Mapping[str, int]) -> Iterator[Settings]:
    """Divide a grid, so that no algorithm has more trials than its limit. Their order stays."""
    limits = {canonical_name(name): limit for name, limit in limits.items()}

    def count_trials(name: str) -> int:
        return min(grid.trials, limits.get(canonical_name(name), grid.trials))

    for trials, names in groupby(grid.algorithms, count_trials):
        yield replace(keep_algorithms(grid, tuple(names)), trials=trials)


def drop_repeated_cells(grids: Sequence[Settings]) -> list[Settings]:
    """Leave each cell to the first of the grids that give it the most trials.

    Two grids would run it with the same seeds, and a report would count those twice.
    """
    owners = dict[Hashable, int]()  # the index of each cell's grid
    for index, grid in sorted(enumerate(grids), key=lambda it: -it[1].trials):
        for name, n, fault in product(grid.algorithms, grid.nodes, grid.faults):
            owners.setdefault(_identify(grid, name, n, fault), index)

    kept = []
    for index, grid in enumerate(grids):
        sizes = defaultdict[tuple[str, tuple[str, ...]], list[int]](list)  # by fault and algorithms
        for fault, n in product(grid.faults, grid.nodes):
            own = [it for it in grid.algorithms if owners[_identify(grid, it, n, fault)] == index]
            sizes[fault, tuple(own)].append(n)
        # No two trials of a real system are alike, so a profile may repeat them on purpose
        if all(own == grid.algorithms for _, own in sizes) or get_engine(grid.engine).exclusive:
            kept.append(grid)
            continue
        for (fault, names), nodes in sizes.items():
            if names:
                part = keep_algorithms(grid, names)
                kept.append(replace(part, faults=(fault,), nodes=tuple(nodes)))
    return kept


def _identify(grid: Settings, algorithm: str, n: int, fault: str) -> Hashable:
    """Return what is equal for the same cell of two grids."""
    parameters = sorted(grid.parameters.get(algorithm, {}).items())
    alone = replace(grid, algorithms=(algorithm,), nodes=(n,), faults=(fault,), parameters={})
    conditions = replace(alone, also=(), project=False, brief=False, section="", trials=0)
    return repr((replace(conditions, waits=False), parameters))


def keep_algorithms(grid: Settings, names: tuple[str, ...]) -> Settings:
    """Return a grid with only some of its algorithms."""
    parameters = {name: texts for name, texts in grid.parameters.items() if name in names}
    return replace(grid, algorithms=names, parameters=parameters)
