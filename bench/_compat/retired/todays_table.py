"""Look up rankings and outcomes in the report's table, for the retired functions."""

from typing import NamedTuple

from bench._compat.retired.report_claims import Measure, MedianCost
from bench.report.data.results import Results
from bench.report.table.measures import LATENCY, MESSAGES, Caveat
from bench.report.table.sections import Section, list_sections, rank

OLD_MEASURES = {"latency": LATENCY, "messages": MESSAGES}


class Standings(NamedTuple):
    """The ranking of a column, in the terms of the old claims."""

    costs: tuple[MedianCost, ...]  # of the algorithms that compete, best first
    tied: int  # how many of them share the first place; 0 if there is no ranking
    obstacle: str  # why there is none
    others_wait: bool  # whether some do not compete, because they wait for a timeout


def largest_sections(results: Results) -> dict[str, Section]:
    """Return the section of each fault at the largest size that most algorithms have."""
    sections = sorted(list_sections(results), key=lambda it: results.faults.index(it.setup.name))
    return {it.setup.name: it for it in sections if it.n == results.cells.largest_n(it.setup.name)}


def get_standings(results: Results, section: Section, measure: Measure) -> Standings:
    """Rank a column as the report does. A lone competitor has the first place."""
    column = section.columns[OLD_MEASURES[measure]]
    ranking = rank(column)
    costs = []
    for name in sorted(ranking.rivals, key=lambda it: (it not in ranking.best, column[it].value)):
        cell = column[name]
        costs.append(MedianCost(results.variant(name), cell.value, cell.low, cell.high))
    tied = 1 if len(costs) == 1 else len(ranking.best)
    others_wait = any(cell.caveat is Caveat.TIMEOUT for cell in column.values())
    return Standings(tuple(costs), tied, ranking.obstacle, others_wait)
