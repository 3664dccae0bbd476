"""Ask each cell of a run why it cannot run, and then leave it out or refuse the run.

A run is refused if something that the user typed would have no cell left. So `--dead 3` leaves
out the default size of 3 nodes, and `--dead 3 -n 3,8` is refused.
"""

from collections import defaultdict
from collections.abc import Callable, Hashable, Iterator, Sequence
from itertools import product
from typing import NamedTuple

from bench._support.plural import pluralize
from bench.engines.base.interface import Settings
from bench.errors import BadInputError
from bench.runs.engine_registry import get_engine
from bench.runs.options.grids import Draft
from bench.runs.plan.divide_grids import Cell, keep_cells, list_cells
from bench.runs.plan.every_cut import check_every_cut
from bench.trial.format_names_and_units import join_names

Namer = Callable[[Sequence[Cell]], str]  # names the cells that are left out


class Obstacle(NamedTuple):
    """A cell that cannot run."""

    cell: Cell
    error: BadInputError

    @property
    def option(self) -> str:
        """Return the flag with which the error begins."""
        return str(self.error).partition(": ")[0]

    @property
    def reason(self) -> str:
        """Return the error without its advice, which is for a user who typed the cell."""
        problem, _, _advice = str(self.error).partition("; ")
        return problem.removeprefix("--faults: ").removeprefix(f"{self.cell.fault}: ")


def find_errors(grid: Settings) -> dict[Cell, BadInputError]:
    """Return the cells of a grid that cannot run, each with its reason."""
    engine = get_engine(grid.engine)
    errors = {}
    for n in grid.nodes:
        # The size comes first, since the other checks build things that grow with it
        of_size = _ask(engine.check_size, grid, n)
        of_algorithm = {
            it: of_size or _ask(engine.check_algorithm, grid, n, it) for it in grid.algorithms
        }
        of_fault = {it: of_size or _ask(_check_fault, grid, n, it) for it in grid.faults}
        for fault, algorithm in product(grid.faults, grid.algorithms):
            if error := of_fault[fault] or of_algorithm[algorithm]:
                errors[Cell(algorithm, n, fault)] = error
    return errors


def _check_fault(grid: Settings, n: int, fault: str) -> None:
    get_engine(grid.engine).check_fault(grid, n, fault)
    check_every_cut(grid, n, fault)


def _ask(check: Callable[..., None], *arguments: object) -> BadInputError | None:
    try:
        check(*arguments)
    except BadInputError as error:
        return error
    return None


def check_grid(grid: Settings) -> None:
    """Refuse a grid unless all of it can run."""
    get_engine(grid.engine).check_parameters(grid)
    for error in find_errors(grid).values():
        raise error


def drop_impossible(drafts: Sequence[Draft]) -> tuple[list[Draft], list[str]]:
    """Return the drafts without the cells that cannot run, and the lines that say so.

    Raises:
        BadInputError: if a combination of typed values has no cell that can run.
    """
    kept = list[Draft]()
    served = set[Hashable]()
    obstacles = list[tuple[Hashable, Obstacle]]()
    for draft in drafts:
        errors = find_errors(draft.grid)
        possible = {cell for cell in list_cells(draft.grid) if cell not in errors}
        kept += [draft._replace(grid=grid) for grid in keep_cells(draft.grid, possible)]
        served.update(_select_typed(draft, cell) for cell in possible)
        obstacles += [(_select_typed(draft, it), Obstacle(it, errors[it])) for it in errors]
    for typed, obstacle in obstacles:
        if typed not in served:
            raise obstacle.error
    return kept, list(_describe_left_out([it for _, it in obstacles], kept))


def _select_typed(draft: Draft, cell: Cell) -> Hashable:
    """Return the values of a cell that the user typed."""
    own = {"algorithms": cell.algorithm, "nodes": str(cell.n), "faults": cell.fault}
    return frozenset((name, it) for name, it in (draft.values | own).items() if name in draft.typed)


def _describe_left_out(obstacles: Sequence[Obstacle], kept: Sequence[Draft]) -> Iterator[str]:
    """Name what the run leaves out because of each option, with the first reason as an example."""
    sizes = {n for draft in kept for n in draft.grid.nodes}
    faults = {fault for draft in kept for fault in draft.grid.faults}
    groups = defaultdict[tuple[Namer, str], list[Obstacle]](list)
    for obstacle in sorted(obstacles, key=lambda it: it.cell.n):
        name: Namer = _name_cells
        if obstacle.cell.n not in sizes:
            name = _name_sizes
        elif obstacle.cell.fault not in faults:
            name = _name_faults
        groups[name, obstacle.option].append(obstacle)
    for (name, _), group in groups.items():
        yield f"the run leaves out {name([it.cell for it in group])}: {group[0].reason}"


def _name_sizes(cells: Sequence[Cell]) -> str:
    return f"n = {join_names(list(dict.fromkeys(str(it.n) for it in cells)))}"


def _name_faults(cells: Sequence[Cell]) -> str:
    first, *more = dict.fromkeys(it.fault for it in cells)
    return f"{first} and {pluralize(len(more), 'other fault')}" if more else first


def _name_cells(cells: Sequence[Cell]) -> str:
    algorithm, n, fault = cells[0]
    return f"{pluralize(len(set(cells)), 'cell')}, such as {algorithm} under {fault} at n = {n}"
