"""Choose the trials that `--update` stores of each sampled case."""

from collections.abc import Mapping, Sequence

from msgspec.structs import replace

from bench.regress.baseline import Entry, identity_of
from bench.regress.exact_cases import CaseResult, Status
from bench.regress.gate import run_phase
from bench.regress.sampled.cases import SampledCase
from bench.regress.sampled.new_samples import LeftOut, count_needed_trials, sample_new_case
from bench.regress.sampled.paired_comparison import can_pair
from bench.regress.sampled.samples import CountSample, Measure
from bench.regress.sampled.traffic import count_shown
from bench.regress.sampled_checks import check_defects


def renew_entries(
    labels: Mapping[str, str],
    known: Mapping[str, Entry],
    results: Sequence[CaseResult],
    renews_all: bool,
) -> None:
    """Give each sampled case of today's code its entry in the new baseline.

    Unless `renews_all`, a case keeps its stored trials if it is not clearly better. Otherwise each
    update could take in a rise that is too small to be seen.
    """
    # To store only the trials that fell would make the others look like a rise
    improved = {it.algorithm for it in results if it.together and it.status == Status.BETTER}
    again = list[tuple[CaseResult, SampledCase]]()
    for result in results:
        if result.case is None or result.sample is None:
            continue
        if not renews_all and result.algorithm not in improved and keeps_trials(result):
            result.entry = result.sample_before
        elif result.sample_before is None or is_storable(result.case, result.sample, result):
            result.entry = replace(result.sample, defects={})
        else:
            again.append((result, result.case))

    recorded = {name: set(identity_of(known, it).known_failures) for name, it in labels.items()}
    for result in results:
        if result.defects:
            recorded[result.algorithm] |= result.defects
    cases = [case for _, case in again]
    done = run_phase("cases measured for the new baseline", sample_gated_case, cases)
    for (result, case), sample in zip(again, done, strict=True):
        add_entry(result, sample)
        if isinstance(sample, CountSample):
            check_defects(result, case, sample, recorded[case.algorithm])


def keeps_trials(result: CaseResult) -> bool:
    """Return whether the baseline's trials of a case still serve, and today's are no better."""
    before, now = result.sample_before, result.sample
    if before is None or now is None or not can_pair(before, now):
        return False
    return result.status == Status.UNCHANGED and not result.saves_heartbeats


def is_storable(case: SampledCase, sample: CountSample, result: CaseResult) -> bool:
    """Return whether the trials that were compared are those that a new baseline would hold."""
    is_current = result.sample_before is not None and result.sample_before.totals is not None
    is_whole = not sample.unfinished and sample.failed < 1
    has_enough = sample.trials >= count_needed_trials(case, sample)
    return is_current and is_whole and has_enough and sample.window == case.window


def sample_gated_case(case: SampledCase) -> CountSample | LeftOut:
    return sample_new_case(case, is_gated=True)


def add_entry(result: CaseResult, sample: CountSample | LeftOut) -> None:
    """Give a stored case the entry that was measured again. One that loses its entry is worse."""
    if isinstance(sample, LeftOut):
        result.left_out = sample.reason
        if not result.worse:
            result.worse = [f"it can no longer be measured: {sample.reason}"]
            result.measure = Measure.FAILED
        return
    result.entry = replace(sample, defects={})
    if result.is_stopped and sample.unfinished < sample.trials:  # now its real count is known
        result.is_stopped = False
        result.remark = None
        result.sample = sample
        result.messages = count_shown(result.algorithm, sample)
