"""Who is first, in summaries that are written down."""

from math import nan

import pandas as pd
import pytest

from bench.report.data.ranking import has_too_few_trials, tied_for_best


@pytest.mark.parametrize(
    ("intervals", "tied", "too_few"),
    [
        ({"a": (5, 4, 6), "b": (2, 1, 3)}, ["b"], False),
        ({"a": (5, 3, 6), "b": (2, 1, 3)}, ["b", "a"], False),
        ({"a": (2, 1, 3), "b": (5, 4, 6), "c": (7, 2, 9), "d": (8, 7, 9)}, ["a", "c"], False),
        ({"a": (2, 1, 9), "b": (2, 1, 3), "c": (5, 4, 6)}, ["b", "a"], False),
        ({"a": (2, 1, 3), "b": (9, nan, nan)}, ["a", "b"], True),
        ({"a": (2, nan, nan)}, ["a"], False),
        ({}, [], False),
    ],
)
def test_those_that_are_not_clearly_slower_tie_with_the_best(intervals, tied, too_few) -> None:
    times = pd.DataFrame(list(intervals.values()), index=list(intervals), columns=["time", "low", "high"])
    assert (tied_for_best(times), has_too_few_trials(times)) == (tied, too_few)
