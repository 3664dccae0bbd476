"""Estimate a statistic of the trials of one cell, with its 95% confidence interval."""

import math
import re
from collections import Counter
from collections.abc import Callable
from statistics import fmean, median
from typing import NamedTuple

import numpy as np
import pandas as pd

from bench._support.stats import median_interval_rank, student_t_critical
from bench.errors import BadInputError
from bench.report.data.grouping import Values
from bench.trial.faults.spec import read_fault

MIN_INTERVAL_TRIALS = 5  # with fewer, a median has no confidence interval
# For a mean. Both are calibrated on simulated cells: see docs/studies/accuracy.md
MIN_MEAN_INTERVAL_TRIALS = 30
UNSEEN_EXTREMES = 2  # a sample may lack so many trials like its most extreme one
TAIL = 0.025  # the probability that the truth lies beyond one end of an interval
NO_INTERVAL = (math.nan, math.nan)

Estimate = tuple[float, float, float]  # a value and its interval, which is NaN with too few trials


class Sample(NamedTuple):
    """The value of a measure in each trial of a cell."""

    values: Values
    rows: Values  # the positions of these trials
    columns: Callable[[str], Values]  # returns a column of all trials
    is_correlated: bool = False  # whether the machine affects it, alike in consecutive trials

    def read(self, column: str) -> Values:
        """Return another column of its trials."""
        return self.columns(column)[self.rows]

    @property
    def clock_error(self) -> float:
        """Return the error (s) of a time across hosts, which more trials do not reduce."""
        if not self.is_correlated:
            return 0.0
        errors = self.read("clock_error_s").astype(float)
        return float(median(errors[~np.isnan(errors)].tolist() or [0.0]))

    def drop_repeated_seeds(self) -> "Sample":
        """Return it with only the first trial of each seed, as far as a seed decides the values.

        Merged runs may share their seeds, and then repeat the same elections. But a time on real
        processes is a new measurement, and so is all that a real system does.
        """
        _, firsts = np.unique(self.read("seed"), return_index=True)
        if len(firsts) == len(self.values) or self.read("real").any():
            return self
        if self.is_correlated and pd.notna(self.read("wall_s")).any():
            return self
        # An average of each seed's trials would have thinner tails than single trials have
        firsts.sort()
        return self._replace(values=self.values[firsts], rows=self.rows[firsts])

    def split_rounds(self) -> list[Values]:
        """Return the values of each round; none if the single trials serve as independent samples.

        Consecutive trials on real processes are autocorrelated, but rounds are far apart in time.
        """
        if not self.is_correlated:
            return []
        rounds = self.read("round").astype(float)
        numbers = set(rounds[~np.isnan(rounds)].tolist())
        if len(numbers) < MIN_INTERVAL_TRIALS:
            return []
        return [self.values[rounds == number] for number in sorted(numbers)]

    def select_independent(self, average: Callable[[list[float]], float] = median) -> Values:
        """Return the independent samples: the average of each round, or else a trial a seed."""
        if rounds := self.split_rounds():
            return np.array([average(it.tolist()) for it in rounds])
        return self.drop_repeated_seeds().values

    def subtract(self, other: "Sample") -> "Sample":
        """Return the difference in each scenario that both have, which is that of one seed."""
        _, own, others = np.intersect1d(self.read("seed"), other.read("seed"), return_indices=True)
        return self._replace(values=self.values[own] - other.values[others], rows=self.rows[own])


class Statistic(NamedTuple):
    """What stands for the trials of a cell."""

    name: str  # as a user writes it
    percent: float | None = None  # of a percentile other than the median

    @property
    def words(self) -> str:
        """Return its name in a sentence, as in `99th percentile`."""
        if self.percent is None:
            return self.name
        number = self.name.removeprefix("p")
        suffix = {"1": "st", "2": "nd", "3": "rd"}.get(number[-1], "th")
        return f"{number}{'th' if number[-2:-1] == '1' else suffix} percentile"

    @property
    def _tail(self) -> float:
        """Return the fraction of trials that lie beyond it."""
        percent = self.percent or 50
        return min(percent, 100 - percent) / 100

    @property
    def min_trials(self) -> int:
        """Return how many trials it needs. With fewer, a percentile is an extrapolation."""
        return 1 if self.percent is None else math.ceil(round(1 / self._tail, 6))

    @property
    def min_interval_trials(self) -> int:
        """Return from how many trials on the most extreme one bounds a percentile's interval."""
        return math.ceil(math.log(TAIL) / math.log(1 - self._tail))

    def estimate(self, sample: Sample) -> Estimate:
        """Return the statistic of a sample, with its interval."""
        if len(sample.values) < self.min_trials:
            return math.nan, *NO_INTERVAL
        if self == MEAN:
            value, low, high = _estimate_mean(sample)
        elif self.percent is None:
            value, low, high = _estimate_median(sample)
        else:
            value, low, high = _estimate_percentile(sample, self.percent / 100)
        if sample.is_correlated and not math.isnan(low):
            error = sample.clock_error
            # The statistic of all trials need not be that of the rounds
            low, high = min(low, value) - error, max(high, value) + error
        if low < 0 <= sample.values.min():
            low = 0.0
        return value, low, high


MEDIAN = Statistic("median")
MEAN = Statistic("mean")
P99 = Statistic("p99", 99)


