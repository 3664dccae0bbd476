"""Say which change of traffic is worse, and which is better. The gate and `compare` share the rule.

- An election's messages and its heartbeats are judged apart, each by their number and by their
  payload. A cluster without a leader may send no heartbeats, so a sum would reward a slow failover.
- Within each, one message type may replace another (`moves_total`).
- Heartbeats are judged as a rate, beyond what the time with a leader explains (`allow_rate`).
- More heartbeats are not worse in a trial whose other messages fell as much (`mark_replacements`).
  The reverse does not hold: fewer heartbeats never excuse more messages.
- Less traffic is no improvement if more elections fail, or they take longer (`find_setback`).

Each command has its own test of whether a change is more than chance.
"""

import math
from collections.abc import Sequence
from typing import NamedTuple

MIN_EFFECT_ON_TOTAL = 0.5  # the fraction of a doubtful change that the total must show
NOISE_Z_SCORE = 2  # standard errors by which a mean time may differ by chance


class MeanTime(NamedTuple):
    """The mean of a time over some trials, and its standard error, in seconds."""

    mean: float
    error: float = 0.0


class Exposure(NamedTuple):
    """For how long heartbeats were counted, and for how much of that a quorum followed a leader."""

    counted: MeanTime
    uptime: MeanTime


class Quality(NamedTuple):
    """How well some elections went."""

    failed: float  # the fraction that did not end with one leader
    downtime: MeanTime | None  # only of an algorithm with its own heartbeats


class Allowance(NamedTuple):
    """The factors between which a value counts as unchanged."""

    low: float = 1.0
    high: float = 1.0

    def times(self, other: "Allowance") -> "Allowance":
        return Allowance(self.low * other.low, self.high * other.high)


def moves_total(part: float, total: float, at_least: float = 0.0) -> bool:
    """Return whether the total shows over the fraction `at_least` of a change in some types."""
    return part != 0 and total / part > at_least


def mark_replacements(rises: Sequence[float], savings: Sequence[float]) -> list[bool]:
    """Mark the trials of a case whose added heartbeats have only replaced other messages.

    Each trial has a rise of its heartbeats and a saving of its messages, in number or in bytes.
    Other random numbers alone save messages in half of the trials, so the total must show it, too.
    """
    saved = sum(saving for saving in savings if saving > 0)
    is_real = moves_total(saved, sum(savings), MIN_EFFECT_ON_TOTAL)
    return [is_real and 0 < rise <= saving for rise, saving in zip(rises, savings, strict=True)]


def find_setback(before: Quality, now: Quality) -> str | None:
    """Return how the elections got worse, so that less traffic is no improvement; or None."""
    if now.failed > before.failed:
        return "more elections fail"
    if before.downtime is None or now.downtime is None:
        return None
    is_longer = now.downtime.mean > before.downtime.mean
    return "longer downtime" if is_longer and _differ(before.downtime, now.downtime) else None


def allow_rate(
    before: Exposure | None,
    now: Exposure | None,
    period: float,
    has_fault: bool,
    shift: float = 0.0,
) -> Allowance:
    """Return by which factors the rate of heartbeats may change, with a `period` in seconds.

    Some algorithms send them all the time, and others only while they have a leader, so the rate
    has changed only if it has by both clocks. Under a fault, a lower rate is never better: a node
    that is late to rejoin saves heartbeats, too. An exposure is None if it was not stored.

    Another timeout may `shift` the counted time by some seconds, into a phase with another rate, as
    when a crashed node is back. The heartbeats of those seconds decide nothing.
    """
    if before is None or now is None or not before.counted.mean or not now.counted.mean:
        return Allowance(low=0.0)
    by_time = _allow_count(before.counted, now.counted, period)
    by_uptime = _allow_count(before.uptime, now.uptime, period)
    longer = now.counted.mean / before.counted.mean
    slack = shift / max(before.counted.mean, now.counted.mean)
    low = min(by_time.low, by_uptime.low) / longer - slack
    high = max(by_time.high, by_uptime.high) / longer + slack
    return Allowance(0.0 if has_fault else max(0.0, low), high)


def measure_shift(before: MeanTime | None, now: MeanTime | None) -> float:
    """Return by how many seconds two times differ; 0 if chance explains it, or one is unknown."""
    if before is None or now is None or not _differ(before, now):
        return 0.0
    return abs(now.mean - before.mean)


def _allow_count(before: MeanTime, now: MeanTime, period: float) -> Allowance:
    """Return by which factors the number of heartbeats changes with the time in which they flow."""
    if now.mean == before.mean:
        return Allowance()
    # Heartbeats come in whole periods, so a time that really differs may hold one more or less
    rounding = period if _differ(before, now) else 0.0
    factors = []
    for more in (-rounding, rounding):
        factors.append(_divide(max(0.0, now.mean + more), before.mean))
        factors.append(_divide(now.mean, before.mean + more))
    return Allowance(min(factors), max(factors))


def _differ(before: MeanTime, now: MeanTime) -> bool:
    return abs(now.mean - before.mean) > NOISE_Z_SCORE * math.hypot(before.error, now.error)


def _divide(time: float, other: float) -> float:
    return time / other if other > 0 else math.inf
