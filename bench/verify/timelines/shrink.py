"""Simplify a timeline that fails, for as long as it fails in the same way."""

import re
from collections.abc import Iterator

from msgspec.structs import replace

from bench._support.progress_clock import note_progress
from bench.verify.timelines.search import USUAL_LATENCY, TimelineSearch
from bench.verify.timelines.timeline import Kind, TimedFault, Timeline, measure_length
from bench.verify.timelines.trial import TimelineTrial

ROUND_TICKS = (1000, 500, 100, 50, 10)  # the roundest first
# Without a fault, the nodes draw other timeouts afterwards. So another seed may do without it
OTHER_SEEDS = range(1, 16)


def shrink(search: TimelineSearch, trial: TimelineTrial) -> TimelineTrial:
    """Return a trial with the same outcome, from which no single fault can be removed."""
    note_progress("shrinking a timeline that fails")
    outcome = trial.judge()
    tried = set[str]()

    def still_fails(other: TimelineTrial) -> bool:
        is_new = repr(other) not in tried
        tried.add(repr(other))
        return is_new and search.allows(other) and other.judge() == outcome

    while simpler := next(filter(still_fails, list_simpler(search, trial)), None):
        trial = simpler
    return trial


def list_simpler(search: TimelineSearch, trial: TimelineTrial) -> Iterator[TimelineTrial]:
    """Yield the trials that are simpler by one step, the largest steps first."""
    smaller = [trial._replace(timeline=it) for it in list_shorter(trial.timeline)]
    smaller += list_plainer_clusters(search, trial)
    yield from smaller
    for timeline in list_rounder(trial.timeline):
        yield trial._replace(timeline=timeline)
    for seed in OTHER_SEEDS:
        yield from (other._replace(seed=seed) for other in smaller)


def list_shorter(timeline: Timeline) -> Iterator[Timeline]:
    """Yield the timeline without any fault, without each, and without each of several targets."""
    if not timeline:
        return
    yield ()
    if timeline[0].kind == Kind.NONE:
        return
    if length := measure_length(timeline):
        yield (TimedFault(Kind.NONE, length=2 * length),)  # faults also keep a trial running
    for place, fault in enumerate(timeline):
        yield start_at_once(substitute(timeline, place))
        yield substitute(timeline, place)
        for target in fault.targets:
            if others := tuple(it for it in fault.targets if it != target):
                yield substitute(timeline, place, fault._replace(targets=others))
    if start_at_once(timeline) != timeline:
        yield start_at_once(timeline)


def list_plainer_clusters(search: TimelineSearch, trial: TimelineTrial) -> Iterator[TimelineTrial]:
    """Yield the trial with fewer nodes, with ids in order, and with the usual link delay."""
    cluster = trial.cluster
    targets = " ".join(target for fault in trial.timeline for target in fault.targets)
    last_position = max(map(int, re.findall(r"\d+", targets)), default=0)
    for n, (plain, *_) in search.clusters.items():
        other = replace(plain, detector=cluster.detector, latency=cluster.latency)
        if last_position < n <= cluster.n and other != cluster:
            yield trial._replace(cluster=other)
    if cluster.latency != USUAL_LATENCY:
        yield trial._replace(cluster=replace(cluster, latency=USUAL_LATENCY))


def list_rounder(timeline: Timeline) -> Iterator[Timeline]:
    """Yield the timeline with one of its times rounded, or without one restart."""
    for place, fault in enumerate(timeline):
        others = [fault._replace(at=at) for at in round_ticks(fault.at)]
        others += [fault._replace(length=it) for it in round_ticks(fault.length) if it]
        if fault.kind == Kind.DELAY:
            others += [fault._replace(amount=it) for it in round_ticks(fault.amount) if it]
        if fault.kind == Kind.RESTART:
            others.insert(0, fault._replace(kind=Kind.CRASH, length=None))
        yield from (substitute(timeline, place, other) for other in others)


def round_ticks(ticks: int | None) -> Iterator[int]:
    """Yield the rounder times around a time."""
    for step in ROUND_TICKS:
        if ticks is None or ticks % step == 0:
            return
        below = ticks - ticks % step
        yield from sorted((below, below + step), key=lambda it: abs(it - ticks))


def substitute(timeline: Timeline, place: int, *faults: TimedFault) -> Timeline:
    """Return a timeline with some faults, or none, in the place of one."""
    changed = (*timeline[:place], *faults, *timeline[place + 1 :])
    return tuple(sorted(changed, key=lambda fault: fault.at or 0))


def start_at_once(timeline: Timeline) -> Timeline:
    """Shift a timeline so that its first fault begins at 0."""
    first = min((it.at for it in timeline if it.at is not None), default=0)
    return tuple(it if it.at is None else it._replace(at=it.at - first) for it in timeline)
