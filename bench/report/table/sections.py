"""Group the cells of equal conditions and size, and decide by one rule which of them are best.

Read the cells of the page through `Section.show`, so that a number has the same value everywhere on
it. `Ending.is_wrong` and `PatternCell.is_failure` decide which cells are red.
"""

import math
import re
from collections import defaultdict
from itertools import chain, takewhile
from operator import attrgetter
from typing import NamedTuple

from bench.report.data.conditions import Conditions, Stage, choose_plainest
from bench.report.data.grouping import CellKey
from bench.report.data.measures import (
    ALL_MESSAGES,
    DOWNTIME,
    FAILOVER,
    IDLE_MESSAGES,
    LATENCY,
    MESSAGES,
    Caveat,
    Measure,
)
from bench.report.data.ranking import is_slower
from bench.report.data.results import Results, once
from bench.report.data.statistic import MEAN, MEDIAN, median_interval
from bench.report.data.winners import list_measures
from bench.report.table.cells import Cell, list_cells
from bench.report.table.outcomes import Ending, Outcome

ROUNDING = 1e-6  # a relative difference below this is none
# One such cell leaves its column without a ranking. CPU-bound times change their order from run to
# run, and without a majority each algorithm's model decides what a quorum is
UNRANKED = (Caveat.CPU_BOUND, Caveat.NO_MAJORITY)
Column = dict[str, Cell]  # one measure, by algorithm


class Section(NamedTuple):
    """The cells of all algorithms under the same conditions and at one size."""

    conditions: Conditions
    n: int
    columns: dict[Measure, Column]  # of medians
    is_scored: bool  # whether it is a first election or a leader crash, and not a failure pattern
    has_downtime: bool  # older runs lack it
    keys: list[CellKey]  # of its cells
    means: dict[Measure, Column]  # of the counts of messages

    def show(self, measure: Measure) -> Column:
        """Return the cells of the page: the mean of the messages, or any other median.

        Counts come in steps, such as Raft's 18, 25 and 32, so their median jumps between runs.
        """
        return self.means.get(measure) or self.columns[measure]

    @property
    def costs(self) -> list[Measure]:
        """Return its measures of traffic. An idle cluster's messages are of its first election."""
        return [IDLE_MESSAGES] if self.conditions.spec.only_watches else [MESSAGES, ALL_MESSAGES]

    @property
    def endings(self) -> dict[str, Ending]:
        """Return how the trials of each algorithm ended."""
        return {name: cell.ending for name, cell in self.columns[MESSAGES].items()}

    @property
    def outcomes(self) -> set[Outcome]:
        return {ending.outcome for ending in self.endings.values()}

    @property
    def time(self) -> Measure:
        """Return the time that a matrix of faults shows."""
        return DOWNTIME if self.has_downtime else self.election_time

    @property
    def election_time(self) -> Measure:
        """Return the latency of a first election, or else the failover time."""
        return LATENCY if self.conditions.is_first else FAILOVER

    @property
    def scored(self) -> list[Measure]:
        """Return the measures that its tables show: messages, and others that have values."""
        if not self.is_scored:
            return []
        due = [measure for measure in self.columns if self.conditions.stage in measure.stages]
        due = [it for it in due if it is not (FAILOVER if self.has_downtime else DOWNTIME)]
        return [measure for measure in due if measure is MESSAGES or self.has_values(measure)]

    @property
    def lacks_majority(self) -> bool:
        return any(ending.lacks_majority for ending in self.endings.values())

    @property
    def title(self) -> str:
        title = self.conditions.heading
        return f"{title}, {Caveat.NO_MAJORITY.value}" if self.lacks_majority else title

    def format_row_title(self, time: Measure | None = None) -> str:
        """Return its title in a matrix of times, by default of its own `time`."""
        scope = "latency" if (time or self.time) is LATENCY else self.conditions.scope
        return f"{self.title} ({scope})" if scope else self.title

    @property
    def short_title(self) -> str:
        """Return the title of its column, without the usual initiators."""
        title = self.title if self.is_scored else self.format_row_title(DOWNTIME)
        return re.sub(", all nodes (start|notice)", "", title)

    @property
    def key(self) -> tuple[str, int]:
        """Return what tells it from the other sections of a run."""
        return self.conditions.name, self.n

    @property
    def is_uneventful(self) -> bool:
        """Return whether all trials had one leader."""
        return self.outcomes == {Outcome.ONE_LEADER}

    @property
    def is_comparable(self) -> bool:
        """Return whether all algorithms detect its fault equally soon."""
        return all(cell.caveat is not Caveat.DETECTION for cell in self.columns[self.time].values())

    @property
    def is_brief(self) -> bool:
        """Return whether its fault ends before the timeout by which some algorithm would notice."""
        duration = self.conditions.spec.longest_fault_s
        return any(duration < cell.detection.timeout_s for cell in self.show(MESSAGES).values())

    def has_overlay(self, results: Results) -> bool:
        """Return whether some of its algorithms ran as an overlay, in the run that it is of."""
        overlays = results.trials["overlay"].to_numpy()
        return any(overlays[results.cell_rows[key][0]] for key in self.keys)

    def has_values(self, measure: Measure) -> bool:
        return any(cell.quantity for cell in self.columns[measure].values())


