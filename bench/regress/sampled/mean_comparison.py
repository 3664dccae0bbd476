"""Sample the counts of a case, and test whether they are higher than in the baseline.

A case is worse if it sends more messages or bytes, or elects a leader less often. A one-sided Welch
test compares each mean with the baseline's. With the Bonferroni correction, the whole gate raises a
false alarm with a probability of at most `FALSE_ALARM_RATE`. An unchanged algorithm gives the same
counts for the same seeds, so a few trials suffice; more run only where they differ.
"""

import math
from collections.abc import Callable, Collection, Sequence
from itertools import chain
from statistics import NormalDist, fmean, pstdev
from typing import Annotated
from zlib import crc32

import msgspec

from bench.regress.sampled.cases import SampledCase
from bench.regress.sampled.message_attribution import CauseCountingSimulation
from bench.regress.sampled.payload import PAYLOAD
from bench.trial.traffic_rule import MIN_EFFECT_ON_TOTAL, moves_total

FALSE_ALARM_RATE = 0.001  # family-wise, for the whole gate
INITIAL_TRIALS = 20  # show whether the counts of a case vary
# Standard errors that decide after a few trials, whose means are not yet normal
INITIAL_Z_THRESHOLD = 8.0
TRIALS = (50, 500)  # minimum and maximum in a baseline, if counts vary
SLOW_TRIALS = 50  # the maximum for an external program
DETECTABLE_GROWTH = 0.05  # relative growth of a mean that the trials should detect
POWER_Z_SCORE = 2.3  # standard errors beyond the threshold, for a power of 99%
MAX_ENDLESS_TRIALS = 3  # after this many non-terminating trials, sampling stops
# An election is stopped at this multiple of its baseline, plus a margin. The margin is cheap to
# simulate, and lets the table show that 2n has become n² up to 32 nodes
STOP_FACTOR = 10
STOP_MARGIN_PER_PAIR = 5  # messages, times n²
MAX_STOP_MARGIN = 5_000
STORED_DECIMALS = 4  # of a mean
ROUNDING = 1e-3  # means that differ by less are equal, because the baseline is rounded
Counts = dict[str, float]  # of one trial: those of `observe_trial`, and the details below

# The details of a trial are no part of the checksum, which must stay that of older baselines
DETAIL = "#"
# If it did not terminate: after how many messages a limit stopped it, or 0 if it raised an
# exception, deadlocked or reached the horizon
UNFINISHED = "#unfinished"
VIOLATED = "#violated"  # 1 if it had two leaders within the model
UPTIME = "#uptime"  # if heartbeats are counted in a window: the fraction of it with a leader
DOWNTIME = "#downtime"  # then also `downtime_s` of a row, in δ
TIMELINE = "#timeline"  # and a checksum of who led when
SIZE = "#bytes of "  # the payload of the message type whose name follows


NonNegative = Annotated[float, msgspec.Meta(ge=0, le=1e15)]


class Mean(msgspec.Struct, array_like=True, frozen=True, forbid_unknown_fields=True):
    """A mean, and the standard deviation of one trial."""

    mean: NonNegative = 0.0
    spread: NonNegative = 0.0


