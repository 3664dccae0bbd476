"""Planted errors, at least ten in each of the first algorithms: each is caught by the smallest check that can catch it."""

from collections import Counter
from pathlib import Path

import pytest

from bench.oracle.checked_simulation import CheckedSimulator, NonconformingError
from bench.verify.conformance.invariants import RerunError
from bench.verify.conformance.main import checks
from tests.helpers.nightly import parametrize
from tests.tools.mutants.catalogue import MUTANTS, Mutant, plant

HOW_IT_IS_WRITTEN = {"imports", "knowledge"}  # an error in what an algorithm does is none in that
SAMPLE = MUTANTS[::16]  # the others run nightly


def catching(algorithm: str, only: set[str]) -> set[str]:
    """Those of the checks in `only` that fail in simulation."""
    found = set()
    for check in checks(algorithm, CheckedSimulator()):
        if check.run is None or check.name not in only:
            continue
        try:
            check.run()
        except RerunError:
            pass  # it does not fail the algorithm
        except NonconformingError:
            found.add(check.name)
    return found


def test_no_planted_error_was_lost() -> None:
    planted = Counter(mutant.algorithm for mutant in MUTANTS)
    assert len(planted) >= 22
    assert min(planted.values()) >= 10
    assert len({(mutant.algorithm, mutant.error) for mutant in MUTANTS}) == len(MUTANTS)


def name(mutant: Mutant) -> str:
    return f"{mutant.algorithm.split('.')[1]}-{mutant.error.replace(' ', '-')}"


@parametrize("mutant", SAMPLE, nightly=MUTANTS, ids=name)
def test_a_mutant_is_caught(mutant: Mutant, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.syspath_prepend(tmp_path)
    planted = plant(tmp_path, mutant.algorithm, mutant.old, mutant.new)
    assert catching(planted, {mutant.caught_by, *HOW_IT_IS_WRITTEN}) == {mutant.caught_by}
