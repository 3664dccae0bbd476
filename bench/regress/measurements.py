"""Record what the gate measured of each kind of case, beside the counts of the baseline.

A record is frozen and holds no verdict: `judge` derives that from it.
"""

import re
from collections import Counter

import msgspec

from bench.regress.exact_cases import Increase, WorstFound
from bench.regress.idle_trials import IdleCounts
from bench.regress.sampled.cases import SampledCase
from bench.regress.sampled.known_failures import KnownFailures
from bench.regress.sampled.new_samples import LeftOut
from bench.regress.sampled.samples import CountSample
from bench.regress.sampled_checks import Comparison
from bench.trial.scenario import Scenario


class NamedCase(msgspec.Struct, frozen=True, kw_only=True):
    """What identifies a case of any kind."""

    name: str
    algorithm: str = ""  # as the user gave it; the name holds only the label
    when: str = ""  # describes its election, if `--show` can print one
    # Whether the release that wrote the baseline would not have found its violation. That is then
    # only reported, so that an upgrade fails no unchanged code
    is_new_check: bool = False

    @property
    def n(self) -> int:
        """Return the number of nodes, or 0 if the name has none."""
        found = re.search(r" n=(\d+)$", self.name)
        return int(found[1]) if found else 0


class ExactMeasurement(NamedCase, frozen=True, kw_only=True):
    """A count that must equal a theorem or the baseline, or stay within a declared limit."""

    messages: float | None  # in simulation; the mean or the maximum of several trials
    before: int | None = None  # in the baseline
    not_compared: str | None = None  # why the baseline's count says nothing about today's
    wrong: list[str] = []  # deviations from the theorem, the limit or real processes
    increase: Increase | None = None  # over the theorem
    rerun: str | None = None  # the `run` command that repeats its election
    is_stopped: bool = False  # by a limit or an exception, so that `messages` is incomplete
    proven: bool = True  # whether a claim or a budget checks the count, and not only the baseline
    agreement: str | None = None  # what a passing count agrees with, if not theorem or baseline
    # Whether the count depends on the schedule or on random draws, so that no baseline holds it
    varies: bool = False
    lapse: str | None = None  # why a case that should have one count has none
    # Counts by type that real processes must reproduce, if no theorem gives them
    counts: Counter[str] = msgspec.field(default_factory=Counter)
    stall: str | None = None  # why real processes could not confirm the count
    is_outside_model: bool = False  # whether it is `wrong` for want of what the suite withheld

    @property
    def left_out(self) -> str | None:
        """Return why a baseline that lacks the case cannot get it, if the user should know."""
        return self.wrong[0] if self.is_outside_model else None


class StableMeasurement(ExactMeasurement, frozen=True, kw_only=True):
    """A count under a stable leader, which random timers may move."""

    scenario: Scenario

    @property
    def left_out(self) -> str | None:
        return self.lapse


class HeartbeatMeasurement(StableMeasurement, frozen=True, kw_only=True):
    """The messages of ten heartbeat periods."""

    is_late: bool = False  # whether the gate had to wait for a stable leader
    others: tuple[int, ...] = ()  # with other seeds, if the count differs from the baseline's
    chance: float = 0.0  # the messages by which jitter may have moved the baseline's count


class IdleMeasurement(StableMeasurement, frozen=True, kw_only=True):
    """A long trial in which nothing fails. Its `messages` are those beside the heartbeats."""

    idle: IdleCounts | None = None  # None if it has a `lapse`
    idle_before: IdleCounts | None = None  # in the baseline
    others: tuple[IdleCounts, ...] = ()  # with other seeds, if the two differ


class WorstMeasurement(NamedCase, frozen=True, kw_only=True):
    """The fault-free election of one size with the most messages."""

    worst: WorstFound
    before: int | None = None  # in the baseline
    # The most messages of the stored election and the fixed patterns, without a new search
    repeated: int | None = None
    differs_by_chance: bool = False  # whether the schedule may explain `repeated` - `before`
    is_searched: bool = False  # whether `worst` is that of a new search
    wrong: list[str] = []  # how it fails to elect a leader, or exceeds the declared bound
    rerun: str | None = None
    is_stopped: bool = False
    mostly: str = ""  # if a limit stopped it, the words that name the most frequent type


class Trials(msgspec.Struct, frozen=True):
    """The trials of a sampled case."""

    case: SampledCase
    sample: CountSample
    known: KnownFailures = KnownFailures()  # of its algorithm


class SampledMeasurement(NamedCase, frozen=True, kw_only=True):
    """The trials of a sampled case, and how they differ from those of the baseline."""

    trials: Trials
    counts_heartbeats: bool  # whether the algorithm sends nothing else
    comparison: Comparison | None = None  # None if the baseline lacks the case
    today: SampledCase | None = None  # the case as today's code has it; None if it was dropped
    # What `--update` measured of `today`, if a new baseline cannot hold `trials`
    renewed: Trials | LeftOut | None = None

    @property
    def all_trials(self) -> list[Trials]:
        """Return the trials that were compared, and then any that `--update` ran."""
        if isinstance(self.renewed, Trials):
            return [self.trials, self.renewed]
        return [self.trials]


class LeftOutCase(NamedCase, frozen=True, kw_only=True):
    """A case that no baseline holds, because too many of its elections fail."""

    reason: str


class GoneCase(NamedCase, frozen=True, kw_only=True):
    """A case that only the baseline has."""

    before: float


Measurement = ExactMeasurement | WorstMeasurement | SampledMeasurement | LeftOutCase | GoneCase