class CountSample(msgspec.Struct, frozen=True, omit_defaults=True, forbid_unknown_fields=True):
    """The baseline entry of a sampled case."""

    trials: Annotated[int, msgspec.Meta(ge=1, le=100_000)]
    # Messages by type, and by type and cause; `PAYLOAD`; and `failed`, the fraction of trials
    # without exactly one leader
    counts: dict[str, Mean]
    same: int  # checksum of the first trials
    # How many those are; 0 in an older baseline, whose cases have `has_fixed_ids`
    checked: Annotated[int, msgspec.Meta(ge=0, le=INITIAL_TRIALS)] = 0
    window: Annotated[float, msgspec.Meta(gt=0, le=1e6)] | None = None  # of the `SampledCase`
    # Trials that did not terminate. They count as failed, but a limit has decided their messages
    unfinished: Annotated[int, msgspec.Meta(ge=0)] = 0
    stopped_after: Annotated[int, msgspec.Meta(ge=0)] = 0  # messages, if all of those hit a limit
    sizes: dict[str, Mean] | None = None  # `PAYLOAD` by type; None in an older baseline
    # With a `window`: the types of the heartbeats, and the details of these names
    periodic: tuple[str, ...] = ()
    uptime: Mean | None = None
    downtime: Mean | None = None
    timeline: int | None = None
    violations: int = 0  # trials with `VIOLATED`; a baseline is written only without any

    def __post_init__(self) -> None:
        if self.unfinished > self.trials:
            raise ValueError("more trials are `unfinished` than there are `trials`")

    @property
    def failed(self) -> float:
        """Return the fraction of trials without exactly one leader."""
        return self.counts.get("failed", Mean()).mean

    @property
    def fails_only_at_limit(self) -> bool:
        """Return whether trials have failed, and all of them because a limit stopped them."""
        return bool(self.stopped_after) and self.unfinished == round(self.failed * self.trials)

    def trials_of(self, kind: str) -> int:
        """Return over how many trials a mean was taken."""
        return self.trials if kind == "failed" else self.trials - self.unfinished

    @property
    def first_trials(self) -> int:
        """Return how many trials show that the code behaves as before."""
        return self.checked or INITIAL_TRIALS

    def repeats(self, stored: "CountSample") -> bool:
        """Return whether these first trials show that the code behaves as in the baseline."""
        # A lease that is held for too long sends the same messages
        has_same_leaders = stored.timeline in (None, self.timeline)
        return self.same == stored.same and has_same_leaders and not self.violations


class MeanChange(msgspec.Struct, frozen=True):
    """The change of one mean."""

    kind: str
    before: float
    now: float
    error: float  # the standard error of the change

    @property
    def rise(self) -> float:
        return self.now - self.before

    @property
    def z_score(self) -> float:
        """Return the change in standard errors, which is infinite without variance."""
        return self.rise / self.error if self.error else math.copysign(math.inf, self.rise)

    def __str__(self) -> str:
        if self.kind == "failed":
            before, now = format_apart(self.before, self.now, format_fraction, decimals=0)
            return f"{now} of elections end without exactly one leader, {before} before"
        share = format_percent_change(self.before, self.now)
        before, now = format_apart(self.before, self.now)
        return f"{before} -> {now} {self.kind}{share}"


def is_message_type(kind: str) -> bool:
    """Return whether a count is that of a message type, and not of one of its causes."""
    return kind not in (PAYLOAD, "failed") and " after " not in kind


def format_count(count: float | None, decimals: int = 2) -> str:
    """Format a count, or a mean with at most so many decimals."""
    return "—" if count is None else f"{round(count, decimals):.15g}"


def format_fraction(fraction: float, decimals: int = 0) -> str:
    """Format a fraction as a percentage, which is `0%` only for none, and `100%` only for all."""
    if 0 < min(fraction, 1 - fraction) < 0.01:
        decimals = max(decimals, 1)
    return f"{fraction:.{decimals}%}"


def format_apart(
    before: float, now: float, write: Callable[[float, int], str] = format_count, decimals: int = 2
) -> tuple[str, str]:
    """Format two numbers with `decimals`, or with more if only those show that they differ."""
    for more in range(decimals, STORED_DECIMALS + 1):
        if write(before, more) != write(now, more):
            return write(before, more), write(now, more)
    return write(before, decimals), write(now, decimals)


def format_percent_change(before: float, now: float) -> str:
    """Format a relative change to follow a count; an empty string if `before` is 0."""
    if not before:
        return ""
    share = (now / before - 1) * 100
    first_digit = -math.floor(math.log10(abs(share))) if share else 0  # its decimal place
    return f", {share:+.{max(1, first_digit)}f} %"


# -- taking a sample -----------------------------------------------------------------------------


