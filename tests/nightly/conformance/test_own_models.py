"""Users' algorithms of any style pass the conformance suite, which tells a bug from a failed rerun."""

import json

import pytest

from bench.regress.oracle.checked_simulation import NonconformingError
from bench.verify.conformance.invariants import RerunError
from bench.verify.conformance.model_checks import verify_by_default
from bench.verify.rerun import CANNOT_RERUN
from tests.helpers.commands import bench
from tests.helpers.user_algorithms import USER_ALGORITHMS

# A node of the ring may restart before heartbeats notice its crash
NOT_ALWAYS_RERUN = ("ack_ring",)


@pytest.mark.parametrize("name", USER_ALGORITHMS)
def test_a_correct_algorithm_conforms(name: str) -> None:
    found = json.loads(bench("verify", "--conformance", str(USER_ALGORITHMS[name]), "--json").stdout)
    assert (CANNOT_RERUN in found["reason"]) == (name in NOT_ALWAYS_RERUN)


def test_conformance_tells_a_bug_from_a_failed_rerun() -> None:
    with pytest.raises(NonconformingError) as raised:
        verify_by_default("tests.faulty_algorithms.own_models:FailsInPairs")
    assert raised.type is not RerunError
    said = bench("verify", "--conformance", "tests.faulty_algorithms.own_models:TightSlots").stdout
    assert f"note    interleavings: {CANNOT_RERUN}: two leaders" in said
    assert f"checks passed, but {CANNOT_RERUN}" in said