def list_rivals(column: Column) -> list[str]:
    """List by ascending value the cells that have no caveat, and none of whose trials failed."""
    if any(cell.caveat in UNRANKED for cell in column.values()):
        return []
    rivals = [name for name, cell in column.items() if _succeeded(cell) and not cell.caveat]
    return sorted(rivals, key=lambda name: (column[name].value, column[name].extra))


def list_best(column: Column) -> list[str]:
    """List the smallest of the rivals, and the next ones until one is clearly larger."""
    rivals = list_rivals(column)
    if len(rivals) < 2 or any(math.isnan(column[name].low) for name in rivals):
        return []
    return [*takewhile(lambda name: not _is_larger(column[name], column[rivals[0]]), rivals)]


def _succeeded(cell: Cell) -> bool:
    """Return whether a cell may win. Declaring a quorum does not excuse a second leader."""
    return cell.has_value and not cell.ending.outcome.is_failure and not cell.ending.has_two_leaders


def _is_larger(cell: Cell, other: Cell) -> bool:
    """Return whether the interval of a cell lies above another, or that of their pairs above 0."""
    if is_slower(cell.low, other.high):
        return True
    if not (cell.sample and other.sample):
        return False
    low, _ = median_interval(cell.sample.subtract(other.sample).select_independent())
    return low > ROUNDING * cell.value + cell.sample.clock_error + other.sample.clock_error


@once
def list_sections(results: Results) -> list[Section]:
    """List the sections of a run of algorithms, by their conditions and ascending size."""
    listed = results.list_conditions()
    scored = choose_plainest(listed, Stage.FIRST_ELECTION)
    scored += choose_plainest(listed, Stage.LEADER_CRASH)
    order = order_algorithms(results)
    keys = defaultdict[str, dict[int, list[CellKey]]](lambda: defaultdict(list))  # by fault and n
    for key in sorted(results.cell_rows, key=lambda it: (it.n, order.index(it.algorithm))):
        keys[key.fault][int(key.n)].append(key)

    measures = [*list_measures(results), IDLE_MESSAGES]
    sections = []
    for conditions in listed:
        is_scored = conditions in scored
        for n, own in keys[conditions.name].items():
            columns = {it: _make_column(results, own, it, conditions, is_scored) for it in measures}
            means = {it: _list_means(results, own, it) for it in (MESSAGES, ALL_MESSAGES)}
            sections.append(
                Section(conditions, n, columns, is_scored, results.has_downtime, own, means)
            )
    return sections


def _list_means(results: Results, keys: list[CellKey], measure: Measure) -> Column:
    cells = list_cells(results, measure, MEAN)
    return {key.algorithm: cells[key] for key in keys}


def _make_column(
    results: Results, keys: list[CellKey], measure: Measure, conditions: Conditions, is_scored: bool
) -> Column:
    cells = list_cells(results, measure, MEDIAN)
    column = {key.algorithm: cells[key] for key in keys}
    # Caveats come first, since a cell that has one does not compete
    if not conditions.is_first:
        column = _mark_other_detectors(column)
    is_ranked = is_scored and conditions.stage in set(measure.stages) - set(measure.unranked)
    # Few messages mean little if the failure detector sends more
    if measure is MESSAGES and any(cell.omitted for cell in column.values()):
        is_ranked = False
    return _mark_best(column) if is_ranked else column


def order_algorithms(results: Results) -> list[str]:
    """Return the algorithms as they ran, with the variants of each together."""
    variants = defaultdict[str, list[str]](list)
    for name in results.algorithms:
        variants[results.variant(name).algorithm].append(name)
    return list(chain.from_iterable(variants.values()))


def _mark_other_detectors(column: Column) -> Column:
    """Give a caveat to the cells that detect a fault otherwise than the fastest one."""
    timed = {
        name: cell for name, cell in column.items() if Caveat.DETECTION in cell.measure.caveats
    }
    fastest = min(filter(_succeeded, timed.values()), key=attrgetter("value"), default=None)
    if fastest is None:
        return column
    marked = dict(column)
    for name, cell in timed.items():
        # Between the variants of one algorithm, its timing is the question
        is_variant = cell.detection.owner and cell.detection.owner == fastest.detection.owner
        differs = cell.detection.key != fastest.detection.key and not is_variant
        if differs and cell.has_value and not cell.caveat:
            marked[name] = cell._replace(caveat=Caveat.DETECTION)
    return marked


def _mark_best(column: Column) -> Column:
    """Mark the cells in the first place, unless all rivals share it."""
    best = list_best(column)
    if best == list_rivals(column):
        return column
    return {name: cell._replace(is_best=name in best) for name, cell in column.items()}
