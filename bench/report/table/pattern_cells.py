"""Measure the three properties of an election, and its cost, under one failure pattern.

A cell is a length or a count, and has a mark if something failed. No threshold decides that.

To add a kind of failure to the opening lines, add a `Mark` and its rule here, and its words for the
terminal to `REMARKS` in `pattern_grids.py`.
"""

from enum import Enum
from typing import Any, NamedTuple

import pandas as pd

from bench.report.data.classification import Outcome, mark_outcome, mark_served, mark_unreached
from bench.report.data.grouping import CELL_COLUMNS, CellKey, read_cells
from bench.report.data.measures import MESSAGES, Caveat, Measure
from bench.report.data.results import Results, once
from bench.report.table.cells import Cell, mark_waiting
from bench.report.table.outcomes import (
    TO_THE_END,
    Ending,
    mark_lasting,
    mark_two_leaders,
    mark_uncounted,
)
from bench.report.table.sections import Section
from bench.trial.cut_outcome import REPEATED_ELECTIONS, CutOutcome
from bench.trial.execution_record import StopReason
from bench.trial.faults.spec import FaultSpec
from bench.trial.format_names_and_units import NOT_TESTED

SAME_TERM = "same term"  # of two leaders that never overlapped
NO_MAJORITY = "no majority"  # in place of the downtime of an algorithm that waits for one


class Property(Enum):
    """A row of the figure of the failure patterns."""

    FAULT_TOLERANCE = "Fault tolerance"
    UNIQUENESS = "Uniqueness"
    TERMINATION = "Termination"
    COST = "Cost"


class Mark(Enum):
    """What failed in a cell. The value follows the name of an algorithm in a sentence."""

    NO_LEADER = "had no leader"
    TWO_LEADERS = "had split brain"
    STALE_LEADER = "had a stale leader"
    NO_AGREEMENT = "ended without agreement"
    UNSTABLE = f"had {REPEATED_ELECTIONS}"
    HORIZON = "did not finish before the horizon"
    GUARD = "ran into the limit on messages and timers"
    NO_QUORUM = "waits for a majority"

    @property
    def is_by_design(self) -> bool:
        """Return whether a correct algorithm with a quorum has it, too."""
        return self in (Mark.STALE_LEADER, Mark.NO_QUORUM)


class PatternCell(NamedTuple):
    """One property of one algorithm under one pattern."""

    text: str
    length: float | None = None  # of its bar, in seconds, messages, or as a fraction of the trials
    mark: Mark | None = None
    marked: int = 0  # trials that have the mark
    trials: int = 0
    is_tested: bool = True

    @property
    def is_failure(self) -> bool:
        """Return whether it has a mark that a correct algorithm would not have."""
        return self.mark is not None and not self.mark.is_by_design

    @property
    def is_always_marked(self) -> bool:
        """Return whether every trial has its mark."""
        return self.mark is not None and self.marked >= self.trials


Cells = dict[Property, dict[str, PatternCell]]  # and by algorithm

NOT_SEEN = PatternCell("–")
UNTESTED = PatternCell(NOT_TESTED, is_tested=False)
NOT_RUN = PatternCell("not run", is_tested=False)
NOT_TIMED = PatternCell("not timed")  # older rows have a time only if a successor took office
NO_MEAN = PatternCell("no mean")
NO_FAULT = PatternCell("no fault", is_tested=False)


class Tally(NamedTuple):
    """The valid trials of a cell, by what happened in them."""

    reached: int = 0  # the fault began
    timed: int = 0  # and it lasted long enough for two leaders, which the clocks would have shown
    leaderless: int = 0  # at the end, after the fault
    split: int = 0
    split_lasting: int = 0
    stale: int = 0
    stale_lasting: int = 0
    uncounted: int = 0  # older rows, whose two leaders may have lasted
    unfinished: int = 0  # the next four are some of these
    unstable: int = 0
    stopped: int = 0
    guarded: int = 0
    without_quorum: int = 0
    split_s: float = 0.0  # the total of the worst trial, like the next
    stale_s: float = 0.0


