"""Group trials into the table of cells, which every plot, table and comparison reads."""

from functools import cache

import numpy as np
import pandas as pd

from bench.report.data.grouping import CELL_COLUMNS, group_trials
from bench.report.data.measures import Measure
from bench.report.data.statistic import MEDIAN, Estimate, Sample, Statistic

# The statistic with its 95% interval; how many trials have the measure, and their values
FIELDS = {
    **dict.fromkeys(["value", "low", "high"], float),
    "trials": int,
    **dict.fromkeys(["least", "most"], float),
    "sample": object,
}


class GroupedTrials:
    """Trials, grouped into cells by the columns `keys`, in the order of the run.

    In a small run, grouping takes most of the time of a table. So all measures share it.
    """

    def __init__(self, trials: pd.DataFrame, keys: list[str] = CELL_COLUMNS) -> None:
        self.trials = trials
        self.positions = group_trials(trials, keys)
        firsts = [rows[0] for rows in self.positions.values()]
        self.index = trials[keys].iloc[firsts].set_index(keys).index


def tabulate_cells(
    grouped: GroupedTrials, measure: Measure, statistic: Statistic = MEDIAN
) -> pd.DataFrame:
    """Return the `FIELDS` of each cell that has a measure, in the order of the run."""
    trials = grouped.trials
    values = measure.evaluate(trials).to_numpy()
    columns = cache(lambda name: trials[name].to_numpy())
    is_correlated = measure.is_time or measure.is_user_defined
    measured = []
    cells = []
    for number, rows in enumerate(grouped.positions.values()):
        counted = rows[~np.isnan(values[rows])]
        if len(counted):
            own = values[counted]
            sample = Sample(own, counted, columns, is_correlated)
            measured.append(number)
            estimate = _estimate(measure, sample, statistic)
            cells.append((*estimate, len(own), own.min(), own.max(), sample))
    # Typed from the start, because `astype` would take a third of the time for a small run
    return pd.DataFrame(np.array(cells, dtype=[*FIELDS.items()]), grouped.index[measured])


def _estimate(measure: Measure, sample: Sample, statistic: Statistic) -> Estimate:
    """Return the statistic of all trials, with an interval in which a seed counts once."""
    value, low, high = measure.estimate(sample, statistic)
    distinct = sample.drop_repeated_seeds()
    if distinct is sample:
        return value, low, high
    _, low, high = measure.estimate(distinct, statistic)
    # Unlike `min` and `max`, these keep the NaN of a missing interval
    return value, np.minimum(low, value), np.maximum(high, value)
