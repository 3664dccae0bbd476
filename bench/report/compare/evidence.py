"""Test one measure in each cell, and in all cells of an algorithm together.

The cells of a run are not independent: those of one size get the same ids and seeds, whatever
their fault. So a pooled test merges the trials that have these in common, and counts them once.
"""

from collections import Counter, defaultdict
from collections.abc import Hashable, Iterable, Sequence
from math import isnan, nan
from typing import NamedTuple

import numpy as np

from bench._support.stats import midranks
from bench.report.compare.significance import (
    ALPHA,
    Trend,
    holm_correction,
    sign_trend,
    stratified_rank_test,
)

# A value for each trial of a cell. In cells of one size, trials with equal keys are correlated
ByTrial = dict[Hashable, float]


class Evidence(NamedTuple):
    """What the two runs say about one cell."""

    pool: Hashable  # cells with the same one are also tested together
    n: int
    tests: Sequence[Trend]  # of this cell alone
    growth: ByTrial  # from each trial to its partner with the same seed
    # For a cell without such pairs
    old: ByTrial | None = None
    new: ByTrial | None = None

    @property
    def direction(self) -> int:
        """Return 1 if the cell tends up, -1 if it tends down, and else 0."""
        return _test_pool([self]).direction


class Finding(NamedTuple):
    """What the tests say about one cell."""

    p: float  # corrected; NaN if no test of the cell could have been significant
    direction: int = 0  # 1 or -1 if it has changed significantly
    pooled: int = 0  # the number of cells, if only their pooled test shows that


def key_trials(labels: Iterable[Hashable]) -> list[Hashable]:
    """Make the labels of a cell's trials unique: two grids or merged runs may repeat one."""
    seen = Counter[Hashable]()
    keys: list[Hashable] = []
    for label in labels:
        keys.append((label, seen[label]))
        seen[label] += 1
    return keys


def weigh_evidence(cells: Sequence[Evidence], measures: int) -> list[Finding]:
    """Return a finding for each cell, for one of several `measures` that share `ALPHA`.

    The tests of cells and of pools are corrected as one family.
    """
    own = [(place, test) for place, cell in enumerate(cells) for test in cell.tests]
    pools = _list_pools(cells)
    pooled = [_test_pool([cells[it] for it in places]) for places in pools]
    family = [test for _, test in own] + pooled
    corrected = holm_correction([test.significance for test in family], measures)

    findings = [Finding(nan)] * len(cells)
    for (place, test), p in zip(own, corrected[: len(own)], strict=True):
        findings[place] = _choose(findings[place], _conclude(test, p))
    for places, test, p in zip(pools, pooled, corrected[len(own) :], strict=True):
        if isnan(p):
            continue
        found = _conclude(test, p)._replace(pooled=len(places))
        # If single cells show the change, the others of their pool may only be noise
        shown = {findings[place].direction for place in places}
        is_news = found.direction not in {0, *shown}
        for place in places:
            takes_part = is_news and cells[place].direction == found.direction
            findings[place] = _choose(findings[place], found if takes_part else Finding(1.0))
    return findings


def _conclude(test: Trend, corrected_p: float) -> Finding:
    return Finding(corrected_p, test.direction if corrected_p < ALPHA else 0)


def _choose(first: Finding, second: Finding) -> Finding:
    """Return the more significant of two findings."""
    return second if isnan(first.p) or second.p < first.p else first


def _list_pools(cells: Sequence[Evidence]) -> list[list[int]]:
    """Return the places of the cells that are tested together: with pairs, or without."""
    pools = defaultdict[Hashable, list[int]](list)
    for place, cell in enumerate(cells):
        pools[cell.pool, bool(cell.growth)].append(place)
    return [places for places in pools.values() if len(places) > 1]


def _test_pool(cells: Sequence[Evidence]) -> Trend:
    return _pool_pairs(cells) if cells[0].growth else _pool_samples(cells)


def _pool_pairs(cells: Sequence[Evidence]) -> Trend:
    """Run the sign test on the seeds, each of which goes with the majority of its pairs."""
    signs = []
    votes = defaultdict[Hashable, float](float)
    for cell in cells:
        for seed, growth in cell.growth.items():
            signs.append(np.sign(growth))
            votes[cell.n, seed] += signs[-1]
    # A change in every single pair counts, however few seeds there are
    is_unanimous = set(signs) in ({1}, {-1})
    return sign_trend(signs if is_unanimous else list(votes.values()))


def _pool_samples(cells: Sequence[Evidence]) -> Trend:
    """Run the rank test on the repetitions of each size, scored by their ranks in its cells."""
    scores = defaultdict[int, tuple[ByTrial, ByTrial]](lambda: ({}, {}))
    for cell in cells:
        samples = (cell.old or {}, cell.new or {})
        ranks, _ = midranks([value for sample in samples for value in sample.values()])
        centred = (rank / (len(ranks) + 1) - 0.5 for rank in ranks)
        for sample, sums in zip(samples, scores[cell.n], strict=True):
            for key in sample:
                sums[key] = sums.get(key, 0.0) + next(centred)
    strata = [
        (np.array([*old.values()]), np.array([*new.values()])) for old, new in scores.values()
    ]
    return stratified_rank_test(strata)
