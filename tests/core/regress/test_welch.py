"""The gate's test of means is Welch's."""

import random
from statistics import NormalDist

import pytest
import scipy

from bench.regress.sampled.mean_comparison import compare_means
from bench.regress.sampled.samples import make_sample


@pytest.mark.parametrize(("spread", "trials"), [(1, 30), (4, 30), (100, 30), (0.1, 400), (10, 400)])
def test_the_statistic_and_its_limit_are_those_of_scipy(spread, trials):
    rng = random.Random(1)
    old = [rng.gauss(1000, spread) for _ in range(trials)]
    new = [rng.gauss(1001, 1) for _ in range(30)]
    (change,) = compare_means(*(make_sample([{"Ask": it} for it in counts]) for counts in (old, new)))
    theirs = scipy.stats.ttest_ind(new, old, equal_var=False)
    assert change.z_score == pytest.approx(theirs.statistic, rel=1e-3)
    assert change.degrees == round(theirs.df)
    critical = scipy.stats.t.isf(NormalDist().cdf(-4.5), change.degrees)
    assert change.compute_margin(4.5) == pytest.approx(critical * change.error)


@pytest.mark.parametrize(("rise", "is_significant"), [(5.3, False), (5.7, True)])
def test_a_constant_sample_adds_no_degrees_of_freedom(rise, is_significant):
    """The error is 1, and a normal 4.5 is Student's 5.5 with 29 degrees of freedom, but 4.9 with 58."""
    spread = 29**0.5
    now = make_sample([{"Ask": 100 + rise - spread}, {"Ask": 100 + rise + spread}] * 15)
    (change,) = compare_means(make_sample([{"Ask": 100}] * 30), now)
    assert change.is_significant(4.5) == is_significant
