"""Estimate the leaderless time and the spurious elections of each timeout, and recommend one."""

from collections.abc import Iterable, Mapping, Sequence
from math import inf, isfinite, log
from statistics import fmean
from typing import NamedTuple

import msgspec

from bench._support.stats import poisson_interval, quantile_with_interval, rate_per_hour
from bench.trial.row import Trial
from bench.tune.rare_events import Cause

MIN_TREND_EVENTS = 3  # fewer say too little about a rate to extrapolate from it
STEADY = "loss and jitter"  # the cause of the elections of trials without a rare event
CRASHES = "crashes"
DEFAULT_BOUND = 1 / 24  # elections an hour from loss and jitter, to confirm without a target
# A gain is clear if it is a third of the leaderless time, and more than 99.999% availability allows
CLEAR_FRACTION = 1 / 3
CLEAR_S_PER_DAY = 1.0


class Rate(msgspec.Struct, frozen=True):
    """Spurious elections an hour, with a 95% interval. 0 only says that none was seen."""

    per_hour: float = 0.0
    lower: float = 0.0
    upper: float = 0.0

    def __add__(self, other: "Rate") -> "Rate":
        return Rate(
            self.per_hour + other.per_hour, self.lower + other.lower, self.upper + other.upper
        )


class EventTrials(NamedTuple):
    """Trials that each have one pause or outage of the same length."""

    cause: Cause
    per_hour: float  # how often the event happens
    is_outlasted: bool  # whether it ends before any timer can expire
    relative_length: float  # of the events on average, as a fraction of the simulated one
    rows: list[Trial]

    @property
    def leaderless_s_per_day(self) -> float:
        """Return the leaderless time per event, times the frequency of the event."""
        lost = fmean((1 - (row.availability or 0)) * (row.observed_s or 0) for row in self.rows)
        return 24 * self.per_hour * self.relative_length * lost

    @property
    def rate(self) -> Rate:
        """Return the elections per event, times the frequency of the event."""
        # A trial that ends without a leader has lost one
        elections = sum(row.leader_changes or not row.is_elected for row in self.rows)
        if not elections and self.is_outlasted:
            return Rate()
        scale = self.per_hour / len(self.rows)
        return Rate(*(scale * count for count in (elections, *poisson_interval(elections))))


class Candidate(msgspec.Struct, frozen=True, kw_only=True):
    """One timeout and what was measured with it. Intervals are 95%.

    A failover time is infinite, and null in JSON, if too many trials never settled on a leader.
    """

    timeout_s: float
    heartbeat_s: float
    crashes: int
    failover_mean_s: float
    failover_p50_s: float
    failover_p50_interval_s: tuple[float, float]
    failover_p99_s: float
    failover_p99_interval_s: tuple[float, float]
    observed_s: float  # without a rare event
    spurious_elections: int  # in that time
    spurious_per_hour: float  # of all causes
    spurious_per_hour_lower: float
    spurious_per_hour_upper: float
    causes: Mapping[str, Rate]  # by `Cause`, and `STEADY`
    leaderless_s_per_day: Mapping[str, float]  # by `Cause`, `STEADY` and `CRASHES`
    expected_per_hour: float = 0.0  # elections from loss and jitter, even if none was seen
    endless_message: str = ""  # as in a row, if such a message kept every crash trial from ending

    @property
    def rare(self) -> Rate:
        """Return the rate of the elections that pauses and outages cause."""
        return sum((self.causes[cause] for cause in Cause), Rate())

    @property
    def charged_per_hour(self) -> float:
        """Return the spurious elections an hour whose leaderless time it has, seen or expected."""
        return self.rare.per_hour + self.expected_per_hour

    @property
    def leaderless_s(self) -> float:
        """Return the leaderless time a day, of all causes."""
        return sum(self.leaderless_s_per_day.values())

    @property
    def is_stable(self) -> bool:
        """Return whether its elections settle on a leader."""
        return self.observed_s > 0 and isfinite(self.failover_p50_s)


