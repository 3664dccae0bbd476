"""Estimate how an algorithm's message count grows with the number of nodes."""

import math
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence

import msgspec

from bench._support.formula_finder import (
    CANNOT_TELL,
    MIN_SIZES,
    describe_counts,
    find_class,
    find_formula,
)
from bench._support.stats import fit_line, student_t_critical
from bench._support.text_tables import console, make_table
from bench.regress.exact_cases import CaseResult
from bench.regress.oracle.theorem_check import claims_of
from bench.trial.scenario import find_algorithm

Series = dict[int, CaseResult]  # by the number of live nodes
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


def group_series(results: Iterable[CaseResult]) -> dict[str, Series]:
    """Group the cases that are single elections by their names without the size."""
    series = defaultdict[str, Series](dict)
    for result in results:
        name, _, _ = result.name.partition(" n=")
        is_single = result.when and " under " not in name
        if result.messages is not None and result.n >= MIN_FIT_NODES and is_single:
            dead = 1 if name.endswith(ONE_DEAD) else 0
            series[name][result.n - dead] = result
    return {name: series[name] for name in sorted(series) if len(series[name]) >= MIN_SIZES}


def fit_growth(results: Sequence[CaseResult]) -> list[Growth]:
    """Describe every series of at least three sizes."""
    growths = []
    for name, series in group_series(result for result in results if result.messages).items():
        cases = list(series.values())
        points = [(math.log(case.n), math.log(case.messages or 1)) for case in cases]
        growth = fit_series(name, cases[0].algorithm, points)
        are_exact = not any(case.varies for case in cases)
        growth.description = describe_counts(counts_now(series), are_exact=are_exact)
        growths.append(growth)
    return growths


def counts_now(series: Series) -> dict[int, int]:
    return {live: case.messages or 0 for live, case in series.items()}


def describe_worst_cases(results: Iterable[CaseResult]) -> Iterator[str]:
    """Yield the formula or class of each series of worst cases, and its largest count."""
    for name, series in group_series(result for result in results if result.worst).items():
        counts = {n: case.worst.messages for n, case in series.items() if case.worst}
        n = max(counts)
        text = f"{name}: {counts[n]:,} messages at n={n}"
        # The links of a small grid grow faster than n, so a linear count would look like n log n
        on_grid = find_algorithm(series[n].algorithm).model.topology == "any"
        if on_grid:
            text += " on a grid"
        if formula := find_formula(counts):
            yield f"{text}; {formula} fits every size, but is not proved"
        elif not on_grid and (nearest := find_class(counts)):
            yield f"{text}; no short formula fits, and the nearest class is {nearest}"
        else:
            yield f"{text}; these sizes cannot tell its growth"


def describe_new_formula(results: Iterable[CaseResult]) -> str | None:
    """Say how the formula of a series that got worse has changed, if both can be found."""
    compared = [result for result in results if result.before is not None]
    for name, series in group_series(compared).items():
        if not any(case.has_grown for case in series.values()):
            continue
        before = find_formula({live: case.before or 0 for live, case in series.items()})
        now = find_formula(counts_now(series))
        if before and now and before != now:
            return f"{name}: was {before}, now {now} (fitted to the counts, not proved)"
    return None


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
