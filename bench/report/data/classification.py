"""Classify how each trial ended, by one rule for algorithms and real systems."""

from collections.abc import Callable
from enum import Enum

import numpy as np
import pandas as pd

from bench.report.data.grouping import (
    count_logged,
    map_faults,
    mark_every_cut,
    mark_faults,
    needs_quorum,
)
from bench.runs.storage.manifest import Manifest
from bench.trial import cut_outcome
from bench.trial.execution_record import StopReason, TrialVerdict
from bench.trial.fault_log import LoggedFault, count_most_down
from bench.trial.faults.spec import read_fault
from bench.trial.labels import MAJORITY
from bench.trial.two_leaders import is_split_brain


class Outcome(Enum):
    """What happened to the leadership, worst first. The values are the words of a report."""

    SPLIT_BRAIN = "split brain"
    NO_LEADER = "no leader"
    DISAGREEMENT = "disagreement"
    ABORTED = "aborted"
    STALE_LEADER = "stale leader"
    NOT_TESTED = "not tested"
    ONE_LEADER = "one leader"

    @property
    def is_failure(self) -> bool:
        return self not in (Outcome.STALE_LEADER, Outcome.NOT_TESTED, Outcome.ONE_LEADER)


WORST_FIRST = list(Outcome)
OUTCOME_TYPE = pd.CategoricalDtype([outcome.value for outcome in WORST_FIRST], ordered=True)


def classify_trials(trials: pd.DataFrame) -> "pd.Series[str]":
    """Return the value of each valid trial's `Outcome`."""
    is_real = trials["real"]
    # Nodes that disagree need not lead, but a real system's verdict counts its leaders
    ends_with_two = is_real & (trials["verdict"] == TrialVerdict.SPLIT)
    ends_with_two |= trials["leaders"] > 1
    has_two = (trials["overlap_anywhere"] > 0) | ends_with_two
    # The violations of a real system are reused fencing tokens, also by one leader after another
    shares_term = ~is_real & mark_shared_terms(trials)
    # The harness of real systems has judged the effect, since it knows their leases and backends
    had_no_effect = trials["untested"] | (~is_real & _mark_too_short(trials))
    kept_quorum = (trials["downtime_s"] == 0) & (trials["leader_changes"] == 0)
    is_split = is_split_brain(
        commits_alone=~trials["has_quorum"], is_violated=shares_term, kept_quorum=kept_quorum
    )

    # The first rule that holds decides
    rules = {
        Outcome.SPLIT_BRAIN: (has_two | shares_term) & is_split,
        Outcome.NO_LEADER: ~mark_served(trials) | trials["livelock"].isin([True]),
        Outcome.DISAGREEMENT: ~trials["elected"] & ~mark_aborted(trials),
        Outcome.ABORTED: ~trials["elected"],
        Outcome.STALE_LEADER: has_two,
        Outcome.NOT_TESTED: trials["overlap_anywhere"].isna() | had_no_effect,
    }
    places = [WORST_FIRST.index(outcome) for outcome in rules]
    otherwise = WORST_FIRST.index(Outcome.ONE_LEADER)
    codes = np.select(list(rules.values()), places, otherwise)
    outcomes = pd.Series(pd.Categorical.from_codes(codes, dtype=OUTCOME_TYPE), trials.index)
    return outcomes.mask(trials["invalid"])


def correct_cut_outcomes(trials: pd.DataFrame) -> "pd.Series[str]":
    """Return the column `cut_outcome`, with split brain wherever the trial's outcome has it.

    Rows of 0.7.0 have it only if the overlap lasted over two timeouts.
    """
    is_judged = (trials["cut_outcome"] != "") | mark_every_cut(trials)
    is_split = is_judged & mark_outcome(trials, Outcome.SPLIT_BRAIN)
    return trials["cut_outcome"].mask(is_split, cut_outcome.CutOutcome.SPLIT_BRAIN.value)


