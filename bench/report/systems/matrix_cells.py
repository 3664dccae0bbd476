"""Summarise the trials of one real system under one fault as a cell of the matrix."""

import math
from enum import Enum
from typing import Any, NamedTuple

import pandas as pd

from bench._support.plural import pluralize
from bench.report.data.aggregates import NEARLY_ALL
from bench.report.data.grouping import CELL_COLUMNS, needs_quorum
from bench.report.data.results import Results
from bench.report.systems.failover import STAND_IN_NOTE, failover_times, uses_stand_in
from bench.report.systems.fault_columns import shows_failover
from bench.report.table.outcomes import name_two_leaders
from bench.trial.execution_record import TrialVerdict
from bench.trial.format_names_and_units import (
    MIN_DISPLAYED_TIME_S,
    NOT_TESTED,
    fault_label,
    format_time,
    split_duration,
)
from bench.trial.network.latency import seconds

# Seconds that have the lightest and the darkest colour
LIGHTEST_TIME = 0.01
DARKEST_TIME = 60.0
UNKNOWN = "?"  # instead of a time that was not recorded


class Failure(Enum):
    """How most trials of a cell ended, if not with one leader."""

    NO_LEADER = "no leader"
    SPLIT_BRAIN = "split brain"


class MatrixCell(NamedTuple):
    """A cell of the matrix."""

    text: str  # the median time, or a lower bound if most trials ended first
    heat: int = 0  # how dark it is, in percent; 100 if the system did not recover
    two: str = ""  # how long two led, or nothing
    more: str = ""  # what else a reader has to know, in a few words
    detail: str = ""  # the trials behind it
    before: str = ""  # the text of the older run if it was another one
    time: float = 0.0  # the seconds behind `text`
    overlap: float = 0.0  # the seconds behind `two`
    is_stale: bool = False  # whether the second leader had no quorum
    failure: Failure | None = None
    uses_stand_in: bool = False

    @property
    def two_leaders(self) -> str:
        """Return `two` with what it means, as in `split brain 2.85 s`."""
        return f"{name_two_leaders(self.is_stale).value} {self.two}"


def summarise_matrix(systems: Results) -> pd.DataFrame:
    """Return the summary of real systems, with the time that the matrix shows in each cell.

    The further columns are `time`, `shortest` and `longest` (s), `split_for`, the shortest split
    brain that lasted until its trial ended (s), and `stand_in`.
    """
    trials = systems.trials
    is_failover = trials["fault"].map(shows_failover).astype(bool)
    time = failover_times(trials).where(is_failover, trials["leaderless_s"])
    is_split = (trials["verdict"] == TrialVerdict.SPLIT) & ~trials["invalid"]
    shown = trials.assign(
        time=time.where(trials["finished"]),
        split_for=trials["overlap_s"].where(is_split),
        stand_in=uses_stand_in(trials),
    )
    cells = shown.groupby(CELL_COLUMNS, sort=False)
    summary = systems.system_summary.assign(
        time=cells["time"].median(),
        shortest=cells["time"].min(),
        longest=cells["time"].max(),
        split_for=cells["split_for"].min(),
        stand_in=cells["stand_in"].any(),
    )
    return summary.reset_index()


def make_matrix_cell(cell: dict[Any, Any]) -> MatrixCell:
    """Build one cell from its row of `summarise_matrix`."""
    made = _describe_trials(cell)
    if not cell["stand_in"]:
        return made
    return made._replace(uses_stand_in=True, detail=f"{made.detail}; {STAND_IN_NOTE}")


def _describe_trials(cell: dict[Any, Any]) -> MatrixCell:
    valid = cell["valid"]
    if not valid:
        reason, _, _ = cell["void"].partition(". ")
        detail = f"none of {cell['trials']:,} trials is valid: {reason}"
        return MatrixCell("no result", detail=detail)
    failed = valid - cell["elected"]
    if 2 * failed > valid:
        return _describe_failure(cell, failed)

    made = _describe_time(cell)
    untested = int(cell["untested"])
    # A lock that stays taken for the whole fault is a result, but not one on split brain
    if untested == valid and not made.more:
        return MatrixCell(NOT_TESTED, detail=f"{fault_label(cell['fault'])} had no effect")
    notes = [made.more] if made.more else []
    if untested:
        notes.append(f"{untested:,} of {valid:,}: split brain {NOT_TESTED}")
    if failed > 0:
        notes.append(f"{failed:,} of {valid:,}: {_name_ending(cell)}")
    made = made._replace(more="; ".join(notes))
    if cell["overlap"] >= MIN_DISPLAYED_TIME_S:
        return made._replace(
            two=format_time(cell["overlap"]),
            overlap=cell["overlap"],
            is_stale=needs_quorum(cell["algorithm"]),
        )
    return made


def _describe_time(cell: dict[Any, Any]) -> MatrixCell:
    """Build the cell of a system that recovered in most trials."""
    time = cell["time"]
    if math.isnan(time):
        leaderless = format_time(cell["leaderless"])
        return MatrixCell(UNKNOWN, detail=f"no failover was recorded; leaderless for {leaderless}")
    _, length = split_duration(cell["fault"])
    fills_fault = bool(length) and cell["leaderless"] >= NEARLY_ALL * seconds(length)
    span = f"{format_time(cell['shortest'])} to {format_time(cell['longest'])}"
    return MatrixCell(
        text=format_time(time),
        heat=_heat(time),
        more="as long as the fault" if fills_fault else "",
        detail=f"{fault_label(cell['fault'])}: {span} in {pluralize(cell['finished'], 'trial')}",
        time=time,
    )


def _name_ending(cell: dict[Any, Any]) -> str:
    """Say how the trials of a cell ended that did not end with one leader."""
    if cell["no_leader"]:
        return f"> {format_time(cell['waited'])}"
    return "split brain" if cell["split"] else "unstable"


def _describe_failure(cell: dict[Any, Any], failed: int) -> MatrixCell:
    """Build the cell of a system that had not recovered when most of its trials ended."""
    count = f"{failed:,} of {cell['valid']:,} trials"
    if 2 * cell["split"] > failed:
        failure = Failure.SPLIT_BRAIN
        time = cell["split_for"]
    elif 2 * cell["no_leader"] > failed:
        failure = Failure.NO_LEADER
        time = cell["waited"]
    else:
        return MatrixCell("unstable", 90, detail=f"the leader kept changing in {count}")
    return MatrixCell(
        text=f"> {format_time(time)}",
        heat=100,
        more=failure.value,
        detail=f"{failure.value} when {count} ended",
        time=time,
        failure=failure,
    )


def _heat(time: float) -> int:
    """Map a time in seconds to a shade, on a log scale."""
    seen = max(time, LIGHTEST_TIME)
    powers = math.log(seen / LIGHTEST_TIME)
    part = powers / math.log(DARKEST_TIME / LIGHTEST_TIME)
    return round(90 * min(1, max(0, part)))
