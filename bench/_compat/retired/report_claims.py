"""Represent a report's statements as objects that can be checked against the rows.

A claim holds the values that it speaks of. Its text is derived from these alone.
"""

import math
from collections.abc import Iterable, Sequence
from typing import Literal, NamedTuple

from bench._support.plural import pluralize
from bench.report.data.conditions import Conditions
from bench.report.data.grouping import Variant
from bench.report.data.measures import LATENCY, MESSAGES
from bench.report.data.ranking import TOO_FEW
from bench.report.systems.claims import Claim
from bench.trial.format_names_and_units import (
    format_ms,
    format_range,
    join_names,
)

Measure = Literal["latency", "messages"]


def _name(variants: Iterable[Variant]) -> str:
    return join_names([variant.label for variant in variants])


class MedianCost(NamedTuple):
    """An algorithm's cost, as a median with its 95% confidence interval."""

    variant: Variant
    value: float
    low: float = math.nan
    high: float = math.nan


def _time(needs: MedianCost) -> str:
    return f"{format_ms(needs.value)} ms ({needs.variant.label})"


def _format_first_place(
    claim: "Best | FaultRanking", best: Sequence[MedianCost], answer: str
) -> str:
    """Word a first place as a finding of the report, without the full stop."""
    measure = MESSAGES if claim.measure == "messages" else LATENCY
    condition = f"{claim.election.title}, n = {claim.n}, {claim.place}"
    detail = f"{format_range([cost.value for cost in best], measure.format)} {measure.unit}"
    if claim.others_wait:
        detail += "; not ranked: those that wait for a timeout"
    answer = answer or _name(cost.variant for cost in best)
    topic = "Fewest messages" if measure is MESSAGES else "Lowest latency"
    return f"{topic} ({condition}): {answer}. {detail}"


# -- textbook algorithms -------------------------------------------------------------------------


class Best(Claim, frozen=True):
    """Which algorithms need least of something in a first election."""

    measure: Measure
    election: Conditions
    n: int
    place: str  # where the nodes are, in words
    delay: float  # seconds that a message takes there; NaN if it takes as long as it does
    best: tuple[MedianCost, ...]  # that share the first place
    few: bool  # whether there are too few trials, so that all share it
    fails_at: int = 0  # a larger size at which one of them did not always elect one leader
    others_wait: bool = False  # whether others are left out, because they wait for a timeout

    @property
    def words(self) -> str:
        text = _format_first_place(self, self.best, TOO_FEW if self.few else "")
        if self.fails_at:
            text += f"; not every trial elected one leader at n = {self.fails_at}"
        return text


class FaultRanking(Claim, frozen=True):
    """Which algorithms need least of something under a fault."""

    measure: Measure
    election: Conditions
    n: int
    place: str  # where that holds
    crashes: int  # how many nodes crashed in a trial, at most
    algorithms: tuple[MedianCost, ...]  # that can be best, in order
    near: int  # how many of them share the first place
    others_wait: bool = False  # whether others are left out, because they wait for a timeout

    def __str__(self) -> str:
        return self.words

    @property
    def words(self) -> str:
        all_tie = self.near == len(self.algorithms) > 1
        best = self.algorithms[: self.near]
        return _format_first_place(self, best, "No clear difference" if all_tie else "")


class NoneReliable(Claim, frozen=True):
    """No algorithm elected one leader every time; these did most often.

    If they did it every time, none of their times counts.
    """

    election: Conditions
    n: int
    most: tuple[Variant, ...]
    good: int  # of the valid trials of the first of them
    valid: int
    alone: bool  # whether no other algorithm ran
    nobody: bool = True  # if there is no such trial: whether none elected a leader at all

    @property
    def words(self) -> str:
        if not self.good:
            leader = "a leader" if self.nobody else "just one leader"
            return f"No algorithm ever elected {leader}"
        if self.good == self.valid:
            return "No time can be compared, because these trials ran on another host than most"
        names = _name(self.most)
        trials = f"{self.good:,} of {self.valid:,} trials"
        if self.alone:
            return f"{names} elected one leader in only {trials}"
        return f"No algorithm elected one leader every time; {names} did most often, in {trials}"


