"""Judge a run by its rows, as they arrive."""

from collections import Counter
from collections.abc import Iterable

from bench.engines.base.interface import Planned
from bench.runs.run_warnings import RunWarnings
from bench.trial.row import Row, SystemTrial
from bench.trial.tolerated_failure_rate import FailureRateTracker


class RunVerdict:
    """The verdict on a run, accumulated from its rows."""

    def __init__(self, earlier: Iterable[Row]) -> None:
        self.notices = RunWarnings()
        self.failure_rate = FailureRateTracker()
        self.broken: list[Row] = []
        # Trial counts by the reason why they are invalid; valid trials have None
        self.invalid_reasons = Counter[str | None]()
        # The table of real systems is printed even without a report
        self.has_real_systems = False
        # A resumed run is judged as a whole
        for row in earlier:
            self.judge(row)

    def judge(self, row: Row) -> None:
        """Add a row to the verdict."""
        if row.is_broken:
            self.broken.append(row)
        self.failure_rate.note(row)
        self.invalid_reasons[row.invalid_reason or None] += 1

    def list_failures(self) -> list[Row]:
        """List the trials that violated a property, or failed more often than is tolerated."""
        return [*self.broken, *self.failure_rate.excess_failures()]

    def no_valid_trial_reason(self) -> str | None:
        """Return why no trial is valid, or None if one is or none has run."""
        if not self.invalid_reasons or self.invalid_reasons[None]:
            return None
        reasons = [
            f"{count:,} {reason}" for reason, count in self.invalid_reasons.items() if reason
        ]
        return f"no trial of this run is valid: {'; '.join(reasons)}"

    def note(self, planned: Planned, row: Row) -> None:
        """Record a trial that has just ended."""
        self.judge(row)
        self.notices.note(planned, row)
        if isinstance(row, SystemTrial):
            self.has_real_systems = True
