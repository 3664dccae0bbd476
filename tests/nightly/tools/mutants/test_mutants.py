"""Each planted error that the integration test leaves out is caught by the smallest check that can catch it."""

from pathlib import Path

import pytest

from tests.integration.tools.mutants import test_mutants as sample
from tests.tools.mutants.catalogue import MUTANTS, Mutant


@pytest.mark.parametrize("mutant", [it for it in MUTANTS if it not in sample.SAMPLE], ids=sample.name)
def test_a_mutant_is_caught(mutant: Mutant, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    sample.test_a_mutant_is_caught(mutant, tmp_path, monkeypatch)
