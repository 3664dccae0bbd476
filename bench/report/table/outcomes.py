"""Classify how each trial ended, and how the trials of a cell did."""

from enum import Enum
from typing import NamedTuple

import numpy as np
import pandas as pd

from bench.report.data.grouping import map_faults, mark_faults, needs_quorum
from bench.report.data.results import Results
from bench.trial.format_names_and_units import format_time
from bench.trial.loader.labels import MAJORITY


class Outcome(Enum):
    """What happened to the leadership, worst first. The values are the words of a report."""

    SPLIT_BRAIN = "split brain"
    NO_LEADER = "no leader"
    STALE_LEADER = "stale leader"
    NOT_TESTED = "not tested"
    ONE_LEADER = "one leader"

    @property
    def is_failure(self) -> bool:
        return self in (Outcome.SPLIT_BRAIN, Outcome.NO_LEADER)

    @property
    def key(self) -> str:
        """Return its name in style sheets."""
        return self.value.replace(" ", "-")


MEANINGS = {
    Outcome.SPLIT_BRAIN: "two nodes led at the same time, and nothing stops the old one",
    Outcome.NO_LEADER: "the trial ended without a stable leader that all live nodes agree on",
    Outcome.STALE_LEADER: "two nodes led, but by the algorithm's model the old one cannot commit "
    "without a majority",
    Outcome.NOT_TESTED: "the fault was not injected or ended too soon, or the clocks cannot tell",
    Outcome.ONE_LEADER: "no two nodes led at the same time, and all agreed on one in the end",
}
WORST_FIRST = list(Outcome)


class Ending(NamedTuple):
    """How the trials of a cell ended. A single trial with a worse outcome decides."""

    outcome: Outcome
    affected: int  # trials with that outcome
    trials: int  # that are valid
    elected: int  # that ended with one leader, whatever happened before
    overlap_s: float  # the median time with two leaders, of the affected trials; NaN without

    @property
    def text(self) -> str:
        """Return the outcome, and in how many trials it occurred unless it did in all."""
        if self.affected < self.trials:
            return f"{self.outcome.value} in {self.affected:,} of {self.trials:,}"
        return self.outcome.value

    @property
    def is_uneventful(self) -> bool:
        """Return whether all trials had one leader."""
        return self.outcome is Outcome.ONE_LEADER

    @property
    def duration(self) -> str:
        """Return for how long two nodes led, or an empty string if they did not."""
        return format_time(self.overlap_s) if self.overlap_s > 0 else ""


def name_two_leaders(has_quorum: bool) -> Outcome:
    """Return what two leaders mean for an algorithm or a system."""
    return Outcome.STALE_LEADER if has_quorum else Outcome.SPLIT_BRAIN


def _list_interruptions(trials: pd.DataFrame) -> "pd.Series[float]":
    """Return the seconds after which each trial's pause or partition ended; NaN without one."""
    return map_faults(trials, lambda fault: fault.interruption_s).astype(float)


def mark_late_successors(trials: pd.DataFrame) -> "pd.Series[bool]":
    """Mark the trials in which the fault ended before the nodes replaced the leader."""
    return trials["failover_s"] >= _list_interruptions(trials)


def classify_trials(results: Results) -> "pd.Series[int]":
    """Return the outcome of each trial, as its index in `WORST_FIRST`."""
    trials = results.trials
    with_quorum = [name for name in results.algorithms if _has_quorum(results, name)]
    has_quorum = trials["algorithm"].isin(with_quorum)
    has_two = trials["overlap_anywhere"] > 0
    rules = {
        Outcome.SPLIT_BRAIN: (trials["violations"] > 0) | (has_two & ~has_quorum),
        Outcome.NO_LEADER: ~trials["elected"] | trials["livelock"].isin([True]),
        Outcome.STALE_LEADER: has_two,
        Outcome.NOT_TESTED: trials["overlap_anywhere"].isna() | _mark_too_short(trials),
    }
    places = [WORST_FIRST.index(outcome) for outcome in rules]
    otherwise = WORST_FIRST.index(Outcome.ONE_LEADER)
    return pd.Series(np.select(list(rules.values()), places, otherwise), trials.index)


def _has_quorum(results: Results, name: str) -> bool:
    algorithm = results.variant(name).algorithm
    return needs_quorum(algorithm) or MAJORITY in results.metadata.needs.get(algorithm, ())


def _mark_too_short(trials: pd.DataFrame) -> "pd.Series[bool]":
    """Mark the trials whose fault ended before a timeout, or before a successor that was due."""
    durations = _list_interruptions(trials)
    is_replaced = trials["failover_s"] < durations
    is_due = _mark_unseated(trials) & durations.notna()
    is_undetectable = durations <= trials["timeout_s"]
    return ~is_replaced & (is_due | is_undetectable)


def _mark_unseated(trials: pd.DataFrame) -> "pd.Series[bool]":
    """Mark the trials whose leader could not serve during the fault."""
    by_design = mark_faults(trials, lambda fault: fault.unseats_leader)
    # A fault that names a position hits the leader in some trials only
    hit_leader = trials["fault_log"].str.contains("(leader)", regex=False)
    disables = mark_faults(trials, lambda fault: fault.disables_target)
    return by_design | (hit_leader & disables)


def list_endings(results: Results, keys: list[str]) -> dict[object, Ending]:
    """Return the ending of each cell that has valid trials, by the values of `keys`."""
    trials = results.trials[[*keys, "elected", "overlap_anywhere"]]
    trials = trials.assign(outcome=classify_trials(results))[~results.trials["invalid"]]
    cells = trials.groupby(keys, sort=False)
    is_worst = trials["outcome"] == cells["outcome"].transform("min")
    elected = cells["elected"]
    affected = trials.assign(valid=elected.transform("size"), elected=elected.transform("sum"))
    affected = affected[is_worst]
    found = affected.groupby(keys, sort=False).agg(
        outcome=("outcome", "first"),
        affected=("outcome", "size"),
        valid=("valid", "first"),
        elected=("elected", "first"),
        overlap=("overlap_anywhere", "median"),
    )
    rows = found.itertuples(name=None)
    return {key: Ending(WORST_FIRST[outcome], *counts) for key, outcome, *counts in rows}
