"""Aggregate the trials of each cell into one row: counts, medians and intervals.

Averages cover finished trials only, as `bench.report.data.results` defines them. Times are in
seconds.
"""

import math
import re
from collections.abc import Iterator, Mapping
from operator import itemgetter
from typing import TYPE_CHECKING, Any, NamedTuple

import numpy as np
import pandas as pd

from bench._support.stats import median_interval_rank
from bench.report.data.grouping import CELL_COLUMNS
from bench.trial.execution_record import StopReason, TrialVerdict
from bench.trial.failure_detector import Detector

if TYPE_CHECKING:
    from pandas.api.typing import SeriesGroupBy

Values = np.ndarray[Any, Any]
P99_TRIALS = 100  # with fewer, a 99th percentile is an extrapolation
NEARLY_ALL = 0.98  # the fraction of a duration that counts as all of it
MIN_INTERVAL_TRIALS = 5  # with fewer, a median has no confidence interval
PHASES = ("detect", "elect", "agree", "quiet")
RATES = ("idle_requests_s", "idle_messages_s", "idle_bytes_s", "service_writes_s")  # per second
SAMPLING = ("round", "clock_error_s", "n", "starts", "ids", "initiators")  # what an interval reads
SUMMARY_COLUMNS = ["algorithm", "fault", "n"]  # that name a cell of algorithms


# -- medians -------------------------------------------------------------------------------------


class Estimate(NamedTuple):
    """The median of one column over the finished trials of a cell."""

    value: float
    low: float  # the 95% interval; NaN with too few trials
    high: float
    trials: int
    least: float
    most: float


NO_ESTIMATE = Estimate(math.nan, math.nan, math.nan, 0, math.nan, math.nan)


def estimate(
    finished: pd.DataFrame, keys: list[str], column: str, with_interval: bool = True
) -> pd.DataFrame:
    """Return the fields of `Estimate` for each cell that has values in `column`."""
    trials = finished[[*keys, "round", "clock_error_s", column]].dropna(subset=column)
    cells = trials.groupby(keys, sort=False)
    found = cells[column].agg(["median", "size", "min", "max"])
    found = found.set_axis(["value", "trials", "least", "most"], axis="columns")
    if with_interval and not trials.empty:
        # Arrays, since pandas needed a millisecond for each cell
        values, rounds, errors = (
            trials[name].to_numpy(dtype=float) for name in (column, "round", "clock_error_s")
        )
        is_time = column.endswith("_s") and column not in RATES
        members = [cells.indices[key] for key in found.index]
        if is_time:
            intervals = [_time_interval(values[it], rounds[it], errors[it]) for it in members]
        else:
            intervals = [median_interval(values[it]) for it in members]
        found[["low", "high"]] = intervals
        for key in _list_enumerated(finished, keys, column):
            found.loc[key, ["low", "high"]] = found.loc[key, "value"]
    return found.reindex(columns=Estimate._fields)


def select_independent(values: Values, rounds: Values) -> Values:
    """Return the independent samples of some times: the medians of their rounds, if enough ran.

    Consecutive trials on real processes are autocorrelated, but rounds are far apart in time.
    """
    numbers = np.unique(rounds[~np.isnan(rounds)])
    if len(numbers) < MIN_INTERVAL_TRIALS:
        return values
    return np.array([np.median(values[rounds == number]) for number in numbers])


def _time_interval(values: Values, rounds: Values, clock_errors: Values) -> tuple[float, float]:
    """Return the interval of a median time.

    Across hosts, it is widened by the clock error, which more trials do not reduce.
    """
    low, high = median_interval(select_independent(values, rounds))
    # The median of all trials need not be that of the rounds
    median = np.median(values)
    known = clock_errors[~np.isnan(clock_errors)]
    error = np.median(known) if len(known) else 0.0
    return np.maximum(np.minimum(low, median) - error, 0.0), np.maximum(high, median) + error


def _list_enumerated(finished: pd.DataFrame, keys: list[str], column: str) -> Iterator[Any]:
    """Yield the cells that have no sampling error, because they tried every single initiator.

    Each rank of the initiator ran equally often, at least twice, and always gave the same value.
    """
    columns = list(dict.fromkeys([*keys, "n", "ids", "initiators", column]))
    single = finished.loc[finished["starts"] == "one", columns].dropna(subset=column)
    single = single[single["ids"].str.contains(",")]
    sizes = single["n"].to_numpy()
    for key, rows in single.groupby(keys, sort=False).indices.items():
        repeats, rest = divmod(len(rows), sizes[rows[0]])
        if repeats < 2 or rest:
            continue
        cell = single.iloc[rows]
        ranks = list(map(_rank_initiator, cell["ids"], cell["initiators"]))
        by_rank = cell[column].groupby(ranks)
        if (by_rank.size() == repeats).all() and (by_rank.nunique() == 1).all():
            yield key


def _rank_initiator(ids: str, initiator: str) -> int:
    """Count the ids below that of the only initiator, which is given by its position."""
    by_position = {str(place): int(word) for place, word in enumerate(re.findall(r"\d+", ids))}
    return sum(other < by_position.get(initiator, 0) for other in by_position.values())


def read_estimates(finished: pd.DataFrame, keys: list[str], column: str) -> dict[Any, Estimate]:
    """Return the rows of `estimate`, by the values of `keys`."""
    rows = estimate(finished, keys, column).itertuples(name=None)
    return {key: Estimate(*fields) for key, *fields in rows}


