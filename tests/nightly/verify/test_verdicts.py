"""`verify` gives the right verdict on each of the small algorithms that the integration test leaves out."""

from pathlib import Path

import pytest

from tests.integration.verify import test_verdicts as sample


@pytest.mark.parametrize("name", [name for name in sample.NODES if name not in sample.SAMPLE])
def test_the_verdict_is_the_right_one(name: str, tmp_path: Path) -> None:
    sample.test_the_verdict_is_the_right_one(name, tmp_path)
