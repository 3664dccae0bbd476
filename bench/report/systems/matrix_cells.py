"""Put a cell of a real system into the few words of the matrix."""

import math
from typing import NamedTuple

from bench._support.plural import pluralize
from bench.report.data.aggregates import NEARLY_ALL
from bench.report.data.classification import Outcome
from bench.report.data.measures import FAILOVER, LEADERLESS
from bench.report.systems.fault_columns import shows_failover
from bench.report.table.system_cells import SystemCell
from bench.trial.format_names_and_units import NOT_TESTED, format_time
from bench.trial.two_leaders import name_two_leaders

STAND_IN_NOTE = "stand-in API server"
# Seconds that have the lightest and the darkest colour
LIGHTEST_TIME = 0.01
DARKEST_TIME = 60.0
UNKNOWN = "?"  # instead of a time that was not recorded


class MatrixCell(NamedTuple):
    """A cell of the matrix."""

    text: str  # the median time, or a lower bound if most trials ended first
    heat: int = 0  # how dark it is, in percent; 100 if the system did not recover
    two: str = ""  # for how long two led and in how many trials, if they did
    more: str = ""  # what else a reader has to know, in a few words
    detail: str = ""  # the trials behind it
    before: str = ""  # the text of the older run if it was another one
    time: float = 0.0  # the seconds behind `text`
    overlap: float = 0.0  # the seconds behind `two`
    is_stale: bool = False  # whether the second leader had no quorum
    failure: Outcome | None = None  # how most trials ended, if not with one leader
    uses_stand_in: bool = False

    @property
    def two_leaders(self) -> str:
        """Return `two` with what it means, as in `split brain 2.85 s`."""
        return f"{name_two_leaders(self.is_stale).value} {self.two}"


def make_matrix_cell(cell: SystemCell) -> MatrixCell:
    """Describe the trials of one system under one fault."""
    made = _describe_trials(cell)
    details = [made.detail]
    ending = cell.ending
    # Unless the cell says so already
    if ending.duration and made.failure is not Outcome(name_two_leaders(cell.has_quorum)):
        two = f"{ending.duration} {ending.frequency}".strip()
        made = made._replace(two=two, overlap=ending.overlap_s, is_stale=cell.has_quorum)
        details.append(f"two leaders for up to {format_time(ending.longest_overlap_s)}")
    if cell.uses_stand_in:
        details.append(STAND_IN_NOTE)
    return made._replace(uses_stand_in=cell.uses_stand_in, detail="; ".join(details))


def _describe_trials(cell: SystemCell) -> MatrixCell:
    valid = cell.ending.trials
    if not valid:
        reason, _, _ = cell.tally.invalid_reason.partition(". ")
        detail = f"none of {cell.tally.trials:,} trials is valid: {reason}"
        return MatrixCell("no result", detail=detail)
    if cell.fails:
        return _describe_failure(cell)

    made = _describe_time(cell)
    untested = cell.tally.untested
    # A lock that stays taken for the whole fault is a result, but not one on split brain
    if untested == valid and not made.more:
        return MatrixCell(NOT_TESTED, detail=f"{cell.conditions.title} had no effect")
    notes = [made.more] if made.more else []
    if untested:
        notes.append(f"{untested:,} of {valid:,}: split brain {NOT_TESTED}")
    if cell.failed:
        notes.append(f"{cell.failed:,} of {valid:,}: {_name_ending(cell)}")
    return made._replace(more="; ".join(notes))


def _describe_time(cell: SystemCell) -> MatrixCell:
    """Build the cell of a system that recovered in most trials."""
    leaderless = cell.estimates[LEADERLESS]
    fills_fault = leaderless.value >= NEARLY_ALL * cell.conditions.spec.duration_s
    time = cell.estimates[FAILOVER]
    # If nobody took over, the time without a leader is all there is to show
    if not shows_failover(cell.conditions.fault) or (fills_fault and not time.trials):
        time = leaderless
    if not time.trials:
        detail = f"no failover was recorded; leaderless for {format_time(leaderless.value)}"
        return MatrixCell(UNKNOWN, detail=detail)
    span = f"{format_time(time.least)} to {format_time(time.most)}"
    return MatrixCell(
        text=format_time(time.value),
        heat=_heat(time.value),
        more="as long as the fault" if fills_fault and time.value >= leaderless.value else "",
        detail=f"{cell.conditions.title}: {span} in {pluralize(time.trials, 'trial')}",
        time=time.value,
    )


def _name_ending(cell: SystemCell) -> str:
    """Say how the trials of a cell ended that did not end with one leader."""
    if cell.tally.ended_leaderless:
        return f"> {format_time(cell.tally.leaderless_for_s)}"
    return "two leaders at the end" if cell.tally.ended_with_two else "unstable"


def _describe_failure(cell: SystemCell) -> MatrixCell:
    """Build the cell of a system that had not recovered when most of its trials ended."""
    count = f"{cell.failed:,} of {cell.ending.trials:,} trials"
    if 2 * cell.tally.ended_with_two > cell.failed:
        failure = cell.ending.outcome
        time = cell.tally.with_two_for_s
    elif 2 * cell.tally.ended_leaderless > cell.failed:
        failure = Outcome.NO_LEADER
        time = cell.tally.leaderless_for_s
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
