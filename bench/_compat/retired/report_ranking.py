"""Rank the rows of a summary, as the retired answers and views do."""

from collections.abc import Mapping
from typing import Any

import pandas as pd

from bench.report.data.grouping import read_records


def disqualification(cell: Mapping[Any, Any]) -> str:
    """Return why the algorithm of a summary row cannot win, or an empty string."""
    valid = cell["valid"]
    if not valid:
        return "no trial to show"
    if cell["elected"] < valid:
        return f"elected a leader in {cell['elected']:,} of {valid:,} trials"
    unsound = valid - cell["sound"]
    if unsound > 0:
        return f"two leaders in the same election in {unsound:,} of {valid:,} trials"
    return ""


def eligible_cells(cells: pd.DataFrame, by: str = "latency") -> pd.DataFrame:
    """Return the cells of a summary that can win, with the measure `by`.

    The measure is in column `time`, and its confidence interval in `low` and `high`.

    An algorithm that elects by periodic messages has no message count per election. One whose nodes
    agree from the start held no election, so it cannot be the fastest. A time that includes a
    timeout says more about that setting than about the algorithm, so it never competes with one
    that does not.
    """
    if by == "messages":
        cells = cells[~cells["uncounted"]]
    able = [not disqualification(cell) for cell in read_records(cells)]
    columns = {by: "time", f"{by}_low": "low", f"{by}_high": "high"}
    values = cells.loc[able, list(columns)]
    found = values.rename(columns=columns)
    found = found.dropna(subset="time")
    if by == "messages":
        return found
    took = found["time"] > 0
    if took.any():
        found = found[took]
    is_prompt = ~cells.loc[found.index, "waits"]
    return found[is_prompt] if is_prompt.any() else found


def count_correct(cells: pd.DataFrame) -> "pd.Series[int]":
    """Count the trials that ended with one leader.

    If all did, count only those in which no election had two leaders.
    """
    elected = cells["elected"]
    some_failed = elected < cells["valid"]
    return elected.where(some_failed, cells["sound"])


def rank(cells: pd.DataFrame, by: str = "latency") -> pd.DataFrame:
    """Sort the cells of a summary, best first.

    The order is by the fraction of correct trials, and then by the measure `by`.
    """
    share = count_correct(cells) / cells["valid"]
    order = ["share", "sound", by, f"{by}_high"]
    ascending = [False, False, True, True]
    cells = cells.assign(share=share)
    return cells.sort_values(order, ascending=ascending, kind="stable")
