"""Estimate how an algorithm's message count grows with the number of nodes."""

from collections import defaultdict
from collections.abc import Iterable, Sequence

import msgspec

from bench._support.formula_finder import MIN_SIZES, Spread, describe_counts
from bench._support.text_tables import console, make_table
from bench.oracle.theorem_check import claims_of
from bench.regress.case_result import CaseResult
from bench.regress.measurements import ExactMeasurement
from bench.trial.scenario import find_algorithm

Series = dict[int, CaseResult]  # by the number of live nodes
MIN_FIT_NODES = 4  # smaller systems say little about growth
ONE_DEAD = (" strongest-dead", " leader-crash")  # how the names of such series end


class Growth(msgspec.Struct):
    """How the counts of a series grow, beside the declared bounds."""

    series: str
    declared: str
    description: str  # the formula that was found, or the nearest class, if either is clear


def group_series(results: Iterable[CaseResult]) -> dict[str, Series]:
    """Group the cases that are single elections by their names without the size."""
    series = defaultdict[str, Series](dict)
    for result in results:
        name, _, _ = result.name.partition(" n=")
        is_single = result.measured.when and " under " not in name
        has_count = result.count.now is not None and not result.count.is_stopped
        if has_count and result.n >= MIN_FIT_NODES and is_single:
            dead = 1 if name.endswith(ONE_DEAD) else 0
            series[name][result.n - dead] = result
    return {name: series[name] for name in sorted(series) if len(series[name]) >= MIN_SIZES}


def fit_growth(results: Sequence[CaseResult]) -> list[Growth]:
    """Describe every series of at least three sizes."""
    growths = []
    for name, series in group_series(result for result in results if result.count.now).items():
        cases = list(series.values())
        varies = any(
            isinstance(it.measured, ExactMeasurement) and it.measured.varies for it in cases
        )
        spreads = dict.fromkeys(series, Spread(0.0, trials=1)) if varies else None
        declared = format_declared(name, cases[0].algorithm)
        growths.append(Growth(name, declared, describe_counts(counts_now(series), spreads)))
    return growths


def counts_now(series: Series) -> dict[int, float]:
    return {live: case.count.now or 0 for live, case in series.items()}


def format_declared(name: str, algorithm: str) -> str:
    """Return the bounds that an algorithm declares for the series of this name."""
    claims = claims_of(find_algorithm(algorithm))
    bounds = claims.one if name.endswith(" one") else claims.all
    # Best, mean and worst case often have the same formula
    texts = dict.fromkeys([bounds.best.text, bounds.mean.text, bounds.worst.text])
    return " / ".join(texts)


def show_growth(growths: Sequence[Growth]) -> None:
    """Print a table with a line for each series."""
    rows = [(growth.series, growth.description or "—", growth.declared) for growth in growths]
    table = make_table(("series", "messages grow like", "declared: best / mean / worst"), rows)
    table.caption = (
        "n live nodes; a found formula gives every count from 4 nodes, and is not proved"
    )
    console().print_trimmed(table)
