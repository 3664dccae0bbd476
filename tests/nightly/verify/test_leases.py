"""The manual's lease passes `verify` and the conformance suite, unless its holder outstays its grant."""

from pathlib import Path

import pytest

from bench._support.verdict import Decision
from tests.helpers.commands import bench
from tests.helpers.process_trials import LEASE
from tests.integration.verify.test_leases import TWO_LEADERS, examine


@pytest.mark.parametrize("hold", [None, 10])
def test_the_example_is_safe_up_to_its_lease(hold: int | None, tmp_path: Path) -> None:
    found, said = examine(LEASE, tmp_path, hold, crashes=1)
    assert found.outcome == Decision.PASS
    assert "an isolated node with the shortest random delays" in said
    assert "isolated" not in found.reason  # so none of that was only sampled


@pytest.mark.parametrize("seed", range(1, 6))
def test_no_seed_hides_a_holder_that_stays_too_long(seed: int, tmp_path: Path) -> None:
    assert examine(LEASE, tmp_path, 10.01, crashes=1, seed=seed)[0].reason.startswith(TWO_LEADERS)


def test_the_example_conforms() -> None:
    bench("verify", "--conformance", LEASE)
