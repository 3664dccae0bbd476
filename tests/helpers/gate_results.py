"""Judge counts and samples that a test makes up, as the gate judges what it has measured."""

from bench.regress.baseline import Baseline, Identity, write_baseline
from bench.regress.baseline_identity import Matched
from bench.regress.conclusion import conclude_comparison
from bench.regress.judge import judge_case
from bench.regress.measurements import ExactMeasurement, Trials
from bench.regress.sampled.cases import SampledCase
from bench.regress.sampled.samples import summarize
from bench.regress.sampled_checks import compare_samples
from bench.regress.sampled_gate import record_trials
from bench.trial.row import SCHEMA


def judge_count(name, messages, wrong=(), **fields):
    return judge_case(ExactMeasurement(name=name, messages=messages, wrong=list(wrong), **fields))


def judge_comparison(label, compared):
    return judge_case(record_trials(label, Trials(compared.case, compared.now), compared))


def compare_sampled_case(label, case, before, now, limit):
    """Return the result of a sampled case, as far as it decides by itself."""
    return judge_comparison(label, compare_samples(case, before, now, limit))


def conclude(results, folder):
    """Return the conclusion on some results, with a baseline in `folder` that has their algorithms."""
    labels = {it.algorithm: "mine" for it in results}
    baseline = Baseline({"mine under none n=2": summarize(SampledCase("ring", 2, "none"), [{"Ask": 1}])})
    baseline.entries["mine is"] = Identity((), schema=SCHEMA)
    write_baseline(folder / "b.json", baseline.entries)
    return conclude_comparison(folder / "b.json", Matched(baseline, labels, []), results)
