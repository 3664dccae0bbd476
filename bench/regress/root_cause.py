"""Name what has grown in a case: the message type at the root of a rise, and its cause."""

from collections.abc import Collection, Mapping, Sequence

from bench.regress.exact_cases import Increase
from bench.regress.sampled.cases import SampledCase
from bench.regress.sampled.mean_comparison import ROUNDING, MeanChange, compare_means
from bench.regress.sampled.paired_comparison import Direction
from bench.regress.sampled.payload import PAYLOAD
from bench.regress.sampled.samples import (
    HEARTBEAT_MEASURES,
    CountSample,
    Mean,
    Measure,
    is_message_type,
    make_simulation,
)
from bench.regress.sampled.traffic import split_both
from bench.regress.sampled_checks import Comparison
from bench.trial.availability import elects_by_majority
from bench.trial.execution_record import FOREVER, EventKind

BASELINE_REFERENCE = "in the baseline"
SEARCHED_TRIALS = 3  # for a leader without a majority, which a wrong quorum allows in nearly all


def explain_rise(compared: Comparison, measure: Measure) -> Increase | None:
    """Return the increase that explains why a measure of a case has risen, if one can be named."""
    if measure == Measure.FAILED:
        return None
    rises = compared.list_changes(measure, Direction.RISE)
    old, new = split_both(compared.case.algorithm, compared.before, compared.now)
    if measure in HEARTBEAT_MEASURES:
        return find_increase(measure, rises, old.heartbeats, new.heartbeats)
    return find_increase(measure, rises, old.election, new.election)


def find_minority_leader(case: SampledCase) -> str | None:
    """Say that a node wins without a majority, if one does although the model needs one."""
    leaves_no_majority = case.fault.startswith("partition:halves") and case.n % 2 == 0
    if not (leaves_no_majority and elects_by_majority(case.scenario(0))):
        return None
    for rep in range(SEARCHED_TRIALS):
        execution = make_simulation(case, rep).run()
        times = {fired.what: fired.time for fired in execution.fired}
        cut, heal = (times.get(it, FOREVER) for it in (EventKind.CUT, EventKind.HEAL))
        if any(cut < leader.begin < heal for leader in execution.monitor.intervals):
            votes = f"{case.n // 2} of {case.n} nodes"
            return f"{votes} elect a leader without a majority (is the quorum too small?)"
    return None


def find_increase(
    measure: Measure, worse: Sequence[MeanChange], before: CountSample, now: CountSample
) -> Increase | None:
    """Return the increase that explains the `worse` means of two samples, if one can be named."""
    if measure in (Measure.PAYLOAD, Measure.HEARTBEAT_PAYLOAD):
        return find_larger_payload(before, now)
    # If only the total is decisive, any type may explain it
    kinds = [it for it in worse if it.kind in now.counts] or compare_means(before, now)
    kinds = [it for it in kinds if it.kind not in (PAYLOAD, "failed")]
    if not kinds:
        return None
    largest = max(kinds, key=lambda change: (is_message_type(change.kind), change.rise))
    risen = {it.kind for it in compare_means(before, now) if it.rise > it.error}
    first = largest.kind.partition(" after ")[0]
    kind, cause = trace_to_root(first, before.counts, now.counts, risen)
    old, new = (sample.counts.get(kind, Mean()).mean for sample in (before, now))
    return Increase(kind, old, new, BASELINE_REFERENCE, cause) if new > old else None


def trace_to_root(
    kind: str, before: Mapping[str, Mean], now: Mapping[str, Mean], risen: Collection[str] = ()
) -> tuple[str, str | None]:
    """Follow a rise from the replies to what they answer; return a message type and its cause.

    If a shorter timer repeats more requests, the replies rise as much, but are not to blame.
    `risen` has the types that rose by more than their standard error.
    """

    def rise(count: str) -> float:
        return now.get(count, Mean()).mean - before.get(count, Mean()).mean

    def is_passed_on(replies: str, cause: str) -> bool:
        """Return whether most of the added replies are due to there being more to answer."""
        requests = before.get(cause, Mean()).mean
        if not requests:
            return rise(cause) > 0
        # If two types answer each other, the answer that the baseline lacks is the edit
        if replies not in before and rise(f"{cause} after {kind}") > 0:
            return False
        # Not every request gets a reply, but each of the added ones may
        if cause in risen and rise(cause) >= rise(replies) - ROUNDING:
            return True
        due = before.get(replies, Mean()).mean * rise(cause) / requests
        return due > rise(replies) / 2

    visited = set[str]()
    while True:
        visited.add(kind)
        prefix = f"{kind} after "
        causes = [count.removeprefix(prefix) for count in now if count.startswith(prefix)]
        causes.sort(key=lambda cause: rise(prefix + cause), reverse=True)
        causes = [cause for cause in causes if rise(prefix + cause) > 0]
        # A token that is forwarded answers itself, and leads to no other root
        upstream = [it for it in causes if not (it in visited and is_passed_on(prefix + it, it))]
        cause = next(iter(upstream or causes), None)
        if cause is None or cause in visited or not is_passed_on(prefix + cause, cause):
            return kind, cause
        kind = cause


def find_larger_payload(before: CountSample, now: CountSample) -> Increase | None:
    """Return the message type whose payload has grown most; an older baseline cannot tell."""
    old, new = before.sizes, now.sizes
    if old is None or not new:
        return None
    kind = max(new, key=lambda kind: new[kind].mean - old.get(kind, Mean()).mean)
    sizes = old.get(kind, Mean()).mean, new[kind].mean
    return Increase(f"{PAYLOAD} of {kind}", *sizes, BASELINE_REFERENCE)
