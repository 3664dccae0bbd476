"""Percentiles and means agree with NumPy, and their intervals hold the truth, also if trials are correlated."""

from statistics import NormalDist

import numpy as np
import pytest

from bench.errors import BadInputError
from bench.report.data.statistic import MEAN, MEDIAN, P99, Sample, parse_statistic


def sample_of(values, rounds=None, fault="none") -> Sample:
    values = np.asarray(values, dtype=float)
    size = len(values)
    columns = {"n": np.full(size, size + 1), "clock_error_s": np.full(size, np.nan), "seed": np.arange(size)}
    columns["round"] = np.full(size, np.nan) if rounds is None else rounds
    columns["fault_spec"] = np.full(size, fault)
    return Sample(values, np.arange(size), columns.__getitem__, is_correlated=True)


def correlated(rng, each: int, correlation: float) -> Sample:
    """Six rounds of times around 10, with a variance of 1."""
    rounds = np.repeat(np.arange(6), each)
    shared = rng.normal(size=6)[rounds] * correlation**0.5
    return sample_of(10 + shared + rng.normal(size=6 * each) * (1 - correlation) ** 0.5, rounds)


@pytest.mark.parametrize(("name", "needs", "interval_needs"), [("p5", 20, 72), ("p95", 20, 72), ("p99", 100, 368)])
def test_a_percentile_needs_a_trial_beyond_it_and_its_interval_more(name, needs, interval_needs):
    statistic = parse_statistic(name)
    assert (statistic.min_trials, statistic.min_interval_trials) == (needs, interval_needs)
    values = np.random.default_rng(1).exponential(size=interval_needs)
    sizes = (needs - 1, needs, interval_needs - 1, interval_needs)
    estimates = np.array([statistic.estimate(sample_of(values[:size])) for size in sizes])
    assert np.isfinite(estimates).sum(axis=1).tolist() == [0, 1, 1, 3]
    assert estimates[1:, 0] == pytest.approx([np.percentile(values[:size], statistic.percent) for size in sizes[1:]])


def test_the_interval_of_a_percentile_is_that_of_the_binomial_table():
    # Le Boudec, Performance Evaluation of Computer and Communication Systems, Theorem 2.1. For X ~ B(100, 0.75),
    # P(X <= 65) = 0.016 and P(X <= 66) = 0.028; P(X <= 82) = 0.962 and P(X <= 83) = 0.979
    assert parse_statistic("p75").estimate(sample_of(range(1, 101)))[1:] == (66, 84)


def test_a_trial_without_a_leader_is_longer_than_all_others():
    assert P99.estimate(sample_of([*range(200), np.inf]))[0] == 198
    assert P99.estimate(sample_of([*range(97), np.inf, np.inf, np.inf]))[0] == np.inf


@pytest.mark.parametrize("correlation", [0, 0.3])
@pytest.mark.parametrize("name", ["mean", "median", "p90"])
def test_intervals_hold_the_truth_although_the_trials_of_a_round_are_alike(name, correlation):
    statistic = parse_statistic(name)
    truth = NormalDist(10).inv_cdf((statistic.percent or 50) / 100)
    rng = np.random.default_rng(1)
    intervals = np.array([statistic.estimate(correlated(rng, 60, correlation))[1:] for _ in range(150)])
    given = intervals[np.isfinite(intervals).all(axis=1)]
    assert len(given) > 50
    assert ((given[:, 0] <= truth) & (truth <= given[:, 1])).mean() > 0.85


@pytest.mark.parametrize("values", [range(29), [18] * 200, [0.3, 0.1 + 0.2] * 20])
def test_a_mean_of_few_or_equal_values_has_no_interval(values):
    assert np.isnan(MEAN.estimate(sample_of(values))).tolist() == [False, True, True]


@pytest.mark.parametrize("sign", [1, -1])
@pytest.mark.parametrize("size", [30, 100])
def test_the_interval_of_a_skewed_mean_holds(size, sign):
    # A fifth of the votes is split, and each further round costs 16 messages
    samples = sign * 16 * np.random.default_rng(1).geometric(0.8, (600, size))
    _, low, high = np.array([MEAN.estimate(sample_of(it)) for it in samples]).T
    assert 0.95 <= ((low <= sign * 20) & (sign * 20 <= high)).mean() < 0.995


def test_a_mean_under_message_loss_has_no_interval():
    assert np.isnan(MEAN.estimate(sample_of(range(200), fault="leader-crash+loss:0.01"))[1:]).all()


def test_an_interval_goes_below_zero_only_if_a_value_does():
    assert [MEAN.estimate(sample_of([first, *[0] * 28, 9]))[1] < 0 for first in (0, -1)] == [False, True]


def test_the_names_of_statistics():
    assert [*map(parse_statistic, ("p50", "P99.0", "mean"))] == [MEDIAN, P99, MEAN]
    words = [parse_statistic(name).words.split()[0] for name in ("p1", "p12", "p22", "p99.9")]
    assert words == ["1st", "12th", "22nd", "99.9th"]


@pytest.mark.parametrize("text", ["p0", "p100", "99", "p", "p9x", "max", "", 0.99])
def test_an_unknown_statistic_is_refused(text):
    with pytest.raises(BadInputError, match="such as p95"):
        parse_statistic(text)
