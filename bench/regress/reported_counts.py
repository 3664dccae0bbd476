"""Give every output the same counts of a case, and say how they were measured."""

from bench._support.plural import pluralize
from bench.regress.election_table import name_window
from bench.regress.exact_cases import CaseResult
from bench.regress.exact_checks import COUNTED_PERIODS, HEARTBEATS_CASE
from bench.regress.sampled.mean_comparison import format_count, format_fraction
from bench.regress.sampled.samples import CountSample


def current_count(result: CaseResult) -> float | None:
    """Return a case's messages or their mean; None if it was stopped, or no election has ended."""
    return None if result.is_stopped else _keep_measured(result.messages, result.sample)


def baseline_count(result: CaseResult) -> float | None:
    """Return a case's total in the baseline; the mean if it varies."""
    count = result.mean_before if result.varies else result.before
    return _keep_measured(count, result.sample_before)


def _keep_measured(count: float | None, sample: CountSample | None) -> float | None:
    """Return a count, as an int if it is whole; None if it is the mean of no trial."""
    if count is None or (sample is not None and sample.unfinished == sample.trials):
        return None
    return int(count) if count == int(count) else count


def format_current_count(result: CaseResult) -> str:
    if result.is_stopped:
        return f"stopped at {format_count(result.messages)}"
    return format_count(current_count(result))


def explain_count(result: CaseResult) -> str | None:
    """Say what `current_count` is, and why a difference decides nothing; None for a plain count."""
    notes = list[str]()
    if result.is_stopped:
        notes.append(format_current_count(result))
    elif result.sample is not None:
        notes += _describe_mean(result, result.sample)
    elif f"{HEARTBEATS_CASE} n=" in result.name:
        notes.append(f"in {COUNTED_PERIODS} periods")
    has_number = result.is_stopped or current_count(result) is not None
    if result.remark and has_number and result.messages != baseline_count(result):
        notes.append(result.remark)
    return ", ".join(notes) or None


def _describe_mean(result: CaseResult, sample: CountSample) -> list[str]:
    finished = sample.trials - sample.unfinished
    if not finished:
        return ["no election ended"]
    notes = [f"mean of {pluralize(finished, 'trial')}"]
    if result.counts_heartbeats:
        notes += ["heartbeats", name_window(sample)]
    if sample.failed:
        notes.append(f"{format_fraction(sample.failed)} of the elections failed")
    return notes
