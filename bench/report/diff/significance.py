"""Test counts, times and failure rates of two runs for significant differences.

Each test returns a `Significance`, and `holm_correction` corrects for multiple comparisons.
"""

from collections.abc import Sequence
from math import comb
from statistics import NormalDist
from typing import NamedTuple

import numpy as np

from bench._support.stats import fisher_exact, mann_whitney_u, sign_test
from bench.report.data.grouping import Values

# How often chance may call anything a change between two equal runs: counts, times, failures each
ALPHA = 0.01


class Significance(NamedTuple):
    """The result of a significance test."""

    least: float  # the lowest p-value that the test can have with so many trials
    p: float  # its p-value


class Ratio(NamedTuple):
    """How many times as much one sample is as another."""

    value: float
    low: float  # of its 95 % interval
    high: float


def paired_sign_test(more: int, differ: int) -> Significance:
    """Run the sign test on the pairs that differ, of which `more` increased."""
    least = min(1.0, 2 * 0.5**differ)
    return Significance(least, sign_test(more, differ))


def fisher_test(old: int, m: int, new: int, n: int) -> Significance:
    """Run Fisher's exact test on `old` of `m` trials against `new` of `n`."""
    both = old + new

    def find_p(first: int) -> float:
        return fisher_exact(first, m, both - first, n)

    fewest = max(0, both - n)
    most = min(both, m)
    least = min(find_p(fewest), find_p(most))
    return Significance(least, find_p(old))


def rank_test(old: Values, new: Values) -> tuple[Significance, bool]:
    """Run the Mann-Whitney U test, and also return whether `new` has the higher values."""
    found = mann_whitney_u(new.tolist(), old.tolist())
    m = len(old)
    n = len(new)
    # At the extreme, every value of one sample is above all of the other
    least = 2 / comb(m + n, m)
    half_of_pairs = m * n / 2
    return Significance(least, found.p), found.u > half_of_pairs


def holm_correction(tests: Sequence[tuple[float, float]], measures: int) -> list[float]:
    """Correct p-values for multiple comparisons.

    The correction is Holm's (Scandinavian Journal of Statistics 6(2), 1979). The tests belong to
    one of several `measures` that share `ALPHA`. A test that could never be significant is left out
    (NaN), because it would only cost the others power (Tarone, Biometrics 46(2), 1990).
    """
    reach = 0.0  # the highest `least` of a test that can tell two runs apart
    lowest = sorted(least * measures for least, _ in tests)
    for place, least in enumerate(lowest, 1):
        if least * place < ALPHA:
            reach = least
    testable = []
    for place, (least, p) in enumerate(tests):
        if least * measures <= reach:
            testable.append((p * measures, place))

    corrected = [float("nan")] * len(tests)
    highest = 0.0
    for before, (p, place) in enumerate(sorted(testable)):
        # No p-value may be corrected to less than a lower one
        highest = max(highest, p * (len(testable) - before))
        corrected[place] = min(1.0, highest)
    return corrected


def hodges_lehmann(before: Values, after: Values) -> Ratio:
    """Estimate the ratio of `after` to `before`: the median ratio over all pairs.

    The interval is Moses's. The samples must be positive. Ratios are used instead of differences
    because the spread of a time is proportional to it.
    """
    old = np.sort(before)
    new = np.sort(after)
    m = len(old)
    n = len(new)
    pairs = m * n
    middle = (pairs - 1) // 2
    # An even number of pairs has two in the middle
    lower = find_ratio(old, new, middle)
    upper = find_ratio(old, new, pairs // 2)

    spread = np.sqrt(pairs * (m + n + 1) / 12)
    errors = NormalDist().inv_cdf(0.975)
    rank = int(pairs / 2 - errors * spread)
    rank = min(max(rank, 0), middle)
    return Ratio(
        value=(lower + upper) / 2,
        low=find_ratio(old, new, rank),
        high=find_ratio(old, new, pairs - 1 - rank),
    )


def find_ratio(before: Values, after: Values, rank: int) -> float:
    """Return the ratio after / before at index `rank` among the sorted ratios of all pairs.

    Both samples must be sorted. This bisects, because all pairs would not fit into memory.
    """
    low = after[0] / before[-1]
    high = after[-1] / before[0]
    while high > low * (1 + 1e-9):
        middle = np.sqrt(low * high)
        # For each value before: how many values after are at most `middle` times as much
        counts = np.searchsorted(after, middle * before, "right")
        if counts.sum() > rank:
            high = middle
        else:
            low = middle
    return float(high)
