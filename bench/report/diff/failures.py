"""Compare how many trials of each cell failed, and the outcomes of the cells."""

from collections.abc import Iterator
from dataclasses import replace
from typing import Any

from bench.report.data.classification import BROKEN, FAILURES, MarkFailed, Outcome, mark_outcome
from bench.report.data.grouping import CELL_COLUMNS, CellKey
from bench.report.data.results import Results
from bench.report.diff.comparison import ComparedValue, Difference, OutcomeChange
from bench.report.diff.paired_cells import CellPair, pair_cells
from bench.report.diff.significance import ALPHA, fisher_test, holm_correction
from bench.report.table.outcomes import Ending, list_endings


def compare_safety(before: Results, after: Results) -> list[ComparedValue]:
    """Compare the fractions of failed trials, for each kind of failure in `FAILURES`.

    A violated property is never noise, so any larger fraction is a regression. Outside the
    algorithm's model, Fisher's exact test decides for the other failures.
    """
    pairs = list(pair_cells(before.valid, after.valid))
    changes: list[ComparedValue] = []
    for what, mark_failed in FAILURES.items():
        found = [_count_failed(pair, what, mark_failed) for pair in pairs]
        if what != BROKEN:
            found = _discount_noise(found)
        changes += found
    return changes


def compare_outcomes(before: Results, after: Results) -> Iterator[OutcomeChange]:
    """Yield the cells whose outcome differs between the tables of two runs."""
    old: dict[Any, Ending] = list_endings(before, CELL_COLUMNS)
    new = list_endings(after, CELL_COLUMNS)
    for key, ending in old.items():
        if key in new and new[key].outcome is not ending.outcome:
            yield OutcomeChange(CellKey(*key), ending, new[key])


def _count_failed(pair: CellPair, what: str, mark_failed: MarkFailed) -> ComparedValue:
    """Count the trials of a cell that failed in this way, in both runs."""
    cell, old_trials, new_trials = pair
    old = int(mark_failed(old_trials).sum())
    bad = new_trials.loc[mark_failed(new_trials), "trial"]
    new = len(bad)
    sizes = len(old_trials), len(new_trials)
    growth = new / len(new_trials) - old / len(old_trials)
    verdict = Difference.BETTER if growth else Difference.SAME
    if growth > 0:
        verdict = Difference.WORSE
    elif growth < 0 and mark_outcome(new_trials, Outcome.NOT_TESTED).any():
        verdict = Difference.CHANGED  # what was not tested has not been fixed
    seen_in = int(bad.iloc[0]) if new else None
    return ComparedValue(cell, what, old, new, verdict, trials=sizes, seen_in=seen_in)


def _discount_noise(changes: list[ComparedValue]) -> list[ComparedValue]:
    """Mark changes in failure rates as insignificant where noise can explain them."""
    tests = []
    for change in changes:
        old_size, new_size = change.trials
        tests.append(fisher_test(int(change.before), old_size, int(change.after), new_size))
    # Split brain and failed elections share the level; `two leaders` is a part of the former
    corrected = holm_correction(tests, 2)
    judged = []
    for change, p in zip(changes, corrected, strict=True):
        if not p < ALPHA:  # nor if it is NaN
            _, size = change.trials
            all_fail = not change.before and change.after == size
            change = replace(change, verdict=Difference.UNCLEAR if all_fail else Difference.SAME)
        judged.append(change)
    return judged
