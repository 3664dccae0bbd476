"""Define what is compared between two runs, and the result."""

from dataclasses import dataclass, field
from enum import StrEnum, auto
from pathlib import Path
from typing import NamedTuple

from bench.report.data.conditions import NamedConditions
from bench.report.data.grouping import CellKey
from bench.report.data.measures import (
    DOWNTIME,
    FAILOVER,
    MEASURES,
    MESSAGES,
    SYSTEM_MEASURES,
    Measure,
)
from bench.report.table.outcomes import Ending
from bench.runs.storage.manifest import Manifest

# A column that only a comparison has: heartbeats per second, or in a simulation their number
RATE = "heartbeats"
HEARTBEATS = Measure("Heartbeats", RATE, "heartbeats", "Of an algorithm that sends nothing else.")
COMPARED = {
    measure.column: measure for measure in (MESSAGES, HEARTBEATS, *MEASURES, *SYSTEM_MEASURES)
}
GATED = (MESSAGES.column, RATE)  # more of these fails a comparison; other measures are reported
TIME_COLUMNS = [column for column, measure in COMPARED.items() if measure.is_time]


class Difference(StrEnum):
    """How a value of the second run differs from that of the first."""

    WORSE = auto()  # only this and the next fail a comparison
    UNCLEAR = auto()  # it seems worse or slower, but has too few trials to rule out chance
    BETTER = auto()
    SLOWER = auto()
    FASTER = auto()
    CHANGED = auto()  # neither of these, such as another count in the same simulation
    SAME = auto()


@dataclass(frozen=True)
class ComparedValue:
    """One thing that was compared."""

    cell: CellKey
    what: str  # a kind of message, or a key of `COMPARED` or `FAILURES`
    before: float  # the mean of exact counts, the median of a sample, or a number of trials
    after: float
    verdict: Difference
    ratio: float = float("nan")  # after / before, and its 95 % interval; NaN if there is none
    low: float = float("nan")
    high: float = float("nan")
    p: float = float("nan")  # corrected; NaN if nothing is left to chance
    pairs: tuple[int, int] = (0, 0)  # of exact counts: trials that differ, and trials compared
    trials: tuple[int, int] = (0, 0)  # of failures: the trials that count in both runs
    seen_in: int | None = None  # of failures: a trial of the second run that fails
    pooled: int = 0  # the number of cells, if only their pooled test gives the verdict


class OutcomeChange(NamedTuple):
    """A cell to which the two reports give different outcomes, by chance or not."""

    cell: CellKey
    before: Ending
    after: Ending


@dataclass(frozen=True)
class Comparison:
    """Two runs, compared."""

    before: str
    after: str
    changes: list[ComparedValue]
    notes: list[str]  # what to know about the runs
    # Why it cannot pass, though nothing that was compared got worse
    gaps: list[str] = field(default_factory=list)
    elections: NamedConditions = field(default_factory=dict)  # what the names of faults stand for
    folders: tuple[Path, Path] = (Path(), Path())
    manifest: Manifest = field(default_factory=Manifest)  # of the second run
    labels: dict[str, str] = field(default_factory=dict)  # that users' algorithms declare
    untimed: int = 0  # cells with a time that could not be compared
    missing: int = 0  # cells that only the first run has
    unpaired: int = 0  # simulated cells whose trials could not be compared in pairs
    outcomes: list[OutcomeChange] = field(default_factory=list)
    # The algorithms that are left out because their parameters differ, and how they do
    other_parameters: dict[str, str] = field(default_factory=dict)
    more_heartbeats: int = 0  # cells that send clearly more of them beside their other messages
    noisy_rises: int = 0  # counts of a message type that rose, by no more than chance explains

    @property
    def shown(self) -> list[ComparedValue]:
        """Return the changes for readers: the downtime of a cell replaces its failover time."""
        replaced = {it.cell for it in self.changes if it.what == DOWNTIME.column}
        return [it for it in self.changes if it.what != FAILOVER.column or it.cell not in replaced]

    @property
    def fails(self) -> bool:
        """Return whether there is a regression, or something important was not compared."""
        return bool(self.gaps) or any(it.verdict == Difference.WORSE for it in self.changes)
