"""Decide whether the trials of `benchmark_election` fail their test."""

from collections.abc import Sequence

from bench.runs.run_warnings import describe_failure
from bench.trial.availability import elects_by_majority
from bench.trial.format_names_and_units import format_time
from bench.trial.judge_election import has_excluded_fault
from bench.trial.row import Trial
from bench.trial.scenario import Scenario
from bench.trial.two_leaders import TwoLeaders, name_two_leaders
from bench.trial.undeclared_knowledge import add_knowledge_hint


def describe_failed_trial(row: Trial) -> str | None:
    """Say how a trial failed to elect a leader safely, within its model or not, or return None."""
    if row.is_elected and not row.violations and not row.is_broken:
        return None
    reason = f"its verdict is {row.verdict}"
    if row.violations:
        reason = f"safety violation: {describe_failure(row)}"
    if row.violations and not row.within_model:
        reason += ", outside the algorithm's model"
    reason = add_knowledge_hint(row.error or reason, row.algorithm)
    return f"trial {row.trial} (seed {row.seed}) failed: {reason}"


def describe_split_brain(
    rows: Sequence[Trial], scenario: Scenario, allow_split_brain: bool | None
) -> str | None:
    """Describe the split brain that fails the test, or return None.

    `scenario` is that of any of the trials, since they have the same algorithm and faults.
    """
    if allow_split_brain:
        return None
    split = [row for row in rows if has_split_brain(row, scenario)]
    if allow_split_brain is None:
        split = [row for row in split if not model_allows_overlap(row, scenario)]
    if not split:
        return None
    worst = max(split, key=lambda row: row.overlap_s)
    trials = f"{len(split)} of {len(rows)} trials"
    longest = f"{format_time(worst.overlap_s)} (trial {worst.trial}, seed {worst.seed})"
    return f"split brain for up to {longest}, in {trials}: {advise(worst, scenario)}"


def has_split_brain(row: Trial, scenario: Scenario) -> bool:
    """Return whether a report gives a trial that elected a leader the outcome split brain."""
    # Across hosts, a shorter overlap may be an error of the clocks
    has_two = row.overlap_s > (row.clock_error_s or 0) or (row.leaders or 0) > 1
    is_violated = row.violations > 0
    kept_quorum = row.downtime_s == 0 and row.leader_changes == 0
    name = name_two_leaders(elects_by_majority(scenario), is_violated, kept_quorum)
    return (has_two or is_violated) and name is TwoLeaders.SPLIT_BRAIN


def model_allows_overlap(row: Trial, scenario: Scenario) -> bool:
    """Return whether an algorithm's model allows the split brain of a trial."""
    if scenario.node_class.model.safety == "eventual":
        return True
    if elects_by_majority(scenario):
        return False
    return not has_excluded_fault(row, scenario)


def advise(row: Trial, scenario: Scenario) -> str:
    """Say why a trial's split brain fails the test, and what to do about it."""
    accept = "pass allow_split_brain=True"
    if model_allows_overlap(row, scenario):
        allowed = f"the model of {row.algorithm} allows it"
        return f"{allowed}; use an algorithm with a quorum, or remove allow_split_brain=False"
    if elects_by_majority(scenario):
        cause = f"a second leader of {row.algorithm} took office while the first kept its quorum"
        return f"{cause}; let a node lead only with the votes of a majority, or {accept}"
    cause = f"the model of {row.algorithm} excludes {row.fault}"
    if row.disconnected:
        cause += ", which disconnects its graph"
    return f"{cause}; use an algorithm with a quorum, or {accept}"
