"""Compare counts and times cell by cell, as two samples."""

from collections.abc import Container, Hashable, Iterator
from dataclasses import replace
from typing import NamedTuple

import numpy as np
import pandas as pd

from bench.report.data.grouping import CellKey, Values, has_heartbeats
from bench.report.data.measures import DOWNTIME, HOPS, MESSAGES
from bench.report.data.results import Results
from bench.report.data.statistic import Sample
from bench.report.diff.comparison import (
    COMPARED,
    GATED,
    RATE,
    TIME_COLUMNS,
    ComparedValue,
    Difference,
)
from bench.report.diff.evidence import ByTrial, Evidence, Finding, key_trials, weigh_evidence
from bench.report.diff.significance import (
    Ratio,
    count_enough_trials,
    hodges_lehmann,
    sign_trend,
    stratified_rank_test,
)

# How many times as long real processes must take to count as slower, by what else the machine did
MARGIN_IF_QUIET = 1.1
MARGIN_IF_BUSY = 2.0
# A cell with too few trials for a test is suspect if the whole interval of its ratio is above the
# first, or if every pair grew and their sum by the second. In 28 pairs of equal runs of the profile
# `quick` on real processes, such a sum reached 1.36
SUSPECT_INTERVAL = 1.25
SUSPECT_SUM = 1.5
# A value of 0 or infinity enters a ratio as one of these, so only such a ratio exceeds `MAX_RATIO`
NEARLY_ZERO = 1e-30
NEARLY_INFINITE = 1e30
MAX_RATIO = 1e15


def add_rate(results: Results) -> Results:
    """Return a run with the column `RATE`."""
    trials = results.trials
    heartbeats = trials["detector_messages"]
    rate = heartbeats / trials["wall_s"].fillna(1)
    sent_only_heartbeats = (trials["messages"] == 0) & (heartbeats > 0)
    return replace(results, trials=trials.assign(**{RATE: rate.where(sent_only_heartbeats)}))


def keep_shared_measures(before: Results, after: Results) -> tuple[Results, Results]:
    """Return both runs, without the downtime if one of them lacks it."""
    if before.has_downtime and after.has_downtime:
        return before, after
    old, new = (it.trials.assign(**{DOWNTIME.column: np.nan}) for it in (before, after))
    return replace(before, trials=old), replace(after, trials=new)


def compare_measures(
    before: Results, after: Results, exact: set[CellKey], unpooled: Container[CellKey] = ()
) -> list[ComparedValue]:
    """Compare counts and times as samples; not the messages of cells whose counts are `exact`."""
    gated = [column for column in GATED if before.trials[column].notna().any()]
    reported = []
    for column in COMPARED:
        is_measured = any(
            (COMPARED[column].evaluate(run.trials) > 0).any() for run in (before, after)
        )
        if is_measured and column not in GATED:
            reported.append(column)

    changes = []
    # Each family shares a level of significance, so that a new measure does not weaken the gate
    for family in (gated, reported):
        for column in family:
            without = exact if column == MESSAGES.column else set()
            changes += compare_measure(before, after, column, without, len(family), unpooled)
    return changes


