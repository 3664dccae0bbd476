"""The tests and intervals of a comparison, on samples that are small enough to count."""

import math
import tracemalloc
from itertools import combinations, product

import numpy as np
import pytest
import scipy

from bench.report.compare.significance import (
    find_ratio,
    fisher_test,
    hodges_lehmann,
    holm_correction,
    paired_sign_test,
    stratified_rank_test,
)
from tests.helpers.written_runs import plain


@pytest.mark.parametrize(
    ("more", "differ", "least", "p"), [(0, 0, 1, 1), (1, 1, 1, 1), (5, 5, 2 / 32, 2 / 32), (1, 5, 2 / 32, 12 / 32)]
)
def test_the_sign_test(more, differ, least, p) -> None:
    assert paired_sign_test(more, differ) == (least, p)


@pytest.mark.parametrize(
    ("counts", "least", "p"),
    [
        ((0, 3, 0, 3), 1, 1),
        ((0, 3, 3, 3), 2 / 20, 2 / 20),
        ((1, 2, 1, 4), 1 / 15, 1),  # 6, 8 and 1 ways for the first run to have 0, 1 and 2 of the failures
        ((1, 4, 1, 2), 1 / 15, 1),
        ((3, 4, 1, 2), 1 / 15, 1),
        ((2, 4, 2, 2), 1 / 15, 7 / 15),
    ],
)
def test_fishers_test(counts, least, p) -> None:
    assert fisher_test(*counts) == pytest.approx((least, p))


@pytest.mark.parametrize(
    ("new", "p", "direction"),
    [([7, 8], 2 / 10, 1), ([0, 1], 2 / 10, -1), ([3, 7], 8 / 10, 1), ([3, 5], 1, 0)],
)
def test_the_rank_test(new, p, direction) -> None:
    """Two values can fall among three others in ten ways."""
    assert plain(stratified_rank_test([(np.array([2, 4, 6]), np.array(new))])) == ((2 / 10, p), direction)


def test_the_rank_test_of_strata_with_ties_counts_all_assignments() -> None:
    rng = np.random.default_rng(1)

    def list_sums(old, new):
        """The rank sum of the new values comes first."""
        ranks = scipy.stats.rankdata([*new, *old])
        return [sum(chosen) for chosen in combinations(ranks, len(new))]

    for _ in range(20):
        strata = [tuple(rng.integers(4, size=rng.integers(1, 5)) for _ in "ab") for _ in range(2)]
        sums = np.array([sum(both) for both in product(*(list_sums(*it) for it in strata))])
        (_, p), direction = stratified_rank_test(strata)
        tail = np.mean(direction * sums >= direction * sums[0])
        assert p == pytest.approx(min(1, 2 * tail))


@pytest.mark.parametrize("values", [5, 10**9])
def test_the_rank_test_of_large_samples_is_that_of_scipy(values) -> None:
    rng = np.random.default_rng(1)
    for _ in range(20):
        old, new = (rng.integers(values, size=rng.integers(21, 40)) for _ in "ab")
        found = stratified_rank_test([(old, new)]).significance
        assert found.p == pytest.approx(scipy.stats.mannwhitneyu(old, new).pvalue)


@pytest.mark.parametrize(("m", "n", "strata"), [(1, 1, 9), (5, 5, 1), (9, 9, 1), (1, 500, 1), (30, 30, 1), (5, 5, 20)])
def test_the_rank_test_reaches_the_least_p_that_it_claims(m, n, strata) -> None:
    distinct = stratified_rank_test([(np.arange(m), m + np.arange(n))] * strata).significance
    tied = stratified_rank_test([(np.zeros(m), np.ones(n))] * strata).significance
    assert (distinct.p, tied.least) == pytest.approx((distinct.least, distinct.least), abs=0, rel=1e-9)
    assert tied.p <= tied.least * (1 + 1e-9)


@pytest.mark.parametrize(
    ("tests", "measures", "corrected"),
    [
        ([(0, 0.01), (0, 0.04), (0, 0.03), (0, 0.005)], 1, [0.03, 0.06, 0.06, 0.02]),
        ([(0, 0.01), (0, 0.6)], 2, [0.04, 1]),
        ([(0, 0.01), (0.5, 0.9)], 1, [0.01, math.nan]),
        ([(0.006, 0.006)], 1, [0.006]),
        ([(0.006, 0.006)], 2, [math.nan]),
        ([(0.01, 0.01)], 1, [math.nan]),
        ([(0.004, 0.004), (0.006, 0.006)], 1, [0.004, math.nan]),  # as one of two it could not reach 0.01
        ([(0.006, 0.006)] * 2, 1, [math.nan] * 2),  # nor could either of these
        ([], 1, []),
    ],
)
def test_holms_correction_leaves_out_tests_that_could_never_be_significant(tests, measures, corrected) -> None:
    assert holm_correction(tests, measures) == pytest.approx(corrected, nan_ok=True)


@pytest.mark.parametrize(("m", "n", "rank"), [(4, 4, 0), (5, 5, 2), (8, 8, 13), (4, 15, 10), (20, 20, 127)])
def test_the_ratio_is_the_median_of_all_pairs_and_its_interval_is_that_of_moses(m, n, rank) -> None:
    """The rank is the critical value of the Mann-Whitney U test at 5%, two-sided."""
    rng = np.random.default_rng(1)
    before, after = rng.lognormal(size=m), rng.lognormal(size=n)
    ratios = sorted(new / old for new in after for old in before)
    assert hodges_lehmann(before, after) == pytest.approx((np.median(ratios), ratios[rank], ratios[-1 - rank]))


@pytest.mark.parametrize(("m", "n"), [(1, 1), (2, 3), (3, 3), (3, 5), (4, 4), (5, 5), (2, 9)])
def test_the_interval_of_a_ratio_holds_the_truth_in_95_percent_of_all_rankings(m, n) -> None:
    values = np.arange(1.0, m + n + 1)
    found = [hodges_lehmann(values[list(it)], np.delete(values, it)) for it in combinations(range(m + n), m)]
    assert np.mean([it.low <= 1 <= it.high for it in found]) >= 0.95
    assert {it.has_interval for it in found} == {len(found) >= 40}, "else even the extremes cover too little"


def test_the_interval_covers_the_truth_as_often_as_it_says() -> None:
    rng = np.random.default_rng(1)
    inside = 0
    for _ in range(400):
        ratio, low, high = hodges_lehmann(rng.lognormal(size=20), 2 * rng.lognormal(size=20))
        assert low <= ratio <= high
        inside += low <= 2 <= high
    assert scipy.stats.binomtest(inside, 400, 0.95).pvalue > 0.001
    assert hodges_lehmann(np.ones(5), 3 * np.ones(5)) == (3, 3, 3)


def test_a_ratio_is_found_without_a_list_of_all() -> None:
    rng = np.random.default_rng(2)
    before, after = np.sort(rng.lognormal(size=30)), np.sort(rng.integers(1, 9, 40).astype(float))
    ratios = np.sort((after[:, None] / before).ravel())
    assert [find_ratio(before, after, rank) for rank in range(0, 1200, 7)] == pytest.approx(list(ratios[::7]))
    tracemalloc.start()
    hodges_lehmann(rng.lognormal(size=20_000), rng.lognormal(size=20_000))
    most = tracemalloc.get_traced_memory()[1]
    tracemalloc.stop()
    assert most < 200 * 20_000, "not all 400 million ratios, of 8 bytes each"
