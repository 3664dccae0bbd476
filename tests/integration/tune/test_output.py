"""From rows to the estimates."""

from math import inf

import pytest

from bench.tune.estimates import estimate
from bench.tune.options import parse_rate
from tests.helpers.fake_runs import make_trial

CRASHES = [make_trial(number, failover_s=(number + 1) / 100) for number in range(100)]
QUIET_HOUR = make_trial(0, observed_s=3600.0, availability=1.0, spurious_elections=0)


def test_failover_times_are_the_median_and_the_99th_percentile() -> None:
    candidate = estimate(1, 0.1, CRASHES, [QUIET_HOUR])
    assert (candidate.failover_p50_s, candidate.failover_p99_s) == (0.5, 0.99)


def test_a_crash_without_a_new_leader_counts_as_an_endless_failover() -> None:
    unsettled = make_trial(0, failover_s=None, verdict="no_leader")
    assert estimate(1, 0.1, [*CRASHES, *[unsettled] * 5], [QUIET_HOUR]).failover_p99_s == inf


def test_time_without_any_leader_is_no_observation() -> None:
    leaderless = make_trial(1, observed_s=3600.0, availability=0.0, spurious_elections=0)
    assert estimate(1, 0.1, CRASHES, [QUIET_HOUR, leaderless]).observed_s == 3600


@pytest.mark.parametrize(("text", "per_hour"), [("1/minute", 60), ("3/h", 3), ("24/day", 1), ("168/week", 1)])
def test_a_target_is_a_rate_per_hour(text: str, per_hour: float) -> None:
    assert parse_rate(text) == pytest.approx(per_hour)
