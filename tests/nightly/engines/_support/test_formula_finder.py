"""Noise has no formula."""

import random

import pytest

from bench._support.formula_finder import find_class, find_formula
from tests.core._support.test_formula_finder import SIZES, counts_of


@pytest.mark.parametrize("sizes", [(4, 8, 16), (3, 7, 15, 31), SIZES])
def test_random_counts_have_no_formula(sizes):
    rng = random.Random(1)
    for _ in range(100):
        counts = sorted(rng.randrange(1000) for _ in sizes)
        assert find_formula(dict(zip(sizes, counts, strict=True))) is None


@pytest.mark.parametrize(("text", "order"), [("5n", "n"), ("2n lg n + 2n", "n log n"), ("n² + n", "n²")])
def test_noisy_counts_have_no_formula_and_no_wrong_class(text, order):
    rng = random.Random(1)
    classes = []
    for _ in range(50):
        counts = {n: round(count * rng.uniform(0.9, 1.1)) for n, count in counts_of(text).items()}
        assert find_formula(counts) is None
        classes.append(find_class(counts))
    assert set(classes) <= {order, None}
    assert classes.count(order) > 25
