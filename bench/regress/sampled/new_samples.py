"""Measure a case for a new baseline, with as many trials as its counts need."""

from typing import NamedTuple

from msgspec.structs import replace

from bench.regress.oracle.checked_simulation import DECLARE_IDS, RUNAWAY_EVENTS
from bench.regress.sampled.cases import SampledCase, list_periodic_kinds
from bench.regress.sampled.mean_comparison import (
    INITIAL_TRIALS,
    MAX_ENDLESS_TRIALS,
    UNFINISHED,
    Counts,
    CountSample,
    count_messages,
    count_needed_trials,
    count_trial,
    make_sample,
    make_simulation,
)
from bench.trial.availability import ends_in_deadlock
from bench.trial.execution_record import StopReason
from bench.trial.failure_detector import Detector
from bench.trial.judge_election import was_disconnected
from bench.trial.row import DEADLOCK
from bench.trial.scenario import find_algorithm, is_program

# Work is counted in simulated messages, so that every machine runs the same trials
NODE_WORK = 15  # to make a node
DETECTOR_WORK = 10  # for each pair of nodes that exchange a detector's heartbeats
PROGRAM_SLOWDOWN = 10
SAMPLE_WORK = 30_000  # for the trials of one case; about half a second
CHECKED_WORK = 1_500  # for those of them that the gate repeats every time
CHECKED_TRIALS = (2, 10)  # minimum and maximum
# Under a fault that the model excludes, a case is gated only if at most this fraction fails.
# Otherwise a redundant message would mask the fault, and removing it would be a regression
MAX_FAILED_OUTSIDE_MODEL = 0.1
OUTSIDE_MODEL = "its model excludes such faults, and it does not survive them"


class LeftOut(NamedTuple):
    """A case that no baseline holds, because its counts are not those of an election."""

    reason: str


def sample_new_case(case: SampledCase, is_gated: bool = False) -> CountSample | LeftOut:
    """Measure a case, with its fraction of failed elections, unless too many of them fail.

    A case that `is_gated` already is kept as long as any election succeeds.
    """
    is_wanted = is_gated or case.is_within_model
    first = run_elections(case, range(INITIAL_TRIALS))
    look = make_sample(first)
    if look.violations and case.has_declared_parameters:
        return look
    if look.failed == 1:
        return LeftOut(explain_failure(case) if is_wanted else OUTSIDE_MODEL)
    if not is_wanted and fails_often(case, look):
        return LeftOut(OUTSIDE_MODEL)

    work = estimate_work(case, look)
    needed = min(count_needed_trials(look, is_program(case.algorithm)), SAMPLE_WORK // work)
    rest = run_elections(case, range(INITIAL_TRIALS, needed))
    least, most = CHECKED_TRIALS
    return make_entry(case, first + rest, checked=max(least, min(most, CHECKED_WORK // work)))


def repeat_entry(case: SampledCase, stored: CountSample) -> CountSample:
    """Repeat the trials of an unchanged entry, for the details that an older baseline lacks."""
    return make_entry(case, run_elections(case, range(stored.trials)), stored.checked)


def make_entry(case: SampledCase, trials: list[Counts], checked: int) -> CountSample:
    """Summarize the trials of a case, of which the gate will repeat the first `checked`."""
    sample = make_sample(trials[:checked], trials[checked:])
    periodic = list_periodic_kinds(case.algorithm)
    return replace(sample, checked=checked, window=case.window, periodic=periodic)


def run_elections(case: SampledCase, reps: range) -> list[Counts]:
    """Return the counts of some trials, or only of the first few if none of those terminates."""
    trials = list[Counts]()
    for rep in reps:
        trials.append(count_trial(make_simulation(case, rep)))
        if len(trials) == MAX_ENDLESS_TRIALS and all(UNFINISHED in counts for counts in trials):
            break
    return trials


def fails_often(case: SampledCase, look: CountSample) -> bool:
    """Return whether too many trials fail. An implicit election may, as long as it terminates."""
    is_implicit = find_algorithm(case.algorithm).model.election == "implicit"
    failed = look.unfinished / look.trials if is_implicit else look.failed
    return failed > MAX_FAILED_OUTSIDE_MODEL


def explain_failure(case: SampledCase) -> str:
    """Say why no trial elects a leader, from the first one."""
    simulation = make_simulation(case, 0)
    execution, scenario = simulation.run(), simulation.scenario
    reason = "no election ends with exactly one leader"
    if execution.stop == StopReason.ERROR:
        reason = f"the algorithm raises {execution.error}"
    elif was_disconnected(execution, scenario):
        reason = "the fault disconnects the graph"
    elif ends_in_deadlock(execution, scenario):
        reason = DEADLOCK
    elif execution.stop == StopReason.HORIZON:
        limits = f"{scenario.limit:,} events or {scenario.horizon / scenario.delta:,.0f} δ"
        reason = f"an election takes more than {limits}"
    if case.variation == "ids=large":
        reason += f"; {DECLARE_IDS}"
    return reason


def estimate_work(case: SampledCase, look: CountSample) -> int:
    """Estimate how long a trial takes, in simulated messages."""
    work = count_messages(look) + NODE_WORK * case.n
    work += RUNAWAY_EVENTS * look.unfinished // look.trials
    if case.detector != Detector.PERFECT:
        work += DETECTOR_WORK * case.n**2
    return work * PROGRAM_SLOWDOWN if is_program(case.algorithm) else work