def parse_statistic(text: str) -> Statistic:
    """Parse `median`, `mean`, or a percentile such as `p99.9`; raise BadInputError for others."""
    word = str(text).lower()
    found = re.fullmatch(r"p(\d\d?(\.\d{1,6})?)", word)
    if word == MEAN.name:
        return MEAN
    if word == MEDIAN.name or (found and float(found[1]) == 50):
        return MEDIAN
    if not found or not float(found[1]):
        choice = "median, mean, or a percentile between 0 and 100, such as p95 or p99.9"
        raise BadInputError(f"no statistic {text!r}; choose {choice}")
    return Statistic(f"p{float(found[1]):.8g}", float(found[1]))


# -- the median and the mean ---------------------------------------------------------------------


def _estimate_median(sample: Sample) -> Estimate:
    value = median(sample.values.tolist())
    if _is_enumerated(sample):
        return value, value, value
    return value, *median_interval(sample.select_independent())


def median_interval(sample: "pd.Series[float] | Values") -> tuple[float, float]:
    """Return the distribution-free 95% confidence interval of the median.

    Its ends are order statistics. The range of five values covers the median in 94% of samples;
    with fewer values, both ends are NaN.
    """
    values = np.asarray(sample, dtype=float)
    values = np.sort(values[~np.isnan(values)])
    if len(values) < MIN_INTERVAL_TRIALS:
        return float("nan"), float("nan")
    rank = median_interval_rank(len(values))
    low = values[rank - 1]
    high = values[-rank]
    return float(low), float(high)


def _is_enumerated(sample: Sample) -> bool:
    """Return whether a cell has no sampling error, because it tried every single initiator.

    Each rank of the initiator ran equally often, at least twice, and always gave the same value.
    """
    repeats, rest = divmod(len(sample.values), sample.read("n")[0])
    if repeats < 2 or rest or (sample.read("starts") != "one").any():
        return False
    ids = sample.read("ids")
    ranks = list(map(_rank_initiator, ids, sample.read("initiators")))
    is_even = set(Counter(ranks).values()) == {repeats}
    is_constant = len(set(zip(ranks, sample.values, strict=True))) == len(set(ranks))
    return "," in ids[0] and is_even and is_constant


def _rank_initiator(ids: str, initiator: str) -> int:
    """Count the ids below that of the only initiator, which is given by its position."""
    by_position = {str(place): int(word) for place, word in enumerate(re.findall(r"\d+", ids))}
    return sum(other < by_position.get(initiator, 0) for other in by_position.values())


def _estimate_mean(sample: Sample) -> Estimate:
    """Return the mean with Student's t interval, widened towards the extremes of the sample.

    Rare, costly elections skew most cells. A sample with too few of them has both a low mean and
    a low variance, and one without any may have equal values although its cell varies.
    """
    mean = float(sample.values.mean())
    size = len(sample.values)
    least, most = sample.values.min(), sample.values.max()
    if size < MIN_MEAN_INTERVAL_TRIALS or math.isinf(mean) or math.isclose(least, most):
        return mean, *NO_INTERVAL
    # Under loss, even 200 trials often lack the outliers that move the mean
    if "loss" in read_fault(sample.read("fault_spec")[0]).names:
        return mean, *NO_INTERVAL
    values = sample.select_independent(fmean)
    margin = student_t_critical(len(values) - 1) * values.std(ddof=1) / math.sqrt(len(values))
    unseen = UNSEEN_EXTREMES / size
    low = mean - margin - unseen * (mean - least)
    high = mean + margin + unseen * (most - mean)
    return mean, low, high


# -- percentiles ---------------------------------------------------------------------------------


def _estimate_percentile(sample: Sample, fraction: float) -> Estimate:
    """Return a percentile as pandas interpolates it, with an interval from order statistics."""
    values = np.sort(sample.values)
    below, weight = divmod(round(fraction * (len(values) - 1), 9), 1)
    value = values[int(below)]
    if weight and value < math.inf:
        value += weight * (values[int(below) + 1] - value)

    size = _count_effective(sample, value, fraction)
    # The number of trials below the true percentile is binomial
    counts = np.arange(size)
    steps = np.log((size - counts) / (counts + 1) * fraction / (1 - fraction))
    at_most = np.exp(size * math.log(1 - fraction) + np.cumsum([0, *steps])).cumsum()
    lowest, highest = np.searchsorted(at_most, [TAIL, 1 - TAIL])  # as ranks from 1 and from 0
    if lowest == 0 or highest >= size:
        return value, *NO_INTERVAL
    stretch = len(values) / size
    return (
        value,
        values[int((lowest - 1) * stretch)],
        values[math.ceil((highest + 1) * stretch) - 1],
    )


def _count_effective(sample: Sample, value: float, fraction: float) -> int:
    """Return how many independent trials would say as much about a percentile as a sample.

    That is its size divided by the design effect of its rounds (Kish, Survey Sampling, 1965), with
    Korn and Graubard's correction for having so few (Survey Methodology 24(2), 1998).
    """
    size = len(sample.values)
    rounds = sample.split_rounds()
    if not rounds:
        return size
    share = (sample.values <= value).mean()
    spread = sum(((own <= value).sum() - share * len(own)) ** 2 for own in rounds)
    effect = spread * len(rounds) / (len(rounds) - 1) / (size * fraction * (1 - fraction))
    effect *= (student_t_critical(len(rounds) - 1) / student_t_critical(size - 1)) ** 2
    return max(1, int(size / max(1.0, effect)))
