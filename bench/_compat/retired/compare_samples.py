"""Compare two samples as `compare` did when it tested each cell alone."""

from collections.abc import Sequence
from typing import NamedTuple

import numpy as np

from bench.report.data.grouping import CellKey, Values
from bench.report.diff.rank_sum import Stratum, compute_p, distribute_u
from bench.report.diff.significance import Significance, stratified_rank_test


class SamplePair(NamedTuple):
    """The values of both runs in one cell."""

    cell: CellKey
    old: Values
    new: Values
    grown: bool  # whether the new ones are higher
    delta: float  # how many times as long nodes wait in the second run


class MannWhitneyResult(NamedTuple):
    """The result of a Mann-Whitney U test."""

    u: float  # pairs in which the first sample's value is higher; ties count half
    p: float


def rank_test(old: Values, new: Values) -> tuple[Significance, bool]:
    """Run the Mann-Whitney U test, and also return whether `new` has the higher values."""
    significance, direction = stratified_rank_test([(old, new)])
    return significance, direction > 0


def mann_whitney_u(first: Sequence[float], second: Sequence[float]) -> MannWhitneyResult:
    """Run a two-sided Mann-Whitney U test on two samples."""
    stratum = Stratum.rank(np.array(second), np.array(first))
    return MannWhitneyResult(stratum.excess + len(first) * len(second) / 2, compute_p([stratum]))


def exact_u_tail(least: int, m: int, n: int) -> float:
    """Return P(U >= least) under the null hypothesis, for samples of `m` and `n` values."""
    ranks = tuple(range(2, 2 * (m + n) + 1, 2))
    return float(distribute_u(ranks, m, n)[2 * least :].sum())
