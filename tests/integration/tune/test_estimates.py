"""The intervals of `tune`, and the rule by which it recommends."""

from math import inf
from random import Random

import msgspec
import pytest
from scipy import stats

from bench._support.stats import poisson_interval, quantile_with_interval, rate_per_hour
from bench.tune.estimates import add_failovers, estimate, expect_steady_rate, recommend, seconds_to_confirm
from bench.tune.limits import check_simulated
from bench.tune.options import parse_rate
from tests.helpers.fake_runs import make_trial


def candidate(timeout, events, hours=1.0, failover=1.0):
    steady = make_trial(1, observed_s=hours * 3600, availability=1.0, spurious_elections=events)
    return estimate(timeout, timeout / 10, [make_trial(0, failover_s=failover)], [steady])


def choose(candidates, target):
    priced = [add_failovers(one, expect_steady_rate(one, candidates), 0) for one in candidates]
    return recommend([one for one in priced if not check_simulated(one, target)], None)


@pytest.mark.parametrize("count", [0.4, 1, 7, 300, 50_000])
def test_the_poisson_interval_is_that_of_scipy(count):
    expected = stats.chi2.ppf([0.025, 0.975], [2 * count, 2 * count + 2]) / 2
    assert poisson_interval(count) == pytest.approx(expected, rel=1e-6)


@pytest.mark.parametrize("q", [0.5, 0.99])
def test_the_interval_of_a_quantile_is_that_of_scipy(q):
    values = list(range(1, 401))
    expected = stats.quantile_test(values, p=q).confidence_interval()
    assert quantile_with_interval(values, q) == (400 * q, expected.low, expected.high)
    assert quantile_with_interval(values[:100], 0.99)[2] == inf


def test_the_interval_of_a_rate_covers_events_that_come_in_bursts():
    rng = Random(1)
    covered = 0
    for _ in range(200):
        # On average 2 bursts of 5 events in each hour
        counts = [5 * sum(rng.random() < 0.02 for _ in range(100)) for _ in range(20)]
        _, low, high = rate_per_hour(counts, [3600] * 20)
        covered += low <= 10 <= high
    assert covered >= 180


def test_none_seen_is_a_bound_and_three_days_confirm_one_a_day():
    quiet = candidate(1, 0, hours=2)
    assert quiet.spurious_per_hour_upper == pytest.approx(1.5, rel=0.01)
    assert seconds_to_confirm(quiet, parse_rate("1/day")) == pytest.approx(3 * 86400, rel=0.01)


@pytest.mark.parametrize(
    ("events", "target", "expected"),
    [
        ([900, 20, 0, 0], 100, 8),  # 2 is allowed, but its 480 elections a day cost clearly more
        ([90_000, 4, 0, 0], 0.04, 4),  # a steep trend
        ([900, 20, 0, 0], 0.04, 8),  # the trend is 0.44 at 4
        ([900, 20, 0, 0], inf, 8),  # which is 10 s a day
        ([90_000, 4, 1, 0, 0], 0.00001, 16),  # one event outweighs the trend
        ([0, 9, 0, 0], 5, 8),  # a lucky short timeout does not count, and one step is the margin
        ([0, 0, 0, 0], 0.04, 1),
        ([900, 90, 9, 9], 1, None),
    ],
)
def test_elections_that_are_only_expected_count_too(events, target, expected):
    found = choose([candidate(2**k, count) for k, count in enumerate(events)], target)
    assert (found and found.timeout_s) == expected


@pytest.mark.parametrize(
    ("leaderless", "expected"),
    [
        ([0.01, 0.1, 0.9, 2], 3),  # less than a second
        ([70, 80, 100, 110], 3),  # less than a third
        ([60, 65, 100, 110], 2),  # the smaller change gains about as much
        ([10, 65, 100, 110], 1),
        ([300, 200, 100, 20], 4),
    ],
)
def test_the_default_stays_unless_a_timeout_gains_clearly(leaderless, expected):
    allowed = [
        msgspec.structs.replace(candidate(timeout, 0), leaderless_s_per_day={"pauses": seconds})
        for timeout, seconds in enumerate(leaderless, 1)
    ]
    assert recommend(allowed, 3).timeout_s == expected


def test_a_timeout_without_a_failover_is_not_recommended():
    assert choose([candidate(1, 0, failover=inf)], 100) is None


def test_a_message_that_never_stops_is_named_if_every_trial_has_it():
    endless = make_trial(0, failover_s=None, endless_message="Invite")
    assert check_simulated(estimate(1, 0.1, [endless], []), 1).reason.startswith("Invite, which never stops")
    assert not estimate(1, 0.1, [endless, make_trial(1, failover_s=1.0)], []).endless_message
