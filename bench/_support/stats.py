"""Compute the hypothesis tests and confidence intervals that reports need.

SciPy has them all, but it would be a third of the download and a tenth of the time of a small
report [measured]. The tests compare these functions with it instead.
"""

from bisect import bisect_left, bisect_right
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from functools import cache, partial
from itertools import accumulate, islice
from math import atan, ceil, comb, cos, exp, inf, lgamma, log, pi, sqrt
from typing import NamedTuple

EULER_GAMMA = 0.5772156649015329  # the Euler-Mascheroni constant


class FittedLine(NamedTuple):
    """An ordinary least-squares fit."""

    slope: float
    slope_error: float  # standard error


def fit_line(xs: Sequence[float], ys: Sequence[float]) -> FittedLine:
    """Fit a line to three or more points by ordinary least squares."""
    n = len(xs)
    mean_x = sum(xs) / n
    mean_y = sum(ys) / n
    spread_x = sum((x - mean_x) ** 2 for x in xs)
    spread_y = sum((y - mean_y) ** 2 for y in ys)
    together = sum((x - mean_x) * (y - mean_y) for x, y in zip(xs, ys, strict=True))
    fits = 1.0
    if spread_y:
        fits = min(1.0, together**2 / (spread_x * spread_y))
    error = sqrt((1 - fits) * spread_y / spread_x / (n - 2))
    return FittedLine(together / spread_x, error)


@cache  # each cell of a report asks, and the bisection takes 0.7 ms for 100 degrees
def student_t_critical(degrees: int, level: float = 0.95) -> float:
    """Return the critical value of Student's t for a two-sided interval of a confidence `level`."""
    coverage = partial(student_t_coverage, degrees=degrees)
    # It is highest for one degree of freedom, at about 0.64 / (1 - level)
    return _invert(coverage, level, high=0.65 / (1 - level))


def _invert(cdf: Callable[[float], float], probability: float, high: float) -> float:
    """Return where a distribution function reaches `probability`, by bisection from 0 to `high`."""
    low = 0.0
    for _ in range(60):
        middle = (low + high) / 2
        if cdf(middle) < probability:
            low = middle
        else:
            high = middle
    return high


def student_t_coverage(bound: float, degrees: int) -> float:
    """Return P(-bound < T < bound) for Student's t distribution.

    The formulas are 26.7.3 and 26.7.4 of Abramowitz and Stegun.
    """
    angle = atan(bound / sqrt(degrees))
    sine = bound / sqrt(degrees + bound**2)
    is_odd = degrees % 2
    term = cos(angle) if is_odd else 1.0
    total = term if degrees > 1 else 0.0
    for k in range(2 + is_odd, degrees - 1, 2):
        term *= (k - 1) / k * cos(angle) ** 2
        total += term
    if is_odd:
        return 2 / pi * (angle + sine * total)
    return sine * total


def median_interval_rank(size: int) -> int:
    """Return the 1-based rank, from either end, of the limits of a median's 95% interval.

    The interval is the distribution-free one from order statistics.
    """
    tails = accumulate(_binomials(size))
    rank = next(rank for rank, tail in enumerate(tails) if 40 * tail >= 1 << size)
    return max(1, rank)


