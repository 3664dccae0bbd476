"""Every fault with each detector in simulation, at further sizes."""

import pytest

from tests.integration.engines.simulate import test_faults as sample
from tests.integration.engines.simulate.test_faults import cells


@pytest.mark.parametrize("sizes", [(3, 5)])
@pytest.mark.parametrize(("fault", "detector"), list(cells()))
def test_every_fault_strikes_and_inside_the_model_one_leader_remains(fault, detector, sizes):
    sample.test_every_fault_strikes_and_inside_the_model_one_leader_remains(fault, detector, sizes)