def make_simulation(case: SampledCase, rep: int) -> CauseCountingSimulation:
    """Prepare one trial of a sampled case."""
    draws_order = not case.has_fixed_ids
    return CauseCountingSimulation(case.scenario(rep), case.window, draws_order, case.max_messages)


def count_trial(simulation: CauseCountingSimulation) -> Counts:
    """Run a trial, and return its counts and details."""
    observed, has_ended = simulation.observe()
    counts = Counts(observed)
    for kind, size in simulation.count_bytes().items():
        counts[SIZE + kind] = size
    if simulation.window is not None:
        counts[UPTIME] = simulation.measure_window_uptime()
        counts[DOWNTIME] = simulation.measure_downtime()
        leaders = [(it.position, it.begin, it.end) for it in simulation.monitor.intervals]
        counts[TIMELINE] = crc32(repr(leaders).encode())
    if simulation.has_violation():
        counts[VIOLATED] = 1
    if not has_ended:
        counts[UNFINISHED] = simulation.causes.total() if simulation.is_stopped else 0
    return counts


def simulate_trials(part: tuple[SampledCase, range]) -> list[Counts]:
    """Run the given trials of a sampled case."""
    situation, reps = part
    seen = list[Counts]()
    stuck = 0
    for rep in reps:
        counts = count_trial(make_simulation(situation, rep))
        seen.append(counts)
        if UNFINISHED in counts:
            stuck += 1
        if stuck == MAX_ENDLESS_TRIALS:
            break
    return seen


def make_sample(first: list[Counts], *others: list[Counts]) -> CountSample:
    """Summarize trials as a baseline entry; `first` holds those of the checksum."""
    trials = list(chain(first, *others))
    # One endless trial would add so much variance that no test could find a change
    finished = [seen for seen in trials if UNFINISHED not in seen]
    stops = [int(seen[UNFINISHED]) for seen in trials if UNFINISHED in seen]
    means = {kind: average(kind, finished) for kind in sorted(set(chain(*finished)) - {TIMELINE})}
    counts = {kind: mean for kind, mean in means.items() if not kind.startswith(DETAIL)}
    counts["failed"] = average("failed", trials)
    timelines = [seen[TIMELINE] for seen in first[:INITIAL_TRIALS] if TIMELINE in seen]
    return CountSample(
        len(trials),
        dict(sorted(counts.items())),
        same=compute_checksum(first[:INITIAL_TRIALS]),
        unfinished=len(stops),
        stopped_after=min(stops, default=0),
        sizes={kind.removeprefix(SIZE): it for kind, it in means.items() if kind.startswith(SIZE)},
        uptime=means.get(UPTIME),
        downtime=means.get(DOWNTIME),
        timeline=crc32(repr(timelines).encode()) if timelines else None,
        violations=sum(VIOLATED in seen for seen in trials),
    )


def average(kind: str, trials: Sequence[Counts]) -> Mean:
    numbers = [seen.get(kind, 0) for seen in trials]
    return Mean(round(fmean(numbers), STORED_DECIMALS), round(pstdev(numbers), STORED_DECIMALS))


def compute_checksum(trials: Sequence[Counts]) -> int:
    """Return the checksum of the counts of some trials."""
    items = [sorted(it for it in seen.items() if not it[0].startswith(DETAIL)) for seen in trials]
    return crc32(repr(items).encode())


def count_messages(sample: CountSample) -> int:
    """Return the mean number of messages per trial, as a whole number."""
    return round(sum_means(sample))


def sum_means(sample: CountSample, without: Collection[str] = ()) -> float:
    """Return the mean number of messages per trial, without those of some types."""
    kinds = [kind for kind in sample.counts if is_message_type(kind) and kind not in without]
    return round(sum(sample.counts[kind].mean for kind in kinds), 2)


def sum_spreads(sample: CountSample) -> float:
    """Return an upper bound on the standard deviation of the messages of one trial."""
    return sum(mean.spread for kind, mean in sample.counts.items() if is_message_type(kind))


