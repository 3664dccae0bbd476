"""Group the cells of one setup and size, and decide by one rule which of them are best."""

import math
from collections import defaultdict
from collections.abc import Iterable
from itertools import chain
from statistics import multimode
from typing import NamedTuple

import pandas as pd

from bench.report.data.ranking import TOO_FEW, has_too_few_trials, tied_for_best
from bench.report.data.results import Results
from bench.report.table.cells import Cell, compute_cells
from bench.report.table.measures import FAILOVER, LATENCY, MEASURES, MESSAGES, Caveat, Measure
from bench.report.table.outcomes import Ending, Outcome
from bench.report.table.setups import Setup, Stage, choose_plainest, list_setups

Column = dict[str, Cell]  # one measure, by algorithm


class Section(NamedTuple):
    """All cells of one setup at one size."""

    setup: Setup
    n: int
    columns: dict[Measure, Column]
    is_scored: bool  # whether the scorecard shows it; otherwise it is a failure pattern

    @property
    def endings(self) -> dict[str, Ending]:
        """Return how the trials of each algorithm ended."""
        return {name: cell.ending for name, cell in self.columns[MESSAGES].items()}

    @property
    def outcomes(self) -> set[Outcome]:
        return {ending.outcome for ending in self.endings.values()}

    @property
    def time(self) -> Measure:
        """Return the time that counts: after a fault, that is the failover time."""
        return LATENCY if self.setup.is_first else FAILOVER

    @property
    def scored(self) -> list[Measure]:
        """Return the measures that the scorecard shows: messages, and others that have values."""
        if not self.is_scored:
            return []
        due = [measure for measure in self.columns if self.setup.stage in measure.stages]
        return [measure for measure in due if measure is MESSAGES or self.has_values(measure)]

    @property
    def row_title(self) -> str:
        """Return its title in a matrix of failover times."""
        setup = self.setup
        return f"{setup.title} ({setup.scope})" if setup.scope else setup.title

    @property
    def is_uneventful(self) -> bool:
        """Return whether all trials had one leader."""
        return self.outcomes == {Outcome.ONE_LEADER}

    def describe_messages(self, name: str) -> str:
        """Return the messages of an algorithm for a matrix, which ranks nothing."""
        cell = self.columns[MESSAGES][name]
        if cell.caveat is Caveat.PERIODIC:
            return "periodic"
        return cell._replace(caveat=None).quantity

    def has_values(self, measure: Measure) -> bool:
        return any(cell.has_value for cell in self.columns[measure].values())


class Ranking(NamedTuple):
    """Which cells of a column were compared, and which of them share the first place."""

    rivals: list[str]
    best: list[str]  # empty if there is no ranking
    obstacle: str = ""  # why there is none


def rank(column: Column) -> Ranking:
    """Rank the cells of a column. This is the only rule that does.

    A cell competes if it has a value and no caveat, and none of its trials failed. Those that no
    rival clearly beats share the first place. CPU-bound times change their order from run to run,
    so a single one leaves its whole column without a ranking.
    """
    if any(cell.caveat is Caveat.CPU_BOUND for cell in column.values()):
        return Ranking([], [], "CPU-bound, so not ranked")
    rivals = {name: cell for name, cell in column.items() if _competes(cell)}
    if len(rivals) < 2:
        return Ranking(list(rivals), [], "No two cells are comparable, so none is ranked")
    rows = [(cell.value, cell.low, cell.high) for cell in rivals.values()]
    intervals = pd.DataFrame(rows, list(rivals), ["time", "low", "high"])
    if has_too_few_trials(intervals):
        return Ranking(list(rivals), [], TOO_FEW)
    best = tied_for_best(intervals)
    return Ranking(list(rivals), [name for name in rivals if name in best])


def list_uncertain(column: Column, ranking: Ranking) -> list[str]:
    """List the cells that share the first place by a wide interval, above a loser's median."""
    losers = [column[name].value for name in ranking.rivals if name not in ranking.best]
    return [name for name in ranking.best if column[name].value > min(losers, default=math.inf)]


def _competes(cell: Cell) -> bool:
    return cell.has_value and not cell.caveat and not cell.ending.outcome.is_failure


def list_sections(results: Results) -> list[Section]:
    """List the sections of a run of algorithms, by setup and ascending size."""
    if results.trials.empty:
        return []
    setups = list_setups(results)
    scored = choose_plainest(setups, Stage.FIRST_ELECTION)
    scored += choose_plainest(setups, Stage.LEADER_CRASH)
    found = defaultdict[tuple[Setup, int], dict[Measure, Column]](lambda: defaultdict(dict))
    for algorithm, setup, n, cell in compute_cells(results, setups):
        found[setup, n][cell.measure][algorithm] = cell

    order = order_algorithms(results)
    sections = []
    for setup, n in sorted(found, key=lambda key: (setups.index(key[0]), key[1])):
        columns = {}
        for measure in MEASURES:
            cells = found[setup, n][measure]
            column = {name: cells[name] for name in order if name in cells}
            # Caveats come first, since a cell that has one does not compete
            column = _mark_other_detectors(column)
            if setup in scored and setup.stage in measure.stages:
                column = _mark_best(column)
            columns[measure] = column
        sections.append(Section(setup, n, columns, setup in scored))
    return sections


def order_algorithms(results: Results) -> list[str]:
    """Return the algorithms as they ran, with the variants of each together."""
    variants = defaultdict[str, list[str]](list)
    for name in results.algorithms:
        variants[results.variant(name).algorithm].append(name)
    return list(chain.from_iterable(variants.values()))


def _mark_other_detectors(column: Column) -> Column:
    """Give a caveat to the cells whose failure detector is not the commonest."""
    commonest = multimode(cell.detection for cell in column.values())
    marked = dict(column)
    for name, cell in column.items():
        # If several are equally common, none is the usual one
        is_usual = commonest == [cell.detection]
        matters = Caveat.DETECTION in cell.measure.caveats and cell.has_value
        if matters and not is_usual and not cell.caveat:
            marked[name] = cell._replace(caveat=Caveat.DETECTION)
    return marked


def _mark_best(column: Column) -> Column:
    """Mark the cells in the first place, unless all rivals share it."""
    ranking = rank(column)
    if ranking.best == ranking.rivals:
        return column
    ahead = set(ranking.best).difference(list_uncertain(column, ranking))
    return {name: cell._replace(is_best=name in ahead) for name, cell in column.items()}


def tabulate_sizes(sections: Iterable[Section], measure: Measure, name: str) -> pd.DataFrame:
    """Return the value, low and high of an algorithm by size, for the sections of one setup."""
    rows = {}
    for section in sections:
        cell = section.columns[measure].get(name)
        if cell and not math.isnan(cell.value):
            rows[section.n] = (cell.value, cell.low, cell.high)
    return pd.DataFrame(list(rows.values()), list(rows), ["value", "low", "high"], dtype=float)
