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
    # Traffic that a longer downtime has saved is not better
    slower = {result.algorithm for result in results if result.slower}
    again = list[tuple[CaseResult, SampledCase]]()
    for result in results:
        if result.case is None or result.sample is None:
            continue
        # Of a group that has improved, all are stored: those that rose by chance would look worse
        is_better = result.has_improved and result.algorithm not in slower
        if not (renews_all or is_better) and can_keep_trials(result):
            result.entry = result.sample_before
        elif result.sample_before is None or is_storable(result.case, result.sample, result):
            result.entry = replace(result.sample, defects={})
        else:
            again.append((result, result.case))
    measure_again(again, list_recorded(labels, known, results))


def list_recorded(
    labels: Mapping[str, str], known: Mapping[str, Entry], results: Sequence[CaseResult]
) -> dict[str, set[str]]:
    """Return the defects of each algorithm that are recorded, or about to be."""
    recorded = {name: set(identity_of(known, it).known_failures) for name, it in labels.items()}
    for result in results:
        if result.defects:
            recorded[result.algorithm] |= result.defects
    return recorded


def measure_again(
    jobs: Sequence[tuple[CaseResult, SampledCase]], recorded: Mapping[str, set[str]]
) -> None:
    """Give each result the entry of its case as today's code has it, which may show a defect."""
    cases = [case for _, case in jobs]
    done = run_phase("cases measured for the new baseline", sample_gated_case, cases)
    for (result, case), sample in zip(jobs, done, strict=True):
        add_entry(result, sample)
        if isinstance(sample, CountSample):
            check_defects(result, case, sample, recorded[case.algorithm])


def can_keep_trials(result: CaseResult) -> bool:
    """Return whether the baseline's trials of a case still serve, and hide no saving."""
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