def estimate(
    timeout_s: float,
    heartbeat_s: float,
    crashes: Sequence[Trial],
    steady: Sequence[Trial],
    events: Iterable[EventTrials] = (),
) -> Candidate:
    """Summarize the trials of one timeout: with a leader crash, no event, or a rare one."""
    # A crash during a spurious election finds no leader to replace, and says nothing
    counted = [row for row in crashes if row.failover_s is not None or not row.is_elected]
    failovers = [inf if row.failover_s is None else row.failover_s for row in counted] or [inf]
    p50, p50_low, p50_high = quantile_with_interval(failovers, 0.5)
    p99, p99_low, p99_high = quantile_with_interval(failovers, 0.99)
    counts = [row.spurious_elections or 0 for row in steady]
    # A trial whose first election never settled has observed no leader
    times = [(row.observed_s or 0.0) if row.availability else 0.0 for row in steady]
    causes: dict[str, Rate] = {cause.value: Rate() for cause in Cause}
    leaderless = dict.fromkeys(causes, 0.0)
    for event in events:
        causes[event.cause] += event.rate
        leaderless[event.cause] += event.leaderless_s_per_day
    # A failover that never ended counts for as long as it was observed
    waits = [row.failover_s or row.observed_s or inf for row in counted]
    causes[STEADY] = Rate(*rate_per_hour(counts, times))
    total = sum(causes.values(), Rate())
    endless = [row.endless_message for row in crashes]
    return Candidate(
        endless_message=endless[0] if endless and all(endless) else "",
        timeout_s=timeout_s,
        heartbeat_s=heartbeat_s,
        crashes=len(counted),
        failover_mean_s=fmean(waits or [inf]),
        failover_p50_s=p50,
        failover_p50_interval_s=(max(0.0, p50_low), p50_high),
        failover_p99_s=p99,
        failover_p99_interval_s=(max(0.0, p99_low), p99_high),
        observed_s=sum(times),
        spurious_elections=sum(counts),
        spurious_per_hour=total.per_hour,
        spurious_per_hour_lower=total.lower,
        spurious_per_hour_upper=total.upper,
        causes=causes,
        leaderless_s_per_day=leaderless,
    )


def add_failovers(
    candidate: Candidate, steady_per_hour: float, crashes_per_hour: float
) -> Candidate:
    """Add a failover for each crash, and for each election that loss and jitter should cause."""
    leaderless = dict(candidate.leaderless_s_per_day)
    for cause, per_hour in ((STEADY, steady_per_hour), (CRASHES, crashes_per_hour)):
        leaderless[cause] = 24 * per_hour * candidate.failover_mean_s if per_hour else 0.0
    return msgspec.structs.replace(
        candidate, leaderless_s_per_day=leaderless, expected_per_hour=steady_per_hour
    )


def expect_steady_rate(candidate: Candidate, candidates: Sequence[Candidate]) -> float:
    """Return the elections an hour from loss and jitter; `candidates` are all, ascending.

    "None seen" may hide a high rate. So a timeout is taken to be no better than a longer one, and
    to continue the trend of the shorter ones as a power law, up to its upper bound.
    """
    seen = [it for it in candidates if it.spurious_elections and it.observed_s]
    shorter = [it for it in seen if it.timeout_s < candidate.timeout_s]
    if shorter != seen or not seen:
        return max((it.causes[STEADY].per_hour for it in seen[len(shorter) :]), default=0.0)
    upper = candidate.causes[STEADY].upper
    anchor = seen[-1]
    measured = [it for it in seen if it.spurious_elections >= MIN_TREND_EVENTS]
    if len(measured) < 2:
        # Without a trend, one step is the margin
        return upper if candidates[candidates.index(anchor) + 1] == candidate else 0.0
    before, last = measured[-2:]
    slope = log(last.causes[STEADY].per_hour / before.causes[STEADY].per_hour)
    slope /= log(last.timeout_s / before.timeout_s)
    factor: float = (candidate.timeout_s / anchor.timeout_s) ** slope
    return min(upper, anchor.causes[STEADY].per_hour * factor)


def seconds_to_confirm(candidate: Candidate, target_per_hour: float) -> float:
    """Return the simulated time that confirms the target if no further election is seen.

    It is infinite if pauses and outages may use up the target.
    """
    left = target_per_hour - candidate.rare.upper if isfinite(target_per_hour) else DEFAULT_BOUND
    return candidate.observed_s * candidate.causes[STEADY].upper / left if left > 0 else inf


def recommend(allowed: Sequence[Candidate], default_s: float | None) -> Candidate | None:
    """Choose among ascending timeouts: the default or else the shortest, unless one gains clearly.

    Of those that do, it is the nearest that is not clearly worse than the best.
    """
    if not allowed:
        return None
    kept = next((it for it in allowed if it.timeout_s == default_s), allowed[0])
    better = [it for it in allowed if gains_clearly(it, kept)]
    best = min(better, key=lambda it: it.leaderless_s, default=kept)
    good = [it for it in better if not gains_clearly(best, it)]
    return min(good, key=lambda it: abs(it.timeout_s - kept.timeout_s), default=kept)


def gains_clearly(candidate: Candidate, other: Candidate) -> bool:
    """Return whether a timeout has clearly less leaderless time than another."""
    gain = other.leaderless_s - candidate.leaderless_s
    return gain >= max(CLEAR_S_PER_DAY, CLEAR_FRACTION * other.leaderless_s)
