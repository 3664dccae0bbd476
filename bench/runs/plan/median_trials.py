"""Choose the trials whose events explain a typical election: those with the median time.

Which trial that is shows only when its cell is done. A simulation then repeats it. Real processes
cannot, so the events of their trials wait in memory.
"""

import math
from collections import Counter, defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence
from itertools import islice
from statistics import median
from typing import NamedTuple

from bench.runs.plan.trial_numbering import CellIndex, Schedule
from bench.trial.events import MAX_EVENTS, Log, decode_events, encode_events
from bench.trial.faults.spec import read_fault
from bench.trial.parameter_units import join_parameters
from bench.trial.row import Row, Trial

MAX_EXPLAINED_NODES = 32  # a larger election has too many events to store, and hops to count
# Of a larger cell on real processes, the one among the first trials that is nearest to the median
# is chosen. An event takes 5 µs [measured], and their number grows with n², so fewer are held then
MAX_HELD_LOGS = 101
HELD_LOGS_TIMES_N_SQUARED = 32_000
QUICK_COMPRESSION = 1


class Times(NamedTuple):
    """The times (s) of a trial that a report shows, and its critical path explains."""

    plotted: float  # the downtime, or the latency of a first election
    lead_in: float = 0.0  # the detection before a first election


class MedianTrials:
    """The times of one cell for each algorithm and fault."""

    def __init__(self, planned: Schedule, is_repeatable: bool) -> None:
        self.planned = planned
        self.is_repeatable = is_repeatable
        self.times = {cell: dict[int, Times]() for cell in choose_cells(planned)}
        self.storable = set[int]()
        self.encoded_logs = dict[int, bytes]()
        self.held = set[int]()  # the trials whose events are needed as they run
        if not is_repeatable:
            for cell in self.times:
                n = planned.blocks[cell.block].n
                most = min(MAX_HELD_LOGS, 1 + HELD_LOGS_TIMES_N_SQUARED // n**2)
                self.held.update(islice(planned.list_numbers(cell), most))

    def note(self, row: Row, log: Log | None) -> None:
        """Take note of a finished trial."""
        times = self.times.get(self.planned.cell_of(row.trial))
        if times is None or not isinstance(row, Trial) or row.invalid_reason:
            return
        own = get_times(row)
        if own is None:
            return
        times[row.trial] = own
        if log is not None and row.trial in self.held:
            self.encoded_logs[row.trial] = encode_events(log, QUICK_COMPRESSION)
            self.storable.add(row.trial)
        elif self.is_repeatable and 2 * row.sent < MAX_EVENTS:
            self.storable.add(row.trial)

    def choose(self) -> Iterator[int]:
        """Yield the number of the median trial of each cell."""
        for times in self.times.values():
            if possible := self.storable.intersection(times):
                yield find_nearest_to_median(times, sorted(possible))

    def get_log(self, trial: int) -> Log | None:
        encoded = self.encoded_logs.get(trial)
        return None if encoded is None else decode_events(encoded)


def get_times(row: Trial) -> Times | None:
    """Return the times of a trial, or None if it has none that a median includes."""
    if not read_fault(row.fault).node_faults:
        if row.elect_s is None or row.agree_s is None:
            return None
        return Times(row.elect_s + row.agree_s, row.detect_s or 0.0)
    if row.downtime_s is None:
        return None
    return Times(row.downtime_s if row.serves_at_end else math.inf)


def find_nearest_to_median(times: Mapping[int, Times], possible: Sequence[int]) -> int:
    """Return the first of some trials whose times are nearest to the medians of all trials."""
    medians = [median(column) for column in zip(*times.values(), strict=True)]
    return min(possible, key=lambda trial: sum(map(measure_distance, times[trial], medians)))


def measure_distance(time: float, other: float) -> float:
    """Return the seconds between two times, which may both be infinite.

    It is rounded to half a ns, so that the two middle values of an even number are equally near.
    """
    return 0.0 if time == other else round(2 * abs(time - other), 9) / 2


def choose_explained_size(overview: int, sizes: Collection[int]) -> int:
    """Return which of the sizes of a fault gets a critical path, given that of the overview."""
    small = [n for n in sizes if n <= MAX_EXPLAINED_NODES]
    if overview in small:
        return overview
    return max(small) if small else min(sizes)


def choose_cells(planned: Schedule) -> list[CellIndex]:
    """List a cell for each algorithm and fault, at the size at which the report explains it.

    Of a sweep of a condition, such as the link delay, it lists both ends.
    """
    cells = [cell for cell in planned.list_cells() if cell.block not in planned.shapes]
    # The overview shows the size with the most cells, and of several the largest
    counts = Counter(planned.blocks[cell.block].n for cell in cells)
    overview = max(counts, key=lambda n: (counts[n], n), default=0)

    def is_unusual(cell: CellIndex) -> tuple[bool, bool]:
        grid = planned.blocks[cell.block].grid
        return grid.ids != "random", grid.initiators != "all"

    by_size = defaultdict[tuple[str, ...], dict[int, list[CellIndex]]](dict)
    for cell in cells:
        _, grid, n, fault = planned.blocks[cell.block]
        algorithm = grid.algorithms[cell.algorithm]
        parameters = join_parameters(grid.parameters.get(algorithm, {}))
        by_size[algorithm, parameters, fault, grid.detector].setdefault(n, []).append(cell)
    chosen = []
    for sizes in by_size.values():
        alike = sizes[choose_explained_size(overview, sizes)]
        most_usual = min(map(is_unusual, alike))
        first, *others = (cell for cell in alike if is_unusual(cell) == most_usual)
        chosen += [first, *others[-1:]]
    return chosen
