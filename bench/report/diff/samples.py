"""Compare counts and times cell by cell, as two samples."""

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
from bench.report.diff.significance import (
    ALPHA,
    Ratio,
    Significance,
    hodges_lehmann,
    holm_correction,
    rank_test,
)

# How many times as long real processes must take to count as slower, by what else the machine did
MARGIN_IF_QUIET = 1.1
MARGIN_IF_BUSY = 2.0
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


def compare_measures(before: Results, after: Results, exact: set[CellKey]) -> list[ComparedValue]:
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
            changes += compare_measure(before, after, column, without, len(family))
    return changes


class SamplePair(NamedTuple):
    """The values of both runs in one cell."""

    cell: CellKey
    old: Values
    new: Values
    grown: bool  # whether the new ones are higher
    delta: float  # how many times as long nodes wait in the second run


def compare_measure(
    before: Results,
    after: Results,
    column: str,
    without: set[CellKey],
    measures: int,
) -> list[ComparedValue]:
    """Compare one of several `measures`, cell by cell, as two samples.

    Cells of `without` are left out, and so are those with too few trials.
    """
    samples = []
    tests: list[Significance] = []
    tables = (run.tabulate(COMPARED[column])["sample"] for run in (before, after))
    for key, first, second in pd.concat(tables, axis="columns", join="inner").itertuples():
        cell = CellKey(*key)
        old, new = first.values, second.values
        is_time = column in TIME_COLUMNS
        took_no_time = is_time and not old.any() and not new.any()
        if cell in without or took_no_time:
            continue
        delta = _delta_ratio(first, second) if is_time else 1.0
        significance, grown = rank_test(old, new)
        samples.append(SamplePair(cell, old, new, grown, delta))
        tests.append(significance)

    margin = slowdown_margin(before, after)
    corrected = holm_correction(tests, measures)
    return [
        _judge_samples(both, column, p, margin)
        for both, p in zip(samples, corrected, strict=True)
        if not np.isnan(p)
    ]


def _judge_samples(samples: SamplePair, column: str, p: float, margin: float) -> ComparedValue:
    """Decide whether a measure changed in a cell by more than noise and the machine explain.

    A machine may be `margin` times as fast or slow, and nodes wait for multiples of δ.
    """
    cell, old, new, grown, delta = samples
    ratio = hodges_lehmann(*(it.clip(NEARLY_ZERO, NEARLY_INFINITE) for it in (old, new)))
    longest = margin * max(1.0, delta)
    shortest = min(1.0, delta) / margin
    # No machine makes an algorithm send more messages, or take more hops
    is_count = COMPARED[column] in (MESSAGES, HOPS)
    explained = not is_count and ratio.low <= longest and ratio.high >= shortest
    if not old.any() or max(ratio.high, 1 / ratio.low) > MAX_RATIO:
        ratio = Ratio(np.nan, np.nan, np.nan)

    if p >= ALPHA or explained:
        verdict = Difference.SAME
    elif column in GATED:
        verdict = Difference.WORSE if grown else Difference.BETTER
    elif column in (*TIME_COLUMNS, HOPS.column):
        verdict = Difference.SLOWER if grown else Difference.FASTER
    else:
        verdict = Difference.CHANGED
    return ComparedValue(
        cell,
        column,
        before=float(np.median(old)),
        after=float(np.median(new)),
        verdict=verdict,
        ratio=ratio.value,
        low=ratio.low,
        high=ratio.high,
        p=p,
    )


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
