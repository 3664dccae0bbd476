"""Test whether the mean of a message type, or of one of its causes, differs from the baseline's.

A type may vary far less than the total, so this finds what the paired test of the totals cannot.
For an older baseline, which has no totals, it is the whole comparison. It is a one-sided Welch test
with the Bonferroni correction.
"""

import math
from collections.abc import Callable, Sequence
from statistics import NormalDist

import msgspec

from bench._support.stats import student_t_critical
from bench.regress.sampled.payload import PAYLOAD
from bench.regress.sampled.samples import (
    MIN_TRIALS,
    STORED_DECIMALS,
    CountSample,
    Mean,
    is_message_type,
)
from bench.trial.traffic_rule import MIN_EFFECT_ON_TOTAL, moves_total

FALSE_ALARM_RATE = 0.001  # family-wise, for the cases of one algorithm
ROUNDING = 1e-3  # means that differ by less are equal, because the baseline is rounded


class MeanChange(msgspec.Struct, frozen=True):
    """The change of one mean."""

    kind: str
    before: float
    now: float
    error: float = 0.0  # the standard error of the change
    degrees: int = 1  # of freedom of that error

    @property
    def rise(self) -> float:
        return self.now - self.before

    @property
    def z_score(self) -> float:
        """Return the change in standard errors, which is infinite without variance."""
        return self.rise / self.error if self.error else math.copysign(math.inf, self.rise)

    def compute_margin(self, limit: float) -> float:
        """Return the change that is as unlikely as `limit` standard deviations of a normal law."""
        level = math.erf(limit / math.sqrt(2))
        return self.error * student_t_critical(self.degrees, level)

    def is_significant(self, limit: float) -> bool:
        # The first test spares most changes the search for Student's quantile, which is higher
        return abs(self.z_score) > limit and abs(self.rise) > self.compute_margin(limit)

    def __str__(self) -> str:
        if self.kind == "failed":
            before, now = format_apart(self.before, self.now, format_fraction, decimals=0)
            return f"{now} of elections end without exactly one leader, {before} before"
        share = format_percent_change(self.before, self.now)
        before, now = format_apart(self.before, self.now)
        return f"{before} -> {now} {self.kind}{share}"


def format_count(count: float | None, decimals: int = 2) -> str:
    """Format a count, or a mean with at most so many decimals."""
    return "—" if count is None else f"{round(count, decimals):.15g}"


def format_fraction(fraction: float, decimals: int = 0) -> str:
    """Format a fraction as a percentage, which is `0%` only for none, and `100%` only for all."""
    if 0 < min(fraction, 1 - fraction) < 0.01:
        decimals = max(decimals, 1)
    return f"{fraction:.{decimals}%}"


def format_apart(
    before: float, now: float, write: Callable[[float, int], str] = format_count, decimals: int = 2
) -> tuple[str, str]:
    """Format two numbers with `decimals`, or with more if only those show that they differ."""
    for more in range(decimals, STORED_DECIMALS + 1):
        if write(before, more) != write(now, more):
            return write(before, more), write(now, more)
    return write(before, decimals), write(now, decimals)


def format_percent_change(before: float, now: float) -> str:
    """Format a relative change to follow a count; an empty string if `before` is 0."""
    return f", {format_percent(now / before)}" if before else ""


def format_percent(factor: float) -> str:
    """Format a factor as a change with at least one digit that is not 0, such as `+0.04 %`."""
    if math.isinf(factor):
        return "new"
    share = (factor - 1) * 100
    first_digit = -math.floor(math.log10(abs(share))) if share else 0  # its decimal place
    return f"{share:+.{max(1, first_digit)}f} %"


# -- comparing two samples -----------------------------------------------------------------------


def compare_means(before: CountSample, now: CountSample) -> list[MeanChange]:
    """Return the change of every mean that moved."""
    changes = list[MeanChange]()
    for kind in before.counts | now.counts:
        old = before.counts.get(kind, Mean())
        new = now.counts.get(kind, Mean())
        sizes = before.trials_of(kind), now.trials_of(kind)
        if abs(new.mean - old.mean) <= ROUNDING or not all(sizes):
            continue
        # A few trials may happen to have the same count, which would look exact
        widest = max(old.spread, new.spread)
        samples = [
            (widest if trials <= MIN_TRIALS else mean.spread, trials)
            for trials, mean in zip(sizes, (old, new), strict=True)
        ]
        changes.append(MeanChange(kind, old.mean, new.mean, *estimate_error(samples)))
    return changes


def estimate_error(samples: Sequence[tuple[float, int]]) -> tuple[float, int]:
    """Return the standard error of a difference of means, and Welch's degrees of freedom.

    A sample is given as its population standard deviation and its number of trials.
    """
    variance = 0.0
    uncertainty = 0.0  # of that variance
    for spread, trials in samples:
        degrees = max(1, trials - 1)
        own = spread**2 / degrees
        variance += own
        uncertainty += own**2 / degrees
    if not variance:
        return 0.0, 1
    return math.sqrt(variance), round(variance**2 / uncertainty)


def select_decisive(changes: Sequence[MeanChange], limit: float) -> list[MeanChange]:
    """Return the changes that make a case better or worse, by more than `limit` standard errors.

    Parts of the traffic count only as far as they change the total: one may replace another. They
    are tested by type, or else by cause, because a rare one is lost in the variance of the total.
    """
    total = sum(it.rise for it in changes if is_message_type(it.kind))
    significant = [it for it in changes if it.is_significant(limit)]
    decisive = [it for it in significant if it.kind in (PAYLOAD, "failed")]
    types = [it for it in significant if is_message_type(it.kind)]
    causes = [it for it in significant if " after " in it.kind]
    for parts, least in ((types, 0), (causes, MIN_EFFECT_ON_TOTAL)):
        net = sum(it.rise for it in parts)
        noise = sum(it.compute_margin(limit) for it in parts)
        if abs(net) > max(noise, ROUNDING) and moves_total(net, total, least):
            return [it for it in parts if it.rise * net > 0] + decisive
    return decisive


def z_threshold(samples: Sequence[CountSample]) -> float:
    """Return the Bonferroni-corrected threshold for these samples, in standard errors."""
    tests = sum(len(sample.counts) + 1 for sample in samples)  # plus one for new message types
    return NormalDist().inv_cdf(1 - FALSE_ALARM_RATE / max(1, tests))
