"""Decide what went wrong in each trial, by one rule for algorithms and real systems.

A trial has any number of *symptoms*, and the worst of them is its *outcome*. To add one, add a
`Symptom` and its rule in `_find_symptoms`. The tables, `summary.csv` and `compare` then count it.
"""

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
from bench.trial.execution_record import EventKind, StopReason, TrialVerdict, takes_node_down
from bench.trial.fault_log import LoggedFault, count_most_down
from bench.trial.faults.spec import read_fault
from bench.trial.labels import MAJORITY
from bench.trial.two_leaders import is_split_brain


class Symptom(Enum):
    """What went wrong in a trial, worst first. The values are the words of a report."""

    SPLIT_BRAIN = "split brain"
    FAILED_FIRST_ELECTION = "failed first election"
    NO_LEADER = "no leader"
    LIVELOCK = "livelock"
    DISAGREEMENT = "disagreement"
    ENDLESS_MESSAGES = "endless messages"
    ABORTED = "aborted"
    STALE_LEADER = "stale leader"
    REPEATED_ELECTIONS = cut_outcome.REPEATED_ELECTIONS
    SPURIOUS_ELECTION = "spurious election"
    OUTAGE = "outage"

    @property
    def noun(self) -> str:
        """Return the words that follow `had` in a sentence."""
        if self is Symptom.ABORTED:
            return "an aborted election"
        is_countable = self in (Symptom.FAILED_FIRST_ELECTION, Symptom.STALE_LEADER)
        return f"a {self.value}" if is_countable else self.value


TWO_LEADERS = (Symptom.STALE_LEADER, Symptom.SPLIT_BRAIN)
# Why a trial did not end with one leader, and why that leader was not stable
UNELECTED = (
    Symptom.FAILED_FIRST_ELECTION,
    Symptom.NO_LEADER,
    Symptom.DISAGREEMENT,
    Symptom.ENDLESS_MESSAGES,
    Symptom.ABORTED,
)
UNSTABLE = (Symptom.LIVELOCK, Symptom.REPEATED_ELECTIONS)
SEPARATOR = ", "  # in the column `symptoms`


class Outcome(Enum):
    """What happened to the leadership, worst first. The values are the words of a report."""

    SPLIT_BRAIN = "split brain"
    FAILED_FIRST_ELECTION = "failed first election"
    NO_LEADER = "no leader"
    DISAGREEMENT = "disagreement"
    ENDLESS_MESSAGES = "endless messages"
    ABORTED = "aborted"
    STALE_LEADER = "stale leader"
    NOT_TESTED = "not tested"
    ONE_LEADER = "one leader"

    @property
    def is_failure(self) -> bool:
        return self not in (Outcome.STALE_LEADER, Outcome.NOT_TESTED, Outcome.ONE_LEADER)


WORST_FIRST = list(Outcome)
OUTCOME_TYPE = pd.CategoricalDtype([outcome.value for outcome in WORST_FIRST], ordered=True)
# Worst first. The other symptoms leave a trial with one leader
OUTCOMES = {
    Symptom.SPLIT_BRAIN: Outcome.SPLIT_BRAIN,
    Symptom.FAILED_FIRST_ELECTION: Outcome.FAILED_FIRST_ELECTION,
    Symptom.NO_LEADER: Outcome.NO_LEADER,
    Symptom.LIVELOCK: Outcome.NO_LEADER,
    Symptom.DISAGREEMENT: Outcome.DISAGREEMENT,
    Symptom.ENDLESS_MESSAGES: Outcome.ENDLESS_MESSAGES,
    Symptom.ABORTED: Outcome.ABORTED,
    Symptom.STALE_LEADER: Outcome.STALE_LEADER,
}


