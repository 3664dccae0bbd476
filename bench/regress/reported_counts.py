"""Give every output the same counts of a case, and say how they were measured."""

from bench._support.plural import pluralize
from bench.regress.case_result import CaseResult
from bench.regress.election_table import name_window
from bench.regress.exact_checks import HEARTBEATS_CASE
from bench.regress.idle_trials import COUNTED_PERIODS, IDLE_CASE, IDLE_PERIODS
from bench.regress.sampled.mean_comparison import format_count, format_fraction
from bench.regress.sampled.samples import CountSample


def current_count(result: CaseResult) -> float | None:
    """Return a case's messages or their mean; None if it was stopped, or no election has ended."""
    count = result.count
    return None if count.is_stopped else _keep_measured(count.now, count.sample)


def baseline_count(result: CaseResult) -> float | None:
    """Return a case's total in the baseline; the mean if it varies."""
    return _keep_measured(result.count.before, result.sample_before)


def _keep_measured(count: float | None, sample: CountSample | None) -> float | None:
    """Return a count, as an int if it is whole; None if it is the mean of no trial."""
    if count is None or (sample is not None and sample.unfinished == sample.trials):
        return None
    return int(count) if count == int(count) else count


def format_current_count(result: CaseResult) -> str:
    if result.count.is_stopped:
        return f"stopped at {format_count(result.count.now)}"
    return format_count(current_count(result))


def explain_count(result: CaseResult) -> str | None:
    """Say what `current_count` is, and why a difference decides nothing; None for a plain count."""
    notes = list[str]()
    if result.count.is_stopped:
        notes.append(format_current_count(result))
    elif result.count.sample is not None:
        notes += _describe_mean(result, result.count.sample)
    elif f"{HEARTBEATS_CASE} n=" in result.name:
        notes.append(f"in {COUNTED_PERIODS} periods")
    elif result.name.endswith(IDLE_CASE):
        notes.append(f"beside the heartbeats of {IDLE_PERIODS:,} periods")
    has_number = result.count.is_stopped or current_count(result) is not None
    # The remark would seem to excuse a violation
    remark = None if result.violation and not result.count.is_stopped else result.count.remark
    if remark and has_number and result.count.now != baseline_count(result):
        notes.append(remark)
    return ", ".join(notes) or None


def _describe_mean(result: CaseResult, sample: CountSample) -> list[str]:
    finished = sample.trials - sample.unfinished
    if not finished:
        return ["no election ended"]
    notes = [f"mean of {pluralize(finished, 'trial')}"]
    if result.sampled and result.sampled.counts_heartbeats:
        notes += ["heartbeats", name_window(sample, result.sampled.trials.case.delta)]
    if sample.failed:
        notes.append(f"{format_fraction(sample.failed)} of the elections failed")
    return notes
