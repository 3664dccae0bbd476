"""The patterns of the search reach the tight worst cases at every size up to 32."""

import pytest

from tests.integration.engines import test_extreme_search as sample
from tests.integration.engines.test_extreme_search import TIGHT


@pytest.mark.parametrize("sizes", [range(2, 32)])
@pytest.mark.parametrize("algorithm", TIGHT)
def test_the_patterns_alone_reach_a_tight_worst_case(algorithm, sizes, monkeypatch):
    sample.test_the_patterns_alone_reach_a_tight_worst_case(algorithm, sizes, monkeypatch)
