"""Elections in graphs: their costs in every family and schedule, and the same graph on real processes."""

import pytest

from bench.engines.processes.launcher_client import LauncherClient
from bench.engines.simulate.run_trial import Simulate
from bench.regress.oracle.theorem_check import check_trial
from bench.trial.network.topology import get_graph, graphs_of
from tests.core.algorithms.test_graphs import scenario


@pytest.mark.parametrize("name", ["flood_max", "echo_extinction"])
def test_costs_in_every_graph_and_schedule(name: str) -> None:
    for n in (2, 3, 5, 8, 9, 16):
        for topology in graphs_of(n):
            for seed in range(12):
                starts = ("all", "one", "random:3")[seed % 3]
                latency = ("", "lognormal:2ms:2", "1ms")[seed // 3 % 3]
                dead = (seed % n,) if seed % 2 and n > 2 else ()
                starts = "all" if starts == "one" and dead == (0,) else starts
                plan = scenario(name, topology, n, seed=seed, initiators=starts, latency=latency, dead=dead)
                assert plan.is_disconnected(dead) or check_trial(Simulate(), plan).wrong == [], plan


def test_real_processes_have_the_same_random_graph(engine: LauncherClient) -> None:
    for seed in range(5):
        plan = scenario("flood_max", "random regular", 13, seed=seed, delta=0.05, dead=(seed,))
        real, simulated = (sum(one.run(plan).sent.values()) for one in (engine, Simulate()))
        graph = get_graph("random regular", 13, seed).without((seed,))
        assert real == simulated == 2 * graph.edges * graph.diameter
