"""Count in each cell how its trials ended, and what they did."""

from collections.abc import Mapping
from typing import TYPE_CHECKING, Any

import pandas as pd

from bench.report.data.grouping import CELL_COLUMNS
from bench.trial.execution_record import StopReason, TrialVerdict
from bench.trial.failure_detector import Detector

if TYPE_CHECKING:
    from pandas.api.typing import SeriesGroupBy

NEARLY_ALL = 0.98  # the fraction of a duration that counts as all of it
PHASES = ("detect", "elect", "agree", "quiet")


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
