"""Compare counts and times cell by cell, as two samples."""

from collections.abc import Container, Hashable, Iterator
from dataclasses import replace
from typing import NamedTuple

import numpy as np
import pandas as pd

from bench.report.compare.comparison import (
    COMPARED,
    GATED,
    PAYLOAD,
    RATES,
    SIDE_MEASURES,
    TIME_COLUMNS,
    UNGATED,
    VIRTUAL_CPU,
    ComparedValue,
    Difference,
)
from bench.report.compare.evidence import ByTrial, Evidence, Finding, key_trials, weigh_evidence
from bench.report.compare.significance import (
    Ratio,
    count_enough_trials,
    hodges_lehmann,
    sign_trend,
    stratified_rank_test,
)
from bench.report.compare.traffic import allow_heartbeats
from bench.report.data.grouping import (
    CELL_COLUMNS,
    CellKey,
    Values,
    depends_on_load,
    find_cells,
    has_heartbeats,
    mark_virtual,
)
from bench.report.data.measures import DOWNTIME, HOPS, MESSAGES
from bench.report.data.results import Results
from bench.report.data.statistic import Sample
from bench.trial.traffic_rule import Allowance

# The measures of a family share a level of significance, so that others do not weaken it
FAMILIES = (
    (MESSAGES.column,),
    tuple(column for column in GATED if column != MESSAGES.column),
    UNGATED,
    *((column,) for column in SIDE_MEASURES),
)
# No machine makes an algorithm send more messages, or take more hops
COUNTS = (MESSAGES.column, PAYLOAD.column, HOPS.column)
# How many times as long real processes must take to count as slower, by what else the machine did
MARGIN_IF_QUIET = 1.1
MARGIN_IF_BUSY = 2.0
MIN_RATE_MARGIN = 1.01  # also in a simulation, a rate depends a little on where its trial ends
# A cell with too few trials for a test is suspect if the whole interval of its ratio is above the
# first, or if every pair grew and their sum by the second. In 28 pairs of equal runs of the profile
# `quick` on real processes, such a sum reached 1.36
SUSPECT_INTERVAL = 1.25
SUSPECT_SUM = 1.5
# Traffic is suspect with any number of trials if no pair sends less, and its mean grew by this.
# Real processes need `SUSPECT_SUM`: there, split votes took equal runs of Raft up to 1.42
SUSPECT_MEAN = 1.25
# A value of 0 or infinity enters a ratio as one of these, so only such a ratio exceeds `MAX_RATIO`
NEARLY_ZERO = 1e-30
NEARLY_INFINITE = 1e30
MAX_RATIO = 1e15


def keep_shared_measures(before: Results, after: Results) -> tuple[Results, Results]:
    """Return both runs, without the downtime or a cell's latency if one of them lacks it."""
    awaiting = [find_cells(it.trials[it.trials["awaits_fault_end"]]) for it in (before, after)]
    if awaiting[0] != awaiting[1]:
        before, after = (_drop_latency(it, set.union(*awaiting)) for it in (before, after))
    if before.has_downtime and after.has_downtime:
        return before, after
    old, new = (it.trials.assign(**{DOWNTIME.column: np.nan}) for it in (before, after))
    return replace(before, trials=old), replace(after, trials=new)


def _drop_latency(run: Results, cells: set[CellKey]) -> Results:
    marks = pd.MultiIndex.from_frame(run.trials[CELL_COLUMNS]).isin(cells)
    return replace(run, trials=run.trials.assign(awaits_fault_end=marks))


def compare_measures(
    before: Results, after: Results, exact: set[CellKey], unpooled: Container[CellKey] = ()
) -> list[ComparedValue]:
    """Compare counts and times as samples; not the messages of cells whose counts are `exact`."""
    changes = []
    other_clock = find_other_clock(before, after)
    for family in FAMILIES:
        measured = [column for column in family if _is_measured(column, before, after)]
        for column in measured:
            without = exact if column == MESSAGES.column else set()
            if column not in (*GATED, *COUNTS):
                without = other_clock
            changes += compare_measure(before, after, column, without, len(measured), unpooled)
    return changes


def find_other_clock(before: Results, after: Results) -> set[CellKey]:
    """Return the cells that only one of the runs has on the virtual clock."""
    old, new = (find_cells(run.trials[mark_virtual(run.trials)]) for run in (before, after))
    return (old ^ new) & find_cells(before.trials) & find_cells(after.trials)


def find_one_sided(before: Results, after: Results, shared: set[CellKey]) -> set[str]:
    """Return the measures that a `shared` cell has in only one run, as after losing its leader."""
    columns = set()
    for column, measure in COMPARED.items():
        if _is_measured(column, before, after):
            old, new = (set(run.tabulate(measure).index) for run in (before, after))
            if (old ^ new) & shared:
                columns.add(column)
    return columns


def _is_measured(column: str, *runs: Results) -> bool:
    if column == MESSAGES.column:  # none at all are a count, too
        return bool(runs[0].trials[column].notna().any())
    if column == VIRTUAL_CPU.column and len({run.metadata.machine.cpu for run in runs}) > 1:
        return False  # another processor alone can double it
    return any((COMPARED[column].evaluate(run.trials) > 0).any() for run in runs)