@once
def list_tallies(results: Results) -> dict[CellKey, Tally]:
    """Return the tally of each cell that has valid trials."""
    trials = results.valid
    overlap = trials["overlap_anywhere"]
    is_reached = ~mark_unreached(trials)
    is_too_short = mark_outcome(trials, Outcome.NOT_TESTED) & overlap.notna()
    is_stopped = ~trials["elected"] & (trials["stop"] == StopReason.HORIZON)
    is_cut_short = is_stopped & (trials["option_horizon"] != "auto")
    is_split = mark_outcome(trials, Outcome.SPLIT_BRAIN)
    is_stale = mark_two_leaders(trials) & ~is_split
    is_leaderless = ~mark_served(trials)
    is_unstable = trials["livelock"].isin([True])
    is_unstable |= trials["cut_outcome"] == CutOutcome.KEEPS_CHANGING
    marks = {
        "reached": is_reached,
        "timed": is_reached & ~is_too_short & ~is_cut_short & overlap.notna(),
        "leaderless": is_reached & is_leaderless,
        "split": is_split,
        "split_lasting": is_split & mark_lasting(trials),
        "stale": is_stale,
        "stale_lasting": is_stale & mark_lasting(trials),
        "uncounted": mark_uncounted(trials),
        "unfinished": ~trials["elected"] | is_leaderless | is_unstable,
        "unstable": is_unstable,
        "stopped": is_stopped,
        "guarded": trials["guard"] != "",
        "without_quorum": mark_waiting(trials),
    }
    lengths = {"split_s": overlap.where(is_split), "stale_s": overlap.where(is_stale)}
    cells: Any = [trials[key] for key in CELL_COLUMNS]
    counts = pd.DataFrame(marks).groupby(cells).sum()
    longest = pd.DataFrame(lengths).groupby(cells).max().fillna(0.0)
    return {key: Tally(**row) for key, row in read_cells(counts.join(longest)).items()}


def measure_section(results: Results, section: Section, time: Measure) -> Cells:
    """Return the cells of each algorithm of a section."""
    cells: Cells = {row: {} for row in Property}
    for key in section.keys:
        name = key.algorithm
        tally = list_tallies(results.whole).get(key, Tally())
        messages = section.show(MESSAGES)[name]
        downtime = NO_FAULT
        if is_fault(section.conditions.spec):
            downtime = measure_fault_tolerance(section.columns[time][name], tally)
        cells[Property.FAULT_TOLERANCE][name] = downtime
        cells[Property.UNIQUENESS][name] = measure_uniqueness(messages.ending, tally)
        cells[Property.TERMINATION][name] = measure_termination(messages.ending, tally)
        cells[Property.COST][name] = measure_cost(messages)
    return cells


def is_fault(fault: FaultSpec) -> bool:
    """Return whether anything fails. To watch a cluster, or to slow all links, is no fault."""
    hits_nodes = set(fault.node_faults) - {"observe"}
    return bool(hits_nodes) or any(part.name != "delay" for part in fault.link_faults)


def measure_fault_tolerance(time: Cell, tally: Tally) -> PatternCell:
    """Return the median downtime, with a mark if some trial ended without a leader."""
    if not tally.reached:
        return UNTESTED
    mark = None
    if tally.leaderless:
        mark = Mark.NO_QUORUM if tally.without_quorum == tally.leaderless else Mark.NO_LEADER
    if time.has_value:
        return PatternCell(time.text, time.value, mark, tally.leaderless, time.ending.trials)
    if mark:
        text = NO_MAJORITY if mark is Mark.NO_QUORUM else "no leader"
        return PatternCell(text, None, mark, tally.leaderless, time.ending.trials)
    if tally.guarded:
        return PatternCell("stopped", None, Mark.GUARD, tally.guarded, time.ending.trials)
    return NOT_TIMED


def measure_uniqueness(ending: Ending, tally: Tally) -> PatternCell:
    """Return the worst trial's time with two leaders: of split brain, or else of a stale one."""

    def measure(mark: Mark, count: int, seconds: float, lasting: int) -> PatternCell:
        if lasting or not seconds:
            text = TO_THE_END if lasting else SAME_TERM
            return PatternCell(text, None, mark, count, ending.trials)
        bound = "≥ " if tally.uncounted else ""
        return PatternCell(bound + ending.format_ms(seconds), seconds, mark, count, ending.trials)

    if tally.split:
        return measure(Mark.TWO_LEADERS, tally.split, tally.split_s, tally.split_lasting)
    if tally.stale:
        return measure(Mark.STALE_LEADER, tally.stale, tally.stale_s, tally.stale_lasting)
    return NOT_SEEN if tally.timed else UNTESTED


def measure_termination(ending: Ending, tally: Tally) -> PatternCell:
    """Count the trials without one stable leader that all live nodes follow."""
    count = tally.unfinished
    if not count:
        return NOT_SEEN if tally.reached else UNTESTED
    # A cause is named only if it explains all of them
    causes = {
        Mark.NO_QUORUM: tally.without_quorum,
        Mark.UNSTABLE: tally.unstable,
        Mark.GUARD: tally.guarded,
        Mark.HORIZON: tally.stopped,
    }
    mark = next((cause for cause in causes if causes[cause] == count), Mark.NO_AGREEMENT)
    text = f"{count:,} of {ending.trials:,}"
    return PatternCell(text, count / ending.trials, mark, count, ending.trials)


def measure_cost(messages: Cell) -> PatternCell:
    """Return the mean messages, or why there are none."""
    if messages.has_value:
        return PatternCell(messages.text, messages.value)
    if messages.caveat is Caveat.PERIODIC:
        return PatternCell("heartbeats")
    return NO_MEAN if messages.ending.trials else UNTESTED
