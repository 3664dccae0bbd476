"""A simulation that runs away is given up."""

import pytest

from bench.engines.simulate.nontermination import diagnose_nontermination
from bench.engines.simulate.recording import record
from bench.engines.simulate.run_trial import Simulate
from tests.core.engines.simulate.test_nontermination import scenario


@pytest.mark.parametrize(("name", "reason"), [("Doubles", "messages multiply forever: Ping, ")])
def test_a_simulation_that_runs_away_is_given_up(name: str, reason: str) -> None:
    """Long before its horizon: no time passes in one, and the other would have filled the memory."""
    endless = scenario(f"tests.helpers.nodes:{name}")
    assert Simulate().run(endless).stop == "horizon"
    execution, _ = record(endless)
    assert execution.stop == "horizon"
    assert str(diagnose_nontermination(endless)).startswith(reason)
