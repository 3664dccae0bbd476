"""Report whether split brain occurs when the leader is paused or isolated."""

from dataclasses import replace

import pandas as pd

from bench._compat.retired.report_claims import (
    FencingVerdict,
    MedianCost,
    Missing,
    NoSplitBrain,
    SplitBrain,
    StaleLeaders,
)
from bench.report.data.classification import Outcome, mark_outcome, mark_shared_terms
from bench.report.data.figure_subsets import name_settings
from bench.report.data.grouping import Variant
from bench.report.data.results import Results
from bench.report.systems.claims import Claim
from bench.trial.format_names_and_units import MIN_DISPLAYED_TIME_S

LEADER_PAUSED = "pause:leader"
LEADER_ISOLATED = "partition:leader-alone"


def split_brain_claims(results: Results) -> list[Claim]:
    """Return a run's claims on split brain.

    Every trial whose leader was hit counts, of algorithms and of real systems: a single one with
    two leaders refutes that there are none.
    """
    affected = _select_leader_faults(results)
    if affected.trials.empty:
        return [Missing("hang")]
    measured = affected.trials.dropna(subset="overlap_anywhere")
    if measured.empty:
        return [Missing("overlap")]
    had_two = measured["overlap_anywhere"] >= MIN_DISPLAYED_TIME_S
    two = measured[had_two]
    if two.empty:
        elections = [results.election(fault) for fault in measured["fault"].unique()]
        faults = dict.fromkeys(election.fault for election in elections)
        sizes = sorted(measured["n"].unique().tolist())
        return [NoSplitBrain(tuple(faults), tuple(sizes), len(measured))]

    spans: list[Claim] = []
    has_hung = measured["fault"].str.startswith(LEADER_PAUSED)
    for hangs, rows in measured.groupby(has_hung, sort=False):
        if had_two[rows.index].any():
            spans.append(_measure_overlap(affected, rows, bool(hangs)))
    names = two.loc[mark_outcome(two, Outcome.STALE_LEADER), "algorithm"].unique()
    stale = [affected.variant(str(name)) for name in names]
    if stale:
        return [*spans, StaleLeaders(tuple(stale)), _judge_tokens(affected, two)]
    return [*spans, _judge_tokens(affected, two)]


def _select_leader_faults(results: Results) -> Results:
    """Select the valid trials whose leader was paused or isolated."""
    systems = name_settings(results.systems)
    book = results.textbook.primary
    trials = pd.concat([systems.trials, book.trials])
    is_hit = trials["fault"].str.startswith((LEADER_PAUSED, LEADER_ISOLATED))
    had_effect = (trials["faults_fired"] > 0) & ~trials["untested"]
    affected = trials[is_hit & had_effect & ~trials["invalid"]]
    variants = {**systems.variants, **book.variants}
    return replace(results, trials=affected, variants=variants)


def _measure_overlap(results: Results, trials: pd.DataFrame, hangs: bool) -> SplitBrain:
    """Measure split brain by the medians of the algorithms at the largest size.

    If these are all 0, or all trials there ran on another host than most, the longest trial is
    used.
    """
    n = trials["n"].max()
    largest = trials[trials["n"] == n]
    medians = largest.groupby("algorithm", sort=False)["overlap_s"].median()
    medians = medians.dropna().sort_values(kind="stable")
    longest = trials.nlargest(1, "overlap_anywhere").iloc[0]
    variant = results.variant(longest["algorithm"])
    most = MedianCost(variant, float(longest["overlap_anywhere"]))
    ends = [MedianCost(results.variant(str(name)), time) for name, time in medians.items()]
    if not ends:
        ends = [most._replace(value=0.0)]
    had_two = trials["overlap_anywhere"] >= MIN_DISPLAYED_TIME_S
    return SplitBrain(
        hangs=hangs,
        n=int(n),
        shortest=ends[0],
        longest=ends[-1],
        most=most,
        two=int(had_two.sum()),
        trials=len(trials),
    )


def _judge_tokens(results: Results, two: pd.DataFrame) -> FencingVerdict:
    """Judge from the trials with two leaders whether a fencing token tells them apart.

    The tokens of a service that is only observed from outside are unknown.
    """
    accepted = two["stale_accepted"]
    unseen = two["real"] & accepted.isna()

    def name(those: "pd.Series[bool]") -> tuple[Variant, ...]:
        names = two.loc[those, "algorithm"].unique()
        return tuple(results.variant(str(it)) for it in names)

    same_election = mark_shared_terms(two)
    was_accepted = accepted > 0
    return FencingVerdict(
        same=name(same_election),
        accepted=name(was_accepted & (two["violations"] == 0)),
        unseen=name(unseen),
        all_unseen=bool(unseen.all()),
    )
