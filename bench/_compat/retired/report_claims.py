"""Represent a report's statements as objects that can be checked against the rows.

A claim holds the values that it speaks of. Its text is derived from these alone.
"""

import math
from collections.abc import Callable, Iterable, Sequence
from typing import Literal, NamedTuple

from bench._support.plural import pluralize
from bench.report.data.grouping import ElectionKind, Variant
from bench.report.data.ranking import TOO_FEW
from bench.report.systems.claims import MAX_NAMED_REJECTED, MAX_NAMED_TIES, Claim
from bench.trial.format_names_and_units import (
    MIN_DISPLAYED_TIME_S,
    format_count,
    format_ms,
    format_range,
    join_names,
)

Measure = Literal["latency", "messages"]
MAX_NAMED_IN_TITLE = 3  # algorithms that tie; of more, a title gives the number
# What the best algorithms do, in the singular and the plural
DEEDS = {
    "messages": ("sends the fewest messages", "send the fewest messages"),
    "message_delays": ("needs the fewest message delays", "need the fewest message delays"),
    "latency": ("elects fastest", "elect fastest"),
}
TIES = {
    "messages": "No algorithm sends clearly fewer messages than the others",
    "message_delays": "No algorithm needs clearly fewer message delays than the others",
    "latency": "No algorithm is clearly faster than the others",
}


def _name(variants: Iterable[Variant]) -> str:
    return join_names([variant.label for variant in variants])


def name_some(variants: Sequence[Variant], limit: int = MAX_NAMED_REJECTED) -> str:
    """Join the names if they are few, else give the first and a count of the others."""
    if len(variants) > limit:
        return f"{variants[0].label} and {len(variants) - 1} others"
    return _name(variants)


class MedianCost(NamedTuple):
    """An algorithm's cost, as a median with its 95% confidence interval."""

    variant: Variant
    value: float
    low: float = math.nan
    high: float = math.nan


def _time(needs: MedianCost) -> str:
    return f"{format_ms(needs.value)} ms ({needs.variant.label})"


# -- textbook algorithms -------------------------------------------------------------------------


class Best(Claim, frozen=True):
    """Which algorithms need least of something in a first election."""

    measure: Measure
    election: ElectionKind
    n: int
    place: str  # where the nodes are, in words
    delay: float  # seconds that a message takes there; NaN if it takes as long as it does
    best: tuple[MedianCost, ...]  # that share the first place
    few: bool  # whether there are too few trials, so that all share it
    fails_at: int = 0  # a larger size at which one of them did not always elect one leader
    others_wait: bool = False  # whether others are left out, because they wait for a timeout

    @property
    def words(self) -> str:
        if self.measure == "messages":
            text = self._rank("fewest messages", format_count)
        else:
            fastest = "fastest without a timeout" if self.others_wait else "fastest"
            text = self._rank(f"{fastest} {self._where}", lambda time: f"{format_ms(time)} ms")
        if self.fails_at:
            text += f", but not every trial elected one leader at n = {self.fails_at}"
        return text

    @property
    def _where(self) -> str:
        if math.isnan(self.delay):
            return self.place
        return f"{self.place} ({1e3 * self.delay:g} ms a message)"

    def _rank(self, title: str, write: Callable[[float], str]) -> str:
        """Name the winners after a title, each with its own value."""
        span = format_range([needs.value for needs in self.best], write)
        winners = join_names([f"{it.variant.label} ({write(it.value)})" for it in self.best])
        if self.few:
            winners = f"{TOO_FEW[0].lower()}{TOO_FEW[1:]}, {span}"
        elif len(self.best) > MAX_NAMED_TIES:
            winners = f"no clear winner among {len(self.best)} algorithms ({span})"
        elif len(self.best) > 1:
            winners = f"no clear winner between {winners}"
        return f"{title} at n = {self.n}: {winners}"


class FaultRanking(Claim, frozen=True):
    """Which algorithms need least of something under a fault."""

    measure: Measure
    election: ElectionKind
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
        text = self._format_best()
        if self.others_wait and len(self.algorithms) > 1:
            return f"Of those without a timeout, {text.replace('No algorithm', 'none')}"
        return text

    @property
    def _where(self) -> str:
        words = [self.election.title]
        if self.measure == "latency":
            if self.crashes > 1:
                words.append(f"after the last of {self.crashes} crashes")
            words.append(self.place)
        elif self.crashes > 1:
            words.append(f"all messages after {self.crashes} crashes")
        return f"at n = {self.n} ({', '.join(words)})"

    def _format_best(self) -> str:
        """Name those that share the first place, with the range of their values."""
        best = self.algorithms[: self.near]
        names = name_some([it.variant for it in best], MAX_NAMED_IN_TITLE)
        values = [it.value for it in best]
        if self.measure == "messages":
            span = format_range(values, format_count)
            cost = f"sends {span} messages"
        else:
            span = f"{format_range(values, format_ms)} ms"
            cost = f"elects in {span}"
        if len(self.algorithms) == 1:
            return f"{names} {cost} {self._where}"
        if self.near == len(self.algorithms):
            return f"{TIES[self.measure]} {self._where}: {span}"
        one, several = DEEDS[self.measure]
        deed = one if self.near == 1 else several
        return f"{names} {deed} {self._where}: {span}"


class NoneReliable(Claim, frozen=True):
    """No algorithm elected one leader every time; these did most often.

    If they did it every time, none of their times counts.
    """

    election: ElectionKind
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
    election: ElectionKind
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
    election: ElectionKind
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
        if self.longest.value < MIN_DISPLAYED_TIME_S:
            count = f"in {self.two:,} of {self.trials:,} trials"
            return f"for up to {_time(self.most)} {fault}, {count}"
        span = f"up to {_time(self.longest)}"
        if self.shortest.value >= MIN_DISPLAYED_TIME_S:
            ends = dict.fromkeys([_time(self.shortest), _time(self.longest)])
            span = " to ".join(ends)
        return f"for {span} {fault} (median, n = {self.n})"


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
        names = name_some(self.variants)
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
            both = f"in {name_some(self.same)} both lead the same election"
            return f"{both}, so that no fencing token tells them apart"
        if self.accepted:
            return f"no fencing token tells those of {name_some(self.accepted)} apart"
        if self.all_unseen:
            return "whether a fencing token tells them apart was not seen"
        text = "a fencing token tells them apart"
        if self.unseen:
            text += f"; it was not seen for {name_some(self.unseen)}"
        return text
