"""The memory of a node and idle heartbeat traffic, measured on real processes."""

import pytest

from algorithms.ring.chang_roberts import ChangRoberts
from bench.commands.pytest_benchmark_helper import run_cell
from bench.engines.processes.launcher_client import LauncherClient
from bench.engines.processes.node_memory import measure_uss_kb
from bench.trial.scenario import Scenario
from tests.helpers.needs import need_linux

HOARDED_KB = 8192


class Hoards(ChangRoberts):
    """Holds a block of memory in each node."""

    def init(self) -> None:
        super().init()
        self.hoard = b"x" * (HOARDED_KB * 1024)


def test_the_memory_of_a_node_is_its_own_and_not_that_of_an_earlier_algorithm() -> None:
    need_linux()
    names = (f"{__name__}:{Hoards.__name__}", "chang_roberts")
    with LauncherClient(names) as pool:
        # Most of these nodes keep their processes, and so their hoard
        scenarios = [Scenario(algorithm=it, ids=tuple(range(1, 21)), seed=1, delta=1, horizon=60) for it in names]
        large, small = measure_uss_kb([pool], scenarios)
    assert 0 < small < HOARDED_KB
    assert large - small == pytest.approx(HOARDED_KB, rel=0.25)


@pytest.mark.nightly
def test_an_idle_cluster_sends_2n_minus_1_heartbeats_a_period() -> None:
    detector = "heartbeat:period=200ms,timeout=3s"
    options = {"algorithms": "ring", "nodes": "4", "faults": "none:for=2s", "detector": detector}
    rows, _ = run_cell(options | {"trials": "2", "delta": "1s"})
    assert [row.idle_messages_s for row in rows] == pytest.approx([7 / 0.2] * 2, rel=0.2)
    assert [row.uss_kb is not None for row in rows] == [False, True]
