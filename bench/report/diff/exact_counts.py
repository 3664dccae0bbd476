"""Compare the messages of trials that must send the same, pair by pair."""

from dataclasses import replace

import pandas as pd

from bench.report.data.grouping import CELL_COLUMNS, CellKey
from bench.report.data.results import Results
from bench.report.diff.comparison import ComparedValue, Difference
from bench.report.diff.paired_trials import pair_kinds, pair_trials
from bench.report.diff.significance import ALPHA, Significance, holm_correction, paired_sign_test


def compare_counts(before: Results, after: Results) -> tuple[list[ComparedValue], set[CellKey]]:
    """Compare the messages, by kind, of the trials that must send the same.

    Also return the cells in which the theorem fixes all counts.
    """
    pairs = pair_trials(before, after)
    pairs["pair"] = range(len(pairs))
    counts = _count_messages(before, after, pairs)
    sizes = pairs.groupby(CELL_COLUMNS)["exact"].agg(["size", "all"])

    changes: list[ComparedValue] = []
    tests: dict[int, Significance] = {}  # of changes that the schedule may explain, by their places
    for (*key, kind), old, new, differ, more in counts.itertuples(name=None):
        size, is_exact = sizes.loc[tuple(key)]
        by_chance = 0 if is_exact else differ / 2  # of the pairs that differ, half have more
        verdict = Difference.BETTER if differ else Difference.SAME
        if more > by_chance:
            verdict = Difference.WORSE
        if differ and not is_exact:
            tests[len(changes)] = paired_sign_test(int(more), int(differ))
        changes.append(
            ComparedValue(
                CellKey(*key),
                kind,
                before=old / size,
                after=new / size,
                verdict=verdict,
                pairs=(int(differ), int(size)),
            )
        )

    corrected = holm_correction(list(tests.values()), 1)
    for place, p in zip(tests, corrected, strict=True):
        if not p < ALPHA:  # nor if it is NaN
            changes[place] = replace(changes[place], verdict=Difference.CHANGED)
    return changes, _find_fixed(before, after, pairs)


def _count_messages(before: Results, after: Results, pairs: pd.DataFrame) -> pd.DataFrame:
    """Sum the messages of all paired trials, by cell and message type.

    Columns: `old` and `new`, the messages in both runs; `differ`, the number of pairs in which they
    differ; and `more`, the number in which the second run has more.
    """
    sides = []
    for run, trial in ((before, "trial_a"), (after, "trial_b")):
        is_election = run.kinds["class"] != "detector"
        partners = pairs[["pair", "algorithm", trial]]
        sides.append(run.kinds[is_election].merge(partners, left_on="trial", right_on=trial))
    renamed = pair_kinds(*sides)
    sent = [side.groupby(["pair", "kind"], sort=False)["count"].sum() for side in renamed]
    both = pd.concat(sent, axis=1, keys=["old", "new"])
    counts = both.fillna(0).reset_index()
    counts["differ"] = counts["new"] != counts["old"]
    counts["more"] = counts["new"] > counts["old"]

    trials = counts.merge(pairs, on="pair")
    cells = trials.groupby([*CELL_COLUMNS, "kind"], sort=False)
    sums = cells[["old", "new", "differ", "more"]].sum()
    was_sent = sums["old"] + sums["new"] > 0
    return sums[was_sent]


def _find_fixed(before: Results, after: Results, pairs: pd.DataFrame) -> set[CellKey]:
    """Return the cells in which the theorem fixes the counts of all finished trials."""
    fixed = pairs[pairs["exact"]].groupby(CELL_COLUMNS).size()
    old = before.finished.groupby(CELL_COLUMNS).size().reindex(fixed.index)
    new = after.finished.groupby(CELL_COLUMNS).size().reindex(fixed.index)
    whole = (fixed == old) | (fixed == new)
    return {CellKey(*key) for key in fixed.index[whole]}
