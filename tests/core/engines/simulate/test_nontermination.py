"""An election that never ends is recognised and named."""

from pathlib import Path

import pytest

from algorithms import ALGORITHMS
from bench.engines.simulate.nontermination import diagnose_nontermination
from bench.engines.simulate.recording import record
from bench.engines.simulate.run_trial import Simulate
from bench.trial.faults.parser import parse_joined
from bench.trial.scenario import Scenario
from bench.verify.main import run_verify
from bench.verify.options import VerifyOptions
from tests.helpers.nightly import parametrize


def scenario(algorithm: str) -> Scenario:
    return Scenario(algorithm=algorithm, ids=(2, 3, 1), seed=1, delta=0.001, horizon=1)


@pytest.mark.parametrize("name", ["Turns", "Chatters"])
def test_messages_that_circle_are_named(name: str) -> None:
    assert diagnose_nontermination(scenario(f"tests.helpers.nodes:{name}")) == "messages never stop (mostly Ping)"


def test_votes_that_split_are_named() -> None:
    assert str(diagnose_nontermination(scenario("tests.helpers.nodes:Splits"))).startswith("endless split votes: ")


def test_an_election_that_nobody_can_win_is_named() -> None:
    """No message arrives, because the only other node is dead."""
    lonely = Scenario(
        algorithm="raft", ids=(1, 2), seed=1, delta=0.001, horizon=20, faults=parse_joined("leader-crash")
    )
    assert str(diagnose_nontermination(lonely)).startswith("no candidate can win: ")


@pytest.mark.parametrize("name", ALGORITHMS)
def test_the_catalogue_ends(name: str) -> None:
    assert diagnose_nontermination(scenario(name)) is None


@parametrize(
    ("name", "reason"),
    [("Doubles", "messages multiply forever: Ping, ")],
    nightly=[("Rushes", "timers fire forever, and no time passes")],
)
def test_a_simulation_that_runs_away_is_given_up(name: str, reason: str) -> None:
    """Long before its horizon: no time passes in one, and the other would have filled the memory."""
    endless = scenario(f"tests.helpers.nodes:{name}")
    assert Simulate().run(endless).stop == "horizon"
    execution, _ = record(endless)
    assert execution.stop == "horizon"
    assert str(diagnose_nontermination(endless)).startswith(reason)


@pytest.mark.nightly
def test_verify_names_it_and_each_failure_has_files_of_its_own(tmp_path: Path) -> None:
    said: list[str] = []
    question = VerifyOptions(
        algorithms=("tests.helpers.nodes:Turns", "tests.helpers.nodes:TwoLeaders"),
        nodes=(1, 2, 2),
        initiators="all",
        out=tmp_path,
    )
    assert run_verify(question, said.append) == 1
    assert any("messages never stop (mostly Ping)" in line for line in said)
    names = {f"{name}-n2{more}.html" for name, more in (("Turns", ""), ("Turns", "-2"), ("TwoLeaders", ""))}
    assert {path.name for path in tmp_path.glob("*.html")} > names
    assert len(list(tmp_path.glob("*.html"))) == 4