def mark_outcome(trials: pd.DataFrame, *outcomes: Outcome) -> "pd.Series[bool]":
    """Mark the trials that have one of some outcomes."""
    return trials["outcome"].isin([outcome.value for outcome in outcomes])


def mark_shared_terms(trials: pd.DataFrame) -> "pd.Series[bool]":
    """Mark the trials in which two leaders had the same term, lease or fencing token."""
    return trials["violations"] > 0


def mark_served(trials: pd.DataFrame) -> "pd.Series[bool]":
    """Mark the trials at whose end a quorum followed a leader.

    Older rows say only whether all nodes did, or some.
    """
    is_divided = ~trials["real"] & (trials["verdict"] == TrialVerdict.SPLIT)
    stored = trials["serves_at_end"].astype("boolean")
    return stored.fillna(trials["elected"] | is_divided).astype(bool)


def mark_aborted(trials: pd.DataFrame) -> "pd.Series[bool]":
    """Mark the trials that a guard or an error stopped, whether or not their nodes agreed."""
    return ~trials["elected"] & ((trials["guard"] != "") | (trials["stop"] == StopReason.ERROR))


def mark_cut_off(trials: pd.DataFrame) -> "pd.Series[bool]":
    """Mark the trials that the horizon stopped, rather than a guard."""
    return (trials["stop"] == StopReason.HORIZON) & (trials["guard"] == "")


def mark_unreached(trials: pd.DataFrame) -> "pd.Series[bool]":
    """Mark the trials that the horizon stopped before their first fault."""
    is_due = (trials["faults_planned"] > 0) & (trials["faults_fired"] == 0)
    return is_due & (trials["stop"] == StopReason.HORIZON)


def mark_no_majority(trials: pd.DataFrame) -> "pd.Series[bool]":
    """Mark the trials of algorithms in which half of the nodes or more were down at some time."""
    down = trials["dead"].str.count(r"\d+") + trials["fault_log"].map(count_most_down).astype(int)
    return ~trials["real"] & (2 * down >= trials["n"])


def _mark_failed(trials: pd.DataFrame) -> "pd.Series[bool]":
    """Mark the trials that ended without a stable leader that all live nodes agree on.

    Under `cut:every`, what held during the cut counts, too.
    """
    failed_in_cut = mark_every_cut(trials) & trials["cut_outcome"].isin(cut_outcome.FAILURES)
    return ~trials["elected"] | trials["livelock"].isin([True]) | failed_in_cut


MarkFailed = Callable[[pd.DataFrame], "pd.Series[bool]"]
BROKEN = "broken promises"
# What a comparison counts. A trial has only its worst outcome, which must not hide that another
# failure is new. So a trial with split brain also counts for each other rule that holds
FAILURES: dict[str, MarkFailed] = {
    BROKEN: lambda trials: trials["broken"],
    "split brain": lambda trials: mark_outcome(trials, Outcome.SPLIT_BRAIN),
    "failed elections": _mark_failed,
    "two leaders": mark_shared_terms,
}


def mark_quorums(trials: pd.DataFrame, manifest: Manifest) -> "pd.Series[bool]":
    """Mark the trials of algorithms and systems whose leader cannot commit without a majority."""
    built_in = filter(needs_quorum, trials["algorithm"].unique())
    declared = [name for name, needs in manifest.needs.items() if MAJORITY in needs]
    return trials["algorithm"].isin([*built_in, *declared])


def _list_interruptions(trials: pd.DataFrame) -> "pd.Series[float]":
    """Return the seconds after which each trial's pause or partition ended; NaN without one."""
    return map_faults(trials, lambda fault: fault.interruption_s).astype(float)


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
    hit_leader = count_logged(trials, _disables_leader) > 0
    # If it hits half of the nodes, the others may be too few to elect a successor
    group = map_faults(trials, lambda fault: fault.most_disabled)
    leaves_majority = (group <= 1) | (2 * group < trials["n"])
    return (by_design | hit_leader) & leaves_majority


def _disables_leader(entry: LoggedFault) -> bool:
    return entry.hit_leader and read_fault(entry.fault).disables_target
