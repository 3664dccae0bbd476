"""Divide the grids of a profile, so that each cell runs once, with the trials that it needs."""

from collections import defaultdict
from collections.abc import Container, Hashable, Iterator, Mapping, Sequence
from itertools import groupby, product
from typing import NamedTuple

from msgspec.json import encode
from msgspec.structs import replace

from bench.engines.base.interface import Settings
from bench.runs.engine_registry import get_engine
from bench.trial.algorithm_names import canonical_name


class Cell(NamedTuple):
    """The trials of a grid that differ only in their repetition."""

    algorithm: str
    n: int
    fault: str


def list_cells(grid: Settings) -> list[Cell]:
    return [Cell(*it) for it in product(grid.algorithms, grid.nodes, grid.faults)]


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
        for cell in list_cells(grid):
            owners.setdefault(identify_cell(grid, cell), index)

    kept = []
    for index, grid in enumerate(grids):
        # No two trials of a real system are alike, so a profile may repeat them on purpose
        if get_engine(grid.engine).exclusive:
            kept.append(grid)
        else:
            own = {it for it in list_cells(grid) if owners[identify_cell(grid, it)] == index}
            kept += keep_cells(grid, own)
    return kept


def identify_cell(grid: Settings, cell: Cell) -> Hashable:
    """Return what is equal for the same cell of two grids."""
    algorithm, n, fault = cell
    parameters = sorted(grid.parameters.get(algorithm, {}).items())
    alone = replace(grid, algorithms=(algorithm,), nodes=(n,), faults=(fault,), parameters={})
    conditions = replace(alone, also=(), project=False, brief=False, section="", trials=0)
    return encode((replace(conditions, waits=False), parameters))


def keep_cells(grid: Settings, cells: Container[Cell]) -> list[Settings]:
    """Return grids with only some cells of a grid; faults stay together if they have the same."""
    sizes = defaultdict[tuple[str, tuple[str, ...]], list[int]](list)  # by fault and algorithms
    for fault, n in product(grid.faults, grid.nodes):
        if names := tuple(it for it in grid.algorithms if Cell(it, n, fault) in cells):
            sizes[fault, names].append(n)
    faults = defaultdict[tuple[tuple[str, ...], tuple[int, ...]], list[str]](list)
    for (fault, names), nodes in sizes.items():
        faults[names, tuple(nodes)].append(fault)
    return [
        replace(keep_algorithms(grid, names), nodes=shared, faults=tuple(own))
        for (names, shared), own in faults.items()
    ]


def keep_algorithms(grid: Settings, names: tuple[str, ...]) -> Settings:
    """Return a grid with only some of its algorithms."""
    parameters = {name: texts for name, texts in grid.parameters.items() if name in names}
    return replace(grid, algorithms=names, parameters=parameters)