def count_needed_trials(look: CountSample, slow: bool) -> int:
    """Estimate from the initial trials how many trials a baseline needs.

    They must detect that all traffic grows by `DETECTABLE_GROWTH`, or that one count doubles.
    """
    if not any(mean.spread for mean in look.counts.values()):
        return look.trials
    least, most = TRIALS
    needed: float = least
    for kind, mean in look.counts.items():
        if kind == "failed" or not mean.mean:
            continue
        growth = mean.mean
        if kind == PAYLOAD:
            growth = DETECTABLE_GROWTH * mean.mean
        errors = (5 + POWER_Z_SCORE) * mean.spread
        needed = max(needed, 2 * (errors / growth) ** 2)
    return round(min(needed, SLOW_TRIALS if slow else most))


def choose_message_limit(usual: float, n: int) -> int:
    """Return after how many messages to stop an election that should send the `usual` number."""
    margin = min(STOP_MARGIN_PER_PAIR * n**2, MAX_STOP_MARGIN)
    return round(STOP_FACTOR * usual) + margin


# -- comparing two samples -----------------------------------------------------------------------


def compare_means(before: CountSample, now: CountSample) -> list[MeanChange]:
    """Return the change of every mean that moved."""
    changes = list[MeanChange]()
    for kind in before.counts | now.counts:
        old = before.counts.get(kind, Mean())
        new = now.counts.get(kind, Mean())
        sizes = before.trials_of(kind), now.trials_of(kind)
        if abs(new.mean - old.mean) <= ROUNDING or not all(sizes):
            continue
        # A few trials may happen to have the same count, which would look exact
        widest = max(old.spread, new.spread)
        variance = sum(
            (widest if trials <= INITIAL_TRIALS else mean.spread) ** 2 / trials
            for trials, mean in zip(sizes, (old, new), strict=True)
        )
        changes.append(MeanChange(kind, old.mean, new.mean, math.sqrt(variance)))
    return changes


def mark_certain_failures(change: MeanChange, trials: int) -> MeanChange:
    """Take repeated failures as certain. A single one may have hit the limit on events."""
    is_repeated = change.kind == "failed" and round(change.now * trials) >= MAX_ENDLESS_TRIALS
    return msgspec.structs.replace(change, error=0) if is_repeated else change


def select_decisive(changes: Sequence[MeanChange], limit: float) -> list[MeanChange]:
    """Return the changes that make a case better or worse, by more than `limit` standard errors.

    Parts of the traffic count only as far as they change the total: one may replace another. They
    are tested by type, or else by cause, because a rare one is lost in the variance of the total.
    """
    total = sum(it.rise for it in changes if is_message_type(it.kind))
    significant = [it for it in changes if abs(it.z_score) > limit]
    decisive = [it for it in significant if it.kind in (PAYLOAD, "failed")]
    types = [it for it in significant if is_message_type(it.kind)]
    causes = [it for it in significant if " after " in it.kind]
    for parts, least in ((types, 0), (causes, MIN_EFFECT_ON_TOTAL)):
        net = sum(it.rise for it in parts)
        noise = limit * sum(it.error for it in parts)
        if abs(net) > max(noise, ROUNDING) and moves_total(net, total, least):
            return [it for it in parts if it.rise * net > 0] + decisive
    return decisive


def z_threshold(samples: Sequence[CountSample]) -> float:
    """Return the Bonferroni-corrected threshold for these samples, in standard errors."""
    tests = sum(len(sample.counts) + 1 for sample in samples)  # plus one for new message types
    return NormalDist().inv_cdf(1 - FALSE_ALARM_RATE / max(1, tests))


def widen_threshold(limit: float, trials: int) -> float:
    """Turn a quantile of the normal distribution into that of Student's t (Cornish-Fisher)."""
    return limit * (1 + (limit**2 + 1) / (4 * trials))
