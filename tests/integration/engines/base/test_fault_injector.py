"""Which nodes act on a crash: a leader that never lived, and a search of all schedules."""

import pytest

from algorithms.model import Model, Node
from bench.engines.processes.launcher_client import LauncherClient
from bench.engines.simulate.run_trial import Simulate
from bench.trial.row import make_row
from bench.trial.scenario import Scenario
from bench.verify.explorer.search import explore
from tests.helpers.state_spaces import LIMIT, make


class ElectsTheDead(Node):
    """Follows node 3, whether that is alive or not."""

    model = Model("complete", "asynchronous", "reliable", "none")

    def on_start(self) -> None:
        self.elect(3)


def test_nobody_is_reminded_of_a_leader_that_never_lived_if_nothing_fails() -> None:
    algorithm = f"{__name__}:{ElectsTheDead.__name__}"
    scenario = Scenario(algorithm=algorithm, ids=(1, 2, 3), seed=1, delta=0.05, horizon=10, initiators="0,1", dead=(2,))
    with LauncherClient((algorithm,)) as processes:
        for one in (Simulate(), processes):
            row, _ = make_row(one.run(scenario), scenario, "", 0, 0, one.name)
            assert row.verdict == "no_leader"


@pytest.mark.parametrize(("algorithm", "recoveries"), [("bully", 0)])
def test_all_survivors_agree_if_only_one_acts_on_a_crash_at_first(algorithm: str, recoveries: int) -> None:
    found = explore(make(algorithm, (1, 2, 3), 2, "one", recoveries), LIMIT)
    assert (found.violation, found.exhausted) == (None, True)
