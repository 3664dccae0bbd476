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
from bench.report.data.grouping import Variant, mark_faults
from bench.report.data.results import Results
from bench.report.systems.claims import Claim
from bench.report.table.outcomes import list_endings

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
    measured = affected.trials[~mark_outcome(affected.trials, Outcome.NOT_TESTED)]
    if measured.empty:
        return [Missing("overlap")]
    had_two = mark_outcome(measured, Outcome.SPLIT_BRAIN, Outcome.STALE_LEADER)
    two = measured[had_two]
    if two.empty:
        elections = [results.conditions(fault) for fault in measured["fault"].unique()]
        faults = dict.fromkeys(election.fault for election in elections)
        sizes = sorted(measured["n"].unique().tolist())
        return [NoSplitBrain(tuple(faults), tuple(sizes), len(measured))]

    spans: list[Claim] = []
    is_paused = mark_faults(measured, lambda fault: fault.pauses)
    for pauses, rows in two.groupby(is_paused, sort=False):
        tested = int((is_paused == pauses).sum())
        spans.append(_measure_overlap(replace(affected, trials=rows), tested, bool(pauses)))
    names = two.loc[mark_outcome(two, Outcome.STALE_LEADER), "algorithm"].unique()
    stale = [affected.variant(str(name)) for name in names]
    if stale:
        return [*spans, StaleLeaders(tuple(stale)), _judge_tokens(affected, two)]
    return [*spans, _judge_tokens(affected, two)]


def _select_leader_faults(results: Results) -> Results:
    """Select the valid trials whose leader was paused or isolated."""
    systems = name_settings(results.systems)
    book = results.textbook.main
    trials = pd.concat([systems.trials, book.trials])
    is_hit = mark_faults(trials, lambda it: it.kind.startswith((LEADER_PAUSED, LEADER_ISOLATED)))
    affected = trials[is_hit & (trials["faults_fired"] > 0) & ~trials["invalid"]]
    variants = {**systems.variants, **book.variants}
    return replace(results, trials=affected, variants=variants)


def _measure_overlap(two: Results, tested: int, pauses: bool) -> SplitBrain:
    """Sum up the trials with two leaders: medians at their largest size, and the longest of all."""
    n = int(two.trials["n"].max())
    medians = []
    for name, ending in list_endings(two.select(two.trials["n"] == n), ["algorithm"]).items():
        medians.append(MedianCost(two.variant(str(name)), ending.overlap_s))
    medians.sort(key=lambda cost: cost.value)
    longest = two.trials.nlargest(1, "overlap_anywhere").iloc[0]
    most = MedianCost(two.variant(longest["algorithm"]), float(longest["overlap_anywhere"]))
    return SplitBrain(pauses, n, medians[0], medians[-1], most, len(two.trials), tested)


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
