"""Say how the message count of an algorithm grows with the number of nodes."""

import math
from collections.abc import Callable
from contextlib import suppress

import numpy as np
import pandas as pd

from algorithms import ALGORITHMS
from algorithms.formula import Formula
from bench._support.stats import fit_line
from bench.report.data.theory_bounds import predict
from bench.report.table.setups import Setup

MIN_SIZES = 3  # for a fit
# A formula's order shows at these sizes, where each order has this slope on log scales
LARGE_SIZES = (1024, 8192)
ORDERS = {"n": 1.0, "n log n": 1.12, "n²": 2.0, "n² log n": 2.12}
SLOPE_TOLERANCE = 0.04
GROWTH_NOTE = (
    "The order in the theorem for the ids and initiators that ran, if the medians lie between its "
    "best and its worst case. “Fit” marks the exponent that fits the three largest sizes instead."
)


def describe_growth(algorithm: str, setup: Setup, medians: "pd.Series[float]") -> str:
    """Return the order of the medians, which are indexed by size; an empty string if unknown.

    A few sizes cannot tell n from n log n, so the theorem comes first.
    """
    medians = medians[medians > 0]
    if order := _proven_order(algorithm, setup, medians):
        return order
    if len(medians) < MIN_SIZES:
        return ""
    largest = medians.iloc[-MIN_SIZES:]
    exponent = fit_line(list(np.log(largest.index)), list(np.log(largest))).slope
    return f"fit n^{exponent:.1f}"


def _proven_order(algorithm: str, setup: Setup, medians: "pd.Series[float]") -> str | None:
    """Return the order of the theorem's mean, or of the case that ids in a fixed order reach."""
    fault = "none" if setup.is_first else "leader-crash"
    cases = predict(algorithm, fault, setup.initiators, medians.index)
    medians = medians[cases.index]
    if cases.empty or ((medians < cases["best"]) | (medians > cases["worst"])).any():
        return None
    reached = [case for case in ("best", "worst") if (medians == cases[case]).all()]
    case = "mean" if setup.has_random_ids else next(iter(reached), None)
    bounds = getattr(ALGORITHMS[algorithm].claims, setup.initiators)
    count = _read_formula(getattr(bounds, case)) if case else None
    small, large = LARGE_SIZES
    if count is None or not count(small) > 0:
        return None
    slope = math.log(count(large) / count(small)) / math.log(large / small)
    near = (order for order, its in ORDERS.items() if abs(slope - its) < SLOPE_TOLERANCE)
    return next(near, None)


def _read_formula(formula: Formula) -> Callable[[int], float] | None:
    """Return a formula as a function of n, also if it is an estimate or a complexity class."""
    if formula.text.startswith("≈") and formula.value is None:
        with suppress(ValueError):
            formula = Formula(formula.text.removeprefix("≈"))
    value = formula.value
    if value is None:
        return formula.order
    return lambda n: value(n, n)
