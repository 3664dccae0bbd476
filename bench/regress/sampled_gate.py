"""Choose the sampled cases of an algorithm, and judge their samples as they arrive."""

from collections.abc import Iterator
from typing import NamedTuple

from msgspec.structs import replace

from algorithms import ALGORITHMS
from bench.errors import BadInputError
from bench.oracle.theorem_check import sends_only_heartbeats
from bench.regress.case_result import CaseResult
from bench.regress.exact_cases import LARGE_SIZES as EXACT_LARGE_SIZES
from bench.regress.exact_cases import is_exact_case, make_case_scenario
from bench.regress.judge import judge_case
from bench.regress.measurements import LeftOutCase, SampledMeasurement, Trials
from bench.regress.sampled.cases import (
    SampledCase,
)
from bench.regress.sampled.grid import LARGE_SIZES, list_cases, list_detector_cases
from bench.regress.sampled.known_failures import list_failures
from bench.regress.sampled.mean_comparison import z_threshold
from bench.regress.sampled.message_attribution import SAFETY_VIOLATION
from bench.regress.sampled.new_samples import LeftOut, sample_new_case
from bench.regress.sampled.samples import CountSample
from bench.regress.sampled.stored_samples import add_message_limits, repeat_sample
from bench.regress.sampled_checks import Comparison, Comparisons, compare_samples, compare_together
from bench.regress.stored_cases import StoredCases
from bench.trial.scenario import find_algorithm

MAX_FAILOVER_NODES = 16  # of a built-in algorithm whose larger failovers are exact cases
DETECTOR_HOST = "bully"  # beside which the detector is counted; it elects under every fault


class SampleJob(NamedTuple):
    """The trials of one case, to be run."""

    case: SampledCase
    before: CountSample | None  # None if the case is new
    names_failures: bool = False  # whether its defects stand for the baseline's unnamed failures

    def run(self) -> CountSample | LeftOut:
        try:
            if self.before is None:
                return sample_new_case(self.case)
            return repeat_sample(self.case, self.before)
        except BadInputError as error:
            # An adapter may go wrong only under one fault, such as a restart
            raise BadInputError(f"{error} (case{self.case.name}: {self.case})") from None

    @property
    def rank(self) -> tuple[bool, int]:
        """Order the jobs: those that say which defects are recorded, and then the smallest."""
        return not self.names_failures, self.case.n


class SampledGate:
    """The sampled cases of one algorithm: those of the baseline, and those of today's code.

    Only the baseline that `is_own`, the project's, gates the failure detector. In any other, an
    upgrade of the suite could fail unchanged code.
    """

    def __init__(self, stored: StoredCases, update: bool = False, is_own: bool = False) -> None:
        self.stored = stored
        self.label = stored.label
        self.update = update
        samples = add_message_limits(stored.samples)
        # An update, too, first repeats the stored cases, and then replaces those with other faults
        listed = list_cases(stored.algorithm, None if update else stored.identity.stretch)
        cases = [case for case in listed if not is_redundant(self.label, case)]
        if is_own and self.label == DETECTOR_HOST:
            cases += list_detector_cases(stored.algorithm)
        self.today = {case.name: case for case in cases}
        new = self.today.keys() - {case.name for case in samples}
        unnamed = stored.failures.unnamed
        self.jobs = [SampleJob(case, it, case.name in unnamed) for case, it in samples.items()]
        self.jobs += [SampleJob(case, None) for case in self.today.values() if case.name in new]
        self.limit = z_threshold(list(samples.values()))
        self.recorded = stored.failures
        self.passing = Comparisons()

    def judge(self, job: SampleJob, now: CountSample | LeftOut) -> Iterator[CaseResult]:
        """Yield the result of a case, unless the other cases may still change it."""
        case = job.case
        if isinstance(now, LeftOut):
            name = self.label + case.name
            yield judge_case(LeftOutCase(name=name, algorithm=case.algorithm, reason=now.reason))
            return
        if job.before is None:
            yield self.judge_sample(case, now, None)
            return
        if job.names_failures:
            recorded = self.recorded.including(list_failures(case, now.defects))
            self.recorded = recorded._replace(unscoped=recorded.unscoped.union(now.defects))
        compared = compare_samples(case, job.before, now, self.limit)
        result = self.judge_sample(case, now, compared)
        if result.fails:
            yield result
        else:
            self.passing[case] = compared

    def judge_rest(self) -> Iterator[CaseResult]:
        """Yield the results of the cases that did not fail by themselves."""
        for case, compared in compare_together(self.passing).items():
            yield self.judge_sample(case, compared.now, compared)

    def judge_sample(
        self, case: SampledCase, now: CountSample, compared: Comparison | None
    ) -> CaseResult:
        measured = record_trials(self.label, Trials(case, now, self.recorded), compared)
        is_new_check = bool(now.defects) and not self.update and self.passed_before(measured)
        today = self.today.get(case.name)
        return judge_case(replace(measured, today=today, is_new_check=is_new_check))

    def passed_before(self, measured: SampledMeasurement) -> bool:
        """Return whether the baseline's release would have passed a case with these defects."""
        if not self.stored.would_have_run(measured.trials.case.name):
            return True
        trials = measured.trials
        if measured.comparison is None and trials.sample.failed == 1:
            return False
        excused = self.recorded.select(trials.case) | self.recorded.unscoped
        return trials.sample.defects.keys() <= excused - {SAFETY_VIOLATION}


def record_trials(
    label: str, trials: Trials, compared: Comparison | None = None
) -> SampledMeasurement:
    """Return the measurement of a sampled case of the algorithm with this label."""
    case = trials.case
    return SampledMeasurement(
        name=label + case.name,
        algorithm=case.algorithm,
        when=str(case),
        trials=trials,
        counts_heartbeats=sends_only_heartbeats(find_algorithm(case.algorithm)),
        comparison=compared,
    )


def is_redundant(label: str, case: SampledCase) -> bool:
    """Return whether a case of a built-in algorithm only repeats what its theorem checks.

    That is a large first election or a large failover, if an exact case has one.
    `make mutants` needs none of these.
    """
    if case.is_measured:
        return label in ALGORITHMS and case.n > MAX_FAILOVER_NODES and not case.has_measured_values
    if label in ALGORITHMS and case.fault == "leader-crash" and case.n > MAX_FAILOVER_NODES:
        return is_exact_case(make_case_scenario(label, case.n, faults=case.scenario(0).faults))
    if label not in ALGORITHMS or case.n not in LARGE_SIZES:
        return False
    return is_exact_case(make_case_scenario(label, EXACT_LARGE_SIZES[0]))
