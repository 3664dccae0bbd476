"""Every algorithm that expects no fault elects again after a partition."""

import pytest

from algorithms import ALGORITHMS
from tests.core.runs.test_fair_contest import run as run


@pytest.mark.parametrize("fault", ["halves,for=450ms", "halves,for=600ms", "minority,for=600ms", "bridge,for=450ms"])
def test_an_election_that_a_partition_interrupts_is_repeated(run, fault):
    one_shot = [name for name, it in ALGORITHMS.items() if it.model.failures == "none" and it.model.start == "any"]
    trials = run(algorithms=one_shot, nodes=7, faults=f"partition:{fault}", trials=3)
    assert trials.loc[trials["verdict"] != "elected", "algorithm"].tolist() == []
    assert not trials["violations"].any()
