"""Faults in simulation: each one at further sizes, and long ones give the same row twice."""

import pytest

from tests.core.engines.simulate import test_faults as core
from tests.integration.engines.simulate import test_faults as integration
from tests.integration.engines.simulate.test_faults import cells


@pytest.mark.parametrize("sizes", [(3, 5)])
@pytest.mark.parametrize(("fault", "detector"), list(cells()))
def test_every_fault_strikes_and_inside_the_model_one_leader_remains(fault, detector, sizes):
    integration.test_every_fault_strikes_and_inside_the_model_one_leader_remains(fault, detector, sizes)


@pytest.mark.parametrize("fault", ["churn:rate=20", "duplicate:0.3"])
def test_the_same_scenario_gives_the_same_row(fault):
    core.test_the_same_scenario_gives_the_same_row(fault)
