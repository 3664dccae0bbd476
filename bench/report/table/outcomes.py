"""List what went wrong in each cell. Every table and sentence on failures reads this list."""

import math
from collections.abc import Mapping
from functools import cache
from typing import NamedTuple

import numpy as np
import pandas as pd

from bench.report.data.classification import (
    OUTCOMES,
    TWO_LEADERS,
    UNELECTED,
    count_spurious_elections,
    mark_cut_short,
    mark_early,
    mark_outcome,
    mark_served,
    mark_symptoms,
    mark_unfinished,
    mark_unreached,
)
from bench.report.data.classification import WORST_FIRST as WORST_FIRST
from bench.report.data.classification import Outcome as Outcome
from bench.report.data.classification import Symptom as Symptom
from bench.report.data.grouping import CellKey, Values, count_logged, group_trials
from bench.report.data.results import Results, once
from bench.trial.execution_record import StopReason, TrialVerdict
from bench.trial.format_names_and_units import format_ms, format_time, format_whole_ms, link_delay

# From this link delay on, a fraction of a millisecond is only the jitter of the machine
SLOW_LINK_S = 0.01
TO_THE_END = "to the end"  # in place of a length that only the end of the trial has limited
BEFORE_FAULT = "before the fault"
MEANINGS = {
    Outcome.SPLIT_BRAIN: "two leaders that can both act, however briefly",
    Outcome.FAILED_FIRST_ELECTION: "the nodes never agreed on a first leader, so the fault was "
    "not injected",
    Outcome.NO_LEADER: "the trial ended without a stable leader that a majority follows",
    Outcome.DISAGREEMENT: "a leader was elected, but the trial ended before all settled on it",
    Outcome.ENDLESS_MESSAGES: "all nodes follow one leader, but a message that is not Periodic "
    "never stops",
    Outcome.ABORTED: "a leader was elected, but an error or a limit stopped the trial",
    Outcome.STALE_LEADER: "an old leader beside a new one; the algorithm declares that it cannot "
    "commit without a majority",
    Outcome.NOT_TESTED: "the fault was not injected or ended too soon, or the clocks cannot tell",
    Outcome.ONE_LEADER: "no two nodes led at the same time, and all agreed on one in the end",
}


class Cases(NamedTuple):
    """The trials of a cell that have one symptom."""

    numbers: Values = np.empty(0, dtype=int)  # as `trace` takes them
    # How long these trials had two leaders or, under any other symptom, downtime.
    # For spurious elections, only of the trials whose fault cannot have caused that itself
    median_s: float = math.nan
    longest_s: float = math.nan
    lasting: int = 0  # trials that still had two leaders when they ended
    most_elections: float = math.nan  # the spurious ones of the worst trial
    early: int = 0  # trials that had it before their fault, which may never have come

    @property
    def blamed(self) -> int:
        """Count the trials in which the fault may have caused it."""
        return len(self.numbers) - self.early


