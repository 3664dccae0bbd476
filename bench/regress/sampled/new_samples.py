"""Measure a case for a new baseline, with as many trials as its counts need."""

from typing import NamedTuple

from msgspec.structs import replace

from bench.regress.oracle.checked_simulation import DECLARE_IDS
from bench.regress.sampled.cases import SampledCase
from bench.regress.sampled.mean_comparison import (
    INITIAL_TRIALS,
    Counts,
    CountSample,
    count_messages,
    count_needed_trials,
    make_sample,
    make_simulation,
)
from bench.trial.execution_record import Execution, StopReason
from bench.trial.failure_detector import Detector
from bench.trial.row import was_disconnected
from bench.trial.scenario import Scenario, is_program

# Work is counted in simulated messages, so that every machine runs the same trials
NODE_WORK = 15  # to make a node
DETECTOR_WORK = 10  # for each pair of nodes that exchange a detector's heartbeats
PROGRAM_SLOWDOWN = 10
SAMPLE_WORK = 30_000  # for the trials of one case; about half a second
CHECKED_WORK = 1_500  # for those of them that the gate repeats every time
CHECKED_TRIALS = (2, 10)  # minimum and maximum


class LeftOut(NamedTuple):
    """A case that no baseline holds, because its counts are not those of an election."""

    reason: str


def sample_new_case(case: SampledCase) -> CountSample | LeftOut:
    """Run the trials of a case. Each must elect a leader, unless the election is implicit."""
    sample = measure_case(case)
    if isinstance(sample, LeftOut) and not case.is_within_model:
        return LeftOut("its model excludes such faults, and it does not survive them")
    return sample


def measure_case(case: SampledCase) -> CountSample | LeftOut:
    """Run a few trials, and more if their counts vary."""
    first = run_elections(case, range(INITIAL_TRIALS))
    if isinstance(first, LeftOut):
        return first
    look = make_sample(first)
    work = estimate_work(case, look)
    needed = min(count_needed_trials(look, is_program(case.algorithm)), SAMPLE_WORK // work)
    rest = run_elections(case, range(INITIAL_TRIALS, needed))
    if isinstance(rest, LeftOut):
        return rest
    least, most = CHECKED_TRIALS
    checked = max(least, min(most, CHECKED_WORK // work))
    sample = make_sample(first[:checked], first[checked:], rest)
    if sample.counts["failed"].mean == 1:
        return LeftOut("no election ends with one leader")
    return replace(sample, checked=checked, window=case.window)


def run_elections(case: SampledCase, reps: range) -> list[Counts] | LeftOut:
    """Return the counts of some trials, or why one of them failed."""
    trials = list[Counts]()
    for rep in reps:
        simulation = make_simulation(case, rep)
        counts, has_ended = simulation.observe()
        must_elect = simulation.node_class.model.election == "explicit"
        if not has_ended or (counts["failed"] and must_elect):
            return LeftOut(explain_failure(case, simulation.execution, simulation.scenario))
        trials.append(counts)
    return trials


def explain_failure(case: SampledCase, execution: Execution, scenario: Scenario) -> str:
    """Say why a trial has elected no leader."""
    reason = "an election ends without one leader"
    if execution.stop == StopReason.ERROR:
        reason = f"the algorithm raises {execution.error}"
    elif was_disconnected(execution, scenario):
        reason = "the fault disconnects the graph"
    elif execution.stop == StopReason.HORIZON:
        limits = f"{scenario.limit:,} events or {scenario.horizon / scenario.delta:,.0f} δ"
        reason = f"an election takes more than {limits}"
    if case.variation == "ids=large":
        reason += f"; {DECLARE_IDS}"
    return reason


def estimate_work(case: SampledCase, look: CountSample) -> int:
    """Estimate how long a trial takes, in simulated messages."""
    work = count_messages(look) + NODE_WORK * case.n
    if case.detector != Detector.PERFECT:
        work += DETECTOR_WORK * case.n**2
    return work * PROGRAM_SLOWDOWN if is_program(case.algorithm) else work