def _binomials(n: int) -> Iterator[int]:
    """Yield C(n, 0) to C(n, n), each from the one before: `comb` would start over for each."""
    return accumulate(range(n), lambda ways, k: ways * (n - k) // (k + 1), initial=1)


def sign_test(more: int, all_pairs: int) -> float:
    """Return the two-sided p-value of a sign test: `more` of `all_pairs` pairs increased."""
    fewer = min(more, all_pairs - more)
    tail = sum(islice(_binomials(all_pairs), fewer + 1))
    return min(1.0, 2 * tail / (1 << all_pairs))


def fisher_exact(first: int, m: int, second: int, n: int) -> float:
    """Return the two-sided p-value of Fisher's exact test for `first`/`m` and `second`/`n`."""
    both = first + second
    fewest = max(0, both - n)
    # The number of tables in which the first sample has `fewest`, one more, and so on
    possible = [comb(m, fewest) * comb(n, both - fewest)]
    for k in range(fewest, min(m, both)):
        possible.append(possible[-1] * (m - k) * (both - k) // ((k + 1) * (n - both + k + 1)))
    seen = possible[first - fewest]
    return sum(ways for ways in possible if ways <= seen) / comb(m + n, both)


def midranks(values: Sequence[float]) -> tuple[list[float], int]:
    """Return the 1-based rank of each value, and the sum of t³ - t over groups of t ties.

    Tied values share the mean of their ranks.
    """
    ordered = sorted(values)
    ranks = [(bisect_left(ordered, it) + 1 + bisect_right(ordered, it)) / 2 for it in values]
    ties = sum(size**3 - size for size in Counter(values).values())
    return ranks, ties


def harmonic(n: float) -> float:
    """Return the harmonic number 1 + 1/2 + … + 1/n, extended to real `n`."""
    # The asymptotic series is exact to 15 digits from n = 15 on
    far = n + 15
    total = log(far) + EULER_GAMMA + 1 / (2 * far)
    total += -1 / (12 * far**2) + 1 / (120 * far**4) - 1 / (252 * far**6)
    return total - sum(1 / (n + k) for k in range(1, 16))


def poisson_interval(count: float) -> tuple[float, float]:
    """Return the exact (Garwood) 95% interval for the mean of a Poisson count.

    For a count of 0 it is the one-sided bound, ln 20: the rule of three.
    """
    if count == 0:
        return 0.0, log(20)
    return _gamma_quantile(count, 0.025), _gamma_quantile(count + 1, 0.975)


def _gamma_quantile(shape: float, probability: float) -> float:
    """Return a quantile of the gamma distribution with scale 1."""
    return _invert(partial(_gamma_cdf, shape), probability, high=shape + 5 * sqrt(shape) + 5)


def _gamma_cdf(shape: float, x: float) -> float:
    """Return the regularized lower incomplete gamma function, by its power series."""
    term = exp(shape * log(x) - x - lgamma(shape + 1))
    total = term
    k = 0
    while term > 1e-15 * total:
        k += 1
        term *= x / (shape + k)
        total += term
    return total


def quantile_with_interval(values: Sequence[float], q: float) -> tuple[float, float, float]:
    """Return the `q` quantile of a sample and its 95% interval, from order statistics.

    A limit is infinite if the sample is too small to give one.
    """
    size = len(values)
    ranked = [-inf, *sorted(values), inf]
    # The number of values below the true quantile is binomial
    cumulative = list(accumulate(_binomial_pmf(k, size, q) for k in range(size + 1)))
    low = bisect_right(cumulative, 0.025)
    high = bisect_left(cumulative, 0.975) + 1
    return ranked[ceil(q * size)], ranked[low], ranked[high]


def _binomial_pmf(k: int, size: int, p: float) -> float:
    ways = lgamma(size + 1) - lgamma(k + 1) - lgamma(size - k + 1)
    return exp(ways + k * log(p) + (size - k) * log(1 - p))


def rate_per_hour(counts: Sequence[int], times_s: Sequence[float]) -> tuple[float, float, float]:
    """Return the rate of events in independent trials, and its 95% interval.

    One election often causes another, so counts vary more than Poisson counts do. The interval is
    widened by the Pearson dispersion between the trials (quasi-Poisson).
    """
    seconds = sum(times_s)
    hours = seconds / 3600
    if hours == 0:
        return inf, 0.0, inf
    total = sum(counts)
    dispersion = 1.0
    if total and len(counts) > 1:
        pearson = 0.0
        for count, time in zip(counts, times_s, strict=True):
            expected = total * time / seconds
            if expected:
                pearson += (count - expected) ** 2 / expected
        dispersion = max(1.0, pearson / (len(counts) - 1))
    low, high = poisson_interval(total / dispersion)
    return total / hours, low * dispersion / hours, high * dispersion / hours


def wilson_interval(successes: int, trials: int) -> tuple[float, float]:
    """Return Wilson's 95% score interval for a probability."""
    z = 1.959963984540054  # the normal quantile of 0.975
    failures = trials - successes
    centre = (successes + z * z / 2) / (trials + z * z)
    margin = z * sqrt(successes * failures / trials + z * z / 4) / (trials + z * z)
    # At the ends, rounding would leave the estimate outside of its interval
    low = centre - margin if successes else 0.0
    high = centre + margin if failures else 1.0
    return low, high
