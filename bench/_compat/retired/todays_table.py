"""Look up rankings and outcomes in the report's table, for the retired functions."""

import math
from collections.abc import Mapping
from typing import Any, NamedTuple

import pandas as pd

from bench._compat.retired.report_claims import Measure, MedianCost
from bench._compat.retired.report_summary import get_cells
from bench.report.data import measures
from bench.report.data.grouping import read_cells
from bench.report.data.measures import MEASURES, Caveat
from bench.report.data.ranking import TOO_FEW
from bench.report.data.results import Results
from bench.report.table import sections
from bench.report.table.cells import Cell
from bench.report.table.outcomes import NO_VALID_TRIAL, Ending, Outcome
from bench.report.table.sections import Column, Section, list_best, list_sections

Columns = dict[measures.Measure, Column]
# By the names of their columns in a summary
OLD_MEASURES = {measure.column.removesuffix("_s"): measure for measure in MEASURES}
OLD_CAVEATS = {"uncounted": Caveat.PERIODIC, "cpu_bound": Caveat.CPU_BOUND}


class Standings(NamedTuple):
    """The ranking of a column, in the terms of the old claims."""

    costs: tuple[MedianCost, ...]  # of the algorithms that compete, best first
    tied: int  # how many of them share the first place; 0 if there is no ranking
    obstacle: str  # why there is none
    others_wait: bool = False  # a time that includes a timeout competes like any other


class Ranking(NamedTuple):
    """Which cells of a column were compared, and which of them share the first place."""

    rivals: list[str]  # by ascending value
    best: list[str]  # the first of the rivals; empty if there is no ranking
    obstacle: str = ""  # why there is none


def rank(column: Column) -> Ranking:
    """Rank a column as the report does, or say why it has no ranking."""
    rivals, best = sections.list_rivals(column), list_best(column)
    caveats = {cell.caveat for cell in column.values()}
    obstacles = {
        "CPU-bound, so not ranked": Caveat.CPU_BOUND in caveats,
        "No majority alive, so not ranked": Caveat.NO_MAJORITY in caveats,
        "There is nothing to compare": len(rivals) < 2,
        TOO_FEW: not best,
    }
    return Ranking(rivals, best, next((text for text, holds in obstacles.items() if holds), ""))


def largest_sections(results: Results) -> dict[str, Section]:
    """Return the section of each fault at the largest size that most algorithms have."""
    found = sorted(list_sections(results), key=lambda it: results.faults.index(it.conditions.name))
    return {
        it.conditions.name: it
        for it in found
        if it.n == get_cells(results).largest_n(it.conditions.name)
    }


def get_standings(results: Results, section: Section, measure: Measure) -> Standings:
    """Rank a column as the report does. A lone competitor has the first place."""
    column = section.columns[OLD_MEASURES[measure]]
    ranking = rank(column)
    costs = []
    for name in sorted(ranking.rivals, key=lambda it: (it not in ranking.best, column[it].value)):
        cell = column[name]
        costs.append(MedianCost(results.variant(name), cell.value, cell.low, cell.high))
    tied = 1 if len(costs) == 1 else len(ranking.best)
    return Standings(tuple(costs), tied, ranking.obstacle)


def read_ending(row: Mapping[Any, Any]) -> Ending:
    """Convert the counts of a summary row. They show two leaders only within one election."""
    valid = int(row["valid"])
    elected = int(row["elected"])
    counts = {
        Outcome.SPLIT_BRAIN: elected - int(row["sound"]),
        Outcome.NO_LEADER: valid - elected,
        Outcome.ONE_LEADER: valid,
    }
    for outcome, affected in counts.items():
        if affected:
            return Ending(outcome, affected, valid, elected, math.nan)
    return NO_VALID_TRIAL


def read_column(summary: pd.DataFrame, by: str) -> Column:
    """Convert a measure of a summary to cells of the table, for functions that get no trials."""
    measure = OLD_MEASURES[by]
    column = {}
    for name, row in read_cells(summary).items():
        caveats = [caveat for mark, caveat in OLD_CAVEATS.items() if row.get(mark)]
        ending = read_ending(row)
        column[name] = Cell(
            measure=measure,
            value=row[by],
            low=row.get(f"{by}_low", math.nan),
            high=row[f"{by}_high"],
            trials=ending.elected,
            ending=ending,
            caveat=next((caveat for caveat in measure.caveats if caveat in caveats), None),
        )
    return column


def list_rivals(column: Column) -> list[str]:
    """List the cells that compete, for functions that return their values and name no winner.

    So CPU-bound times stay.
    """
    slow = {name: cell for name, cell in column.items() if cell.caveat is Caveat.CPU_BOUND}
    rivals = rank(column | {name: cell._replace(caveat=None) for name, cell in slow.items()}).rivals
    return [name for name in column if name in rivals]


def describe_flaw(ending: Ending) -> str:
    """Return the outcome of a cell that failed or has no valid trial, or an empty string."""
    return ending.text if ending.outcome.is_failure or not ending.trials else ""


def count_unfailed(ending: Ending) -> int:
    """Count the trials that elected a leader, or those without the cell's failure if fewer."""
    failed = ending.affected if ending.outcome.is_failure else 0
    return min(ending.elected, ending.trials - failed)
