"""Compare how many trials of each cell failed, and the outcomes of the cells."""

from collections.abc import Container, Iterator
from dataclasses import replace

import pandas as pd

from bench.report.compare.comparison import ComparedValue, Difference, OutcomeChange
from bench.report.compare.evidence import ByTrial, Evidence, key_trials, weigh_evidence
from bench.report.compare.paired_cells import CellPair, pair_cells
from bench.report.compare.significance import ALPHA, Significance, fisher_test, holm_correction
from bench.report.data.classification import BROKEN, FAILURES, MarkFailed, Outcome, mark_outcome
from bench.report.data.grouping import CellKey, mark_every_cut
from bench.report.data.results import Results
from bench.report.table.outcomes import list_endings

# Split brain and failed elections share the level; `two leaders` is a part of the former
TESTED_FAILURES = 2


def compare_safety(
    before: Results, after: Results, unpooled: Container[CellKey] = ()
) -> list[ComparedValue]:
    """Compare the fractions of failed trials, for each kind of failure in `FAILURES`.

    More violations of a property never pass. Outside the algorithm's model, the other failures are
    tested in each cell, and in all cells of an algorithm together. Cells of `unpooled` are only
    tested alone.
    """
    pairs = list(pair_cells(before.valid, after.valid))
    changes: list[ComparedValue] = []
    for what, mark_failed in FAILURES.items():
        # Most runs have no failure, and testing their cells took a quarter of a comparison
        if not mark_failed(before.valid).any() and not mark_failed(after.valid).any():
            changes += [_count_none(pair, what) for pair in pairs]
            continue
        found = [_count_failed(pair, what, mark_failed) for pair in pairs]
        if what == BROKEN:
            found = _allow_for_other_seeds(found, pairs)
        else:
            alone = _discount_noise(found, [_test_cell(pair, mark_failed) for pair in pairs])
            pooled = _confirm_by_pools(found, pairs, unpooled)
            # What a cell shows alone needs no pool
            found = [it if _is_decided(it) else pooled.get(it.cell, it) for it in alone]
        changes += found
    return changes


def compare_outcomes(before: Results, after: Results) -> Iterator[OutcomeChange]:
    """Yield the cells whose outcome or symptoms differ between the tables of two runs."""
    newer = list_endings(after)
    for key, old in list_endings(before).items():
        new = newer.get(key, old)
        if (new.outcome, new.notable) != (old.outcome, old.notable):
            yield OutcomeChange(key, old, new)


def _count_none(pair: CellPair, what: str) -> ComparedValue:
    sizes = len(pair.before), len(pair.after)
    return ComparedValue(pair.cell, what, 0, 0, Difference.SAME, trials=sizes)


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


def _keep_independent(trials: pd.DataFrame) -> pd.DataFrame:
    """Keep the first trial of each seed, which merged runs may repeat.

    No seed decides what a real system does, so all of its trials stay.
    """
    return trials[trials["real"] | ~trials["seed"].duplicated()]


def _test_cell(pair: CellPair, mark_failed: MarkFailed) -> Significance:
    """Run Fisher's exact test on the failed trials of one cell."""
    _, *sides = pair
    old, new = (mark_failed(_keep_independent(trials)) for trials in sides)
    return fisher_test(int(old.sum()), len(old), int(new.sum()), len(new))


def _discount_noise(changes: list[ComparedValue], tests: list[Significance]) -> list[ComparedValue]:
    """Mark changes in failure rates as insignificant where their tests allow noise."""
    corrected = holm_correction(tests, TESTED_FAILURES)
    judged = []
    for change, p in zip(changes, corrected, strict=True):
        if not p < ALPHA:  # nor if it is NaN
            _, size = change.trials
            all_fail = not change.before and change.after == size
            change = replace(change, verdict=Difference.UNCLEAR if all_fail else Difference.SAME)
        judged.append(change)
    return judged


def _allow_for_other_seeds(
    changes: list[ComparedValue], pairs: list[CellPair]
) -> list[ComparedValue]:
    """Test the violations of an algorithm that has some in both runs, where the seeds differ.

    Other seeds hit the same bug more or less often. A rise that chance explains is unclear.
    """
    old = {it.cell.algorithm for it in changes if it.before}
    new = {it.cell.algorithm for it in changes if it.after}
    tests = {}
    for pair in pairs:
        cell, old_trials, new_trials = pair
        if cell.algorithm in old & new and set(old_trials["seed"]) != set(new_trials["seed"]):
            tests[cell] = _test_cell(pair, FAILURES[BROKEN])
    corrected = holm_correction(list(tests.values()), 1)
    noisy = {cell for cell, p in zip(tests, corrected, strict=True) if not p < ALPHA}

    judged = []
    for change in changes:
        if change.cell in noisy:
            has_risen = change.verdict is Difference.WORSE
            change = replace(change, verdict=Difference.UNCLEAR if has_risen else Difference.SAME)
        judged.append(change)
    return judged


def _is_decided(change: ComparedValue) -> bool:
    return change.verdict not in (Difference.SAME, Difference.UNCLEAR)


def _confirm_by_pools(
    changes: list[ComparedValue], pairs: list[CellPair], unpooled: Container[CellKey]
) -> dict[CellKey, ComparedValue]:
    """Return the changes that all cells of their algorithm together show to be no noise."""
    # An algorithm without any difference would only cost the others power
    differing = {it.cell.algorithm for it in changes if it.verdict is not Difference.SAME}
    tested = []
    evidence = []
    for change, pair in zip(changes, pairs, strict=True):
        if change.cell.algorithm in differing and change.cell not in unpooled:
            tested.append(change)
            evidence.append(_collect_votes(pair, FAILURES[change.what]))

    confirmed = {}
    for change, found in zip(tested, weigh_evidence(evidence, TESTED_FAILURES), strict=True):
        if found.direction * change.added_failures > 0:
            confirmed[change.cell] = replace(change, pooled=found.pooled)
    return confirmed


def _collect_votes(pair: CellPair, mark_failed: MarkFailed) -> Evidence:
    """Prepare the failures of a cell for the pooled test of its algorithm."""
    cell, old_trials, new_trials = pair
    pool = (cell.algorithm, cell.parameters)
    # All shapes share their seeds, but the shape decides whether an election fails
    if mark_every_cut(new_trials).any():
        growth = mark_failed(new_trials).mean() - mark_failed(old_trials).mean()
        return Evidence(pool, cell.n, [], {cell: growth})

    def key_failures(trials: pd.DataFrame, column: str) -> ByTrial:
        trials = _keep_independent(trials)
        return dict(zip(key_trials(trials[column]), map(float, mark_failed(trials)), strict=True))

    old, new = key_failures(old_trials, "seed"), key_failures(new_trials, "seed")
    by_seed = {seed: new[seed] - old[seed] for seed in old if seed in new}
    by_repetition = key_failures(old_trials, "rep"), key_failures(new_trials, "rep")
    return Evidence(pool, cell.n, [], by_seed, *by_repetition)
