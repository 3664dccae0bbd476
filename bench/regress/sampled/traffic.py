"""Apply `traffic_rule` to two samples of a case: find the means that make it worse or better."""

import math
from collections import defaultdict
from collections.abc import Collection, Sequence
from itertools import compress
from typing import NamedTuple

from msgspec.structs import replace

from bench.oracle.theorem_check import sends_only_heartbeats
from bench.regress.sampled.cases import SampledCase, list_periodic_kinds
from bench.regress.sampled.grid import add_window
from bench.regress.sampled.mean_comparison import MeanChange, compare_means, select_decisive
from bench.regress.sampled.paired_comparison import Z_THRESHOLD, Pairs, can_pair, pair_trials
from bench.regress.sampled.payload import PAYLOAD
from bench.regress.sampled.samples import HEARTBEAT_MEASURES, CountSample, Mean, Measure, sum_means
from bench.trial.scenario import find_algorithm
from bench.trial.traffic_rule import (
    Allowance,
    Exposure,
    MeanTime,
    Quality,
    allow_rate,
    mark_replacements,
    measure_shift,
)

Changes = defaultdict[Measure, list[MeanChange]]  # that are decisive
# What each measure of the heartbeats may replace
REPLACED = {Measure.HEARTBEATS: Measure.MESSAGES, Measure.HEARTBEAT_PAYLOAD: Measure.PAYLOAD}


class Traffic(NamedTuple):
    """The two parts of a sample that are judged apart."""

    election: CountSample  # with the fraction of elections that failed
    heartbeats: CountSample


def split_traffic(sample: CountSample, periodic: Collection[str]) -> Traffic:
    """Split a sample by the types of its heartbeats."""
    if not periodic:
        return Traffic(sample, replace(sample, counts={}, sizes={}))
    election, heartbeats = dict[str, Mean](), dict[str, Mean]()
    for kind, mean in sample.counts.items():
        part = heartbeats if kind.partition(" after ")[0] in periodic else election
        part[kind] = mean
    if sample.sizes is None:
        # An older baseline has only the sum, which the stricter rule must judge
        heartbeats[PAYLOAD] = election.pop(PAYLOAD, Mean())
        return Traffic(replace(sample, counts=election), replace(sample, counts=heartbeats))
    return Traffic(_make_part(sample, election), _make_part(sample, heartbeats))


def _make_part(sample: CountSample, counts: dict[str, Mean]) -> CountSample:
    """Return a sample with only these counts, and the payload of their types."""
    sizes = {kind: size for kind, size in (sample.sizes or {}).items() if kind in counts}
    # The sum of the standard deviations is an upper bound on that of the sum
    payload = Mean(sum(it.mean for it in sizes.values()), sum(it.spread for it in sizes.values()))
    return replace(sample, counts=counts | {PAYLOAD: payload}, sizes=sizes)


def split_both(algorithm: str, before: CountSample, now: CountSample) -> tuple[Traffic, Traffic]:
    """Split the baseline's sample and today's, so that their parts can be compared."""
    if before.sizes is None:
        now = replace(now, sizes=None)
    periodic = {*before.periodic, *list_periodic_kinds(algorithm)}
    return split_traffic(before, periodic), split_traffic(now, periodic)


def judge_means(case: SampledCase, before: CountSample, now: CountSample, limit: float) -> Changes:
    """Return the means that have moved by more than `limit` standard errors."""
    old, new = split_both(case.algorithm, before, now)
    changes: Changes = defaultdict(list)
    measures = {"failed": Measure.FAILED, PAYLOAD: Measure.PAYLOAD}
    for change in select_decisive(compare_means(old.election, new.election), limit):
        changes[measures.get(change.kind, Measure.MESSAGES)].append(change)
    for change in _judge_heartbeats(case, old.heartbeats, new.heartbeats, limit):
        if change.kind == PAYLOAD:
            changes[Measure.HEARTBEAT_PAYLOAD].append(replace(change, kind=_name_payload(before)))
        else:
            changes[Measure.HEARTBEATS].append(change)
    if before.downtime is not None and now.downtime is not None:
        times = (replace(it, counts={Measure.DOWNTIME: it.downtime}) for it in (before, now))
        longer = [it for it in compare_means(*times) if it.rise > 0]
        changes[Measure.DOWNTIME] = [it for it in longer if it.is_significant(limit)]
    return changes


def list_pairs(case: SampledCase, before: CountSample, now: CountSample) -> dict[Measure, Pairs]:
    """Return the paired trials of each measure that has some."""
    if not can_pair(before, now):
        return {}
    seeds = [case.seed_of(rep) for rep in range(now.trials)]
    pairs = dict[Measure, Pairs]()
    for measure in Measure:
        if trials := pair_trials(measure, before, now, seeds):
            pairs[measure] = Pairs(measure, trials)
    # Pairs show even the part of a period by which a time differs, so no difference is noise here
    allowed = _allow_heartbeats(case, _drop_spreads(before), _drop_spreads(now))
    for measure in pairs.keys() & HEARTBEAT_MEASURES:
        replacing = _find_replacing(pairs[measure], pairs[REPLACED[measure]])
        pairs[measure] = pairs[measure]._replace(allowed=allowed, replacing=replacing)
    return pairs


