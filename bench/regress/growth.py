"""Estimate how an algorithm's message count grows with the number of nodes."""

import math
from collections import defaultdict
from collections.abc import Sequence

import msgspec

from bench._support.formula_finder import CANNOT_TELL, MIN_SIZES, describe_counts
from bench._support.stats import fit_line, student_t_critical
from bench._support.text_tables import console, make_table
from bench.regress.exact_cases import CaseResult
from bench.regress.oracle.theorem_check import claims_of
from bench.trial.scenario import find_algorithm

Point = tuple[float, float]  # logarithms of a size and of its count
MIN_FIT_NODES = 4  # smaller systems say little about growth
ONE_DEAD = (" strongest-dead", " leader-crash")  # how the names of such series end


class Growth(msgspec.Struct):
    """A power-law fit: the exponent of n, its 95% interval, R², and the declared bounds."""

    series: str
    exponent: float
    interval: float
    r_squared: float
    declared: str
    description: str = CANNOT_TELL  # the formula that was found, or the nearest class


def fit_growth(results: Sequence[CaseResult]) -> list[Growth]:
    """Describe every series of at least three sizes."""
    series = defaultdict[tuple[str, str], dict[int, int]](dict)  # by name and algorithm
    varying = set()
    for result in results:
        name, _, _ = result.name.partition(" n=")
        is_fixed = result.when and " under " not in name
        if result.messages and result.n >= MIN_FIT_NODES and is_fixed:
            series[name, result.algorithm][result.n] = result.messages
            if result.varies:
                varying.add(name)
    growths = []
    for (name, algorithm), counts in sorted(series.items()):
        if len(counts) < MIN_SIZES:
            continue
        points = [(math.log(n), math.log(count)) for n, count in counts.items()]
        growth = fit_series(name, algorithm, points)
        dead = 1 if name.endswith(ONE_DEAD) else 0
        by_live_nodes = {n - dead: count for n, count in counts.items()}
        growth.description = describe_counts(by_live_nodes, are_exact=name not in varying)
        growths.append(growth)
    return growths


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
    rows = [(growth.series, growth.description, growth.declared) for growth in growths]
    table = make_table(("series", "messages grow like", "declared: best / mean / worst"), rows)
    table.caption = (
        "n live nodes; a found formula gives every count from 4 nodes, and is not proved"
    )
    console().print(table)
