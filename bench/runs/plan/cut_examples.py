"""Choose the trials of `cut:every` whose events are stored: those that the report names.

That is an example of each algorithm's worst outcome. With the events of one trial for each
shape, over half of a run's CPU time went into passing and storing them.
"""

from collections.abc import Hashable

from bench.runs.plan.trial_numbering import Schedule
from bench.trial.cut_outcome import ExampleRank, rank_example
from bench.trial.events import Log
from bench.trial.row import Row


class CutExamples:
    """The best example so far of each algorithm, size and grid. It is used like `MedianTrials`."""

    def __init__(self, planned: Schedule, is_repeatable: bool) -> None:
        self.planned = planned
        self.is_repeatable = is_repeatable
        self.best = dict[Hashable, tuple[ExampleRank, int]]()
        self.logs = dict[int, Log]()
        self.held = set[int]()  # the trials whose events are needed as they run
        if planned.shapes and not is_repeatable:
            self.held.update(filter(planned.shape_of, planned.numbers))

    def note(self, row: Row, log: Log | None) -> None:
        """Take note of a finished trial."""
        if not row.cut_shape or row.invalid_reason:
            return
        rank = rank_example(row.cut_outcome, row.cut_shape, row.n, row.trial)
        _, grid, n, fault = self.planned.blocks[self.planned.cell_of(row.trial).block]
        key = (id(grid), n, fault, row.algorithm)
        if rank is None or (key in self.best and self.best[key][0] < rank):
            return
        self.best[key] = (rank, row.trial)
        if log is not None:
            self.logs[row.trial] = log
        self.logs = {trial: self.logs[trial] for trial in self.choose() if trial in self.logs}

    def choose(self) -> list[int]:
        """List the numbers of the examples."""
        return [trial for _, trial in self.best.values()]

    def get_log(self, trial: int) -> Log | None:
        return self.logs.get(trial)
