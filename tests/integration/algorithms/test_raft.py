"""Raft's times without a leader over many trials, against the published ones."""

from statistics import median

import pytest

from tests.core.algorithms.test_raft import crashes
from tests.tools.studies.raft_paper import PUBLISHED


def test_the_medians_of_figure_16_are_near_the_published() -> None:
    for lowest, highest in ((150, 155), (150, 300), (50, 100)):
        param = ["raft.behind=2", f"raft.timeout={lowest}", f"raft.spread={highest - lowest}"]
        times = [1e3 * row.leaderless_s for _, row in crashes(100, param=param)]
        assert median(times) == pytest.approx(PUBLISHED[lowest, highest][2], rel=0.2)
