"""Compute the cells of real systems, with the measures and outcomes that algorithms have."""

from typing import NamedTuple

import pandas as pd

import bench.services as services
from bench.report.data.aggregates import NO_ESTIMATE, Estimate, read_estimates, tally_systems
from bench.report.data.grouping import CELL_COLUMNS, ElectionKind, read_cells
from bench.report.data.results import Results
from bench.report.table.measures import SYSTEM_MEASURES, Measure
from bench.report.table.outcomes import NO_VALID_TRIAL, Ending, list_endings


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

    system: str
    settings: str
    n: int
    election: ElectionKind
    ending: Ending
    estimates: dict[Measure, Estimate]
    tally: Tally
    has_quorum: bool
    uses_stand_in: bool

    @property
    def key(self) -> tuple[str, str, int, str]:
        """Return its values of `CELL_COLUMNS`."""
        return self.system, self.settings, self.n, self.election.name

    @property
    def failed(self) -> int:
        """Count the valid trials that did not end with one leader."""
        return self.ending.trials - self.ending.elected

    @property
    def fails(self) -> bool:
        """Return whether most trials failed, so that it has no medians."""
        return self.failed > self.ending.elected


def list_system_cells(systems: Results) -> list[SystemCell]:
    """List the cells of some trials of real systems, in the order in which they ran."""
    trials = systems.trials
    if trials.empty:
        return []
    endings = list_endings(systems, CELL_COLUMNS)
    columns = {
        measure: read_estimates(systems.finished, CELL_COLUMNS, measure.column)
        for measure in SYSTEM_MEASURES
    }
    traits = trials.assign(uses_stand_in=uses_stand_in(trials)).groupby(CELL_COLUMNS)
    traits_by_cell = read_cells(traits[["has_quorum", "uses_stand_in"]].any())

    cells = []
    for key, tally in read_cells(tally_systems(trials)).items():
        system, settings, n, fault = key
        estimates = {measure: column.get(key, NO_ESTIMATE) for measure, column in columns.items()}
        cell = SystemCell(
            system=system,
            settings=settings,
            n=int(n),
            election=systems.election(fault),
            ending=endings.get(key, NO_VALID_TRIAL),
            estimates=estimates,
            tally=Tally(**tally),
            **traits_by_cell[key],
        )
        cells.append(cell)
    return cells


def uses_stand_in(trials: pd.DataFrame) -> "pd.Series[bool]":
    """Mark the trials whose backend only imitates the real one."""
    return trials["version"].fillna("").astype(str).str.contains(services.STAND_IN)
