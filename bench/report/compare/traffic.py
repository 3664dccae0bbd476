"""Apply `traffic_rule` to two runs: add the columns of payload and heartbeats, and judge cells."""

import math
from dataclasses import replace

import msgspec
import numpy as np
import pandas as pd

from bench.report.compare.comparison import (
    BYTES,
    GATED,
    HEARTBEAT_BYTES,
    HEARTBEATS,
    IDLE_RATES,
    PAYLOAD,
    RATES,
    ComparedValue,
    Difference,
)
from bench.report.compare.evidence import key_trials
from bench.report.compare.exact_counts import find_lacking_kinds
from bench.report.compare.renames import Renames
from bench.report.data.grouping import CellKey, Values, mark_faults, mark_virtual
from bench.report.data.measures import DOWNTIME, MESSAGES
from bench.report.data.results import Results
from bench.report.data.statistic import Sample
from bench.trial.fault_log import has_ending
from bench.trial.faults.spec import read_fault
from bench.trial.traffic_rule import (
    Allowance,
    Exposure,
    MeanTime,
    Quality,
    allow_rate,
    find_setback,
    mark_replacements,
    measure_shift,
)

COUNTED = "counted_s"  # a column: for how long a trial's heartbeats were counted
IDLE_RATE = "usual_idle_messages_s"  # a column: that of the same cluster without a fault
# The column that each rate of heartbeats may replace
REPLACED = {HEARTBEATS.column: MESSAGES.column, HEARTBEAT_BYTES.column: PAYLOAD.column}

# -- the columns ---------------------------------------------------------------------------------


def add_traffic(before: Results, after: Results) -> tuple[Results, Results]:
    """Return both runs with the columns of all `GATED` measures."""
    are_timed = all(_count_seconds(run.trials).notna().any() for run in (before, after))
    renamed = _find_renamed_heartbeats(before, after)
    return _add_columns(before, are_timed, renamed), _add_columns(after, are_timed, renamed)


def _count_seconds(trials: pd.DataFrame) -> "pd.Series[float]":
    """Return how long trials with their own heartbeats last.

    If a row does not say, the estimate is one timeout beyond the agreement.
    """
    observed, timeout = (trials[it].astype(float) for it in ("observed_s", "max_timeout_s"))
    # Under `none:for=1s`, that timeout has passed by the end of the observation
    is_watched = (trials["faults_fired"] == 0) & mark_faults(trials, lambda it: bool(it.duration))
    has_settled = observed > trials["downtime_s"].astype(float) + timeout
    estimated = observed + timeout.mask(is_watched & has_settled, 0.0)
    return trials[COUNTED].astype(float).fillna(estimated)


def _add_columns(run: Results, are_timed: bool, renamed: set[str]) -> Results:
    trials = run.trials
    heartbeats = trials["detector_messages"]
    counted = _count_seconds(trials)
    seconds = counted
    if not are_timed:
        # Older rows do not tell an algorithm's heartbeats from a detector's, unless it has no other
        # messages, nor how long a simulation lasted
        counted = counted * np.nan
        lasted = trials["wall_s"].mask(mark_virtual(trials), seconds)
        seconds = lasted.fillna(1).where((trials["messages"] == 0) & (heartbeats > 0))

    payload = _add_payload(run.kinds).groupby(["is_periodic", "trial"])["payload"].sum()
    is_complete = ~trials["trial"].isin(find_lacking_kinds(run)) & trials["messages"].notna()

    def sum_payload(is_periodic: bool) -> "pd.Series[float]":
        by_trial = payload.get(is_periodic, pd.Series(dtype=float))
        return trials["trial"].map(by_trial).astype(float).where(is_complete)

    has_own = trials["max_timeout_s"].notna()
    idle_messages, idle_bytes = (trials[it.column].where(has_own) for it in IDLE_RATES)
    clusters = [trials[it] for it in ("algorithm", "parameters", "n", "heartbeat_s")]
    columns = {
        COUNTED: counted,
        IDLE_RATE: idle_messages.astype(float).groupby(clusters, dropna=False).transform("median"),
        PAYLOAD.column: sum_payload(is_periodic=False),
        HEARTBEATS.column: heartbeats / seconds,
        HEARTBEAT_BYTES.column: sum_payload(is_periodic=True) / seconds,
        IDLE_RATES[0].column: idle_messages,
        # These include the names of the types
        IDLE_RATES[1].column: idle_bytes.mask(trials["algorithm"].isin(renamed)),
    }
    return replace(run, trials=trials.assign(**columns))


