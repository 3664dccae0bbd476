"""Compare the samples of a case with the baseline: by itself, and together with the other cases."""

from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence
from itertools import product
from typing import Self

import msgspec
from msgspec.structs import replace

from bench.regress.sampled.case_group import CaseGroup, sum_up
from bench.regress.sampled.cases import SampledCase
from bench.regress.sampled.mean_comparison import MeanChange
from bench.regress.sampled.paired_comparison import (
    Direction,
    Pairs,
    has_moved,
    moves_both_ways,
    select_moved,
)
from bench.regress.sampled.samples import HEARTBEAT_MEASURES, CountSample, Measure
from bench.regress.sampled.traffic import (
    have_heartbeats_fallen,
    judge_means,
    list_pairs,
    read_quality,
)
from bench.trial.traffic_rule import find_setback

TRAFFIC = (Measure.MESSAGES, Measure.PAYLOAD, *HEARTBEAT_MEASURES)


class Comparison(msgspec.Struct, frozen=True):
    """The two samples of a case, and what has decisively changed between them."""

    case: SampledCase
    before: CountSample
    now: CountSample
    pairs: Mapping[Measure, Pairs]
    changes: Mapping[Measure, list[MeanChange]]
    together: Mapping[tuple[Measure, Direction], CaseGroup] = {}  # the cases that moved with it

    @property
    def setback(self) -> str | None:
        """Return how its elections got worse, so that less traffic is no improvement."""
        delta = self.case.delta
        return find_setback(read_quality(self.before, delta), read_quality(self.now, delta))

    @property
    def slower(self) -> str | None:
        """Return how its downtime has grown, if it has."""
        longer = self.list_changes(Measure.DOWNTIME, Direction.RISE)
        return str(longer[0]) if longer else None

    @property
    def has_improved(self) -> bool:
        """Return whether the case is clearly better, by itself or as one of a group."""
        in_group = any((it, Direction.FALL) in self.together for it in (Measure.FAILED, *TRAFFIC))
        return in_group or bool(self.select(Direction.FALL) and not self.setback)

    @property
    def saves_heartbeats(self) -> bool:
        """Return whether it has fewer heartbeats. Under a fault, that is not better."""
        if self.case.not_compared or self.setback:
            return False
        return have_heartbeats_fallen(self.case, self.before, self.now)

    def list_changes(self, measure: Measure, direction: Direction) -> list[MeanChange]:
        return [it for it in self.changes.get(measure, ()) if it.rise * direction > 0]

    def select(self, direction: Direction) -> dict[Measure, list[MeanChange]]:
        """Return the changes that make the case worse or better, in the order of `Measure`."""
        selected = dict[Measure, list[MeanChange]]()
        for measure in (Measure.FAILED, *TRAFFIC):
            if moved := self.list_changes(measure, direction):
                selected[measure] = moved
        return selected

    def describe(self, direction: Direction) -> list[str]:
        return [str(change) for own in self.select(direction).values() for change in own]

    def find_group(self) -> CaseGroup | None:
        """Return the group of cases that has risen with this one, or else fallen."""
        direction = Direction.RISE if self.select(Direction.RISE) else Direction.FALL
        moves = ((measure, direction) for measure in self.select(direction))
        return next((self.together[move] for move in moves if move in self.together), None)

    def with_change(self, measure: Measure, direction: Direction) -> Self:
        """Return a copy in which a total's move is decisive, unless that of its types is."""
        if self.list_changes(measure, direction):
            return self
        own = [*self.changes.get(measure, ()), self.pairs[measure].change]
        return replace(self, changes={**self.changes, measure: own})


Comparisons = dict[SampledCase, Comparison]  # of one algorithm


def compare_samples(
    case: SampledCase, before: CountSample, now: CountSample, limit: float
) -> Comparison:
    """Test one case by itself: its means by `limit` standard errors, and its trials in pairs."""
    changes = judge_means(case, before, now, limit)
    if case.not_compared:
        # The suite may have moved any count. But a correct algorithm still elects a leader
        failed = [it for it in changes[Measure.FAILED] if it.rise > 0 and case.is_within_model]
        return Comparison(case, before, now, {}, {Measure.FAILED: failed})
    pairs = list_pairs(case, before, now)
    for measure in pairs:
        # A mean cannot tell in which trials heartbeats have replaced messages, so the pairs decide
        if pairs[measure].replacing:
            changes[measure] = [it for it in changes[measure] if it.rise < 0]
    compared = Comparison(case, before, now, pairs, changes)
    for measure, direction in product(pairs, Direction):
        if has_moved([pairs[measure]], direction):
            compared = compared.with_change(measure, direction)
    return compared


def compare_together(comparisons: Comparisons) -> Comparisons:
    """Test the cases of one algorithm together; return them with the changes that only this shows.

    Those that are better are then left out, or one large saving could hide many rises.
    """
    undecided = {case: it for case, it in comparisons.items() if not it.has_improved}
    by_fault = defaultdict[tuple[str, str], list[SampledCase]](list)
    for case in undecided:
        by_fault[case.fault, case.detector].append(case)
    for cases, measure in product([list(undecided), *by_fault.values()], Measure):
        group = [undecided[case] for case in cases]
        undecided |= compare_group([it for it in group if measure in it.pairs], measure)
    undecided |= compare_constants(undecided.values())
    if any(it.has_improved for it in undecided.values()):
        undecided = compare_together(undecided)
    return comparisons | undecided


def compare_group(group: Sequence[Comparison], measure: Measure) -> Comparisons:
    """If a measure has moved over some cases, add that to those which contribute most."""
    cases = [compared.pairs[measure] for compared in group]
    moved = Comparisons()
    for direction in Direction:
        if len(cases) < 2 or not has_moved(cases, direction):
            continue
        named = set(select_moved(cases, direction))
        move = {(measure, direction): sum_up({it.case: it.pairs[measure] for it in group})}
        for place, member in enumerate(group):
            compared = moved.get(member.case, member)
            if place in named:
                compared = compared.with_change(measure, direction)
            moved[compared.case] = replace(compared, together={**move, **compared.together})
    return moved


def compare_constants(comparisons: Collection[Comparison]) -> Comparisons:
    """Compare exactly what never varied, unless other random numbers may have made it vary."""
    moved = Comparisons()
    if have_shifted(comparisons):
        return moved
    for compared in comparisons:
        for measure, direction in product(TRAFFIC, Direction):
            pairs = compared.pairs.get(measure)
            if pairs and pairs.departs_from_constant(direction):
                compared = compared.with_change(measure, direction)
                moved[compared.case] = compared
    return moved


def have_shifted(comparisons: Collection[Comparison]) -> bool:
    """Return whether a measure rose in some trials and fell in others, as by other random draws."""
    for measure in Measure:
        if moves_both_ways([it.pairs[measure] for it in comparisons if measure in it.pairs]):
            return True
    return False
