"""Look up the cells of a run's summary by fault, algorithm and size."""

from functools import cached_property

import pandas as pd

from bench.report.data.grouping import pick
from bench.report.data.summary_frames import make_summary


class CellTable:
    """The summary of some trials, for lookups."""

    def __init__(self, trials: pd.DataFrame) -> None:
        self._trials = trials

    @cached_property
    def summary(self) -> pd.DataFrame:
        return make_summary(self._trials)

    @cached_property
    def _cells(self) -> pd.DataFrame:
        """Return the summary with columns instead of an index."""
        return self.summary.reset_index()

    def largest_n(self, fault: str) -> int:
        """Return the largest n at which most algorithms ran under `fault`.

        Those that failed there count too: at a smaller size they might appear to be the best.
        """
        return self._find_largest(fault, "valid")

    def drawn_n(self, fault: str) -> int:
        """Return the largest n at which most algorithms have finished trials."""
        return self._find_largest(fault, "finished")

    def _find_largest(self, fault: str, mark: str) -> int:
        """Return the largest n at which most algorithms have trials with a mark.

        If the fault has no such trials, all of its trials count.
        """
        cells = pick(self._cells, fault=fault)
        if cells[mark].any():
            cells = cells[cells[mark] > 0]
        algorithms = cells["n"].value_counts()
        return int(algorithms[algorithms == algorithms.max()].index.max())

    def at(self, fault: str, n: int = 0) -> pd.DataFrame:
        """Return the summary under `fault` at `n`, or at the largest common n, by algorithm."""
        n = n or self.largest_n(fault)
        return pick(self._cells, fault=fault, n=n).set_index("algorithm")

    def over_n(self, algorithm: str, fault: str) -> pd.DataFrame:
        """Return the summary of `algorithm` under `fault`, indexed by n, ascending.

        It has only the sizes with finished trials.
        """
        mine = pick(self._cells, algorithm=algorithm, fault=fault)
        mine = mine[mine["finished"] > 0]
        return mine.set_index("n").sort_index()
