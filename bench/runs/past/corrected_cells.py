"""Decide which stored trials a correction of the suite makes outdated.

A merge and a report both ask here. So a merge drops no trial as a duplicate of one that the report
then puts into another cell.
"""

from collections.abc import Collection, Mapping
from typing import Any, NamedTuple

from bench.runs.past.stored_trials import READ_COLUMNS, TrialReader
from bench.trial.corrections import Correction, StoredTrial
from bench.trial.failure_detector import Detector
from bench.trial.faults.spec import name_cell_fault, read_fault
from bench.trial.row import Row, SystemTrial

# Trials that differ in one of these never share a cell of a report
CELL = ("algorithm", "parameters", "n", "engine", "topology", "dead", "link_delay")
CELL_TRIAL_COLUMNS = (*READ_COLUMNS, "engine", "cut_shape")  # what `read_cell_trial` needs


class CellTrial(NamedTuple):
    """A stored trial with its cell. A run can have millions of trials, but few of these."""

    cell: tuple[object, ...]
    stored: StoredTrial


def read_cell_trial(
    reader: TrialReader, values: Mapping[Any, Any], fault: str, is_real: bool
) -> CellTrial:
    """Read a trial from its `CELL_TRIAL_COLUMNS`, in which None stands for an empty value."""
    has_heartbeats = values["detector"] not in (Detector.PERFECT, "", None)
    cell = [values[column] or "" for column in CELL]
    cell += [read_fault(name_cell_fault(fault, values["cut_shape"])).key, has_heartbeats]
    return CellTrial(tuple(cell), reader.read_cells(values, fault, is_real))


def read_cell_row(reader: TrialReader, row: Row) -> CellTrial:
    values = {column: getattr(row, column, None) for column in CELL_TRIAL_COLUMNS}
    return read_cell_trial(reader, values, row.fault, isinstance(row, SystemTrial))


def find_outdated(correction: Correction, trials: Collection[CellTrial]) -> set[CellTrial]:
    """Return the trials from before a correction, in each cell in which it concerns one of them.

    Many corrections pick trials by their outcome, so those alone would be a biased sample.
    """
    older = [it for it in trials if correction.is_newer_than(it.stored)]
    cells = {it.cell for it in older if correction.concerns(it.stored)}
    return {it for it in older if it.cell in cells}
