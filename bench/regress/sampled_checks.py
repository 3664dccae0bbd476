"""Compare the samples of a case with the baseline, and check them for two leaders."""

from collections.abc import Iterable, Iterator, Sequence

from msgspec.structs import replace

from bench.regress.exact_cases import CaseResult, Measure, Status
from bench.regress.oracle.checked_simulation import replay_command
from bench.regress.oracle.lease_trials import find_split_brain
from bench.regress.oracle.theorem_check import sends_only_heartbeats
from bench.regress.root_cause import find_increase
from bench.regress.sampled.cases import SampledCase, list_periodic_kinds
from bench.regress.sampled.mean_comparison import (
    MAX_ENDLESS_TRIALS,
    CountSample,
    MeanChange,
    compare_means,
    mark_certain_failures,
    select_decisive,
    widen_threshold,
)
from bench.regress.sampled.message_attribution import CauseCountingSimulation
from bench.regress.sampled.new_samples import LeftOut
from bench.regress.sampled.payload import PAYLOAD
from bench.regress.sampled.traffic import (
    Traffic,
    count_shown,
    have_heartbeats_fallen,
    judge_heartbeats,
    read_quality,
    split_both,
)
from bench.trial.scenario import find_algorithm
from bench.trial.traffic_rule import find_setback

LEASE_SIZES = (3, 7)  # among more nodes, the first successor stands sooner


def compare_sampled_case(
    label: str,
    case: SampledCase,
    before: CountSample,
    now: CountSample,
    limit: float,
) -> CaseResult:
    """Compare a sampled case with the baseline.

    A mean has changed if it moved by more than `limit` standard errors.
    """
    limit = widen_threshold(limit, before.trials + now.trials)
    old, new = split_both(case.algorithm, before, now)
    election = judge_election(case, old.election, new.election, limit)
    heartbeats = judge_heartbeats(case, old.heartbeats, new.heartbeats, limit)
    setback = find_setback(read_quality(before), read_quality(now))
    remark = explain_difference(case, election, heartbeats, setback)
    if setback:
        election, heartbeats = select_rises(election), select_rises(heartbeats)
    if case.correction:
        # The suite may have moved any mean. But a correct algorithm still elects a leader
        has_bug = are_failures_new(case, before, now)
        election = [change for change in election if change.kind == "failed" and has_bug]
        heartbeats = []
        remark = f"not compared: {case.correction}"

    result = CaseResult(
        label + case.name,
        count_shown(case.algorithm, now),
        proven=False,
        algorithm=case.algorithm,
        when=str(case),
        varies=True,
        mean_before=count_shown(case.algorithm, before),
        sample=now if now is before else replace(now, window=case.window),
        sample_before=before,
        remark=remark,
        slower=None if case.correction else describe_slowdown(before, now, limit),
        correction=case.correction,
        has_declared_parameters=case.has_declared_parameters,
        counts_heartbeats=sends_only_heartbeats(find_algorithm(case.algorithm)),
    )
    if not setback:
        result.saves_heartbeats = have_heartbeats_fallen(old.heartbeats, new.heartbeats, limit)
    describe_changes(result, election, heartbeats)
    explain_rise(result, (old, new), select_rises(election), select_rises(heartbeats))
    check_safety(result, case, now)
    return result


def describe_changes(
    result: CaseResult, election: Sequence[MeanChange], heartbeats: Sequence[MeanChange]
) -> None:
    """Give a result its decisive changes in words, failed elections first."""
    payload = name_heartbeat_payload(result)
    named = [replace(it, kind=payload) if it.kind == PAYLOAD else it for it in heartbeats]
    changes = sorted([*election, *named], key=lambda change: change.kind != "failed")
    result.worse = [str(change) for change in changes if change.rise > 0]
    result.better = [str(change) for change in changes if change.rise < 0]


def name_heartbeat_payload(result: CaseResult) -> Measure:
    """Return what the payload beside the heartbeats is: in an older baseline, all of it."""
    is_by_type = result.sample_before is not None and result.sample_before.sizes is not None
    return Measure.HEARTBEAT_PAYLOAD if is_by_type else Measure.PAYLOAD


def explain_rise(
    result: CaseResult,
    samples: tuple[Traffic, Traffic],
    election: Sequence[MeanChange],
    heartbeats: Sequence[MeanChange],
) -> None:
    """Name the first `Measure` that has risen, which explains the others, and its cause."""
    old, new = samples
    if any(change.kind == "failed" for change in election):
        name_failure(result, new.election)
    elif election:
        result.measure = Measure.MESSAGES if has_messages(election) else Measure.PAYLOAD
        result.increase = find_increase(election, old.election, new.election)
    elif heartbeats:
        are_more = has_messages(heartbeats)
        result.measure = Measure.HEARTBEATS if are_more else name_heartbeat_payload(result)
        result.increase = find_increase(heartbeats, old.heartbeats, new.heartbeats)


