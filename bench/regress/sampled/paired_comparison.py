"""Compare the trials of sampled cases with the baseline's, seed by seed.

If an edit only shifts the random numbers, a trial is as likely to rise as to fall by any amount.
For differences d, the statistic z = Σd / √Σd² then has at most about normal tails, whatever the
distribution of the counts. Trials that repeat exactly add no noise.
"""

import math
from collections import defaultdict
from collections.abc import Collection, Iterator, Sequence
from enum import IntEnum
from statistics import fmean
from typing import NamedTuple

from bench.regress.sampled.mean_comparison import MeanChange
from bench.regress.sampled.samples import CountSample, Measure
from bench.trial.traffic_rule import Allowance

Z_THRESHOLD = 4.2  # `make study NAME=false-alarms` measures how often chance exceeds it
# If a group of cases has moved, those above this z are named
NAMED_Z_SCORE = 2.0


class Direction(IntEnum):
    RISE = 1
    FALL = -1


class Pair(NamedTuple):
    """One trial in the baseline and now."""

    seed: int
    before: float
    now: float


class Pairs(NamedTuple):
    """One measure of one case."""

    measure: Measure
    trials: list[Pair]
    allowed: Allowance = Allowance()
    replacing: frozenset[int] = frozenset()  # the seeds whose added heartbeats replace messages

    @property
    def change(self) -> MeanChange:
        kind = "failed" if self.measure == Measure.FAILED else self.measure
        before = fmean(pair.before for pair in self.trials)
        return MeanChange(kind, before, fmean(pair.now for pair in self.trials))

    def departs_from_constant(self, direction: Direction) -> bool:
        """Return whether the baseline's trials were all equal, and one has moved now."""
        never_varied = len({pair.before for pair in self.trials}) == 1
        return never_varied and any(it.now > it.before for it in self.orient(direction))

    def orient(self, direction: Direction) -> list[Pair]:
        """Return the trials so that a move in `direction`, beyond what is allowed, is a rise."""
        if direction == Direction.FALL:
            return [Pair(it.seed, it.now, self.allowed.low * it.before) for it in self.trials]
        if math.isinf(self.allowed.high):
            return []
        trials = [Pair(it.seed, self.allowed.high * it.before, it.now) for it in self.trials]
        return [it._replace(now=it.before) if it.seed in self.replacing else it for it in trials]


class Tally(NamedTuple):
    """How many trials are above the baseline's trial with the same seed, and how many below it."""

    up: int
    down: int

    def __str__(self) -> str:
        return f"{self.up:,} up, {self.down:,} down"


def tally_trials(cases: Collection[Pairs]) -> Tally:
    trials = [pair for pairs in cases for pair in pairs.trials]
    up = sum(it.now > it.before for it in trials)
    down = sum(it.now < it.before for it in trials)
    return Tally(up, down)


def can_pair(before: CountSample, now: CountSample) -> bool:
    """Return whether two samples have totals, and of the same message types."""
    reclassified = set(before.periodic) ^ set(now.periodic)
    has_totals = before.totals is not None and now.totals is not None
    return has_totals and reclassified.isdisjoint(before.counts.keys() & now.counts.keys())


def pair_trials(
    measure: Measure, before: CountSample, now: CountSample, seeds: Sequence[int]
) -> list[Pair]:
    """Pair the trials that have a value on both sides."""
    trials = zip(seeds, before.list_totals(measure), now.list_totals(measure), strict=False)
    return [
        Pair(seed, old, new) for seed, old, new in trials if old is not None and new is not None
    ]


def z_score(cases: Collection[Pairs], direction: Direction) -> float:
    """Return how clearly a measure has moved in a direction, over one case or several.

    A difference is relative to its own trial, so that large counts do not drown small ones. That is
    blind to a storm in a few trials, so it is also taken relative to the mean of its case. And its
    sign alone shows a small rise among trials that take quite another course.
    """
    # Trials that share a seed are not independent, so their differences are added up
    by_trial = defaultdict[int, float](float)
    by_mean = defaultdict[int, float](float)
    by_sign = defaultdict[int, float](float)
    for pairs in cases:
        trials = pairs.orient(direction)
        total = sum(it.before + it.now for it in trials)
        for seed, before, now in trials:
            if now != before:
                by_trial[seed] += (now - before) / (now + before)
                by_mean[seed] += (now - before) / (total / len(trials))
                by_sign[seed] += 1 if now > before else -1
    scores = [self_normalize(sums.values()) for sums in (by_mean, by_trial, by_sign)]
    # Many small rises are no regression if a few large savings pay for them
    return max(scores) if sum(by_mean.values()) > 0 else min(scores)


def self_normalize(differences: Collection[float]) -> float:
    return sum(differences) / (math.hypot(*differences) or 1)


def has_moved(cases: Collection[Pairs], direction: Direction) -> bool:
    return z_score(cases, direction) > Z_THRESHOLD


def select_moved(cases: Sequence[Pairs], direction: Direction) -> Iterator[int]:
    """Yield the places of the cases that contribute most to a move of all together."""
    scores = [z_score([pairs], direction) for pairs in cases]
    least = min(NAMED_Z_SCORE, max(scores))
    return (place for place, score in enumerate(scores) if score >= least)


def moves_both_ways(cases: Collection[Pairs]) -> bool:
    """Return whether some trials have risen and others have fallen, as by other random numbers."""
    return all(tally_trials(cases))
