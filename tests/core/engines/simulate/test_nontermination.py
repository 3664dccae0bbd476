"""An election that never ends is recognised and named."""

import pytest

from algorithms import ALGORITHMS
from bench.engines.simulate.nontermination import diagnose_nontermination
from bench.trial.faults.parser import parse_joined
from bench.trial.scenario import Scenario


def scenario(algorithm: str) -> Scenario:
    return Scenario(algorithm=algorithm, ids=(2, 3, 1), seed=1, delta=0.001, horizon=1)


@pytest.mark.parametrize("name", ["Turns", "Chatters"])
def test_messages_that_circle_are_named(name: str) -> None:
    assert str(diagnose_nontermination(scenario(f"tests.helpers.nodes:{name}"))).startswith(
        "messages keep circulating: Ping, "
    )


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
