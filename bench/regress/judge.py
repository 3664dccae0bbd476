"""Judge what was measured of a case. No other module decides a status, or the reasons for it."""

from collections.abc import Iterable, Iterator, Sequence
from typing import assert_never

from msgspec.structs import replace

from bench.regress.case_result import CaseResult, Count, Move, Status, Violation
from bench.regress.idle_baseline import describe_idle_move, is_noise
from bench.regress.measurements import (
    ExactMeasurement,
    GoneCase,
    IdleMeasurement,
    LeftOutCase,
    Measurement,
    SampledMeasurement,
    Trials,
    WorstMeasurement,
)
from bench.regress.root_cause import explain_rise, find_minority_leader
from bench.regress.sampled.cases import list_periodic_kinds
from bench.regress.sampled.defects import describe_defect, find_rerun
from bench.regress.sampled.mean_comparison import format_percent_change
from bench.regress.sampled.message_attribution import SAFETY_VIOLATION
from bench.regress.sampled.new_samples import LeftOut, could_all_fail, explain_failure
from bench.regress.sampled.paired_comparison import Direction
from bench.regress.sampled.samples import Measure
from bench.regress.sampled.traffic import count_shown
from bench.regress.sampled_checks import Comparison

NEVER_ELECTS = "no election succeeds"
CHANCE = "within chance"
NOT_REPEATED = "the worst election depends on random draws, and the stored one does not repeat"
SLOWER_ELSEWHERE = "but another case is slower"


def judge_case(measured: Measurement, is_slower: bool = False) -> CaseResult:
    """Return the verdict on a case.

    If its algorithm `is_slower` in any case, no sampled or worst case is better: a node that
    hesitates to stand for election also saves the needless ones under packet loss.
    """
    match measured:
        case ExactMeasurement():
            result = _compare_exact(measured)
            violation = _find_exact_violation(measured)
        case WorstMeasurement():
            result = _compare_worst(measured, is_slower)
            violation = Violation(measured.wrong, measured.rerun) if measured.wrong else None
        case SampledMeasurement():
            result = _compare_sampled(measured, is_slower)
            violation = _find_sampled_violation(measured)
        case LeftOutCase():
            return CaseResult(measured, Status.LEFT_OUT, left_out=measured.reason)
        case GoneCase():
            return CaseResult(measured, Status.GONE, Count(before=measured.before))
        case _:
            assert_never(measured)
    if violation is None:
        return result
    if measured.is_new_check:
        return replace(result, deferred=violation)
    return replace(result, status=Status.BROKEN, violation=violation)


def withhold_praise(results: Iterable[CaseResult]) -> Iterator[CaseResult]:
    """Yield the results, and the better ones last, once it is known which algorithms are slower."""
    slower = set[str]()
    improved = list[CaseResult]()
    for result in results:
        if result.slower:
            slower.add(result.algorithm)
        if result.status == Status.BETTER:
            improved.append(result)
        else:
            yield result
    for result in improved:
        yield judge_case(result.measured, is_slower=result.algorithm in slower)


def can_accept(results: Iterable[CaseResult]) -> bool:
    """Return whether `--because` may accept all cases that fail."""
    return all(it.violation.is_recordable for it in results if it.fails and it.violation)


def accept_failures(results: Sequence[CaseResult], because: str | None) -> list[CaseResult]:
    """Return the results with each failure accepted for a reason, unless one of them cannot be."""
    if not because or not can_accept(results):
        return list(results)
    return [
        replace(it, status=Status.ACCEPTED, because=because) if it.fails else it for it in results
    ]


def _describe_stop(count: Count) -> list[str]:
    reason = f"stopped after {count.now:,} messages{count.mostly}"
    if count.before is None:
        return [f"{reason}, {count.remark}"]
    return [f"{reason}, {count.before:,.15g} in the baseline"]


# -- exact and worst cases -----------------------------------------------------------------------


def _find_exact_violation(measured: ExactMeasurement) -> Violation | None:
    before, now = measured.before, measured.messages
    # A count that now varies is no defect if it never exceeds the old one
    if measured.lapse and before is not None and (now is None or now > before):
        return Violation([measured.lapse], measured.rerun, is_recordable=True)
    if measured.wrong:
        return Violation(measured.wrong, measured.rerun, measured.increase)
    return None


