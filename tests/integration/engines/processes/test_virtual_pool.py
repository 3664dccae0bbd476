"""On the virtual clock, each cluster of the catalogue has a core of its own, if all cores are used."""

import os

import pytest

from bench.engines.processes.virtual_pool import VirtualPool
from bench.trial.scenario import Scenario
from tests.helpers.needs import need_linux


@pytest.fixture
def cores():
    """Restrict this process to two cores."""
    need_linux()
    usual = os.sched_getaffinity(0)
    if len(usual) < 2:
        pytest.skip("needs two cores")
    two = set(sorted(usual)[:2])
    os.sched_setaffinity(0, two)
    yield two
    os.sched_setaffinity(0, usual)


def list_cores_of_nodes(pool, algorithm, n, workers):
    """Run a trial on each worker, and return the cores on which the nodes of each may run."""
    trial = Scenario(algorithm=algorithm, ids=tuple(range(1, n + 1)), seed=1, delta=1, horizon=60, virtual_clock=True)
    trials = [trial] * workers
    ended = pool.run(pool.prepare(workers, trials), trials)
    return sorted(sorted({it for node in seen.nodes for it in os.sched_getaffinity(node.pid)}) for _, seen in ended)


def test_a_cluster_keeps_to_one_core_unless_another_would_be_idle(cores):
    with VirtualPool(("ring",)) as pool:
        assert list_cores_of_nodes(pool, "ring", n=4, workers=2) == [[core] for core in sorted(cores)]
        assert list_cores_of_nodes(pool, "ring", n=3, workers=1) == [sorted(cores)]


@pytest.mark.nightly
def test_a_users_code_may_use_all_cores(cores):
    name = "tests.user_algorithms.costly:Working"
    with VirtualPool((name,)) as pool:
        assert list_cores_of_nodes(pool, name, n=3, workers=2) == [sorted(cores)] * 2
