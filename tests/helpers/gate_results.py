"""Judge counts and samples that a test makes up, as the gate judges what it has measured."""

from bench.regress.judge import judge_case
from bench.regress.measurements import ExactMeasurement, Trials
from bench.regress.sampled_checks import compare_samples
from bench.regress.sampled_gate import record_trials


def judge_count(name, messages, wrong=(), **fields):
    return judge_case(ExactMeasurement(name=name, messages=messages, wrong=list(wrong), **fields))


def judge_comparison(label, compared):
    return judge_case(record_trials(label, Trials(compared.case, compared.now), compared))


def compare_sampled_case(label, case, before, now, limit):
    """Return the result of a sampled case, as far as it decides by itself."""
    return judge_comparison(label, compare_samples(case, before, now, limit))