class Ending(NamedTuple):
    """How the trials of a cell ended. A single trial with a worse outcome decides."""

    outcome: Outcome = Outcome.NOT_TESTED
    affected: int = 0  # trials with that outcome
    trials: int = 0  # that are valid
    elected: int = 0  # that ended with one leader, whatever happened before
    overlap_s: float = math.nan  # the median time with two leaders, of the trials that had them
    longest_overlap_s: float = math.nan
    symptoms: Mapping[Symptom, Cases] = {}  # those that occurred, worst first
    # From here to `waiting`, numbers of trials
    reached: int = 0  # the fault began
    timed: int = 0  # and it lasted long enough for two leaders, which the clocks would have shown
    spared: int = 0  # there was no downtime at all
    uncounted: int = 0  # older rows, whose two leaders may have lasted
    unfinished: int = 0  # the next three are some of these
    stopped: int = 0  # by the horizon
    guarded: int = 0
    waiting: int = 0  # too few nodes were left for a quorum
    is_wrong: bool = False  # whether a trial failed, other than by waiting for a majority
    lacks_majority: bool = False  # whether half of the nodes or more were down in some trial
    has_slow_links: bool = False

    def count_trials(self, *symptoms: Symptom) -> int:
        """Count the trials with some symptoms that exclude each other."""
        return sum(len(self.symptoms.get(it, Cases()).numbers) for it in symptoms)

    def format_share(self, count: int) -> str:
        return f"{count:,} of {self.trials:,}"

    def describe(self, symptom: Symptom) -> str:
        """Say how often a symptom occurred, and when; of an outage, also for how long."""
        cases = self.symptoms[symptom]
        text = f"{symptom.value} in {self.format_share(len(cases.numbers))}"
        if cases.early and symptom is not Symptom.FAILED_FIRST_ELECTION:
            text += f", {cases.early:,} {BEFORE_FAULT}" if cases.blamed else f", {BEFORE_FAULT}"
        return f"{text}, {self.outage_length}" if symptom is Symptom.OUTAGE else text

    @property
    def outage_length(self) -> str:
        """Return the median downtime of the trials that had an outage."""
        seconds = self.symptoms[Symptom.OUTAGE].median_s
        if math.isinf(seconds):
            return TO_THE_END
        return f"median {format_length(seconds, self.has_slow_links)}"

    @property
    def is_spared(self) -> bool:
        """Return whether it has trials, and none had any downtime."""
        return 0 < self.spared == self.trials

    @property
    def notable(self) -> list[Symptom]:
        """List its symptoms, but an outage only if some trials had none to distort the median."""
        return [it for it in self.symptoms if it is not Symptom.OUTAGE or self.spared]

    @property
    def failures(self) -> str:
        """Say how many trials did not end with one leader, and why if one symptom is the cause."""
        count = self.trials - self.elected
        causes = (it for it in self.symptoms if it in UNELECTED and self.count_trials(it) == count)
        return next(map(self.describe, causes), f"unfinished in {self.format_share(count)}")

    def format_ms(self, seconds: float) -> str:
        """Format a time of its trials in ms, with the digits that mean something on their links."""
        return format_whole_ms(seconds) if self.has_slow_links else format_ms(seconds)

    @property
    def phrases(self) -> list[str]:
        """Return each outcome, and in how many trials it occurred unless it did in all.

        Two leaders come last. A good outcome is there only if no other is.
        """
        others = [it for it in OUTCOMES if it not in TWO_LEADERS]
        seen = [it for it in (*others, *TWO_LEADERS) if it in self.symptoms]
        counts = {it.value: self.count_trials(it) for it in seen}
        return [
            word if count == self.trials else f"{word} in {self.format_share(count)}"
            for word, count in (counts or {self.outcome.value: self.affected}).items()
        ]

    @property
    def text(self) -> str:
        return ", ".join(self.phrases)

    @property
    def details(self) -> list[str]:
        """Return the `phrases`, of which the last says for how long two nodes led, if they did."""
        *others, last = self.phrases
        if self.lasting:
            some = (
                f", in {self.lasting:,}" if self.lasting < self.count_trials(*TWO_LEADERS) else ""
            )
            return [*others, f"{last}{some} {TO_THE_END}"]
        return [*others, f"{last} for {self.duration}" if self.duration else last]

    @property
    def lasting(self) -> int:
        """Count the trials that still had two leaders when they ended."""
        return sum(self.symptoms.get(it, Cases()).lasting for it in TWO_LEADERS)

    @property
    def has_two_leaders(self) -> bool:
        return self.count_trials(*TWO_LEADERS) > 0

    @property
    def frequency(self) -> str:
        """Return `in 2 of 5`, or an empty string if all trials had the outcome."""
        return self.share and f"in {self.share}"

    @property
    def share(self) -> str:
        """Return `2 of 5`, or an empty string if all trials had the outcome."""
        return "" if self.affected == self.trials else self.format_share(self.affected)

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
    return (trials["leaders"] > 1) | (_mark_uncounted(trials) & trials["disconnected"].isin([True]))


def _mark_uncounted(trials: pd.DataFrame) -> "pd.Series[bool]":
    """Mark the older rows that may have ended with several leaders, but did not count them."""
    is_divided = (trials["verdict"] == TrialVerdict.SPLIT) & (trials["overlap_anywhere"] > 0)
    return is_divided & trials["leaders"].isna()


def mark_slow_links(trials: pd.DataFrame) -> "pd.Series[bool]":
    """Mark the trials whose links have a constant delay of `SLOW_LINK_S` or more."""
    delays = trials["link_delay"]
    return delays.isin([it for it in delays.unique() if link_delay(f"delay:{it}") >= SLOW_LINK_S])


