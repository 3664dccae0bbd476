"""A ring of thousands of real processes."""

from bench.engines.processes.launcher_client import LauncherClient
from bench.trial.row import make_row
from bench.trial.scenario import Scenario


def test_a_ring_of_2000_elects_and_counts_exactly() -> None:
    n = 2000
    scenario = Scenario(algorithm="chang_roberts", ids=tuple(range(1, n + 1)), seed=1, delta=60, horizon=600)
    with LauncherClient(("chang_roberts",)) as engine:
        row, _ = make_row(engine.run(scenario), scenario, "", 0, 0, engine.name)
        assert engine.ring
    assert (row.verdict, row.messages, row.unaccounted) == ("elected", 3 * n - 1, 0)
