"""Measure the three properties of an election, and its cost, under one failure pattern.

A cell is a length or a count, and has a mark if something failed. No threshold decides that.

Both come from the cell's `Ending`. To name a symptom in the opening lines, add it to `SYMPTOMS`,
and outside Termination also give it a `Mark`.
"""

import math
from enum import Enum
from typing import NamedTuple

from bench.report.data.classification import TWO_LEADERS, UNELECTED, UNSTABLE
from bench.report.data.measures import IDLE_MESSAGES, MESSAGES, Caveat, Measure
from bench.report.table.cells import Cell
from bench.report.table.outcomes import TO_THE_END, Ending, Symptom
from bench.report.table.sections import Section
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


# The symptoms that each row shows
SYMPTOMS = {
    Property.FAULT_TOLERANCE: (Symptom.NO_LEADER, Symptom.SPURIOUS_ELECTION, Symptom.OUTAGE),
    Property.UNIQUENESS: TWO_LEADERS,
    Property.TERMINATION: (*UNELECTED, *UNSTABLE),
    Property.COST: (),
}


class Mark(Enum):
    """What failed in a cell. The value follows the name of an algorithm in a sentence.

    Under Termination, a sentence names the cell's `symptoms` instead.
    """

    NO_LEADER = "had no leader"
    TWO_LEADERS = "had split brain"
    STALE_LEADER = "had a stale leader"
    UNFINISHED = "did not finish"
    ENDLESS = "never stopped sending"
    UNSTABLE = "had no stable one"
    HORIZON = "reached the horizon"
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
    marked: int = 0  # trials that have the mark, and for which the pattern is to blame
    trials: int = 0
    is_tested: bool = True
    outages: str = ""  # behind a median of 0, as in `80 in 3/20`
    symptoms: tuple[Symptom, ...] = ()  # of the marked trials, under Termination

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
NO_RATE = PatternCell("no rate")
NO_FAULT = PatternCell("no fault", is_tested=False)


def measure_section(section: Section, time: Measure) -> Cells:
    """Return the cells of each algorithm of a section."""
    cells: Cells = {row: {} for row in Property}
    for key in section.keys:
        name = key.algorithm
        messages = section.show(MESSAGES)[name]
        downtime = NO_FAULT
        if is_fault(section.conditions.spec):
            downtime = measure_fault_tolerance(section.columns[time][name])
        cells[Property.FAULT_TOLERANCE][name] = downtime
        cells[Property.UNIQUENESS][name] = measure_uniqueness(messages.ending)
        cells[Property.TERMINATION][name] = measure_termination(messages.ending)
        cells[Property.COST][name] = measure_cost(section.show(section.costs[0])[name])
    return cells


def is_fault(fault: FaultSpec) -> bool:
    """Return whether anything fails. To watch a cluster, or to slow all links, is no fault."""
    hits_nodes = set(fault.node_faults) - {"observe"}
    return bool(hits_nodes) or any(part.name != "delay" for part in fault.link_faults)


def measure_fault_tolerance(time: Cell) -> PatternCell:
    """Return the median downtime, with a mark if some trial ended without a leader."""
    ending = time.ending
    if not ending.reached:
        return UNTESTED
    mark = None
    if leaderless := ending.count_trials(Symptom.NO_LEADER):
        mark = Mark.NO_QUORUM if ending.waiting == leaderless else Mark.NO_LEADER
    if time.has_value:
        outages = _format_outages(ending) if time.value == 0 else ""
        return PatternCell(time.text, time.value, mark, leaderless, ending.trials, outages=outages)
    if mark:
        text = NO_MAJORITY if mark is Mark.NO_QUORUM else "no leader"
        return PatternCell(text, None, mark, leaderless, ending.trials)
    if ending.guarded:
        return PatternCell("stopped", None, Mark.GUARD, ending.guarded, ending.trials)
    return NOT_TIMED


def _format_outages(ending: Ending) -> str:
    """Return the median ms of a cell's outages and their share, or else an empty string."""
    if Symptom.OUTAGE not in ending.symptoms:
        return ""
    cases = ending.symptoms[Symptom.OUTAGE]
    length = TO_THE_END if math.isinf(cases.median_s) else ending.format_ms(cases.median_s)
    return f"{length} in {len(cases.numbers):,}/{ending.trials:,}"


def measure_uniqueness(ending: Ending) -> PatternCell:
    """Return the worst trial's time with two leaders: of split brain, or else of a stale one."""
    seen = [it for it in ending.symptoms if it in TWO_LEADERS]
    if not seen:
        return NOT_SEEN if ending.timed else UNTESTED
    symptom = next((it for it in seen if ending.symptoms[it].blamed), seen[0])
    cases = ending.symptoms[symptom]
    mark = Mark.TWO_LEADERS if symptom is Symptom.SPLIT_BRAIN else Mark.STALE_LEADER
    cell = PatternCell(SAME_TERM, None, mark, cases.blamed, ending.trials)
    if cases.lasting:
        return cell._replace(text=TO_THE_END)
    if cases.longest_s > 0:
        bound = "≥ " if ending.uncounted else ""
        return cell._replace(text=bound + ending.format_ms(cases.longest_s), length=cases.longest_s)
    return cell


def measure_termination(ending: Ending) -> PatternCell:
    """Count the trials without one stable leader that all live nodes follow."""
    count = ending.unfinished
    if not count:
        return NOT_SEEN if ending.reached else UNTESTED
    # A cause is named only if it explains all of them
    causes = {
        Mark.NO_QUORUM: ending.waiting,
        Mark.UNSTABLE: ending.count_trials(*UNSTABLE),
        Mark.GUARD: ending.guarded,
        Mark.ENDLESS: ending.count_trials(Symptom.ENDLESS_MESSAGES),
        Mark.HORIZON: ending.stopped,
    }
    mark = next((cause for cause in causes if causes[cause] == count), Mark.UNFINISHED)
    cell = PatternCell(
        ending.format_share(count), count / ending.trials, mark, count, ending.trials
    )
    if mark is Mark.NO_QUORUM:
        return cell
    # A fault that never came is not to blame
    blamed = (it for it, cases in ending.symptoms.items() if cases.blamed)
    symptoms = tuple(it for it in blamed if it in SYMPTOMS[Property.TERMINATION])
    return cell._replace(marked=count - (ending.trials - ending.reached), symptoms=symptoms)


def measure_cost(messages: Cell) -> PatternCell:
    """Return the mean messages or those of a second, or why there are none."""
    if messages.measure is IDLE_MESSAGES and messages.ending.trials:
        # It has no bar, since the others of its row have another unit
        return PatternCell(f"{messages.text} a second") if messages.has_value else NO_RATE
    if messages.has_value:
        return PatternCell(messages.text, messages.value)
    if messages.caveat is Caveat.PERIODIC:
        return PatternCell("heartbeats")
    return NO_MEAN if messages.ending.trials else UNTESTED