def judge_election(
    case: SampledCase, before: CountSample, now: CountSample, limit: float
) -> list[MeanChange]:
    """Return the decisive changes of the election's messages, and of how often it fails."""
    changes = compare_means(before, now)
    if are_failures_new(case, before, now):
        changes = [mark_certain_failures(change, now.trials) for change in changes]
    return select_decisive(changes, limit)


def are_failures_new(case: SampledCase, before: CountSample, now: CountSample) -> bool:
    """Return whether failed elections in this case show a new bug, and not bad luck."""
    is_explicit = find_algorithm(case.algorithm).model.election == "explicit"
    if not (before.checked and is_explicit and case.is_within_model):
        return False
    has_begun_to_hang = not before.unfinished and now.unfinished >= MAX_ENDLESS_TRIALS
    return not before.failed or has_begun_to_hang


def explain_difference(
    case: SampledCase,
    election: Sequence[MeanChange],
    heartbeats: Sequence[MeanChange],
    setback: str | None,
) -> str | None:
    """Say why the messages that the table shows decide nothing, or return None if they do."""
    has_only_heartbeats = sends_only_heartbeats(find_algorithm(case.algorithm))
    shown = heartbeats if has_only_heartbeats else election
    if not has_messages(shown):
        return "counts as unchanged" if has_only_heartbeats else "within noise"
    return f"but {setback}" if setback and not has_messages(select_rises(shown)) else None


def describe_slowdown(before: CountSample, now: CountSample, limit: float) -> str | None:
    """Describe how the downtime has grown, if by more than `limit` standard errors."""
    if before.downtime is None or now.downtime is None:
        return None
    old = replace(before, counts={"δ of downtime": before.downtime})
    new = replace(now, counts={"δ of downtime": now.downtime})
    return next((str(it) for it in compare_means(old, new) if it.z_score > limit), None)


def withhold_praise(results: Iterable[CaseResult]) -> Iterator[CaseResult]:
    """Yield the results; none is better if its algorithm is slower in another one.

    A node that hesitates to stand for election also saves the needless ones under packet loss.
    """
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
        if result.algorithm in slower:
            result.better = []
            result.remark = result.remark or "but another case is slower"
        yield result


def select_rises(changes: Sequence[MeanChange]) -> list[MeanChange]:
    return [change for change in changes if change.rise > 0]


def has_messages(changes: Sequence[MeanChange]) -> bool:
    """Return whether one of the changes is in a number of messages."""
    return any(change.kind not in (PAYLOAD, "failed") for change in changes)


def name_failure(result: CaseResult, now: CountSample) -> None:
    """Say that more elections fail, or that they were stopped if that is the only cause."""
    if now.fails_only_at_limit:
        result.is_stopped = True
        result.messages = now.stopped_after
        result.remark = "with heartbeats" if list_periodic_kinds(result.algorithm) else None
    else:
        result.measure = Measure.FAILED
        result.remark = None  # it is about the messages, but would seem to excuse the failures


def check_safety(result: CaseResult, case: SampledCase, sample: CountSample) -> None:
    """Mark a case as broken if a trial had two leaders within the model."""
    if not sample.violations or not case.has_declared_parameters:
        return
    trials = f"{sample.violations} of {sample.trials} trials"
    result.wrong = [f"split brain: two leaders in {trials}, which its model rules out"]
    result.increase = None
    result.when = str(case)
    result.rerun = find_violating_run(case, sample.trials)


def find_violating_run(case: SampledCase, trials: int) -> str | None:
    """Return a `run` command with the violation. That keeps the order of sends, unlike the gate."""
    for rep in range(trials):
        simulation = CauseCountingSimulation(case.scenario(rep))
        simulation.run()
        if simulation.has_violation():
            return replay_command(simulation.scenario, "simulate")
    return None


def check_lease(algorithm: str) -> Iterator[CaseResult]:
    """Yield a broken case if a lease has two holders in one of its worst cases."""
    for n in find_algorithm(algorithm).model.possible_sizes(LEASE_SIZES):
        if found := find_split_brain(SampledCase(algorithm, n, "none").scenario(0)):
            yield CaseResult(
                f" lease n={n}",
                None,
                ["split brain: two leaders at the same time, which its model rules out"],
                proven=False,
                when=f"an election of {n} nodes in which {found.when}",
                rerun=replay_command(found.scenario, "simulate"),
            )
            return


def add_entry(
    result: CaseResult, case: SampledCase, sample: CountSample | LeftOut, was_gated: bool
) -> None:
    """Give a result its entry in the new baseline. A case that loses its entry is worse."""
    if isinstance(sample, LeftOut):
        result.left_out = sample.reason
        if was_gated and not result.worse:
            result.worse = [f"it can no longer be measured: {sample.reason}"]
            result.measure = Measure.FAILED
        return
    result.entry = sample
    if result.sample is None:
        result.sample = sample
        result.counts_heartbeats = sends_only_heartbeats(find_algorithm(case.algorithm))
        result.messages = count_shown(case.algorithm, sample)
    if not result.wrong:
        check_safety(result, case, sample)
