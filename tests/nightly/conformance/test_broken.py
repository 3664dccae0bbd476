"""Of the whole conformance suite, only the expected checks catch each broken algorithm."""

from pathlib import Path

import pytest

from bench.regress.oracle.checked_simulation import CheckedSimulator
from bench.verify.conformance.main import checks
from tests.faulty_algorithms.broken import BROKEN, Change
from tests.integration.verify.test_broken import failing, load, name


def test_what_the_broken_are_made_from_is_right() -> None:
    assert failing("tests.faulty_algorithms.broken:Flood") == set()
    idle = [
        check.name for check in checks("tests.faulty_algorithms.broken:Flood", CheckedSimulator()) if check.run is None
    ]
    assert idle == ["minority", "adversity"]  # one live node is enough for it, and it does not send again what was lost


@pytest.mark.parametrize("broken", BROKEN, ids=name)
def test_no_other_check_catches_a_broken_node(
    broken: str | Change, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    assert failing(load(broken, tmp_path, monkeypatch)) == BROKEN[broken]