def median_interval(sample: "pd.Series[float] | Values") -> tuple[float, float]:
    """Return the distribution-free 95% confidence interval of the median.

    Its ends are order statistics. The range of five values covers the median in 94% of samples;
    with fewer values, both ends are NaN.
    """
    values = np.asarray(sample, dtype=float)
    values = np.sort(values[~np.isnan(values)])
    if len(values) < MIN_INTERVAL_TRIALS:
        return float("nan"), float("nan")
    rank = median_interval_rank(len(values))
    low = values[rank - 1]
    high = values[-rank]
    return float(low), float(high)


def medians_with_intervals(
    samples: "SeriesGroupBy[Any, Any]", name: str = "time", prefix: str = ""
) -> pd.DataFrame:
    """Return the median of each group in column `name`, with its confidence interval.

    The interval is in the columns `low` and `high`, after `prefix`.
    """
    intervals = samples.agg(median_interval)
    columns = {
        name: samples.median(),
        f"{prefix}low": intervals.map(itemgetter(0)),
        f"{prefix}high": intervals.map(itemgetter(1)),
    }
    return pd.DataFrame(columns)


# -- cells ---------------------------------------------------------------------------------------


def count_trials(
    trials: pd.DataFrame, keys: list[str], marks: Mapping[str, "pd.Series[Any]"]
) -> pd.DataFrame:
    """Count the trials of each cell, and how many of them have each mark.

    The marks valid, finished, invalid, broken and elected are always counted. Cells are in the
    order in which they ran.
    """
    marked = pd.DataFrame({"trials": True}, trials.index)
    marked["valid"] = ~trials["invalid"]
    for name in ("finished", "invalid", "broken", "elected"):
        marked[name] = trials[name]
    marked = marked.assign(**marks)
    cells = [trials[key] for key in keys]
    return marked.groupby(cells, sort=False).sum()


def sends_periodically(trials: pd.DataFrame) -> "pd.Series[bool]":
    """Mark the trials in which the algorithm itself sent periodic messages."""
    # A perfect detector sends nothing, so these messages are the algorithm's own
    is_perfect = trials["detector"] == Detector.PERFECT
    beats = trials["detector_messages"] > 0
    return is_perfect & beats


def tally_trials(trials: pd.DataFrame, keys: list[str]) -> pd.DataFrame:
    """Count in each cell how its trials stopped, and what else `make_summary` says of them."""
    never_two = trials["violations"] == 0
    # A trial for which this is unknown does not count as outside the model
    within_model = trials["within_model"].astype("boolean").fillna(True)
    marks = {
        "sound": trials["elected"] & never_two,
        "endless": sends_periodically(trials),
        "horizon": trials["stop"] == StopReason.HORIZON,
        "error": trials["stop"] == StopReason.ERROR,
        "no_leader": trials["verdict"] == TrialVerdict.NO_LEADER,
        "split": trials["verdict"] == TrialVerdict.SPLIT,
        "livelock": trials["livelock"].isin([True]),
        "violations": trials["violations"],
        "outside_model": ~within_model.astype(bool),
        "no_quorum": trials["no_quorum"].astype("boolean").fillna(False).astype(bool),
        "cpu_bound": trials["cpu_bound"] & trials["finished"],
        "waits": trials["waits"] & trials["finished"],
    }
    return count_trials(trials, keys, marks)


def mark_ended_leaderless(trials: pd.DataFrame) -> "pd.Series[bool]":
    """Mark the trials of real systems that had no leader when they ended."""
    # Older runs did not count the leaders at the end, and stored the verdict "unknown"
    is_uncounted = (trials["verdict"] == TrialVerdict.UNKNOWN) & trials["leaders"].isna()
    had_leader = trials["leaderless_s"] < NEARLY_ALL * trials["wall_s"]
    return (trials["verdict"] == TrialVerdict.NO_LEADER) | (is_uncounted & ~had_leader)


def tally_systems(trials: pd.DataFrame) -> pd.DataFrame:
    """Count what happened in each cell of real systems.

    Columns:
        trials: all of them. Other counts are of the valid ones.
        untested: trials whose fault had no effect.
        ended_with_two, ended_leaderless: trials that ended with several leaders, or with none.
        with_two_for_s, leaderless_for_s: for how long that had been so, at least.
        stale_acts, stale_accepted, acked_lost: sums; NaN if they were not counted.
        invalid_reason: that of the first invalid trial; missing if all are valid.
    """
    is_valid = ~trials["invalid"]
    with_two = is_valid & (trials["verdict"] == TrialVerdict.SPLIT)
    leaderless = is_valid & mark_ended_leaderless(trials)
    cells = [trials[key] for key in CELL_COLUMNS]

    def group(column: str, those: "pd.Series[bool]") -> "SeriesGroupBy[Any, Any]":
        return trials[column].where(those).groupby(cells, sort=False)

    marks = {
        "untested": trials["untested"],
        "ended_with_two": with_two,
        "ended_leaderless": leaderless,
    }
    tally = count_trials(trials, CELL_COLUMNS, marks).filter(["trials", *marks])
    tally["with_two_for_s"] = group("overlap_anywhere", with_two).min()
    tally["leaderless_for_s"] = group("leaderless_s", leaderless).min()
    for column in ("stale_acts", "stale_accepted", "acked_lost"):
        tally[column] = group(column, is_valid).sum(min_count=1)
    tally["invalid_reason"] = group("invalid_reason", ~is_valid).first()
    return tally
