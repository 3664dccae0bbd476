"""Number the trials of a run, and build each one on demand.

A run that is extended past its last trial repeats the schedule with further repetitions and higher
numbers.
"""

from bisect import bisect_right
from collections import Counter, defaultdict
from collections.abc import Collection, Container, Iterable, Iterator, Mapping, Sequence
from copy import copy
from itertools import count, cycle, islice, product
from typing import Any, NamedTuple, overload

from bench.engines.base.interface import Planned, Settings
from bench.errors import BadInputError
from bench.runs.engine_registry import get_engine
from bench.runs.plan.every_cut import list_block_shapes, spell_cut
from bench.runs.row_conditions import format_condition
from bench.runs.storage.manifest import Excluded
from bench.trial.faults.cut_shapes import shuffle_followers
from bench.trial.ids_initiators_seed import trial_seed
from bench.trial.network.latency import use_measurements
from bench.trial.network.measurements import read_stored
from bench.trial.row import GRID_COLUMNS, Row, Trial
from bench.trial.scenario import Scenario

MAX_TRIALS = 5_000_000


def add_conditions(row: Row, grid: Settings) -> None:
    """Copy the options of a trial's grid into its row. A real system takes none of them."""
    if isinstance(row, Trial):
        for option, column in GRID_COLUMNS.items():
            setattr(row, column, format_condition(grid, option))


class Block(NamedTuple):
    """The trials of one size and fault; under `cut:every`, of one shape.

    They are numbered repetition by repetition, and within one by algorithm.
    """

    numbers: range
    grid: Settings
    n: int
    fault: str

    def exclusion_reasons(self) -> list[str | None]:
        """Return for each algorithm why this block does not apply to it, or None if it does."""
        engine = get_engine(self.grid.engine)
        return [engine.exclusion_reason(self.grid, it, self.fault) for it in self.grid.algorithms]


class CellIndex(NamedTuple):
    """Where a schedule has a cell: the trials that differ in their repetition alone."""

    block: int  # its index
    algorithm: int  # its index in the grid of the block


