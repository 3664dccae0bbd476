"""`--ids best` and `worst` against every arrangement of up to six nodes, in every variant."""

from itertools import product

import pytest

from algorithms import ALGORITHMS
from bench.regress.oracle.theorem_check import variants
from tests.core.engines.test_extreme_ids import DECLARING, list_wrong


@pytest.mark.parametrize("algorithm", DECLARING)
def test_no_arrangement_of_up_to_six_nodes_beats_a_case_in_any_variant(algorithm: str) -> None:
    cases = product(range(3, 7), variants(ALGORITHMS[algorithm]))
    assert [wrong for n, parameters in cases for wrong in list_wrong(algorithm, n, parameters)] == []
