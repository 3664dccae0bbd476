"""Messages to dead nodes count as lost, and a counter that skips is seen."""

from bench.engines.processes.collect.build_execution import make_execution
from bench.engines.processes.ipc import shared_memory as memory
from bench.engines.processes.launcher_client import LauncherClient
from bench.trial.measure_row import make_row
from bench.trial.scenario import Scenario


def test_a_counter_that_skips_is_seen(engine: LauncherClient) -> None:
    scenario = Scenario(algorithm="chang_roberts", ids=(3, 1, 2), seed=1, delta=0.05, horizon=10)
    observation = engine.observe(scenario)
    words = list(observation.nodes[1].after)
    words[memory.RECEIVED] -= 1
    observation.nodes[1].after = tuple(words)
    row, _ = make_row(make_execution(observation, scenario), scenario, "test", 0, 0, engine.name)
    assert row.unaccounted == 1


def test_messages_to_the_dead_are_lost_not_unsent(engine: LauncherClient) -> None:
    scenario = Scenario(
        algorithm="bully", ids=(1, 2, 3, 4, 5), seed=1, delta=0.05, horizon=10, dead=(2, 4), initiators="1"
    )
    row, kinds = make_row(engine.run(scenario), scenario, "test", 0, 0, engine.name)
    counts = {kind.kind: kind.count for kind in kinds}
    assert counts == {"Election": 4, "Ok": 1, "Coordinator": 4}  # Garcia-Molina's protocol, alive {1, 2, 4}, 2 starts
    assert (row.sent, row.received, row.lost) == (9, 4, 5)
