"""Formulas are found from counts alone."""

import random

import pytest

from bench._support.formula_finder import Spread, describe_counts, find_class, find_formula
from tests.helpers.formula_counts import SIZES, counts_of


@pytest.mark.parametrize(
    "text",
    [
        *("0", "7", "3n − 1", "n² − n", "2n² − n − 1", "(n² + 3n)/2", "(n³ + 3n − 4)/2", "100n"),
        *("2n⌊lg n⌋ + 3n", "n⌈lg n⌉ + n − 1", "6n + 4·2^⌈lg n⌉ − 8", "n + 2⌊n/2⌋ − 1"),
    ],
)
def test_a_formula_is_found_as_it_was_written(text):
    assert str(find_formula(counts_of(text))) == text


@pytest.mark.parametrize(
    ("counts", "expected"),
    [
        (counts_of("n(n-1)", (3, 7, 15)), "found n² − n"),
        (counts_of("2n⌈lg n⌉ + 3n", (4, 8, 16)), "found 2n lg n + 3n"),
        (counts_of("5n") | {2: 7}, "found 5n for n ≥ 3"),
        pytest.param(counts_of("2n² − n − 1", (4, 8, 16)), "near n²", id="no size is left to confirm it"),
        pytest.param(counts_of("17n + 13", (4, 8, 16)), "near n", id="too long for one confirmation"),
        pytest.param(counts_of("20 − n", (4, 8, 16)), "", id="it would turn negative"),
        (counts_of("n H_n + n"), "near n log n"),
        (counts_of("n H_n + n", (4, 5, 6)), ""),
        (counts_of("2^n"), ""),
        (counts_of("2n", (4, 16)), ""),
        ({0: 0, 1: 0, 4: float("nan"), 8: 3}, ""),
        ({}, ""),
    ],
)
def test_it_says_no_more_than_the_sizes_show(counts, expected):
    assert describe_counts(counts) == expected


@pytest.mark.parametrize("n", [4, 5, 8, 16, 32])
def test_one_more_message_at_one_size_refutes_a_formula(n):
    counts = counts_of("3n − 1")
    counts[n] += 1
    assert find_formula(counts) is None


@pytest.mark.parametrize("counts", [(20, 100, 260, 580), (144, 188, 276, 452), (109, 117, 134, 165)])
def test_a_straight_line_is_linear(counts):
    assert find_class(dict(zip((4, 8, 16, 32), counts, strict=True))) == "n"


@pytest.mark.parametrize("noise", [0, 0.01, 0.03, 0.05, 0.1, 0.3])
def test_noise_gives_a_straight_line_no_other_class(noise):
    counts = {4: 20, 8: 100, 16: 260, 32: 580}
    assert find_class(counts, {n: Spread(noise * count, 5) for n, count in counts.items()}) in ("n", None)


@pytest.mark.nightly
@pytest.mark.parametrize("sizes", [(4, 8, 16), (3, 7, 15, 31), SIZES])
def test_random_counts_have_no_formula(sizes):
    rng = random.Random(1)
    for _ in range(100):
        counts = sorted(rng.randrange(1000) for _ in sizes)
        assert find_formula(dict(zip(sizes, counts, strict=True))) is None


@pytest.mark.nightly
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
