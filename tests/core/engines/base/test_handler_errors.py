"""Algorithms that raise exceptions: every engine reports them in the same way, and the next trial runs."""

import pytest

from bench.engines.processes.launcher_client import LauncherClient
from bench.engines.simulate.recording import record
from bench.engines.simulate.run_trial import Simulate
from bench.errors import HarnessError
from bench.trial.measure_row import make_row
from bench.trial.scenario import Scenario
from tests.helpers.handler_errors import PLANTED, line_of


@pytest.mark.parametrize(("node_class", "says", "where"), PLANTED, ids=[it.__name__ for it, _, _ in PLANTED])
def test_an_algorithm_that_raises_is_named_with_node_and_event(
    engine: LauncherClient, node_class: type, says: str, where: str
) -> None:
    name = f"tests.helpers.nodes:{node_class.__name__}"
    scenario = Scenario(algorithm=name, ids=(3, 1, 2), seed=1, delta=0.05, horizon=20)
    simulated = Simulate().run(scenario)
    recorded, events = record(scenario)
    assert simulated.error == recorded.error
    assert bool(events) == (says != PLANTED[1][1])
    real = engine.run(scenario)
    for execution in (simulated, recorded, real):
        row, _ = make_row(execution, scenario, "", 0, 0, "")
        assert (row.stop, row.verdict, row.is_broken) == ("error", "unknown", True)
        assert row.error.startswith(f"{name}: node ")
        assert says in row.error
        if where:
            assert row.error.endswith(f"(nodes.py, line {line_of(node_class, where)})")
        if execution is not real:  # the counts of a process that ends are lost
            assert row.unaccounted == 0
    ring = Scenario(algorithm="ring", ids=(3, 1, 2), seed=1, delta=0.05, horizon=20)
    assert make_row(Simulate().run(ring), ring, "", 0, 0, "")[0].verdict == "elected"


def test_a_lack_of_memory_is_no_fault_of_a_node(engine: LauncherClient) -> None:
    scenario = Scenario(algorithm="tests.helpers.nodes:LacksMemory", ids=(3, 1, 2), seed=1, delta=0.05, horizon=20)
    with pytest.raises(HarnessError, match=r"^out of memory in a trial of .*LacksMemory on 3 nodes"):
        Simulate().run(scenario)
    row, _ = make_row(engine.run(scenario), scenario, "", 0, 0, "")
    assert (row.stop, row.is_broken) == ("killed", False)
    assert row.error.startswith("out of memory")


def test_an_observer_sees_what_was_raised_as_it_is() -> None:
    scenario = Scenario(algorithm="tests.helpers.nodes:Raises", ids=(3, 1, 2), seed=1, delta=0.05, horizon=20)
    with pytest.raises(RuntimeError, match="planted"):
        Simulate().run(scenario, lambda *_: None)