def _compare_exact(measured: ExactMeasurement) -> CaseResult:
    count = Count(measured.messages, measured.before, is_stopped=measured.is_stopped)
    rise = 0 if is_noise(measured) else _compute_rise(count)
    move = replace(_describe_rise(count, rise), increase=measured.increase)
    if isinstance(measured, IdleMeasurement) and not count.is_stopped:
        move = describe_idle_move(measured)
    if not move.reasons and _compute_rise(count):
        count = replace(count, remark=CHANCE)

    if move.is_rise:
        status = Status.WORSE
    elif measured.stall:
        status = Status.INVALID
    elif move.reasons and not count.is_stopped:
        status = Status.BETTER
    elif measured.not_compared:
        status = Status.NOT_COMPARED
    elif count.before is not None:
        status = Status.UNCHANGED
    else:
        status = Status.WITHIN_LIMITS if measured.varies else Status.NEW
    return CaseResult(
        measured, status, count, move, invalid=measured.stall, not_compared=measured.not_compared
    )


def _compare_worst(measured: WorstMeasurement, is_slower: bool) -> CaseResult:
    # The baseline has the maximum of a search, and today's count would be that of a few draws
    if measured.differs_by_chance and not measured.is_searched:
        count = Count(before=measured.before)
        return CaseResult(measured, Status.NOT_COMPARED, count, not_compared=NOT_REPEATED)
    count = Count(
        measured.worst.messages,
        measured.before,
        is_stopped=measured.is_stopped,
        mostly=measured.mostly,
    )
    remark = _excuse_worst(measured)
    rise = 0 if remark else _compute_rise(count)
    if count.before is None:
        status = Status.NEW
    elif rise > 0:
        status = Status.WORSE
    elif rise == 0:
        status = Status.UNCHANGED
    elif is_slower:
        status = Status.UNCHANGED
        remark = SLOWER_ELSEWHERE
    else:
        status = Status.BETTER
    count = replace(count, remark=remark)
    return CaseResult(measured, status, count, _describe_rise(count, rise))


def _excuse_worst(measured: WorstMeasurement) -> str | None:
    """Say why the difference between a worst case and the baseline's decides nothing, if so."""
    before, repeated = measured.before, measured.repeated
    if before is None or repeated is None:
        return None
    has_grown = repeated > before and not measured.differs_by_chance
    # The old code may have had that election, too
    if measured.worst.messages > max(before, repeated) and not has_grown:
        return "found by a new search"
    return "not confirmed by other seeds" if measured.differs_by_chance else None


def _compute_rise(count: Count) -> float:
    """Return by how many messages a count exceeds the baseline's; 0 if either is missing."""
    if count.before is None or count.now is None:
        return 0
    return count.now - count.before


def _describe_rise(count: Count, rise: float) -> Move:
    """Describe a count that has risen by `rise` messages, which is negative for a fall."""
    if count.before is None:
        return Move()
    if count.is_stopped:
        return Move(_describe_stop(count), is_rise=rise > 0)
    if not rise:
        return Move()
    change = format_percent_change(count.before, count.before + rise)
    return Move([f"{count.before} -> {count.now}{change}"], is_rise=rise > 0)


# -- sampled cases -------------------------------------------------------------------------------


def _compare_sampled(measured: SampledMeasurement, is_slower: bool) -> CaseResult:
    compared = measured.comparison
    if compared is None:
        sample = measured.trials.sample
        count = Count(count_shown(measured.trials.case.algorithm, sample), sample=sample)
        return CaseResult(measured, Status.NEW, count)

    if stopped_after := _count_until_stop(compared):
        count, move = _describe_stopped(measured, compared, stopped_after)
    else:
        move = _describe_move(compared, is_slower)
        count = _make_count(compared, _explain_difference(measured, compared, is_slower))
    left_out = measured.renewed.reason if isinstance(measured.renewed, LeftOut) else None
    if left_out and not move.is_rise and not could_all_fail(compared.before):
        lost = f"it can no longer be measured: {left_out}"
        move = Move([lost], is_rise=True, measure=Measure.FAILED)

    not_compared = _explain_not_compared(compared)
    if move.is_rise:
        status = Status.WORSE
    elif move.reasons:
        status = Status.BETTER
    else:
        status = Status.NOT_COMPARED if not_compared else Status.UNCHANGED
    return CaseResult(measured, status, count, move, not_compared=not_compared, left_out=left_out)


def _find_sampled_violation(measured: SampledMeasurement) -> Violation | None:
    """Describe the defects that no known failure excuses; those of the latest trials with any."""
    for trials in reversed(measured.all_trials):
        if not trials.sample.defects:
            continue
        known = trials.known.select(trials.case) - {SAFETY_VIOLATION}
        # A record excuses no new case in which every election fails
        if measured.comparison is None and trials.sample.failed == 1:
            known = set()
        if defects := [it for it in trials.sample.defects if it not in known]:
            return _describe_defects(trials, defects)
    return None


