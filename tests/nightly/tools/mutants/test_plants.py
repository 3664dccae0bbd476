"""The gate judges planted changes of further algorithms. `make mutants` tries all of them."""

import pytest

from tests.integration.tools.mutants import test_plants as sample
from tests.tools.mutants.plants import Plant


@pytest.mark.parametrize("plant", [it for it in sample.CHOSEN if it not in sample.SAMPLE], ids=str)
def test_a_planted_change_is_judged(plant: Plant) -> None:
    sample.test_a_planted_change_is_judged(plant)