class Schedule(Sequence[Planned]):
    """Trials of a run in their order: all, until some are picked.

    The `manifest` contains what the engines measured.
    """

    def __init__(self, settings: Settings, manifest: Mapping[str, Any]) -> None:
        self.settings = settings
        self.manifest = manifest
        self.measurements = read_stored(manifest)
        self.blocks = list[Block]()
        self.shapes = dict[int, str]()  # of the blocks of `cut:every`, by their index
        self.total = 0
        for grid in settings.grids:
            for n, fault in product(grid.nodes, grid.faults):
                shapes = list_block_shapes(n, fault)
                self.shapes.update(enumerate(shapes, len(self.blocks)))
                for _ in range(len(shapes) or 1):
                    end = self.total + grid.trials * len(grid.algorithms)
                    self.blocks.append(Block(range(self.total, end), grid, n, fault))
                    self.total = end
        if self.total > MAX_TRIALS:
            raise BadInputError(
                f"--trials: {self.total:,} trials are too many; a run has room for {MAX_TRIALS:,}"
            )
        self.numbers: Sequence[int] = range(self.total)

    # -- a sequence of trials ----------------------------------------------------------------------

    def __len__(self) -> int:
        return len(self.numbers)

    @overload
    def __getitem__(self, index: int) -> Planned: ...
    @overload
    def __getitem__(self, index: slice) -> "Schedule": ...
    def __getitem__(self, index: int | slice) -> "Planned | Schedule":
        if isinstance(index, slice):
            return self.pick(self.numbers[index])
        return self.make(self.numbers[index])

    def __iter__(self) -> Iterator[Planned]:
        return map(self.make, self.numbers)

    # -- one trial ---------------------------------------------------------------------------------

    def cell_of(self, number: int) -> CellIndex:
        """Return the cell of a trial."""
        within = number % self.total
        begun = bisect_right(self.blocks, within, key=lambda block: block.numbers.start)
        block = self.blocks[begun - 1]
        place = within - block.numbers.start
        return CellIndex(begun - 1, place % len(block.grid.algorithms))

    def grid_of(self, number: int) -> Settings:
        return self.blocks[self.cell_of(number).block].grid

    def shape_of(self, number: int) -> str:
        """Return the shape of a trial of `cut:every`, or an empty string for any other."""
        return self.shapes.get(self.cell_of(number).block, "")

    def repetition_of(self, number: int) -> int:
        """Return the index of a trial within its cell."""
        numbers, grid, _, _ = self.blocks[self.cell_of(number).block]
        again, within = divmod(number, self.total)
        return again * grid.trials + numbers.index(within) // len(grid.algorithms)

    def make(self, number: int) -> Planned:
        """Build the trial with this number."""
        # A worker builds its trials itself, and may not have the latency files
        use_measurements(self.measurements)
        cell = self.cell_of(number)
        _, grid, n, fault = self.blocks[cell.block]
        rep = self.repetition_of(number)
        algorithm = grid.algorithms[cell.algorithm]
        engine = get_engine(grid.engine)

        def make_scenario(fault: str) -> Scenario:
            return engine.make_scenario(grid, algorithm, n, fault, rep, self.manifest)

        if shape := self.shapes.get(cell.block, ""):
            links = shuffle_followers(shape, n, trial_seed(grid.seed, n, rep))
            fault = spell_cut(fault, links, lambda it: engine.timeout_of(make_scenario(it)))
        return Planned(number, rep, make_scenario(fault), grid.engine, shape)

    # -- some of the trials ------------------------------------------------------------------------

    def pick(self, numbers: Sequence[int]) -> "Schedule":
        """Return a copy of the schedule with only these trials."""
        picked = copy(self)
        picked.numbers = numbers
        return picked

    def select(self, engine: str) -> "Schedule":
        """Return the trials that one engine runs, without the cells that do not apply."""
        numbers = list[int]()
        for block in self.blocks:
            if block.grid.engine == engine:
                reasons = cycle(block.exclusion_reasons())
                pairs = zip(block.numbers, reasons, strict=False)
                numbers += [number for number, reason in pairs if reason is None]
        return self.pick(numbers).without(self.repeats)

    @property
    def repeats(self) -> frozenset[int]:
        """Return the simulations that a merge left out, because another of its grids has them."""
        return frozenset(self.manifest.get("repeats", ()))

    def list_exclusions(self) -> list[Excluded]:
        """List the algorithms that are left out under some fault, once for all sizes."""
        found = list[Excluded]()
        for block in self.blocks:
            _, grid, _, fault = block
            for algorithm, reason in zip(grid.algorithms, block.exclusion_reasons(), strict=True):
                if reason is not None:
                    found.append(Excluded(grid.engine, algorithm, fault, grid.detector, reason))
        return list(dict.fromkeys(found))

    def without(self, done: Container[int]) -> "Schedule":
        return self.pick([number for number in self.numbers if number not in done])

    # -- cells -------------------------------------------------------------------------------------

    def count_cells(self) -> dict[int, int]:
        """Count the trials of each cell, keyed by the number of its first one."""
        firsts = dict[CellIndex, int]()
        counts = Counter[int]()
        for number in self.numbers:
            first = firsts.setdefault(self.cell_of(number), number)
            counts[first] += 1
        return counts

    def list_cells(self) -> list[CellIndex]:
        """List all cells in the order of their first trials."""
        return [self.cell_of(first) for first in self.count_cells()]

    def min_done_per_cell(self, done: Iterable[int]) -> int:
        """Return the smallest number of `done` trials in any cell."""
        having = Counter(map(self.cell_of, done))
        return min((having[cell] for cell in self.list_cells()), default=0)

    def fill_up(self, each: int, done: Collection[int]) -> "Schedule":
        """Return the trials that bring every cell up to `each`, small sizes first."""
        having = Counter(map(self.cell_of, done))
        taken = defaultdict[int, list[int]](list)  # by block
        for cell in self.list_cells():
            lacking = max(0, each - having[cell])
            missing = (number for number in self.list_numbers(cell) if number not in done)
            taken[cell.block] += islice(missing, lacking)

        def rank(at: int) -> tuple[int, int, int]:
            block = self.blocks[at]
            return self.settings.grids.index(block.grid), block.n, at

        numbers = list[int]()
        for at in sorted(taken, key=rank):
            numbers += sorted(taken[at])
        return self.pick(numbers)

    def list_numbers(self, cell: CellIndex) -> Iterator[int]:
        """Yield the trial numbers of a cell without end, repeating the schedule."""
        numbers, grid, _, _ = self.blocks[cell.block]
        repeats = self.repeats
        own = [it for it in numbers[cell.algorithm :: len(grid.algorithms)] if it not in repeats]
        for again in count():
            for number in own:
                yield again * self.total + number

    def choose_traced(self) -> frozenset[int]:
        """Choose the trials whose event logs are stored.

        For each algorithm, fault and detector, that is the first trial of the smallest size.
        `CutExamples` chooses those of `cut:every`.
        """
        shown = dict[tuple[str, str, bool], int]()
        firsts = [self.make(first) for first in self.count_cells() if not self.shape_of(first)]
        for one in sorted(firsts, key=lambda one: one.scenario.n):
            if not get_engine(one.engine).recorded:
                continue
            scenario = one.scenario
            kind = (scenario.algorithm, scenario.fault, scenario.detector_timing is None)
            shown.setdefault(kind, one.trial)
        return frozenset(shown.values())

    # -- what this machine can run -----------------------------------------------------------------

    def skip_reason(self, number: int) -> str | None:
        """Return why this machine cannot run a trial and what to install, or None if it can."""
        one = self.make(number)
        return get_engine(one.engine).skip_reason(one.scenario)

    def split_runnable(self) -> tuple["Schedule", list[str]]:
        """Return the trials that this machine can run, and the skip reasons of the others."""
        skip_reasons = dict[CellIndex, str | None]()
        for number in self.count_cells():
            skip_reasons[self.cell_of(number)] = self.skip_reason(number)
        if not any(skip_reasons.values()):
            return self, []
        kept = [number for number in self.numbers if not skip_reasons[self.cell_of(number)]]
        reasons = dict.fromkeys(filter(None, skip_reasons.values()))
        return self.pick(kept), list(reasons)

    def check_possible(self) -> None:
        """Check that at least one trial can run on this machine."""
        for block in self.blocks:
            # The first trial of each algorithm
            for number, excluded in zip(block.numbers, block.exclusion_reasons(), strict=False):
                if not excluded and not self.skip_reason(number):
                    return
        _, skip_reasons = self.split_runnable()
        skip_reasons += [f"{it.algorithm} {it.reason}" for it in self.list_exclusions()]
        raise BadInputError(f"nothing can run here: {'; '.join(skip_reasons)}")
