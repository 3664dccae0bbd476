"""Say how the message count of an algorithm grows with the number of nodes."""

import math
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from typing import Any

import pandas as pd

from algorithms.formula import Formula
from bench._support.formula_finder import FOUND, Spread, describe_counts
from bench.report.data.conditions import SINGLE_INITIATORS, Conditions
from bench.report.data.grouping import Variant
from bench.report.data.theory_bounds import find_nearest_claims, predict
from bench.trial.ids_initiators_seed import BY_ID

# A formula's order shows at these sizes, where each order has this slope on log scales
LARGE_SIZES = (1024, 8192)
ORDERS = {"n": 1.0, "n log n": 1.12, "n²": 2.0, "n² log n": 2.12}
SLOPE_TOLERANCE = 0.04
FOUND_NOTE = "“Found”: the formula gives every count that was measured, but is not proved."
GROWTH_NOTE = (
    "The order in the theorem for the ids and initiators that ran, if the medians lie between its "
    f"best and its worst case. {FOUND_NOTE} “Near” marks the class nearest to the largest sizes, "
    "unless the trials are too few or vary too much to tell."
)


def describe_growth(variant: Variant, conditions: Conditions, trials: pd.DataFrame) -> str:
    """Describe the messages of an algorithm's finished trials, or return an empty string.

    A few sizes cannot tell n from n log n, so the theorem comes first, even with one size.
    """
    medians = trials.groupby("n")["messages"].median()
    if order := _proven_order(variant, conditions, medians[medians > 0]):
        return order
    if len(medians) < 2:
        return ""
    dead = trials["dead"].str.count(r"\d+")
    crashed = 0 if conditions.is_first else 1
    live = trials["n"] - dead - crashed
    by_size = _describe_messages(trials, trials["n"])
    if by_size.startswith(FOUND) or (live == trials["n"]).all():
        return by_size
    # A class, and a formula with logarithms, may show only in the number of live nodes
    by_live = _describe_messages(trials, live)
    if by_live.startswith(FOUND):
        formula = by_live.removeprefix(FOUND).replace("n", "m")
        return f"{FOUND}{formula}, with m live nodes"
    return by_live


def _describe_messages(trials: pd.DataFrame, nodes: "pd.Series[int]") -> str:
    messages = trials["messages"].groupby(nodes)
    # A median jumps where counts take few values, by more than their deviation shows
    counts: dict[Any, float] = messages.mean().to_dict()
    spreads = map(Spread, messages.std().fillna(0.0), messages.size())
    return describe_counts(counts, dict(zip(counts, spreads, strict=True)))


def explain_growth(texts: Iterable[str]) -> Iterator[str]:
    """Yield the note that some results of `describe_growth` need, if any."""
    if any(text.startswith(FOUND) for text in texts):
        yield FOUND_NOTE


def _proven_order(
    variant: Variant, conditions: Conditions, medians: "pd.Series[float]"
) -> str | None:
    """Return the order of the theorem's mean, or of the case that ids in a fixed order reach."""
    claims = find_nearest_claims(variant)
    if claims is None:
        return None
    fault = "none" if conditions.is_first else "leader-crash"
    initiators = "one" if conditions.initiators in SINGLE_INITIATORS else conditions.initiators
    cases = predict(variant.algorithm, fault, initiators, medians.index, variant.parameters)
    medians = medians[cases.index]
    if cases.empty or ((medians < cases["best"]) | (medians > cases["worst"])).any():
        return None
    reached = [case for case in ("best", "worst") if (medians == cases[case]).all()]
    is_average = conditions.has_random_ids and conditions.initiators not in BY_ID
    case = "mean" if is_average else next(iter(reached), None)
    bounds = getattr(claims, initiators)
    crashed = 0 if conditions.is_first else 1
    count = _read_formula(getattr(bounds, case), crashed) if case else None
    small, large = LARGE_SIZES
    if count is None or not count(small) > 0:
        return None
    slope = math.log(count(large) / count(small)) / math.log(large / small)
    near = (order for order, its in ORDERS.items() if abs(slope - its) < SLOPE_TOLERANCE)
    return next(near, None)


def _read_formula(formula: Formula, crashed: int) -> Callable[[int], float] | None:
    """Return a formula as a function of n, also if it is an estimate or a complexity class."""
    if formula.text.startswith("≈") and formula.value is None:
        with suppress(ValueError):
            formula = Formula(formula.text.removeprefix("≈"))
    value = formula.value
    if value is None:
        return formula.order
    return lambda n: value(n + crashed, n)
