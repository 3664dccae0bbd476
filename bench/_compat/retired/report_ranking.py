"""Judge the rows of a summary as cells of the report's table."""

from collections.abc import Mapping
from typing import Any

import pandas as pd

from bench._compat.retired.todays_table import (
    count_unfailed,
    describe_flaw,
    list_rivals,
    read_column,
    read_ending,
)
from bench.report.data.grouping import read_records


def disqualification(cell: Mapping[Any, Any]) -> str:
    """Return why the algorithm of a summary row cannot win, or an empty string."""
    return describe_flaw(read_ending(cell))


def eligible_cells(cells: pd.DataFrame, by: str = "latency") -> pd.DataFrame:
    """Return the cells of a summary that compete: the measure `by` as `time`, `low` and `high`."""
    competes = cells.index.isin(list_rivals(read_column(cells, by)))
    values = cells.loc[competes, [by, f"{by}_low", f"{by}_high"]]
    return values.set_axis(["time", "low", "high"], axis="columns")


def count_correct(cells: pd.DataFrame) -> "pd.Series[int]":
    """Count the trials of each cell that did not fail."""
    counts = [count_unfailed(read_ending(row)) for row in read_records(cells)]
    return pd.Series(counts, cells.index, dtype=int)


def rank(cells: pd.DataFrame, by: str = "latency") -> pd.DataFrame:
    """Sort a summary: competing cells first, then by the `share` of correct trials, and by `by`."""
    competes = cells.index.isin(list_rivals(read_column(cells, by)))
    cells = cells.assign(competes=competes, share=count_correct(cells) / cells["valid"])
    cells = cells.sort_values(["competes", "share", by], ascending=[False, False, True])
    return cells.drop(columns="competes")