def _describe_defects(trials: Trials, defects: Sequence[str]) -> Violation:
    defects = sorted(defects, key=lambda defect: defect != SAFETY_VIOLATION)
    elsewhere = {it.defect for it in trials.known.failures} - trials.known.select(trials.case)
    reasons = list[str]()
    for defect in defects:
        reason = describe_defect(trials.case, trials.sample, defect)
        reasons.append(f"{reason} (known only in other cases)" if defect in elsewhere else reason)
    rerun = find_rerun(trials.case, defects[0], trials.sample.defects[defects[0]])
    return Violation(reasons, rerun, is_recordable=SAFETY_VIOLATION not in defects)


def _count_until_stop(compared: Comparison) -> int:
    """Return after how many messages a limit stopped the elections that make a case worse, or 0."""
    now = compared.now
    if now.storm:
        return now.storm
    fails_more = Measure.FAILED in compared.select(Direction.RISE)
    return now.stopped_after if fails_more and now.fails_only_at_limit else 0


def _describe_stopped(
    measured: SampledMeasurement, compared: Comparison, messages: int
) -> tuple[Count, Move]:
    """Describe a case that is worse because elections were stopped after so many `messages`."""
    algorithm = compared.case.algorithm
    before = count_shown(algorithm, compared.before)
    renewed = measured.renewed
    mostly = compared.now.mostly
    if isinstance(renewed, Trials) and renewed.sample.unfinished < renewed.sample.trials:
        # `--update` has run it without that limit, so its real count is known
        count = Count(count_shown(algorithm, renewed.sample), before, renewed.sample)
        reasons = [f"stopped after {messages:,} messages{mostly}"]
    elif list_periodic_kinds(algorithm):
        # The baseline's count has no heartbeats
        count = Count(
            messages, None, compared.now, is_stopped=True, mostly=mostly, remark="with heartbeats"
        )
        reasons = _describe_stop(count)
    else:
        count = Count(messages, before, compared.now, is_stopped=True, mostly=mostly)
        reasons = _describe_stop(count)
    return count, Move(reasons, is_rise=True, together=compared.find_group())


def _make_count(compared: Comparison, remark: str | None) -> Count:
    algorithm = compared.case.algorithm
    now = count_shown(algorithm, compared.now)
    before = None if compared.case.not_compared else count_shown(algorithm, compared.before)
    return Count(now, before, compared.now, remark=remark)


def _describe_move(compared: Comparison, is_slower: bool) -> Move:
    """Describe what has risen, or else what has fallen, if that is an improvement."""
    together = compared.find_group()
    # Such a leader adds heartbeats, and saves the elections that used to fail
    moves = [*compared.describe(Direction.RISE), *compared.describe(Direction.FALL)]
    if moves and (bug := find_minority_leader(compared.case)):
        return Move([bug, *moves], is_rise=True, has_bug=True)
    if rises := compared.select(Direction.RISE):
        measure = next(iter(rises))  # the first explains the others
        reasons = compared.describe(Direction.RISE)
        if measure == Measure.FAILED and _never_ends(compared):
            reasons[0] += f": {explain_failure(compared.case)}"
        return Move(
            reasons,
            is_rise=True,
            measure=measure,
            increase=explain_rise(compared, measure),
            together=together,
        )
    if compared.setback or is_slower:
        return Move()
    measure = next(iter(compared.select(Direction.FALL)), Measure.MESSAGES)
    return Move(compared.describe(Direction.FALL), measure=measure, together=together)


def _never_ends(compared: Comparison) -> bool:
    """Return whether each trial ran into a limit. With made-up parameters, it may have raised."""
    now = compared.now
    return (
        now.unfinished == now.trials and not now.defects and compared.case.has_declared_parameters
    )


def _explain_difference(
    measured: SampledMeasurement, compared: Comparison, is_slower: bool
) -> str | None:
    """Say why the messages that the table shows decide nothing, or return None if they do."""
    shown = Measure.HEARTBEATS if measured.counts_heartbeats else Measure.MESSAGES
    rises = compared.select(Direction.RISE)
    # A remark on the messages would seem to excuse the failures
    if shown in rises or Measure.FAILED in rises:
        return None
    if compared.case.not_compared:
        return f"not compared: {compared.case.not_compared}"
    if shown not in compared.select(Direction.FALL):
        return "no clear rise in rate" if measured.counts_heartbeats else CHANCE
    if compared.setback:
        return f"but {compared.setback}"
    return SLOWER_ELSEWHERE if is_slower and not rises else None


def _explain_not_compared(compared: Comparison) -> str | None:
    """Say why the messages of the baseline say nothing about today's, if so."""
    has_risen = compared.now.storm or compared.select(Direction.RISE)
    if compared.before.failed == 1 and not has_risen:
        return NEVER_ELECTS if compared.now.failed == 1 else "the baseline has only failures"
    return compared.case.not_compared
