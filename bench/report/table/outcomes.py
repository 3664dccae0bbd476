"""Sum up how the trials of a cell ended."""

import math
from collections.abc import Collection
from typing import NamedTuple

import pandas as pd

from bench.report.data.classification import WORST_FIRST as WORST_FIRST
from bench.report.data.classification import Outcome as Outcome
from bench.report.data.classification import mark_aborted, mark_outcome, mark_served
from bench.report.data.results import Results
from bench.trial.execution_record import TrialVerdict
from bench.trial.format_names_and_units import format_ms, format_time, format_whole_ms, link_delay

# From this link delay on, a fraction of a millisecond is only the jitter of the machine
SLOW_LINK_S = 0.01
TO_THE_END = "to the end"  # in place of a length that only the end of the trial has limited
MEANINGS = {
    Outcome.SPLIT_BRAIN: "two leaders that can both act, however briefly",
    Outcome.NO_LEADER: "the trial ended without a stable leader that a majority follows",
    Outcome.DISAGREEMENT: "a leader was elected, but the trial ended before all settled on it",
    Outcome.ABORTED: "a leader was elected, but an error or the limit on messages and timers "
    "stopped the trial",
    Outcome.STALE_LEADER: "an old leader beside a new one; the algorithm declares that it cannot "
    "commit without a majority",
    Outcome.NOT_TESTED: "the fault was not injected or ended too soon, or the clocks cannot tell",
    Outcome.ONE_LEADER: "no two nodes led at the same time, and all agreed on one in the end",
}


class Ending(NamedTuple):
    """How the trials of a cell ended. A single trial with a worse outcome decides."""

    outcome: Outcome
    affected: int  # trials with that outcome
    trials: int  # that are valid
    elected: int  # that ended with one leader, whatever happened before
    overlap_s: float  # the median time with two leaders, of the trials that had them
    longest_overlap_s: float = math.nan
    # Trials with each failure, also if another one decides their outcome
    leaderless: int = 0
    livelocks: int = 0
    disagreements: int = 0
    stale: int = 0  # trials with two leaders, including those with split brain
    lacks_majority: bool = False  # whether half of the nodes or more were down in some trial
    lasting: int = 0  # trials that still had two leaders when they ended
    has_slow_links: bool = False
    awaits_quorum: bool = False  # whether every trial left too few nodes for its quorum
    aborted: int = 0  # trials, like `disagreements`

    def format_ms(self, seconds: float) -> str:
        """Format a time of its trials in ms, with the digits that mean something on their links."""
        return format_whole_ms(seconds) if self.has_slow_links else format_ms(seconds)

    @property
    def counts(self) -> dict[str, int]:
        """Return in how many trials each outcome occurred; a good one only if no other did."""
        counts = {
            Outcome.NO_LEADER.value: self.leaderless,
            "livelock": self.livelocks,
            Outcome.DISAGREEMENT.value: self.disagreements,
            Outcome.ABORTED.value: self.aborted,
        }
        if self.outcome is Outcome.SPLIT_BRAIN:
            counts[self.outcome.value] = self.affected
        else:
            counts[Outcome.STALE_LEADER.value] = self.stale
        seen = {word: count for word, count in counts.items() if count}
        return seen or {self.outcome.value: self.affected}

    @property
    def phrases(self) -> list[str]:
        """Return each outcome, and in how many trials it occurred unless it did in all."""
        return [
            word if count == self.trials else f"{word} in {count:,} of {self.trials:,}"
            for word, count in self.counts.items()
        ]

    @property
    def text(self) -> str:
        return ", ".join(self.phrases)

    @property
    def details(self) -> list[str]:
        """Return the `phrases`, of which the last says for how long two nodes led, if they did."""
        *others, last = self.phrases
        if self.lasting:
            some = f", in {self.lasting:,}" if self.lasting < self.stale else ""
            return [*others, f"{last}{some} {TO_THE_END}"]
        return [*others, f"{last} for {self.duration}" if self.duration else last]

    @property
    def split_brains(self) -> int:
        """Count the trials with split brain. It is the worst outcome, so no other hides it."""
        return self.affected if self.outcome is Outcome.SPLIT_BRAIN else 0

    @property
    def frequency(self) -> str:
        """Return `in 2 of 5`, or an empty string if all trials had the outcome."""
        return self.share and f"in {self.share}"

    @property
    def share(self) -> str:
        """Return `2 of 5`, or an empty string if all trials had the outcome."""
        return "" if self.affected == self.trials else f"{self.affected:,} of {self.trials:,}"

    @property
    def is_uneventful(self) -> bool:
        """Return whether all trials had one leader."""
        return self.outcome is Outcome.ONE_LEADER

    @property
    def is_tested(self) -> bool:
        """Return whether the fault had its effect in some trial."""
        return self.outcome is not Outcome.NOT_TESTED or self.affected < self.trials

    @property
    def duration(self) -> str:
        """Return for how long two nodes led, or an empty string if they did not."""
        return format_length(self.overlap_s, self.has_slow_links) if self.overlap_s > 0 else ""