def list_symptoms(trials: pd.DataFrame) -> "pd.Series[str]":
    """Return the column `symptoms`: the words for those of each valid trial, worst first."""
    found = _find_symptoms(trials)
    # As bits first, since a million trials have only a few combinations
    bits = np.zeros(len(trials), dtype=int)
    for place, symptom in enumerate(Symptom):
        bits[found[symptom] & ~trials["invalid"]] |= 1 << place
    combinations, codes = np.unique(bits, return_inverse=True)
    texts = [
        SEPARATOR.join(it.value for place, it in enumerate(Symptom) if combination & 1 << place)
        for combination in combinations
    ]
    return pd.Series(pd.Categorical.from_codes(codes, pd.Index(texts)), trials.index)


def _find_symptoms(trials: pd.DataFrame) -> "dict[Symptom, pd.Series[bool]]":
    """Mark the trials that have each symptom."""
    is_real = trials["real"]
    # Nodes that disagree need not lead, but a real system's verdict counts its leaders
    ends_with_two = is_real & (trials["verdict"] == TrialVerdict.SPLIT)
    ends_with_two |= trials["leaders"] > 1
    has_two = (trials["overlap_anywhere"] > 0) | ends_with_two
    # The violations of a real system are reused fencing tokens, also by one leader after another
    shares_term = ~is_real & mark_shared_terms(trials)
    kept_quorum = (trials["downtime_s"] == 0) & (trials["leader_changes"] == 0)
    is_split = (has_two | shares_term) & is_split_brain(
        commits_alone=~trials["has_quorum"], is_violated=shares_term, kept_quorum=kept_quorum
    )

    is_served = mark_served(trials)
    is_leaderless = ~is_served & ~(is_real & is_split)
    is_livelock = trials["livelock"].isin([True])
    is_unsettled = is_served & ~trials["elected"] & ~is_livelock
    is_endless = is_unsettled & (trials["endless_message"] != "")
    is_interrupted = (trials["guard"] != "") | (trials["stop"] == StopReason.ERROR)
    is_interrupted |= trials["agreed_at_stop"].isin([True])
    is_aborted = is_unsettled & is_interrupted & ~is_endless
    disagrees = is_unsettled & ~is_aborted & ~is_endless
    # A fault that never came is not to blame
    is_early = mark_unreached(trials)

    keeps_changing = trials["cut_outcome"] == cut_outcome.CutOutcome.KEEPS_CHANGING
    # Other trials count their first election as downtime
    has_fault = mark_faults(trials, lambda fault: bool(fault.node_faults))
    return {
        Symptom.SPLIT_BRAIN: is_split,
        Symptom.FAILED_FIRST_ELECTION: is_early & (is_leaderless | disagrees),
        Symptom.NO_LEADER: is_leaderless & ~is_early,
        Symptom.LIVELOCK: is_livelock,
        Symptom.DISAGREEMENT: disagrees & ~is_early,
        Symptom.ENDLESS_MESSAGES: is_endless,
        Symptom.ABORTED: is_aborted,
        Symptom.STALE_LEADER: has_two & ~is_split,
        Symptom.REPEATED_ELECTIONS: keeps_changing & ~is_livelock,
        Symptom.SPURIOUS_ELECTION: count_spurious_elections(trials) > 0,
        Symptom.OUTAGE: has_fault & (trials["downtime_s"] > 0) & ~is_aborted,
    }


def count_spurious_elections(trials: pd.DataFrame) -> "pd.Series[float]":
    """Return the spurious elections that a report counts in each trial; NaN if that is unknown."""
    due = count_logged(trials, _calls_for_election)
    return (trials["spurious_elections"] - due).clip(lower=0)


def _calls_for_election(entry: LoggedFault) -> bool:
    """Return whether a fault paused the leader in order to have it replaced."""
    if not (entry.hit_leader and entry.action == EventKind.PAUSE):
        return False
    # `random-pauses` are everyday stalls, which a leader should outlast. A row already takes a
    # pause without an end for a crash
    is_stall = "random-pauses" in read_fault(entry.fault).names
    return not is_stall and not takes_node_down(entry.fault, entry.action)