def _find_replacing(heartbeats: Pairs, others: Pairs) -> frozenset[int]:
    """Return the seeds of the trials whose added heartbeats have only replaced other messages."""
    trials = heartbeats.trials
    saved = {it.seed: it.before - it.now for it in others.trials}
    rises = [it.now - it.before for it in trials]
    marks = mark_replacements(rises, [saved[it.seed] for it in trials])
    return frozenset(it.seed for it in compress(trials, marks))


def have_heartbeats_fallen(case: SampledCase, before: CountSample, now: CountSample) -> bool:
    """Return whether there are clearly fewer heartbeats or bytes, whatever explains that."""
    old, new = split_both(case.algorithm, before, now)
    changes = select_decisive(compare_means(old.heartbeats, new.heartbeats), Z_THRESHOLD)
    return any(change.rise < 0 for change in changes)


def _name_payload(before: CountSample) -> Measure:
    """Return what the payload beside the heartbeats is: in an older baseline, all of it."""
    return Measure.PAYLOAD if before.sizes is None else Measure.HEARTBEAT_PAYLOAD


def _drop_spreads(sample: CountSample) -> CountSample:
    if sample.uptime is None or sample.downtime is None:
        return sample
    return replace(sample, uptime=Mean(sample.uptime.mean), downtime=Mean(sample.downtime.mean))


def _judge_heartbeats(
    case: SampledCase, before: CountSample, now: CountSample, limit: float
) -> list[MeanChange]:
    """Return the decisive changes of the heartbeats, by more than `limit` standard errors."""
    changes = compare_means(before, now)
    if not changes:
        return []
    low, high = _allow_heartbeats(case, before, now)
    risen = _select_beyond(before, now, high, limit)
    fallen = _select_beyond(before, now, low, limit)
    kinds = {it.kind for it in risen if it.rise > 0} | {it.kind for it in fallen if it.rise < 0}
    return [change for change in changes if change.kind in kinds]


def _allow_heartbeats(case: SampledCase, before: CountSample, now: CountSample) -> Allowance:
    """Return by which factors the heartbeats of a case may change."""
    timing = case.scenario(0).own_heartbeat
    if timing is None:
        return Allowance(0.0, math.inf)
    old, new = (_read_exposure(sample, case.window) for sample in (before, now))
    has_fault = case.fault != "none"
    return allow_rate(old, new, timing.period, has_fault, _find_shift(case, before, now))


def _find_shift(case: SampledCase, before: CountSample, now: CountSample) -> float:
    """Return by how many seconds the window has moved against the later steps of a fault.

    It begins once a node has noticed the first step, so it moves with the timeouts: those that the
    model declares, which would give another window today, and those that only the downtime shows.
    """
    if len({injection.at for injection in case.scenario(0).plan.injections}) < 2:
        return 0.0
    today = add_window(case).window
    declared = abs(today - case.window) if today and case.window else 0.0
    downtimes = (read_quality(sample, case.delta).downtime for sample in (before, now))
    return max(declared, measure_shift(*downtimes))


def _read_exposure(sample: CountSample, window: float | None) -> Exposure | None:
    if window is None or sample.uptime is None:
        return None
    return Exposure(MeanTime(window), _read_time(sample.uptime, window, sample.trials))


def read_quality(sample: CountSample, delta: float) -> Quality:
    if sample.downtime is None:
        return Quality(sample.failed, None)
    return Quality(sample.failed, _read_time(sample.downtime, delta, sample.trials))


def _read_time(time: Mean, unit_s: float, trials: int) -> MeanTime:
    return MeanTime(time.mean * unit_s, time.spread * unit_s / math.sqrt(trials))


def _select_beyond(
    before: CountSample, now: CountSample, factor: float, limit: float
) -> Sequence[MeanChange]:
    """Return the decisive changes from `factor` times the baseline."""
    if math.isinf(factor):
        return []
    allowed = {
        kind: Mean(factor * it.mean, factor * it.spread) for kind, it in before.counts.items()
    }
    return select_decisive(compare_means(replace(before, counts=allowed), now), limit)


def count_shown(algorithm: str, sample: CountSample) -> float:
    """Return the mean messages without heartbeats; if there are no others, the heartbeats."""
    if sends_only_heartbeats(find_algorithm(algorithm)):
        return sum_means(sample)
    return sum_means(sample, without={*sample.periodic, *list_periodic_kinds(algorithm)})


def count_shown_payload(algorithm: str, sample: CountSample) -> float:
    """Return the mean payload bytes of the messages of `count_shown`, from a sample with sizes."""
    if not sends_only_heartbeats(find_algorithm(algorithm)):
        sample = split_traffic(sample, sample.periodic).election
    return sample.counts.get(PAYLOAD, Mean()).mean