NO_VALID_TRIAL = Ending(Outcome.NOT_TESTED, 0, 0, 0, math.nan)


def list_failed(endings: Collection[Ending]) -> list[str]:
    """Say how many trials of some cells did not end with a stable leader, by their outcome."""
    counts = {
        "ended without a leader": sum(it.leaderless for it in endings),
        "in a livelock": sum(it.livelocks for it in endings),
        "ended in disagreement": sum(it.disagreements for it in endings),
        "aborted": sum(it.aborted for it in endings),
    }
    return [f"{count:,} {words}" for words, count in counts.items() if count]


def format_length(seconds: float, has_slow_links: bool) -> str:
    """Format a time with its unit; on slow links, without fractions of a millisecond."""
    has_fraction = seconds < 0.1
    return (
        f"{format_whole_ms(seconds)} ms"
        if has_slow_links and has_fraction
        else format_time(seconds)
    )


def mark_lasting(trials: pd.DataFrame) -> "pd.Series[bool]":
    """Mark the trials that ended with several leaders. Only the trial's end limits that time."""
    # Of older rows, that is known only if each part of a graph kept its own leader
    return (trials["leaders"] > 1) | (mark_uncounted(trials) & trials["disconnected"].isin([True]))


def mark_uncounted(trials: pd.DataFrame) -> "pd.Series[bool]":
    """Mark the older rows that may have ended with several leaders, but did not count them."""
    is_divided = (trials["verdict"] == TrialVerdict.SPLIT) & (trials["overlap_anywhere"] > 0)
    return is_divided & trials["leaders"].isna()


def mark_two_leaders(trials: pd.DataFrame) -> "pd.Series[bool]":
    """Mark the trials with split brain or a stale leader, whatever else went wrong in them."""
    overlaps = (trials["overlap_anywhere"] > 0) | mark_lasting(trials)
    return overlaps | mark_outcome(trials, Outcome.SPLIT_BRAIN)


def mark_slow_links(trials: pd.DataFrame) -> "pd.Series[bool]":
    """Mark the trials whose links have a constant delay of `SLOW_LINK_S` or more."""
    delays = trials["link_delay"]
    return delays.isin([it for it in delays.unique() if link_delay(f"delay:{it}") >= SLOW_LINK_S])


def list_endings(results: Results, keys: list[str]) -> dict[object, Ending]:
    """Return the ending of each cell that has valid trials, by the values of `keys`."""
    valid = results.valid
    cells = [valid[key] for key in keys]
    places = valid["outcome"].cat.codes  # in `WORST_FIRST`
    worst = places.groupby(cells, sort=False).transform("min")
    is_split = mark_outcome(valid, Outcome.SPLIT_BRAIN)
    is_served = mark_served(valid)
    is_unstable = valid["livelock"].isin([True])
    is_unsettled = is_served & ~valid["elected"] & ~is_unstable
    # A real system has one outcome a cell, and one that ends with two leaders has no disagreement
    is_timed = (places == worst).where(valid["real"], mark_two_leaders(valid))
    # A cell that never had two leaders had them for 0 ms, if that was measured
    is_timed |= ~is_timed.groupby(cells, sort=False).transform("any")
    marks = {
        "outcome": worst,
        "affected": places == worst,
        "elected": valid["elected"],
        "overlap": valid["overlap_anywhere"].where(is_timed),
        "leaderless": ~is_served & ~(valid["real"] & is_split),
        "livelocks": is_unstable,
        "disagreements": is_unsettled & ~mark_aborted(valid),
        "aborted": is_unsettled & mark_aborted(valid),
        "stale": is_timed & mark_two_leaders(valid),
        "no_majority": valid["no_majority"],
        "lasting": mark_lasting(valid) & ~valid["real"],
        "slow_links": mark_slow_links(valid),
        "awaits_quorum": ~is_served & valid["has_quorum"] & valid["no_quorum"].isin([True]),
    }
    found = (
        pd.DataFrame(marks)
        .groupby(cells, sort=False)
        .agg(
            outcome=("outcome", "first"),
            affected=("affected", "sum"),
            trials=("outcome", "size"),
            elected=("elected", "sum"),
            overlap=("overlap", "median"),
            longest=("overlap", "max"),
            leaderless=("leaderless", "sum"),
            livelocks=("livelocks", "sum"),
            disagreements=("disagreements", "sum"),
            stale=("stale", "sum"),
            lacks_majority=("no_majority", "any"),
            lasting=("lasting", "sum"),
            has_slow_links=("slow_links", "all"),
            awaits_quorum=("awaits_quorum", "all"),
            aborted=("aborted", "sum"),
        )
    )
    rows = found.itertuples(name=None)
    return {key: Ending(WORST_FIRST[outcome], *counts) for key, outcome, *counts in rows}
