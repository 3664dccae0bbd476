"""Compute the cells of real systems, with the measures and outcomes that algorithms have."""

from typing import NamedTuple

import pandas as pd

import bench.services as services
from bench.report.data.aggregates import tally_systems
from bench.report.data.conditions import Conditions
from bench.report.data.grouping import CELL_COLUMNS, CellKey, read_cells
from bench.report.data.measures import SYSTEM_MEASURES, Measure
from bench.report.data.results import Results, once
from bench.report.data.statistic import MEDIAN
from bench.report.table.cells import Cell, list_cells
from bench.report.table.outcomes import Ending


class Tally(NamedTuple):
    """A row of `tally_systems`, which describes the fields."""

    trials: int
    untested: int
    ended_with_two: int
    ended_leaderless: int
    with_two_for_s: float
    leaderless_for_s: float
    stale_acts: float
    stale_accepted: float
    acked_lost: float
    invalid_reason: str


class SystemCell(NamedTuple):
    """The trials of one real system, at one of its settings and sizes, under one fault."""

    key: CellKey
    conditions: Conditions
    ending: Ending
    estimates: dict[Measure, Cell]
    tally: Tally
    has_quorum: bool
    uses_stand_in: bool

    @property
    def failed(self) -> int:
        """Count the valid trials that did not end with one leader."""
        return self.ending.trials - self.ending.elected

    @property
    def fails(self) -> bool:
        """Return whether most trials failed, so that it has no medians."""
        return self.failed > self.ending.elected


@once
def list_system_cells(systems: Results) -> list[SystemCell]:
    """List the cells of some trials of real systems, in the order in which they ran."""
    trials = systems.trials
    if trials.empty:
        return []
    columns = {it: list_cells(systems, it, MEDIAN) for it in SYSTEM_MEASURES}
    traits = trials.assign(uses_stand_in=uses_stand_in(trials)).groupby(CELL_COLUMNS)
    traits_by_cell = read_cells(traits[["has_quorum", "uses_stand_in"]].any())
    tallies = read_cells(tally_systems(trials))

    cells = []
    for key in systems.cell_rows:
        estimates = {measure: column[key] for measure, column in columns.items()}
        ending = estimates[SYSTEM_MEASURES[0]].ending
        conditions = systems.conditions(key.fault)
        tally = Tally(**tallies[key])
        cells.append(SystemCell(key, conditions, ending, estimates, tally, **traits_by_cell[key]))
    return cells


def uses_stand_in(trials: pd.DataFrame) -> "pd.Series[bool]":
    """Mark the trials whose backend only imitates the real one."""
    return trials["version"].fillna("").astype(str).str.contains(services.STAND_IN)