def mark_symptoms(trials: pd.DataFrame, *symptoms: Symptom) -> "pd.Series[bool]":
    """Mark the trials that have one of some symptoms."""
    words = {symptom.value for symptom in symptoms}
    texts = trials["symptoms"]
    return texts.isin([it for it in texts.unique() if words.intersection(it.split(SEPARATOR))])


def classify_trials(trials: pd.DataFrame) -> "pd.Series[str]":
    """Return the value of each valid trial's `Outcome`."""
    rules = [mark_symptoms(trials, symptom) for symptom in OUTCOMES]
    outcomes = list(OUTCOMES.values())
    # The harness of real systems has judged the effect, since it knows their leases and backends
    had_no_effect = trials["untested"] | (~trials["real"] & _mark_too_short(trials))
    rules.append(trials["overlap_anywhere"].isna() | had_no_effect)
    outcomes.append(Outcome.NOT_TESTED)

    # The first rule that holds decides
    places = [WORST_FIRST.index(outcome) for outcome in outcomes]
    codes = np.select(rules, places, WORST_FIRST.index(Outcome.ONE_LEADER))
    column = pd.Series(pd.Categorical.from_codes(codes, dtype=OUTCOME_TYPE), trials.index)
    return column.mask(trials["invalid"])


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


def mark_unfinished(trials: pd.DataFrame) -> "pd.Series[bool]":
    """Mark the trials that ended without one stable leader that all live nodes follow."""
    return ~trials["elected"] | mark_symptoms(trials, *UNELECTED, *UNSTABLE)


def mark_cut_off(trials: pd.DataFrame) -> "pd.Series[bool]":
    """Mark the trials that the horizon stopped, rather than a guard."""
    return (trials["stop"] == StopReason.HORIZON) & (trials["guard"] == "")


def mark_cut_short(trials: pd.DataFrame) -> "pd.Series[bool]":
    """Mark the trials that a horizon of the user's choice stopped, which may be too short."""
    return mark_cut_off(trials) & ~trials["elected"] & (trials["option_horizon"] != "auto")


def mark_unreached(trials: pd.DataFrame) -> "pd.Series[bool]":
    """Mark the trials that failed, or that the horizon stopped, before their first fault."""
    is_due = (trials["faults_planned"] > 0) & (trials["faults_fired"] == 0)
    return is_due & ((trials["stop"] == StopReason.HORIZON) | ~trials["elected"])


def mark_early(trials: pd.DataFrame, symptom: Symptom) -> "pd.Series[bool]":
    """Mark the trials whose fault is not to blame for a symptom, since it came later or never."""
    if symptom is not Symptom.SPLIT_BRAIN:
        return mark_unreached(trials)
    is_harmless = (trials["early_violations"] == trials["violations"]) & (trials["overlap_s"] == 0)
    return mark_unreached(trials) | (is_harmless & (trials["violations"] > 0))


def mark_no_majority(trials: pd.DataFrame) -> "pd.Series[bool]":
    """Mark the trials of algorithms in which half of the nodes or more were down at some time."""
    down = trials["dead"].str.count(r"\d+") + trials["fault_log"].map(count_most_down).astype(int)
    return ~trials["real"] & (2 * down >= trials["n"])


def _mark_failed(trials: pd.DataFrame) -> "pd.Series[bool]":
    """Mark the unfinished trials. Under `cut:every`, what held during the cut counts, too."""
    failed_in_cut = mark_every_cut(trials) & trials["cut_outcome"].isin(cut_outcome.FAILURES)
    return mark_unfinished(trials) | failed_in_cut


MarkFailed = Callable[[pd.DataFrame], "pd.Series[bool]"]
BROKEN = "broken promises"
# What a comparison tests
FAILURES: dict[str, MarkFailed] = {
    BROKEN: lambda trials: trials["broken"],
    "split brain": lambda trials: mark_symptoms(trials, Symptom.SPLIT_BRAIN),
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