class WaitsForTimeout(Claim, frozen=True):
    """After a crash, an algorithm first waits for a timeout."""

    variant: Variant
    election: Conditions
    n: int
    leaderless: float  # seconds
    delta: float = math.nan  # seconds; the timeout is a multiple of it

    @property
    def words(self) -> str:
        gap = f"{format_ms(self.leaderless)} ms of leaderless time"
        if not math.isnan(self.delta):
            gap += f" (δ = {1e3 * self.delta:.4g} ms)"
        return f"after a crash {self.variant.label} first waits for a timeout, which leaves {gap}"


class UnreliableFailover(Claim, frozen=True):
    """Some algorithms did not always elect another leader after a crash, or one before it."""

    variants: tuple[Variant, ...]
    election: Conditions
    n: int
    another: bool

    @property
    def words(self) -> str:
        names = _name(self.variants)
        if self.another:
            return f"after a crash {names} did not always elect another leader"
        return f"{names} did not always elect a leader that could crash"


class Missing(Claim, frozen=True):
    """Something that a run does not have."""

    what: Literal["first election", "hang", "overlap", "recipe"]

    @property
    def words(self) -> str:
        match self.what:
            case "first election":
                return "This run has no first election"
            case "hang":
                return "This run did not try it"
            case "overlap":
                return "This run did not measure split brain"
            case "recipe":
                return "This run has no lock or lease that can be compared, and none is stored"


# -- paused and isolated leaders -----------------------------------------------------------------


class SplitBrain(Claim, frozen=True):
    """How long split brain lasts when the leader is paused, or when it is isolated."""

    hangs: bool
    n: int
    shortest: MedianCost  # the lowest and the highest median of the algorithms at this size
    longest: MedianCost
    most: MedianCost  # the longest trial of all sizes
    two: int  # trials in which two led
    trials: int

    @property
    def words(self) -> str:
        fault = f"if the leader {'is paused' if self.hangs else 'is isolated'}"
        span = " to ".join(dict.fromkeys([_time(self.shortest), _time(self.longest)]))
        count = f"in {self.two:,} of {self.trials:,} trials"
        return f"for {span} {fault} ({count}; their median at n = {self.n})"


class NoSplitBrain(Claim, frozen=True):
    """No split brain was observed under these faults."""

    faults: tuple[str, ...]
    sizes: tuple[int, ...]
    trials: int

    @property
    def words(self) -> str:
        sizes = " or ".join(map(str, self.sizes))
        trials = f"{pluralize(self.trials, 'trial')}, n = {sizes}"
        faults = ", ".join(self.faults)
        return f"No split brain was observed under {faults} ({trials})"


class StaleLeaders(Claim, frozen=True):
    """These had two leaders, but need a quorum, so the old one could not commit."""

    variants: tuple[Variant, ...]

    @property
    def words(self) -> str:
        names = _name(self.variants)
        return f"in {names} the old one is only a stale leader, which has no quorum"


class FencingVerdict(Claim, frozen=True):
    """Whether a fencing token tells two leaders apart."""

    same: tuple[Variant, ...]  # in which both led the same election
    accepted: tuple[Variant, ...]  # of which a resource would have accepted both
    unseen: tuple[Variant, ...]  # whose tokens were not observed
    all_unseen: bool

    @property
    def words(self) -> str:
        if self.same:
            both = f"in {_name(self.same)} both lead the same election"
            return f"{both}, so that no fencing token tells them apart"
        if self.accepted:
            return f"no fencing token tells those of {_name(self.accepted)} apart"
        if self.all_unseen:
            return "whether a fencing token tells them apart was not seen"
        text = "a fencing token tells them apart"
        if self.unseen:
            text += f"; it was not seen for {_name(self.unseen)}"
        return text
