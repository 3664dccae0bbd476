"""Keep the functions that sampled a case in stages, with as many trials as it needed."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any, NamedTuple

from msgspec.structs import replace

from bench._compat.retired.gate_results import compare_sampled_case
from bench._support.verdict import Verdict
from bench.regress import gate
from bench.regress.baseline import Baseline, Entry
from bench.regress.baseline_update import update_baseline
from bench.regress.case_result import CaseResult
from bench.regress.judge import accept_failures
from bench.regress.renewal import Renewal, collect_entries, renew_entries
from bench.regress.sampled.cases import SampledCase
from bench.regress.sampled.mean_comparison import z_threshold
from bench.regress.sampled.samples import (
    MAX_TRIALS,
    MIN_TRIALS,
    Counts,
    CountSample,
    make_sample,
    simulate_trials,
)
from bench.regress.sampled_gate import SampledGate, baseline_samples

# Nothing reads these any more
TRIALS_PER_JOB = 50
INITIAL_Z_THRESHOLD = 8.0
DETECTABLE_GROWTH = 0.05
POWER_Z_SCORE = 2.3


class PartialSample(NamedTuple):
    """A sampled case that needs more trials."""

    look: list[Counts]  # counts of its first trials
    trials: int  # needed in total


def count_needed_trials(look: CountSample, slow: bool) -> int:
    varies = any(mean.spread for mean in look.counts.values())
    return max(look.trials, MAX_TRIALS if varies and not slow else MIN_TRIALS)


def run_job(job: Any) -> Any:
    is_part = type(job) is tuple
    return simulate_trials(job) if is_part else gate.run_job(job)


def complete_samples(
    partial_samples: Mapping[SampledCase, PartialSample],
) -> dict[SampledCase, CountSample]:
    return {
        case: make_sample(look, simulate_trials((case, range(len(look), trials))))
        for case, (look, trials) in partial_samples.items()
    }


def compare_sampled_cases(
    labels: Mapping[str, str],
    samples: Mapping[SampledCase, CountSample],
    looks: Iterable[list[Counts]],
) -> Iterator[CaseResult]:
    limit = z_threshold(list(samples.values()))
    for (case, before), look in zip(samples.items(), looks, strict=True):
        now = complete_samples({case: PartialSample(look, before.trials)})[case]
        yield compare_sampled_case(labels[case.algorithm], case, before, now, limit)


def add_samples(labels: Mapping[str, str], results: Iterable[CaseResult]) -> Renewal:
    """Return the results and their entries, with a new entry for each sampled case."""
    gates = {name: SampledGate(name, label, {}) for name, label in labels.items()}
    jobs = [job for one in gates.values() for job in one.jobs]
    sampled = list(gate.judge_samples(gates, jobs, gate.map_parallel(gate.run_job, jobs)))
    renewed = renew_entries(sampled, renews_all=True)
    by_name = {result.name: result for result in results}
    entries = collect_entries(by_name.values()) | renewed.entries
    for result in renewed.results:
        by_name.setdefault(result.name, result)
    return Renewal(list(by_name.values()), entries)


def sample_all(names: Sequence[str]) -> dict[SampledCase, CountSample]:
    labels = {name: name for name in names}
    samples = baseline_samples(labels, measure_entries(labels, []))
    return {replace(case, old_rules=False): sample for case, sample in samples.items()}


def measure_entries(labels: Mapping[str, str], results: Iterable[CaseResult]) -> dict[str, Entry]:
    return add_samples(labels, results).entries


def renew(
    path: Path,
    stored: Baseline,
    labels: Mapping[str, str],
    results: Sequence[CaseResult],
    because: str | None,
) -> Verdict:
    results, entries = add_samples(labels, results)
    accepted = accept_failures(results, because)
    return update_baseline(path, stored, labels, Renewal(accepted, entries), because)
