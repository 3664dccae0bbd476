"""Find the message types that an edit has renamed, so that no rename is taken for a change."""

from collections.abc import Mapping
from itertools import product
from typing import Any

import pandas as pd

from bench.report.compare.paired_trials import pair_trials
from bench.report.data.results import Results

Renames = dict[str, dict[str, str]]  # by algorithm, the name under which a type is compared


def find_renames(before: Results, after: Results) -> Renames:
    """Return the name under which to compare each message type that only one run has."""
    old, new = (run.kinds.merge(run.trials[["trial", "algorithm"]]) for run in (before, after))
    columns = ["algorithm", "class", "kind"]
    types = pd.concat([it[columns].drop_duplicates() for it in (old, new)])
    edited = set(types.drop_duplicates(keep=False)["algorithm"])
    edited &= {*before.algorithms} & {*after.algorithms}
    if not edited:
        return {}
    pairs = pair_trials(before, after)
    renames: Renames = {name: {} for name in edited}
    for name, is_periodic in product(edited, (False, True)):
        sides = []
        for kinds, trial in ((old, "trial_a"), (new, "trial_b")):
            is_own = (kinds["algorithm"] == name) & ((kinds["class"] == "detector") == is_periodic)
            sides.append(_list_counts(kinds[is_own], pairs[trial]))
        renames[name] |= match_names(*sides)
    return renames


def _list_counts(kinds: pd.DataFrame, paired: "pd.Series[int]") -> dict[str, list[int]]:
    """Return the count of each type in the `paired` trials, in the order of its declaration."""
    by_kind = kinds.groupby("kind", sort=False, observed=True)
    counts = {}
    for kind, own in by_kind:
        by_trial = own.groupby("trial")["count"].sum()
        counts[str(kind)] = by_trial.reindex(paired, fill_value=0).tolist()
    return counts


def match_names(before: Mapping[str, Any], after: Mapping[str, Any]) -> dict[str, str]:
    """Return the name under which to compare each of some values that only one side has."""
    gone = [name for name in before if name not in after]
    added = [name for name in after if name not in before]
    names = {}
    # Equal values identify a pair, such as the counts in every trial
    for old, new in product(gone, added):
        if old in gone and new in added and before[old] and before[old] == after[new]:
            names[old] = new
            gone.remove(old)
            added.remove(new)
    # So does its place among the others
    if len(gone) == len(added):
        return names | dict(zip(gone, added, strict=True))
    # Otherwise nothing says which became which, and their sum is compared
    if gone and added:
        names |= dict.fromkeys(gone + added, " + ".join(added))
    return names