def _add_payload(kinds: pd.DataFrame) -> pd.DataFrame:
    """Return rows of `kinds.csv` with `is_periodic`, and the bytes without the type's name."""
    names = {it: msgspec.msgpack.encode(it.rpartition(".")[2]) for it in kinds["kind"].unique()}
    name_bytes = kinds["kind"].map(lambda kind: len(names[kind])).astype(float)
    payload = (kinds["bytes"] - kinds["count"] * name_bytes).clip(lower=0)
    return kinds.assign(payload=payload, is_periodic=kinds["class"] == "detector")


def _find_renamed_heartbeats(before: Results, after: Results) -> set[str]:
    """Return the algorithms whose heartbeats have other types in one of the runs."""
    sides = []
    for run in (before, after):
        periodic = run.kinds[run.kinds["class"] == "detector"]
        own = run.trials.loc[run.trials["max_timeout_s"].notna(), ["trial", "algorithm"]]
        named = periodic.merge(own, on="trial")
        sides.append(set(zip(named["algorithm"], named["kind"], strict=True)))
    return {algorithm for algorithm, _ in sides[0] ^ sides[1]}


# -- the rule ------------------------------------------------------------------------------------


def allow_heartbeats(column: str, old: Sample, new: Sample) -> Allowance:
    """Return by which factors a rate of heartbeats may change in a cell."""
    if column in (measure.column for measure in IDLE_RATES):
        return Allowance()  # there is a leader all the time
    period = float(np.median(old.read("heartbeat_s").astype(float)))
    has_fault = read_fault(read_fault(str(old.read("fault_spec")[0])).undelayed).names != ("none",)
    shift = _find_shift(old, new)
    low, high = allow_rate(_read_exposure(old), _read_exposure(new), period, has_fault, shift)
    return Allowance(low, high + _measure_replacement(column, old, new))


def _measure_replacement(column: str, old: Sample, new: Sample) -> float:
    """Return by which fraction a rate has risen because heartbeats have replaced other messages."""
    before, now = (_read_counts(column, sample) for sample in (old, new))
    change = (now - before).dropna()  # of the trials with the same seed
    rises = change["heartbeats"].round()
    replacing = rises[mark_replacements(rises.tolist(), (-change["others"]).tolist())]
    if replacing.empty:
        return 0.0
    total = before.loc[change.index, "heartbeats"].sum()
    return float(replacing.sum() / total) if total else math.inf


def _read_counts(column: str, sample: Sample) -> pd.DataFrame:
    """Return the heartbeats and the other messages of each trial by its seed, or their bytes."""
    counts = {
        "heartbeats": sample.values * sample.read(COUNTED).astype(float),
        "others": sample.read(REPLACED[column]).astype(float),
    }
    return pd.DataFrame(counts, index=pd.Index(key_trials(sample.read("seed").tolist())))


def _find_shift(old: Sample, new: Sample) -> float:
    """Return the heartbeats of how many seconds another timeout may add to a trial, or remove."""
    if not any(map(has_ending, old.read("fault_log"))):
        return 0.0
    # A timeout passes twice in a fault that ends: until it is noticed, and after its last step
    before, now = (_average(sample.read("max_timeout_s").astype(float)) for sample in (old, new))
    shift = 2 * measure_shift(before, now)
    if now.mean < before.mean:
        return shift  # the nodes may react to a fault that they did not notice before

    # A longer timeout adds idle time, which raises the rate no further than to the idle rate
    idle, rate = (old.read(it).astype(float).mean() for it in (IDLE_RATE, HEARTBEATS.column))
    if np.isnan(idle) or not rate:
        return shift
    counted = max(sample.read(COUNTED).astype(float).mean() for sample in (old, new))
    return min(shift, float(max(0, idle / rate - 1) * counted))


