"""The stored comparisons of real systems do not count as sweeps."""

import pytest

import bench
from tests import ROOT


@pytest.mark.parametrize("name", ["studies/ttl", "systems"])
def test_comparisons_of_real_systems_keep_their_own_figures(name):
    assert bench.read(ROOT / "results" / name).swept.trials.empty
