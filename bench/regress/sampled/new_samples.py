"""Measure a case that the baseline lacks, or whose entry is renewed."""

from typing import NamedTuple

from bench._support.stats import fisher_exact
from bench.oracle.checked_simulation import DECLARE_IDS
from bench.regress.sampled.cases import SampledCase
from bench.regress.sampled.grid import MAX_EXPENSIVE_NODES
from bench.regress.sampled.mean_comparison import FALSE_ALARM_RATE
from bench.regress.sampled.samples import (
    MAX_TRIALS,
    MIN_TRIALS,
    UNFINISHED,
    Counts,
    CountSample,
    count_trial,
    list_defects,
    make_simulation,
    simulate_trials,
    summarize,
)
from bench.trial.availability import ends_in_deadlock
from bench.trial.execution_record import StopReason
from bench.trial.judge_election import explain_endless, find_excuse, was_disconnected
from bench.trial.resolve import runs_asyncio
from bench.trial.row import DEADLOCK
from bench.trial.scenario import Scenario, find_algorithm, is_program
from bench.trial.withheld import explain_withheld

MAX_ENDLESS_TRIALS = 3  # a new case that begins with so many is left out, since each takes long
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
    trials = list[Counts]()
    for rep in range(MIN_TRIALS):
        trials.append(count_trial(case, rep))
        if list_defects(trials):
            continue
        if not is_wanted and fails_often(case, trials):
            return LeftOut(OUTSIDE_MODEL)
        if never_elects(trials, is_gated):
            return LeftOut(explain_failure(case) if is_wanted else OUTSIDE_MODEL)
    needed = count_needed_trials(case, summarize(case, trials))
    return summarize(case, trials + simulate_trials((case, range(MIN_TRIALS, needed))))


def count_needed_trials(case: SampledCase, sample: CountSample) -> int:
    """Return how many trials a baseline holds of a case: more if they vary, and are quick."""
    varies = any(mean.spread for mean in sample.counts.values())
    is_slow_code = is_program(case.algorithm) or runs_asyncio(find_algorithm(case.algorithm))
    is_quick = case.n <= MAX_EXPENSIVE_NODES and not is_slow_code
    return MAX_TRIALS if varies and is_quick and not case.is_measured else MIN_TRIALS


def never_elects(trials: list[Counts], is_gated: bool) -> bool:
    """Return whether the first trials suffice to say that no election succeeds."""
    if len(trials) == MAX_ENDLESS_TRIALS and not is_gated:
        return all(UNFINISHED in counts for counts in trials)
    return len(trials) == MIN_TRIALS and all(counts["failed"] for counts in trials)


def could_all_fail(before: CountSample) -> bool:
    """Return whether so many elections of a case failed that chance may now fail all of them."""
    failed = round(before.failed * before.trials)
    return fisher_exact(failed, before.trials, MIN_TRIALS, MIN_TRIALS) > FALSE_ALARM_RATE


def fails_often(case: SampledCase, trials: list[Counts]) -> bool:
    """Return whether too many trials fail. An implicit election may, as long as it terminates."""
    is_implicit = find_algorithm(case.algorithm).model.election == "implicit"
    failed = sum(UNFINISHED in counts if is_implicit else counts["failed"] for counts in trials)
    return failed > MAX_FAILED_OUTSIDE_MODEL * MIN_TRIALS


def explain_failure(case: SampledCase) -> str:
    """Say why no trial elects a leader, from the first one."""
    simulation = make_simulation(case, 0)
    execution, scenario = simulation.run(), simulation.scenario
    reason = "no election ends with exactly one leader"
    if execution.stop == StopReason.ERROR:
        reason = f"the algorithm raises {execution.error}"
    elif was_disconnected(execution, scenario):
        reason = "the fault disconnects the graph"
    elif withheld := find_excuse(execution, scenario):
        reason = explain_withheld(withheld)
    elif ends_in_deadlock(execution, scenario):
        reason = DEADLOCK
    elif execution.stop == StopReason.HORIZON:
        reason = explain_endless(execution, scenario) or describe_limits(scenario)
    if case.variation == "ids=large":
        reason += f"; {DECLARE_IDS}"
    return "; ".join([reason, *execution.notes[:1]])


def describe_limits(scenario: Scenario) -> str:
    """Say what it means that the trial of a scenario did not end."""
    limits = f"{scenario.limit:,} events or {scenario.horizon / scenario.delta:,.0f} δ"
    return f"an election takes more than {limits}"