def count_needed_trials(before: Results, after: Results, column: str) -> int:
    """Return with how many finished trials a cell of these runs always gets a verdict.

    It depends only on the number of cells, so it stays true when the runs are repeated.
    """
    cells = len(before.cell_rows.keys() & after.cell_rows.keys())
    measures = len(GATED) if column in GATED else len(COMPARED) - len(GATED)
    # A cell has up to two tests, and a pool has at least two cells
    return count_enough_trials((2 * cells + cells // 2) * measures)


class CellSamples(NamedTuple):
    """The values of both runs in one cell."""

    cell: CellKey
    old: Sample
    new: Sample
    pairs: dict[Hashable, tuple[float, float]]  # the old and the new value, by their seed
    delta: float  # how many times as long nodes wait in the second run

    @property
    def size(self) -> int:
        """Return the number of trials in the smaller sample."""
        return min(len(self.old.values), len(self.new.values))

    @property
    def growth(self) -> ByTrial:
        """Return the sign of the change in each pair; values may be infinite."""
        return {seed: (new > old) - (new < old) for seed, (old, new) in self.pairs.items()}

    @property
    def is_equal(self) -> bool:
        """Return whether the samples are equal pair by pair, so that they need no test."""
        return len(self.pairs) == self.size and not any(self.growth.values())

    @property
    def is_simulated(self) -> bool:
        return all(pd.isna(it.read("wall_s")).all() for it in (self.old, self.new))


def pair_samples(before: Results, after: Results, column: str) -> Iterator[CellSamples]:
    """Yield the cells in which both runs have a measure; a time must be above 0 in one of them."""
    is_time = column in TIME_COLUMNS
    tables = (run.tabulate(COMPARED[column])["sample"] for run in (before, after))
    for key, old, new in pd.concat(tables, axis="columns", join="inner").itertuples():
        if is_time and not old.values.any() and not new.values.any():
            continue
        partners = _key_values(new, "seed")
        own = _key_values(old, "seed")
        pairs = {seed: (value, partners[seed]) for seed, value in own.items() if seed in partners}
        delta = _delta_ratio(old, new) if is_time else 1.0
        yield CellSamples(CellKey(*key), old, new, pairs, delta)


def _key_values(sample: Sample, column: str) -> ByTrial:
    keys = key_trials(sample.read(column).tolist())
    return dict(zip(keys, sample.values.tolist(), strict=True))


def compare_measure(  # noqa: PLR0913 (the first five are public)
    before: Results,
    after: Results,
    column: str,
    without: set[CellKey],
    measures: int,
    unpooled: Container[CellKey] = (),
) -> list[ComparedValue]:
    """Compare one of several `measures` in each cell, and in all cells of each algorithm.

    Cells of `without` are left out. So are those in which no test could have found a change, unless
    they are equal or suspect. Cells of `unpooled` are only tested alone.
    """
    cells = list(pair_samples(before, after, column))
    evidence = [_collect_evidence(it, it.cell in without, it.cell in unpooled) for it in cells]
    margin = slowdown_margin(before, after)
    needed = count_needed_trials(before, after, column)

    changes = []
    for both, found in zip(cells, weigh_evidence(evidence, measures), strict=True):
        if both.cell in without:
            continue
        change = _judge_samples(both, column, found, margin, has_enough=both.size >= needed)
        if both.is_equal or change.verdict is Difference.UNCLEAR or not np.isnan(found.p):
            changes.append(change)
    return changes


def _collect_evidence(samples: CellSamples, is_settled: bool, is_alone: bool) -> Evidence:
    """Test a cell alone, and prepare it for its pool. There, a settled one counts as unchanged."""
    cell, old, new, _, _ = samples
    # The speed of a machine drifts in all cells at once, so they confirm nothing about a time
    is_alone |= old.is_correlated and not samples.is_simulated
    pool = cell if is_alone else (cell.algorithm, cell.parameters)
    by_trial = [samples.growth, _key_values(old, "rep"), _key_values(new, "rep")]
    if is_settled:
        return Evidence(pool, cell.n, [], *(dict.fromkeys(it, 0.0) for it in by_trial))

    tests = [stratified_rank_test([(old.values, new.values)])]
    if samples.pairs:
        tests.append(sign_trend(list(samples.growth.values())))
    return Evidence(pool, cell.n, tests, *by_trial)


def _judge_samples(
    samples: CellSamples, column: str, found: Finding, margin: float, has_enough: bool
) -> ComparedValue:
    """Decide whether a measure changed in a cell by more than noise and the machine explain.

    A machine may be `margin` times as fast or slow, and nodes wait for multiples of δ.
    """
    cell, old, new, _, delta = samples
    ratio = _estimate_ratio(old, new)
    # No machine makes an algorithm send more messages, or take more hops
    is_count = COMPARED[column] in (MESSAGES, HOPS)
    longest = 1.0 if is_count else margin * max(1.0, delta)
    shortest = min(1.0, delta) / margin
    explained = not is_count and ratio.low <= longest and ratio.high >= shortest

    if not found.direction or explained:
        matters = column in (*GATED, *TIME_COLUMNS)
        is_suspect = matters and not has_enough and _is_suspect(samples, ratio, longest)
        verdict = Difference.UNCLEAR if is_suspect else Difference.SAME
    elif column in GATED:
        verdict = Difference.WORSE if found.direction > 0 else Difference.BETTER
    elif column in (*TIME_COLUMNS, HOPS.column):
        verdict = Difference.SLOWER if found.direction > 0 else Difference.FASTER
    else:
        verdict = Difference.CHANGED

    if not old.values.any() or max(ratio.high, 1 / ratio.low) > MAX_RATIO:
        ratio = Ratio(np.nan, np.nan, np.nan)
    return ComparedValue(
        cell,
        column,
        before=float(np.median(old.values)),
        after=float(np.median(new.values)),
        verdict=verdict,
        ratio=ratio.value,
        low=ratio.low,
        high=ratio.high,
        p=found.p,
        pooled=found.pooled,
    )


def _estimate_ratio(old: Sample, new: Sample) -> Ratio:
    """Return the ratio of all trials, with an interval that also holds for their rounds.

    The six rounds of a run are too few for a corrected test, so it is this interval that keeps a
    few slow rounds from counting as many slow trials.
    """
    ratio = hodges_lehmann(_clip(old.values), _clip(new.values))
    if not old.split_rounds() and not new.split_rounds():
        return ratio
    rounds = hodges_lehmann(_clip(old.select_independent()), _clip(new.select_independent()))
    return ratio._replace(low=min(ratio.low, rounds.low), high=max(ratio.high, rounds.high))


def _clip(values: Values) -> Values:
    return values.clip(NEARLY_ZERO, NEARLY_INFINITE)


def _is_suspect(samples: CellSamples, ratio: Ratio, longest: float) -> bool:
    """Return whether a cell has visibly grown, by more than the `longest` ratio that is excused.

    A pooled test cannot clear such a cell, because the unchanged cells outvote it.
    """
    if ratio.low > SUSPECT_INTERVAL * longest:
        return True
    if set(samples.growth.values()) != {1}:
        return False
    old, new = _clip(np.array(list(samples.pairs.values()))).sum(axis=0)
    # Unchanged code repeats a simulation exactly, so there no growth is noise
    noise = 1.0 if samples.is_simulated else SUSPECT_SUM
    return bool(new > old * noise * longest)


def slowdown_margin(before: Results, after: Results) -> float:
    """Return the ratio from which a time counts as slower.

    The speed of a machine varies from run to run.
    """
    if before.simulated:
        return 1.0
    for results in (before, after):
        machine = results.metadata.machine
        if machine.load and machine.load[0] > (machine.cores or 1):
            return MARGIN_IF_BUSY
    return MARGIN_IF_QUIET


def _delta_ratio(before: Sample, after: Sample) -> float:
    """Return δ of the second run divided by δ of the first.

    It is 1 if no node waits for multiples of δ.
    """
    for sample in (before, after):
        rows = pd.DataFrame({column: sample.read(column) for column in ("detector", "timeouts")})
        if (has_heartbeats(rows) | (rows["timeouts"] > 0)).any():
            return float(np.median(after.read("delta_s")) / np.median(before.read("delta_s")))
    return 1.0
