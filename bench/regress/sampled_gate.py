"""Choose the sampled cases of an algorithm, and judge their samples as they arrive."""

from collections.abc import Iterator, Mapping
from contextlib import suppress
from typing import NamedTuple

from msgspec.structs import replace

from algorithms import ALGORITHMS
from bench.oracle.theorem_check import sends_only_heartbeats
from bench.regress.added_cases import would_have_run
from bench.regress.baseline import Entry, Identity, algorithm_label, has_old_rules, identity_of
from bench.regress.case_result import CaseResult
from bench.regress.exact_cases import LARGE_SIZES as EXACT_LARGE_SIZES
from bench.regress.exact_cases import is_exact_case, make_case_scenario
from bench.regress.judge import judge_case
from bench.regress.measurements import LeftOutCase, SampledMeasurement, Trials
from bench.regress.sampled.cases import (
    HEARTBEATS,
    SampledCase,
    crashes_at_unknown_message,
    parse_case_name,
)
from bench.regress.sampled.grid import LARGE_SIZES, list_cases
from bench.regress.sampled.known_failures import Failure, KnownFailures, list_failures
from bench.regress.sampled.mean_comparison import z_threshold
from bench.regress.sampled.message_attribution import SPLIT_BRAIN
from bench.regress.sampled.new_samples import LeftOut, sample_new_case
from bench.regress.sampled.samples import CountSample
from bench.regress.sampled.stored_samples import add_message_limits, repeat_sample
from bench.regress.sampled_checks import Comparison, Comparisons, compare_samples, compare_together
from bench.runs.code_version import list_built_in_files
from bench.trial.corrections import OldSetting, StoredTrial, find_unrepeatable
from bench.trial.parameter_units import join_parameters
from bench.trial.resolve import parse_parameters
from bench.trial.scenario import check_ids, find_algorithm

MAX_FAILOVER_NODES = 16  # of a built-in algorithm whose larger failovers are exact cases


class SampleJob(NamedTuple):
    """The trials of one case, to be run."""

    case: SampledCase
    before: CountSample | None  # None if the case is new

    def run(self) -> CountSample | LeftOut:
        if self.before is None:
            return sample_new_case(self.case)
        return repeat_sample(self.case, self.before)

    @property
    def holds_old_failures(self) -> bool:
        """Return whether an older baseline has failed elections here, whose kind it cannot name."""
        return self.before is not None and self.before.totals is None and self.before.failed > 0

    @property
    def rank(self) -> tuple[bool, int]:
        """Order the jobs: those that say which defects are recorded, and then the smallest."""
        return not self.holds_old_failures, self.case.n


class SampledGate:
    """The sampled cases of one algorithm: those of the baseline, and those of today's code."""

    def __init__(
        self, name: str, label: str, known: Mapping[str, Entry], update: bool = False
    ) -> None:
        self.label = label
        self.known = known
        self.update = update
        stored = add_message_limits(baseline_samples({name: label}, known))
        cases = [it for it in list_cases(name) if not is_redundant(label, it)]
        self.today = {case.name: case for case in cases}
        new = self.today.keys() - {case.name for case in stored}
        self.jobs = [SampleJob(case, before) for case, before in stored.items()]
        self.jobs += [SampleJob(case, None) for case in self.today.values() if case.name in new]
        self.limit = z_threshold(list(stored.values()))
        self.recorded = read_known_failures(identity_of(known, label), stored)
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
        if job.holds_old_failures:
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
        if not would_have_run(self.known, measured.name):
            return True
        trials = measured.trials
        if measured.comparison is None and trials.sample.failed == 1:
            return False
        excused = self.recorded.select(trials.case) | self.recorded.unscoped
        return trials.sample.defects.keys() <= excused - {SPLIT_BRAIN}


def read_known_failures(
    identity: Identity, stored: Mapping[SampledCase, CountSample]
) -> KnownFailures:
    """Return the known failures of an algorithm with these cases in the baseline.

    A failure that 0.9.0 recorded has no scope, and gets those of the cases with failed elections.
    """
    failures = set[Failure]()
    for defect in identity.known_failures:
        failures.update(Failure(defect, scope) for scope in identity.known_in.get(defect, ()))
    unscoped = frozenset(identity.known_failures) - identity.known_in.keys()
    for case, sample in stored.items():
        if sample.failed:
            failures.update(list_failures(case, unscoped))
    return KnownFailures(frozenset(failures), unscoped)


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
    if label in ALGORITHMS and case.fault == "leader-crash" and case.n > MAX_FAILOVER_NODES:
        return is_exact_case(make_case_scenario(label, case.n, faults=case.scenario(0).faults))
    if label not in ALGORITHMS or case.n not in LARGE_SIZES:
        return False
    return is_exact_case(make_case_scenario(label, EXACT_LARGE_SIZES[0]))


def baseline_samples(
    labels: Mapping[str, str], known: Mapping[str, Entry]
) -> dict[SampledCase, CountSample]:
    """Return the baseline's sampled cases of these algorithms, the smallest first.

    Cases whose parameters, message types or ids no longer exist are left out, and reported as gone.
    """
    samples = dict[SampledCase, CountSample]()
    for name, label in labels.items():
        schema = identity_of(known, label).schema
        files = list_built_in_files(name)
        for case, entry in known.items():
            if not isinstance(entry, CountSample) or algorithm_label(case) != label:
                continue
            with suppress(ValueError):
                situation = parse_case_name(name, case.removeprefix(label))
                situation = replace(situation, old_rules=has_old_rules(known, label))
                correction = find_unrepeatable(as_stored_trial(situation, schema, files))
                situation = replace(
                    situation,
                    correction=correction.reason if correction else None,
                    has_fixed_ids=entry.totals is None and not entry.checked,
                    seed=entry.seed,
                    window=entry.window,
                )
                parse_parameters(find_algorithm(name), dict(situation.parameters))
                check_ids(name, situation.draw_ids(seed=0))
                if not crashes_at_unknown_message(situation):
                    samples[situation] = entry
    return {case: samples[case] for case in sorted(samples, key=lambda case: case.n)}


def as_stored_trial(case: SampledCase, schema: int, files: frozenset[str]) -> StoredTrial:
    """Describe a case of a baseline to the corrections."""
    return StoredTrial(
        schema,
        case.fault,
        old_settings=frozenset([OldSetting.RULES] if case.old_rules else []),
        files=files,
        parameters=join_parameters(dict(case.parameters)),
        has_detector=case.detector == HEARTBEATS,
    )
