"""Our own tests of samples, beside those of SciPy, which users do not have to install."""

import math
import random

import pytest
import scipy  # whose modules are loaded when a test needs them

from bench._support import stats as exact

CHANCE = random.Random(7)


def draw(size: int, values: float) -> list[float]:
    """A sample; few different `values` make ties."""
    return [round(CHANCE.random() * values) for _ in range(size)]


def test_shares_and_signs() -> None:
    for _ in range(60):
        m, n = CHANCE.randint(1, 40), CHANCE.randint(1, 40)
        first, second = CHANCE.randint(0, m), CHANCE.randint(0, n)
        theirs = scipy.stats.fisher_exact([[first, m - first], [second, n - second]]).pvalue
        assert exact.fisher_exact(first, m, second, n) == pytest.approx(theirs, rel=1e-9)
        assert exact.sign_test(first, m) == pytest.approx(scipy.stats.binomtest(first, m).pvalue, rel=1e-9)


def test_thousands_of_trials() -> None:
    assert exact.sign_test(3900, 8000) == pytest.approx(scipy.stats.binomtest(3900, 8000).pvalue, rel=1e-9)
    theirs = scipy.stats.fisher_exact([[1900, 2100], [2000, 2000]]).pvalue
    assert exact.fisher_exact(1900, 4000, 2000, 4000) == pytest.approx(theirs, rel=1e-9)


def test_the_interval_of_a_median() -> None:
    for size in [*range(1, 200), 5000]:
        assert exact.median_interval_rank(size) == max(1, int(scipy.stats.binom.ppf(0.025, size, 0.5))), size


def test_a_line_and_its_interval() -> None:
    for size in range(3, 40):
        xs, ys = draw(size, 1e9), draw(size, 1e9)
        theirs = scipy.stats.linregress(xs, ys)
        expected = (theirs.slope, theirs.stderr)
        assert exact.fit_line(xs, ys) == pytest.approx(expected, rel=1e-7)
        assert exact.student_t_critical(size - 2) == pytest.approx(scipy.stats.t.ppf(0.975, size - 2), rel=1e-9)


def test_harmonic_numbers() -> None:
    assert exact.harmonic(1) == pytest.approx(1, rel=1e-14)
    for n in (2, 2.5, 10, 99.5, 1e6):
        assert exact.harmonic(n) == pytest.approx(scipy.special.digamma(n + 1) - scipy.special.digamma(1), rel=1e-13)
    assert exact.harmonic(4) == pytest.approx(math.fsum((1, 1 / 2, 1 / 3, 1 / 4)), rel=1e-14)
