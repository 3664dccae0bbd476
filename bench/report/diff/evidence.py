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
from bench.report.diff.significance import (
    ALPHA,
    Trend,
    holm_correction,
    sign_trend,
    stratified_rank_test,
)

# A value for each trial of a cell. Trials with equal keys in cells of one size are correlated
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
    groups = defaultdict[Hashable, list[int]](list)
    for place, cell in enumerate(cells):
        groups[cell.pool, bool(cell.growth)].append(place)
    pools = [places for places in groups.values() if len(places) > 1]

    # Each test with the places of its cells; those of single cells come first
    tests = [([place], test) for place, cell in enumerate(cells) for test in cell.tests]
    tests += [(places, _test_pool([cells[it] for it in places])) for places in pools]
    corrected = holm_correction([test.significance for _, test in tests], measures)

    findings = [Finding(nan)] * len(cells)
    for (places, test), p in zip(tests, corrected, strict=True):
        if isnan(p):
            continue
        direction = test.direction if p < ALPHA else 0
        # If single cells show the change, the others of their pool may only be noise
        is_explained = any(findings[it].direction == direction for it in places)
        for place in places:
            if len(places) == 1:
                found = Finding(p, direction)
            elif direction and not is_explained and cells[place].direction == direction:
                found = Finding(p, direction, pooled=len(places))
            else:
                found = Finding(1.0)
            if isnan(findings[place].p) or found.p < findings[place].p:
                findings[place] = found
    return findings


def _test_pool(cells: Sequence[Evidence]) -> Trend:
    return _pool_pairs(cells) if cells[0].growth else _pool_samples(cells)


def _pool_pairs(cells: Sequence[Evidence]) -> Trend:
    """Run the sign test on the seeds, each of which goes with the majority of its pairs."""
    signs = [((it.n, key), np.sign(growth)) for it in cells for key, growth in it.growth.items()]
    # If not one pair dissents or is equal, few seeds are no excuse
    if len({sign for _, sign in signs}) == 1 and signs[0][1]:
        return sign_trend([sign for _, sign in signs])
    votes = defaultdict[Hashable, float](float)
    for seed, sign in signs:
        votes[seed] += sign
    return sign_trend(list(votes.values()))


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
