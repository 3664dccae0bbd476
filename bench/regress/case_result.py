"""Define the verdict on one case, which `judge` makes, and all outputs and `--update` read."""

from enum import StrEnum, auto

import msgspec

from bench.regress.exact_cases import Increase
from bench.regress.measurements import ExactMeasurement, Measurement, SampledMeasurement
from bench.regress.sampled.case_group import CaseGroup
from bench.regress.sampled.samples import CountSample, Measure
from bench.regress.sampled_checks import Comparison


class Status(StrEnum):
    """What became of a case. Each case has one, and only the first two fail the gate."""

    BROKEN = auto()  # it violates a claim, a budget or a property
    WORSE = auto()
    INVALID = auto()  # the machine stalled in every attempt on real processes
    ACCEPTED = auto()  # worse, or with a known failure, for a reason that the user gave
    BETTER = auto()
    UNCHANGED = auto()
    NOT_COMPARED = "not compared"  # the baseline has it, but with counts that say nothing
    NEW = auto()  # the baseline lacks it
    GONE = auto()  # only the baseline has it
    LEFT_OUT = "left out"  # `--update` does not store it, because too many elections fail
    WITHIN_LIMITS = "within limits"  # no baseline holds it: only claims or a budget are checked


class Count(msgspec.Struct, frozen=True):
    """The messages of a case as the outputs show them; of a sampled case, the means."""

    now: float | None = None
    before: float | None = None  # in the baseline; None if that cannot be compared with `now`
    sample: CountSample | None = None  # of which `now` is the mean
    is_stopped: bool = False  # by a limit or an exception, so that `now` is incomplete
    mostly: str = ""  # then perhaps the words that name the most frequent type
    remark: str | None = None  # why a difference decides nothing


class Violation(msgspec.Struct, frozen=True):
    """How a case breaks a claim, a budget or a property."""

    reasons: list[str]
    rerun: str | None = None  # the `run` command that repeats its election
    increase: Increase | None = None  # over the theorem
    is_recordable: bool = False  # whether `--because` may accept it


class Move(msgspec.Struct, frozen=True):
    """How a case differs from the baseline: what has risen, or else what has fallen."""

    reasons: list[str] = []
    is_rise: bool = False
    measure: Measure = Measure.MESSAGES  # that has moved
    increase: Increase | None = None  # the message type at the root of the rise
    together: CaseGroup | None = None  # the cases that have moved with it
    has_bug: bool = False  # whether the first reason names one, so that nobody should accept it


class CaseResult(msgspec.Struct, frozen=True):
    """The verdict on a case, and the measurement that it rests on."""

    measured: Measurement
    status: Status
    count: Count = Count()
    move: Move = Move()
    violation: Violation | None = None
    deferred: Violation | None = None  # one that a new check found, and that fails only `--update`
    # Why the case is invalid, not compared or left out of the baseline, whatever its status
    invalid: str | None = None
    not_compared: str | None = None
    left_out: str | None = None
    because: str | None = None  # the reason with which `--update` accepts it

    @property
    def fails(self) -> bool:
        return self.status in (Status.BROKEN, Status.WORSE)

    @property
    def name(self) -> str:
        return self.measured.name

    @property
    def algorithm(self) -> str:
        return self.measured.algorithm

    @property
    def n(self) -> int:
        return self.measured.n

    @property
    def wrong(self) -> list[str]:
        """Return the reasons of its violation, if it has one."""
        return self.violation.reasons if self.violation else []

    @property
    def deviation(self) -> Violation | Move:
        """Return what the outputs report of it: above all, what makes it fail."""
        if self.violation:
            return self.violation
        return self.deferred if self.deferred and not self.move.is_rise else self.move

    @property
    def proven(self) -> bool:
        """Return whether a claim or a budget checks its count."""
        return isinstance(self.measured, ExactMeasurement) and self.measured.proven

    # -- of a sampled case; any other has none -----------------------------------------------------

    @property
    def sampled(self) -> SampledMeasurement | None:
        return self.measured if isinstance(self.measured, SampledMeasurement) else None

    @property
    def comparison(self) -> Comparison | None:
        return self.sampled.comparison if self.sampled else None

    @property
    def sample_before(self) -> CountSample | None:
        return self.comparison.before if self.comparison else None

    @property
    def slower(self) -> str | None:
        """Return how its downtime has grown, which fails nothing."""
        return self.comparison.slower if self.comparison else None

    @property
    def defects(self) -> set[str]:
        """Return the defects that its trials had, whether or not they are known failures."""
        trials = self.sampled.all_trials if self.sampled else []
        return {defect for it in trials for defect in it.sample.defects}

    @property
    def notes(self) -> tuple[str, ...]:
        """Return what its trials have noted of an asyncio program."""
        return self.sampled.trials.sample.notes if self.sampled else ()

    @property
    def has_declared_parameters(self) -> bool:
        """Return False if the gate has made up the value of a parameter."""
        return self.sampled is None or self.sampled.trials.case.has_declared_parameters
