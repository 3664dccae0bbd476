"""A `print` in an algorithm does not bury the verdict of the longer checks."""

import pytest

from tests.integration._support import test_limited_prints as sample


@pytest.mark.parametrize(
    "words", ["regress -a loud.py --max-messages 0 -x", "verify --conformance loud.py -e processes"]
)
def test_a_check_ends_with_the_count_and_its_verdict(words, tmp_path):
    sample.test_a_check_ends_with_the_count_and_its_verdict(words, tmp_path)
