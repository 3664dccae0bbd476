"""Keep the functions that sampled a baseline's cases only after the gate had run."""

from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path

from msgspec.structs import replace

from bench._support.verdict import Verdict
from bench.regress.baseline import Baseline, Entry
from bench.regress.baseline_update import collect_entries, update_baseline
from bench.regress.exact_cases import CaseResult
from bench.regress.gate import baseline_samples, renew_samples
from bench.regress.sampled.cases import SampledCase
from bench.regress.sampled.mean_comparison import CountSample


def sample_all(names: Sequence[str]) -> dict[SampledCase, CountSample]:
    labels = {name: name for name in names}
    samples = baseline_samples(labels, measure_entries(labels, []))
    return {replace(case, old_rules=False): sample for case, sample in samples.items()}


def measure_entries(labels: Mapping[str, str], results: Iterable[CaseResult]) -> dict[str, Entry]:
    return collect_entries(renew_samples(labels, {}, results))


def renew(
    path: Path,
    stored: Baseline,
    labels: Mapping[str, str],
    results: Sequence[CaseResult],
    because: str | None,
) -> Verdict:
    return update_baseline(path, stored, labels, renew_samples(labels, {}, results), because)
