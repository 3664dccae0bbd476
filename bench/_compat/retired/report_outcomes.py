"""Count each fault's outcomes and outages, and name where it ran, for the retired answers."""

import pandas as pd

from bench._compat.retired.report_summary import estimate
from bench.report.data.aggregates import count_trials
from bench.report.data.classification import Outcome, mark_outcome, mark_shared_terms
from bench.report.data.figure_subsets import trials_at_largest_n
from bench.report.data.grouping import count_logged
from bench.report.data.measures import LEADERLESS
from bench.report.data.results import Results
from bench.report.table.outcomes import list_endings
from bench.trial.execution_record import EventKind, TrialVerdict


def count_crashes(trials: pd.DataFrame) -> "pd.Series[int]":
    """Count the nodes that crashed in each trial.

    Phases are measured from the last crash, but messages are counted from the first.
    """
    return count_logged(trials, lambda entry: entry.action == EventKind.CRASH)


def outcomes_by_fault(results: Results) -> pd.DataFrame:
    """Count the outcomes of each fault and algorithm, pooled over n.

    The result is indexed by fault and algorithm, and has the columns of `count_trials` and:
        split: valid trials that ended in disagreement.
        two_led: valid trials in which one election had two leaders.
        promised: valid trials within the algorithm's fault model.
        share: the fraction of valid trials that elected a leader.
        safe: whether no trial had split brain.
        promise: `promised`, in words.
    """
    trials = results.trials
    valid = ~trials["invalid"]
    marks = {
        "split": valid & (trials["verdict"] == TrialVerdict.SPLIT),
        "two_led": valid & mark_shared_terms(trials),
        "promised": valid & trials["within_model"].eq(True),
        "split_brain": mark_outcome(trials, Outcome.SPLIT_BRAIN),
    }
    found = count_trials(trials, ["fault", "algorithm"], marks)
    found["share"] = found["elected"] / found["valid"]
    found["safe"] = found.pop("split_brain") == 0
    promises = map(_format_guarantee, found["promised"], found["valid"])
    found["promise"] = list(promises)
    return found


def _format_guarantee(promised: int, valid: int) -> str:
    """Describe for how many valid trials the fault model guarantees the outcome."""
    if not valid:
        return ""
    if not promised:
        return "not guaranteed"
    if promised == valid:
        return "guaranteed"
    return f"guaranteed: {promised:,} of {valid:,}"


def outages_by_fault(results: Results) -> pd.DataFrame:
    """Return the median leaderless time and split brain (s), by fault and algorithm.

    They are taken at the largest common `n`. Split brain is that of the trials that had it.
    """
    keys = ["fault", "algorithm", "n"]
    trials = trials_at_largest_n(results)
    endings = list_endings(results, keys)
    cells = pd.DataFrame(index=pd.MultiIndex.from_frame(trials[keys].drop_duplicates()))
    cells["leaderless"] = estimate(trials, keys, LEADERLESS.column)["value"]
    cells["overlap"] = [endings[key].overlap_s for key in cells.index]
    return cells.reset_index("n")[["leaderless", "overlap", "n"]]


def _name_deployment(trials: pd.DataFrame) -> str:
    if trials["wall_s"].isna().all():
        return "simulated links"
    return "this cluster" if trials["clock_error_s"].notna().any() else "one machine"


def name_here(results: Results) -> str:
    """Name the deployment without added link delay; a simulation has no machine."""
    return _name_deployment(results.trials)


def name_deployment(results: Results, fault: str) -> str:
    """Name the deployment under a fault; only some trials of a run may be simulated."""
    return _name_deployment(results.trials[results.trials["fault"] == fault])
