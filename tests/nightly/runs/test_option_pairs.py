"""No option or fault is dropped in silence: every fault with every option, on every engine."""

import pytest

from tests.core.runs.test_option_pairs import TARGETS
from tests.integration.runs import test_option_pairs as sample

CASES = [(name, form) for name, target in TARGETS.items() for form in target.forms]


@pytest.mark.parametrize(("name", "form"), [case for case in CASES if case not in sample.SAMPLE])
def test_a_fault_with_each_option_and_each_fault(name, form):
    sample.test_a_fault_with_each_option_and_each_fault(name, form)
