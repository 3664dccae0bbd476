"""Sum up how the trials of a cell ended."""

import math
from typing import NamedTuple

from bench.report.data.classification import WORST_FIRST as WORST_FIRST
from bench.report.data.classification import Outcome as Outcome
from bench.report.data.results import Results
from bench.trial.format_names_and_units import format_time

MEANINGS = {
    Outcome.SPLIT_BRAIN: "two nodes led at the same time, and nothing stops the old one",
    Outcome.NO_LEADER: "the trial ended without a stable leader that all live nodes agree on",
    Outcome.STALE_LEADER: "two nodes led, but the old one has no majority and cannot commit",
    Outcome.NOT_TESTED: "the fault was not injected or ended too soon, or the clocks cannot tell",
    Outcome.ONE_LEADER: "no two nodes led at the same time, and all agreed on one in the end",
}


class Ending(NamedTuple):
    """How the trials of a cell ended. A single trial with a worse outcome decides."""

    outcome: Outcome
    affected: int  # trials with that outcome
    trials: int  # that are valid
    elected: int  # that ended with one leader, whatever happened before
    overlap_s: float  # the median time with two leaders, of the affected trials; NaN without
    longest_overlap_s: float = math.nan

    @property
    def text(self) -> str:
        """Return the outcome, and in how many trials it occurred unless it did in all."""
        text = f"{self.outcome.value} {self.frequency}".strip()
        failed = self.trials - self.elected
        # A rare split brain must not hide that many more trials elected nobody
        if self.outcome is Outcome.SPLIT_BRAIN and failed > self.affected:
            return f"{Outcome.NO_LEADER.value} in {failed:,} of {self.trials:,}, {text}"
        return text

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
        return format_time(self.overlap_s) if self.overlap_s > 0 else ""


NO_VALID_TRIAL = Ending(Outcome.NOT_TESTED, 0, 0, 0, math.nan)


def name_two_leaders(has_quorum: bool) -> Outcome:
    """Return what two leaders mean for an algorithm or a system."""
    return Outcome.STALE_LEADER if has_quorum else Outcome.SPLIT_BRAIN


def list_endings(results: Results, keys: list[str]) -> dict[object, Ending]:
    """Return the ending of each cell that has valid trials, by the values of `keys`."""
    columns = [*keys, "elected", "overlap_anywhere", "outcome"]
    trials = results.trials.loc[~results.trials["invalid"], columns]
    trials["outcome"] = trials["outcome"].cat.codes  # places in `WORST_FIRST`
    cells = trials.groupby(keys, sort=False)
    is_worst = trials["outcome"] == cells["outcome"].transform("min")

    # Each trial gets the totals of its cell, which then survive the choice of the worst trials
    elected = cells["elected"]
    counted = trials.assign(valid=elected.transform("size"), elected=elected.transform("sum"))
    affected = counted[is_worst]
    found = affected.groupby(keys, sort=False).agg(
        outcome=("outcome", "first"),
        affected=("outcome", "size"),
        valid=("valid", "first"),
        elected=("elected", "first"),
        overlap=("overlap_anywhere", "median"),
        longest=("overlap_anywhere", "max"),
    )
    rows = found.itertuples(name=None)
    return {key: Ending(WORST_FIRST[outcome], *counts) for key, outcome, *counts in rows}
