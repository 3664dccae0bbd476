"""Group trials into the table of cells, which every plot, table and comparison reads."""

from functools import cache

import numpy as np
import pandas as pd

from bench.report.data.grouping import CELL_COLUMNS, group_trials
from bench.report.data.measures import Measure
from bench.report.data.statistic import MEDIAN, Sample, Statistic

# The statistic with its 95% interval; how many trials have the measure, and their values
FIELDS = {
    **dict.fromkeys(["value", "low", "high"], float),
    "trials": int,
    **dict.fromkeys(["least", "most"], float),
    "sample": object,
}


def tabulate_cells(
    trials: pd.DataFrame,
    measure: Measure,
    statistic: Statistic = MEDIAN,
    keys: list[str] = CELL_COLUMNS,
) -> pd.DataFrame:
    """Return the `FIELDS` of each cell that has a measure, by `keys`, in the order of the run."""
    values = measure.evaluate(trials).to_numpy()
    columns = cache(lambda name: trials[name].to_numpy())
    is_correlated = measure.is_time or measure.is_user_defined
    firsts = []
    cells = []
    for rows in group_trials(trials, keys).values():
        counted = rows[~np.isnan(values[rows])]
        if len(counted):
            own = values[counted]
            sample = Sample(own, counted, columns, is_correlated)
            firsts.append(counted[0])
            cells.append(
                (*measure.estimate(sample, statistic), len(own), own.min(), own.max(), sample)
            )
    index = trials[keys].iloc[firsts].set_index(keys).index
    # Typed from the start, because `astype` would take a third of the time for a small run
    return pd.DataFrame(np.array(cells, dtype=[*FIELDS.items()]), index)
