"""Elections that never end: timers that let no time pass, and what `verify` says and writes."""

from pathlib import Path

import pytest

from bench.verify.main import run_verify
from bench.verify.options import VerifyOptions
from tests.integration.engines.simulate import test_nontermination as sample


@pytest.mark.parametrize(("name", "reason"), [("Rushes", "timers fire forever, and no time passes")])
def test_a_simulation_that_runs_away_is_given_up(name, reason):
    sample.test_a_simulation_that_runs_away_is_given_up(name, reason)


def test_verify_names_it_and_each_failure_has_files_of_its_own(tmp_path: Path) -> None:
    said: list[str] = []
    question = VerifyOptions(
        algorithms=("tests.helpers.nodes:Turns", "tests.helpers.nodes:TwoLeaders"),
        nodes=(1, 2, 2),
        initiators="all",
        out=tmp_path,
    )
    assert run_verify(question, said.append) == 1
    assert any("messages keep circulating: Ping" in line for line in said)
    names = {f"{name}-n2{more}.html" for name, more in (("Turns", ""), ("Turns", "-2"), ("TwoLeaders", ""))}
    assert {path.name for path in tmp_path.glob("*.html")} > names
    assert len(list(tmp_path.glob("*.html"))) == 4
