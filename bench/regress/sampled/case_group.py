"""Sum up how one measure has moved over several sampled cases."""

from collections.abc import Mapping
from statistics import fmean
from typing import NamedTuple

from bench.regress.sampled.cases import SampledCase
from bench.regress.sampled.mean_comparison import MeanChange, format_percent
from bench.regress.sampled.paired_comparison import Pairs, Tally, tally_trials
from bench.regress.sampled.samples import Measure


class CaseGroup(NamedTuple):
    """Cases that the gate tests together."""

    name: str  # such as `8 cases under leader-crash`
    sizes: tuple[int, int]  # the fewest nodes, and the most
    measure: Measure
    means: MeanChange  # over the cases
    factor: float  # by which a typical case has changed
    tally: Tally

    def __str__(self) -> str:
        if self.measure == Measure.FAILED:
            return f"over {self.name} together, {self.means}"
        return f"over {self.name} together, {format_percent(self.factor)} {self.measure}"


def sum_up(cases: Mapping[SampledCase, Pairs]) -> CaseGroup:
    """Return the group of some cases, given the pairs of one measure."""
    name = f"{len(cases)} cases"
    first = next(iter(cases))
    if all(case.fault == first.fault for case in cases):
        name += f" under {first.fault}"
    sizes = [case.n for case in cases]
    changes = [pairs.change for pairs in cases.values()]
    before = fmean(change.before for change in changes)
    now = fmean(change.now for change in changes)
    return CaseGroup(
        name,
        (min(sizes), max(sizes)),
        cases[first].measure,
        MeanChange(changes[0].kind, before, now),
        compute_typical_factor(cases),
        tally_trials(cases.values()),
    )


def compute_typical_factor(cases: Mapping[SampledCase, Pairs]) -> float:
    """Return about the geometric mean of the factors by which the cases have changed.

    It weighs the cases as `z_score` does, so it has the direction of the verdict. The plain mean
    may not: chance in the largest case can outweigh a rise in all others.
    """
    shares = list[float]()
    for pairs in cases.values():
        change = pairs.change
        share = change.rise / (change.before + change.now) if change.rise else 0.0
        shares += [share] * len(pairs.trials)
    share = fmean(shares)
    return (1 + share) / (1 - share) if share < 1 else float("inf")