def count_needed_trials(before: Results, after: Results, column: str) -> int:
    """Return with how many finished trials a cell of these runs always gets a verdict.

    It depends only on the number of cells, so it stays true when the runs are repeated.
    """
    cells = len(before.cell_rows.keys() & after.cell_rows.keys())
    measures = next(len(family) for family in FAMILIES if column in family)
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
    """Yield the cells in which both runs have a measure; times and payloads must not all be 0."""
    is_time = column in TIME_COLUMNS
    tables = (run.tabulate(COMPARED[column])["sample"] for run in (before, after))
    for key, old, new in pd.concat(tables, axis="columns", join="inner").itertuples():
        if (is_time or column == PAYLOAD.column) and not old.values.any() and not new.values.any():
            continue
        old, new = old.drop_repeated_seeds(), new.drop_repeated_seeds()
        partners = _key_values(new, "seed")
        own = _key_values(old, "seed")
        pairs = {seed: (value, partners[seed]) for seed, value in own.items() if seed in partners}
        delta = _delta_ratio(old, new) if is_time or column in RATES else 1.0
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
    sending_less = {it.cell.algorithm for it in cells if -1 in it.growth.values()}

    changes = []
    for both, found in zip(cells, weigh_evidence(evidence, measures), strict=True):
        if both.cell in without:
            continue
        has_enough = both.size >= needed
        change = _judge_samples(both, column, found, margin, has_enough)
        # Among a few trials, it is often chance that none sends less, so the other cells count too.
        # Without that, other random numbers made 25 of 160 cells of Raft with 5 trials suspect
        if column in GATED and (has_enough or both.cell.algorithm not in sending_less):
            change = _judge_means(change, both, found, margin)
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
    """Decide whether a measure changed in a cell by more than noise and the machine explain."""
    cell, old, new, _, _ = samples
    ratio = _estimate_ratio(old, new)
    lowest, highest = _bound_ratio(ratio, old, new)
    by_machine = _allow_change(samples, column, margin)
    allowed = by_machine
    if column in RATES:
        allowed = by_machine.times(allow_heartbeats(column, old, new))
    explained = column not in COUNTS and by_machine.overlaps(lowest, highest)

    if not found.direction or explained:
        matters = column in (*GATED, *TIME_COLUMNS)
        is_suspect = matters and not has_enough and _is_suspect(samples, lowest, allowed.high)
        verdict = Difference.UNCLEAR if is_suspect else Difference.SAME
    elif column in RATES and allowed.overlaps(lowest, highest):
        verdict = Difference.CHANGED
    elif column in GATED:
        verdict = Difference.WORSE if found.direction > 0 else Difference.BETTER
    elif column in (*TIME_COLUMNS, HOPS.column):
        verdict = Difference.SLOWER if found.direction > 0 else Difference.FASTER
    else:
        verdict = Difference.CHANGED

    if not old.values.any() or max(highest, 1 / lowest) > MAX_RATIO:
        ratio = Ratio(np.nan, np.nan, np.nan)
    elif not ratio.has_interval:
        ratio = Ratio(ratio.value, np.nan, np.nan)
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


def _judge_means(
    change: ComparedValue, samples: CellSamples, found: Finding, margin: float
) -> ComparedValue:
    """Return the change of a cell's mean traffic if only that shows a rise, and else `change`.

    Ranks and medians do not see by how much a few trials have grown, as in a rare message storm.
    """
    if change.verdict in (Difference.WORSE, Difference.UNCLEAR) and change.after > change.before:
        return change
    signs = list(samples.growth.values())
    if 1 not in signs or -1 in signs:
        return change
    old, new = np.mean(list(samples.pairs.values()), axis=0).tolist()
    excused = _allow_change(samples, change.what, margin).high
    if change.what in RATES:
        excused *= allow_heartbeats(change.what, samples.old, samples.new).high
    noise = SUSPECT_MEAN if samples.is_simulated else SUSPECT_SUM
    if new <= max(old, NEARLY_ZERO) * noise * excused:
        return change
    return replace(
        change,
        before=old,
        after=new,
        verdict=Difference.WORSE if found.direction > 0 else Difference.UNCLEAR,
        ratio=new / old if old else np.nan,
        low=np.nan,
        high=np.nan,
        risen=(signs.count(1), len(signs)),
    )


def _allow_change(samples: CellSamples, column: str, margin: float) -> Allowance:
    """Return by which factors a measure may change although the algorithm has not.

    A machine may be `margin` times as fast or slow, and nodes wait for multiples of δ.
    """
    if column in COUNTS:
        return Allowance()
    by_delta = samples.delta
    if column in RATES:
        by_delta = 1 / samples.delta
        margin = max(margin, MIN_RATE_MARGIN)
    return Allowance(min(1.0, by_delta) / margin, max(1.0, by_delta) * margin)


def _bound_ratio(ratio: Ratio, old: Sample, new: Sample) -> tuple[float, float]:
    """Return the interval of a ratio; with too few trials for one, the extremes of all pairs."""
    before, after = _clip(old.values), _clip(new.values)
    return max(ratio.low, after.min() / before.max()), min(ratio.high, after.max() / before.min())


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


def _is_suspect(samples: CellSamples, lowest: float, longest: float) -> bool:
    """Return whether a cell has visibly grown, by more than the `longest` ratio that is excused.

    A pooled test cannot clear such a cell, because the unchanged cells outvote it.
    """
    if lowest > SUSPECT_INTERVAL * longest:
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
        was_busy = machine.load and machine.load[0] > (machine.cores or 1)
        if was_busy and depends_on_load(results.trials):
            return MARGIN_IF_BUSY
    return MARGIN_IF_QUIET


def _delta_ratio(before: Sample, after: Sample) -> float:
    """Return δ of the second run divided by δ of the first.

    It is 1 if no node waits for multiples of δ.
    """
    ratio = float(np.median(after.read("delta_s")) / np.median(before.read("delta_s")))
    if ratio == 1:
        return ratio
    for sample in (before, after):
        rows = pd.DataFrame({column: sample.read(column) for column in ("detector", "timeouts")})
        if (has_heartbeats(rows) | (rows["timeouts"] > 0)).any():
            return ratio
    return 1.0
