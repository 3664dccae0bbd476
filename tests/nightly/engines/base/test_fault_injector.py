"""All schedules of further algorithms, if only one node acts on a crash at first."""

import pytest

from tests.integration.engines.base import test_fault_injector as sample


@pytest.mark.parametrize(
    ("algorithm", "recoveries"), [("lamport", 0), ("invitation", 0), ("chang_roberts", 1), ("afek_gafni", 1)]
)
def test_all_survivors_agree_if_only_one_acts_on_a_crash_at_first(algorithm, recoveries):
    sample.test_all_survivors_agree_if_only_one_acts_on_a_crash_at_first(algorithm, recoveries)
