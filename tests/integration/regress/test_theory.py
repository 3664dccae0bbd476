"""An algorithm's approximate mean is near the mean of its closed form."""

from random import Random
from statistics import fmean

import pytest

from algorithms import ALGORITHMS
from algorithms.formula import Formula
from tests.core.regress.test_theory import total


@pytest.mark.parametrize(
    "name", [name for name, node_class in ALGORITHMS.items() if node_class.claims.all.mean.text[0] == "≈"]
)
def test_a_mean_that_is_said_to_be_about_right_is_within_a_tenth(name: str) -> None:
    claimed = Formula(ALGORITHMS[name].claims.all.mean.text.removeprefix("≈ ")).value
    assert claimed is not None
    for n, trials in ((8, 300), (16, 200), (64, 100), (256, 30)):
        orders = [Random(f"{n}/{seed}").sample(range(1, n + 1), n) for seed in range(trials)]
        assert claimed(n, n) == pytest.approx(fmean(total(name, tuple(ids)) for ids in orders), rel=0.1)
