"""Estimate how an algorithm's message count grows with the number of nodes."""

import math
from collections import defaultdict
from collections.abc import Sequence

import msgspec

from bench._support.stats import fit_line, student_t_critical
from bench._support.text_tables import console, make_table
from bench.regress.exact_cases import CaseResult
from bench.regress.oracle.theorem_check import claims_of
from bench.trial.scenario import find_algorithm

Point = tuple[float, float]  # logarithms of a size and of its count
MIN_FIT_NODES = 4  # smaller systems say little about growth


class Growth(msgspec.Struct):
    """A power-law fit: the exponent of n, its 95% interval, R², and the declared bounds."""

    series: str
    exponent: float
    interval: float
    r_squared: float
    declared: str


def fit_growth(results: Sequence[CaseResult]) -> list[Growth]:
    """Fit every series of at least three sizes, by least squares on log-log axes."""
    series = defaultdict[tuple[str, str], list[Point]](list)  # by name and algorithm
    for result in results:
        name, _, _ = result.name.partition(" n=")
        is_fixed = result.when and " under " not in name
        if result.messages and result.n >= MIN_FIT_NODES and is_fixed:
            point = (math.log(result.n), math.log(result.messages))
            series[name, result.algorithm].append(point)
    return [
        fit_series(name, algorithm, points)
        for (name, algorithm), points in sorted(series.items())
        if len(points) >= 3
    ]


def fit_series(name: str, algorithm: str, points: Sequence[Point]) -> Growth:
    """Fit a power law to one series."""
    sizes, counts = zip(*points, strict=True)
    line = fit_line(sizes, counts)
    claims = claims_of(find_algorithm(algorithm))
    bounds = claims.one if name.endswith(" one") else claims.all
    # Best, mean and worst case often have the same formula
    texts = dict.fromkeys([bounds.best.text, bounds.mean.text, bounds.worst.text])
    return Growth(
        series=name,
        exponent=line.slope,
        interval=student_t_critical(len(points) - 2) * line.slope_error,
        r_squared=line.r_squared,
        declared=" / ".join(texts),
    )


def show_growth(growths: Sequence[Growth]) -> None:
    """Print a table with a line for each series."""
    rows = []
    for it in growths:
        power = f"n^{it.exponent:.2f} ± {it.interval:.2f}"
        rows.append((it.series, power, f"{it.r_squared:.4f}", it.declared))
    columns = ("series", "messages grow like", "R²", "declared: best / mean / worst")
    table = make_table(columns, rows)
    table.caption = "least squares on logarithms, n from 4 up, 95 % interval"
    console().print(table)
