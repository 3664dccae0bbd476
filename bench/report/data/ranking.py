"""Decide from their intervals which medians tie for the first place."""

from operator import itemgetter
from typing import TYPE_CHECKING, Any

import pandas as pd

from bench.report.data.statistic import MIN_INTERVAL_TRIALS, median_interval

if TYPE_CHECKING:
    from pandas.api.typing import SeriesGroupBy

TOO_FEW = f"Too few trials to rank (each needs {MIN_INTERVAL_TRIALS})"


def medians_with_intervals(
    samples: "SeriesGroupBy[Any, Any]", name: str = "time", prefix: str = ""
) -> pd.DataFrame:
    """Return the median of each group in column `name`, with its confidence interval.

    The interval is in the columns `low` and `high`, after `prefix`.
    """
    intervals = samples.agg(median_interval)
    columns = {
        name: samples.median(),
        f"{prefix}low": intervals.map(itemgetter(0)),
        f"{prefix}high": intervals.map(itemgetter(1)),
    }
    return pd.DataFrame(columns)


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
