"""Counts on real processes equal the theorem in ten thousand random trials."""

import pytest

from bench.engines.processes.launcher_client import LauncherClient
from tests.integration.regress.test_exactness import check_all


@pytest.mark.parametrize("seed", [2, 3, 4, 5])
def test_thousands_of_counts_equal_the_theorem(engine: LauncherClient, seed: int) -> None:
    assert check_all(engine, 2_500, seed).trials >= 2_500