@once
def list_endings(results: Results) -> dict[CellKey, Ending]:
    """Return the ending of each cell that has valid trials."""
    valid = results.valid
    counted = {name: marks.to_numpy(bool) for name, marks in _mark_counted(valid).items()}
    has_symptom = {it: mark_symptoms(valid, it).to_numpy() for it in Symptom}
    is_early = cache(lambda symptom: mark_early(valid, symptom).to_numpy())
    has_two = mark_symptoms(valid, *TWO_LEADERS).to_numpy()
    is_lasting = (mark_lasting(valid) & ~valid["real"]).to_numpy()
    is_wrong = _mark_wrong(valid).to_numpy()
    has_slow_links = mark_slow_links(valid).to_numpy()
    spurious = count_spurious_elections(valid).to_numpy()
    lengths = {it: valid["overlap_anywhere"].to_numpy() for it in TWO_LEADERS}
    downtimes = valid["downtime_s"].to_numpy()
    lengths[Symptom.SPURIOUS_ELECTION] = np.where(_mark_disrupted(valid), math.nan, downtimes)
    places = valid["outcome"].cat.codes.to_numpy()  # in `WORST_FIRST`
    column = cache(lambda name: valid[name].to_numpy())

    def collect(symptom: Symptom, rows: Values) -> Cases:
        return Cases(
            np.sort(column("trial")[rows]),
            *_measure_lengths(lengths.get(symptom, downtimes)[rows]),
            lasting=int(is_lasting[rows].sum()),
            most_elections=spurious[rows].max(),
            early=int(is_early(symptom)[rows].sum()),
        )

    endings = {}
    for key, rows in group_trials(valid).items():
        worst = places[rows].min()
        affected = rows[places[rows] == worst]
        marked = {it: rows[marks[rows]] for it, marks in has_symptom.items()}
        # A real system has one outcome a cell
        timed = affected if column("real")[rows[0]] else rows[has_two[rows]]
        # A cell that never had two leaders had them for 0 ms, if that was measured
        overlaps = column("overlap_anywhere")[timed if len(timed) else rows]
        median, longest = _measure_lengths(overlaps)
        endings[CellKey(*key)] = Ending(
            outcome=WORST_FIRST[worst],
            affected=len(affected),
            trials=len(rows),
            overlap_s=median,
            longest_overlap_s=longest,
            symptoms={it: collect(it, own) for it, own in marked.items() if len(own)},
            is_wrong=bool(is_wrong[rows].any()),
            lacks_majority=bool(column("no_majority")[rows].any()),
            has_slow_links=bool(has_slow_links[rows].all()),
            **{name: int(marks[rows].sum()) for name, marks in counted.items()},
        )
    return endings


def _measure_lengths(seconds: Values) -> tuple[float, float]:
    """Return the median and the longest of those times that are known, or else NaN."""
    known = seconds[~np.isnan(seconds)]
    return (float(np.median(known)), float(known.max())) if len(known) else (math.nan, math.nan)


def _mark_counted(trials: pd.DataFrame) -> "dict[str, pd.Series[bool]]":
    """Mark the trials that each count of an `Ending` counts."""
    is_measured = trials["overlap_anywhere"].notna()
    is_reached = ~mark_unreached(trials)
    is_stopped = ~trials["elected"] & (trials["stop"] == StopReason.HORIZON)
    is_too_short = mark_outcome(trials, Outcome.NOT_TESTED) | mark_cut_short(trials)
    return {
        "elected": trials["elected"],
        "reached": is_reached,
        "timed": is_reached & is_measured & ~is_too_short,
        "spared": trials["downtime_s"] == 0,
        "uncounted": _mark_uncounted(trials),
        "unfinished": mark_unfinished(trials),
        "stopped": is_stopped,
        "guarded": trials["guard"] != "",
        "waiting": _mark_waiting(trials),
    }


def _mark_disrupted(trials: pd.DataFrame) -> "pd.Series[bool]":
    """Mark the trials whose fault hit the leader, or left it no majority."""
    return (count_logged(trials, lambda entry: entry.removes_leader) > 0) | trials["no_majority"]


def _mark_waiting(trials: pd.DataFrame) -> "pd.Series[bool]":
    """Mark the trials that ended without a leader because too few nodes were left for a quorum."""
    return ~mark_served(trials) & trials["has_quorum"] & trials["no_quorum"].isin([True])


def _mark_wrong(trials: pd.DataFrame) -> "pd.Series[bool]":
    """Mark the trials that failed, unless they only waited for a majority."""
    has_failed = mark_outcome(trials, *(it for it in Outcome if it.is_failure))
    return mark_symptoms(trials, Symptom.SPLIT_BRAIN) | (has_failed & ~_mark_waiting(trials))
