"""Represent the statements on real systems as objects that can be checked against the rows.

A claim holds the values that it speaks of. Its text is derived from these alone.
"""

import math

import msgspec

from bench._support.plural import pluralize
from bench.trial.format_names_and_units import format_ms, format_time, join_names

MAX_NAMED_TIES = 3  # algorithms that share the first place and are named
MAX_NAMED_REJECTED = 8  # real systems that are named because of the same reason


class Claim(msgspec.Struct, frozen=True):
    """Something that a report says of the rows of a run."""

    @property
    def words(self) -> str:
        """Return the claim as part of a sentence."""
        raise NotImplementedError


class Advice(Claim, frozen=True):
    """The lock or lease that a service should use, and what its users notice."""

    name: str
    source: str  # the stored comparison that it comes from, or an empty string
    n: int
    crash: float  # seconds without a leader after a crash
    hang: float  # and after a pause
    pause: float  # seconds for which the leader was paused
    crashes: int  # trials
    hangs: int
    requests: float  # per second while idle; NaN if unknown
    late: int | None  # operations of stale leaders; None if they were not counted
    faults: int  # others that were tried
    split_brains: int = 0  # trials with split brain that did not rule it out
    trials: int = 0  # under all faults
    overlap: float = math.nan  # seconds of the longest split brain

    @property
    def words(self) -> str:
        merits = self._describe_merits()
        if not self.split_brains:
            return merits
        frequency = f"in {self.split_brains:,} of {self.trials:,} trials"
        duration = f", for up to {format_time(self.overlap)}" if self.overlap > 0 else ""
        return f"{merits}; it had split brain {frequency}{duration}"

    def _describe_merits(self) -> str:
        crash = f"{format_ms(self.crash)} ms after a crash"
        hang = f"{format_ms(self.hang)} ms after a pause of {self.pause:g} s"
        trials = f"{self.crashes} and {self.hangs} trials, n = {self.n}"
        text = f"{self.name}{self.source}: failover in {crash} and in {hang}"
        text += f" (medians of {trials})"
        if math.isfinite(self.requests):
            text += f", {self.requests:.1f} requests a second while idle"
        if self.late is None:
            return text
        if self.late:
            acts = f"{self.late:,} operations of stale leaders"
            return f"{text}, and a fencing token stops all {acts}"
        others = pluralize(self.faults, "other fault")
        return f"{text}, and no operation of a stale leader under {others}"


class NotFaster(Claim, frozen=True):
    """Locks and leases that are not clearly slower than the chosen one, but send more."""

    names: tuple[str, ...]

    @property
    def words(self) -> str:
        verb = "is" if len(self.names) == 1 else "are"
        return f"{join_names(self.names)} {verb} not clearly faster and sent no fewer requests"


class NotRecommended(Claim, frozen=True):
    """Locks and leases that are not recommended, and why."""

    names: tuple[str, ...]
    reason: str

    @property
    def words(self) -> str:
        return f"not {self.format_names('or')}: {self.reason}"

    def format_names(self, conjunction: str) -> str:
        """Join the names, or count them if they are many."""
        if len(self.names) > MAX_NAMED_REJECTED:
            return f"{len(self.names)} locks {conjunction} leases"
        return join_names(self.names, conjunction)


class FastestFailover(Claim, frozen=True):
    """The real systems of a matrix with the shortest median failover time."""

    names: tuple[str, ...]
    of: str  # what was compared, if the matrix has others
    what: str  # the fault that hit their leaders
    n: int
    settings: str
    time: float  # seconds without a leader, of the slowest of them
    others: tuple[NotRecommended, ...]  # that are as fast, but not to be recommended

    @property
    def words(self) -> str:
        who = join_names(self.names)
        if len(self.names) > MAX_NAMED_TIES:
            who = f"{self.names[0]} and {len(self.names) - 1} others (in bold)"
        verb = "fails" if len(self.names) == 1 else "fail"
        if self.of:
            who = f"Of the {self.of}, {who}"
        median = "a median of" if len(self.names) == 1 else "medians of up to"
        said = [f"{who} {verb} over fastest {self.what}, with {median} {format_time(self.time)}."]
        for other in self.others:
            verb = "is" if len(other.names) == 1 else "are"
            said.append(f"{join_names(other.names)} {verb} as fast, but {other.reason}.")
        return " ".join(said)
