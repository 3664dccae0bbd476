"""Decide from their intervals which medians tie for the first place."""

import pandas as pd

from bench.report.data.statistic import MIN_INTERVAL_TRIALS

TOO_FEW = f"Too few trials to rank (each needs {MIN_INTERVAL_TRIALS})"


def is_slower(low: float, high: float) -> bool:
    """Return whether an interval that starts at `low` lies above one that ends at `high`.

    It does not if either is NaN.
    """
    return bool(low > high)


def has_too_few_trials(times: pd.DataFrame) -> bool:
    """Return whether one of several algorithms has too few trials for an interval."""
    lacks_interval = times["low"].isna()
    return len(times) > 1 and bool(lacks_interval.any())


def tied_for_best(times: pd.DataFrame) -> list[str]:
    """Return the rows that no other clearly beats, by ascending `time`.

    The columns `low` and `high` hold the confidence intervals.
    """
    ranked = times.sort_values(["time", "high"], kind="stable")
    limit = ranked["high"].min()
    return [str(name) for name, low in ranked["low"].items() if not is_slower(low, limit)]
