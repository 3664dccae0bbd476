"""Each cell of the table in `bench/docs/verdicts.md` is the verdict that `verify` gives."""

from pathlib import Path

import pytest

from tests.integration.verify import test_verdict_table as sample

CELLS = [(algorithm, options) for algorithm, row in sample.read_table().items() for options in row]


@pytest.mark.parametrize(("algorithm", "options"), [cell for cell in CELLS if cell not in sample.SAMPLE])
def test_the_verdict_is_that_of_the_table(algorithm: str, options: str, tmp_path: Path) -> None:
    sample.test_the_verdict_is_that_of_the_table(algorithm, options, tmp_path)