def _read_exposure(sample: Sample) -> Exposure | None:
    counted = sample.read(COUNTED).astype(float)
    uptime = counted - sample.read("downtime_s").astype(float)
    return None if np.isnan(uptime).any() else Exposure(_average(counted), _average(uptime))


def _average(times: Values) -> MeanTime:
    # The downtime of a trial that ends without a leader is infinite, and has no spread
    if np.isinf(times).any():
        return MeanTime(float(times.mean()))
    return MeanTime(float(times.mean()), float(times.std()) / math.sqrt(len(times)))


def withhold_praise(
    changes: list[ComparedValue], before: Results, after: Results
) -> list[ComparedValue]:
    """Return the changes, with no improvement that a worse election may have bought.

    As in the gate, one cell with a longer downtime counts for all of its algorithm.
    """
    beating = {it.cell for it in changes if it.what == HEARTBEATS.column}
    downtimes = (it for it in changes if it.what == DOWNTIME.column)
    slower = {it.cell for it in downtimes if it.verdict is Difference.SLOWER}
    hesitant = {(cell.algorithm, cell.parameters) for cell in slower & beating}

    def is_bought(change: ComparedValue) -> bool:
        cell = change.cell
        is_traffic = change.what in GATED or change.pairs[1]
        if not is_traffic or change.verdict is not Difference.BETTER:
            return False
        old, new = (_read_quality(run, cell) for run in (before, after))
        return (cell.algorithm, cell.parameters) in hesitant or find_setback(old, new) is not None

    return [replace(it, verdict=Difference.CHANGED) if is_bought(it) else it for it in changes]


def _read_quality(run: Results, cell: CellKey) -> Quality:
    trials = run.trials.iloc[run.cell_rows[cell]]
    trials = trials[~trials["invalid"]]
    downtime = trials.loc[trials[COUNTED].notna(), "downtime_s"].dropna().to_numpy(float)
    failed = 1 - float(trials["elected"].mean())
    return Quality(failed, _average(downtime) if len(downtime) else None)


def name_changed_types(
    changes: list[ComparedValue], before: Results, after: Results, renames: Renames
) -> list[ComparedValue]:
    """Return the changes, with the message type that has changed most in each total."""
    signs = {Difference.WORSE: 1, Difference.BETTER: -1}
    # These cells have a value for the type itself
    typed = {(it.cell, it.verdict) for it in changes if it.pairs[1]}
    named = []
    for change in changes:
        is_total = change.what == MESSAGES.column and (change.cell, change.verdict) not in typed
        if change.verdict in signs and (is_total or change.what in BYTES):
            names = renames.get(change.cell.algorithm, {})
            old, new = (_sum_by_type(run, change, names) for run in (before, after))
            growth = signs[change.verdict] * new.sub(old, fill_value=0)
            change = replace(change, kind=str(growth.idxmax()) if (growth > 0).any() else None)
        named.append(change)
    return named


def _sum_by_type(run: Results, change: ComparedValue, names: dict[str, str]) -> "pd.Series[float]":
    """Return the count or the payload of each message type in a mean trial of a change's cell."""
    trials = run.trials.iloc[run.cell_rows[change.cell]]
    numbers = trials.loc[trials["finished"], "trial"]
    kinds = _add_payload(run.kinds[run.kinds["trial"].isin(numbers)])
    own = kinds[kinds["is_periodic"] == (change.what in RATES)]
    column = "payload" if change.what in BYTES else "count"
    return own.groupby(own["kind"].replace(names))[column].sum() / len(numbers)
