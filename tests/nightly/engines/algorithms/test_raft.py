"""Raft's split votes over many trials, against Ongaro's formula."""

import math

import pytest

from tests.core.algorithms.test_raft import crashes
from tests.tools.studies.raft_paper import split_probability


@pytest.mark.parametrize(("n", "survivors", "share"), [(5, 3, 0.2), (5, 4, 0.1), (9, 5, 0.2)])
def test_votes_split_as_often_as_ongaro_says(n: int, survivors: int, share: float) -> None:
    chance, trials = split_probability(n, survivors, share), 500
    param, faults = ["raft.timeout=100", "raft.spread=100"], f"leader-crash+delay:{100 * share:g}ms"
    rows = crashes(trials, nodes=[n], dead=list(range(n - survivors - 1)), param=param, faults=faults, latency="0")
    split = sum(row.epochs > 1 for _, row in rows)
    assert abs(split / trials - chance) <= 4 * math.sqrt(chance * (1 - chance) / trials)
