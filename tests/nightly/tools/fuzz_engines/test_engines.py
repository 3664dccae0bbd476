"""The engines agree on right and wrong algorithms, also after a recovery."""

import pytest

from bench.verify.explorer.properties import Properties
from tests.integration.tools.fuzz_engines.test_engines import Dazed, judge
from tests.tools.fuzz_engines.judges import Case, find_contradictions


@pytest.mark.parametrize(
    "name", ["Roll", "DrawsFromModule", "CountsCalls", "Inherits", "Faint", "Certain", "Reassures", "Restless"]
)
def test_they_agree_on_what_is_right_and_wrong(name: str) -> None:
    assert judge(name, crashes=int(name == "Inherits")) == []


def test_an_error_after_a_node_came_back_is_found(monkeypatch: pytest.MonkeyPatch) -> None:
    case = Case(f"{Dazed.__module__}:Dazed", 2, crashes=1, recoveries=1)
    assert [*find_contradictions(case, 1)] == []
    monkeypatch.setattr(Properties, "agreement_violation", lambda *_: None)
    found = "".join(find_contradictions(case, 1))
    assert "verify calls it safe, but a simulated election" in found
    assert "verify calls it safe, but a plain search finds" in found
