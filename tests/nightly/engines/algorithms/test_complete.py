"""The sublinear election on large complete graphs."""

from math import sqrt
from statistics import fmean, stdev

import pytest

from algorithms import ALGORITHMS
from bench.engines.simulate.run_trial import Simulate
from bench.regress.oracle.theorem_check import check_trial
from tests.core.algorithms.test_complete import scenario


@pytest.mark.parametrize(("n", "mean"), [(256, 1686), (1024, 4686), (4096, 12310)])
def test_the_mean_of_sublinear(n: int, mean: int) -> None:
    """2nps messages on average; in each trial exactly 2s for each candidate, and the leader won at all its referees."""
    claimed = ALGORITHMS["sublinear"].claims.all.mean.value
    assert claimed is not None
    assert claimed(n, n) == pytest.approx(mean, abs=0.5)
    totals = []
    for seed in range(40 if n < 1000 else 16):
        checked = check_trial(Simulate(), scenario("sublinear", tuple(range(1, n + 1)), seed=seed))
        assert checked.wrong == [], seed
        assert (checked.row.verdict, checked.row.causal_depth, checked.row.announcements) == ("elected", 2, 0)
        totals.append(checked.row.messages)
    assert abs(fmean(totals) - mean) <= 4 * stdev(totals) / sqrt(len(totals)) + 0.5


def test_sixty_five_thousand_nodes() -> None:
    n = 65_536
    checked = check_trial(Simulate(), scenario("sublinear", tuple(range(1, n + 1))))
    assert (checked.wrong, checked.row.verdict) == ([], "elected")
    assert checked.row.messages < 2 * n
