"""Large rings: a node holds few pipes and little memory, and counts stay exact."""

import errno
import os
import subprocess
import sys
import tracemalloc
from pathlib import Path

import msgspec
import pytest

from bench.engines.base.node_factory import node_maker
from bench.engines.processes import launcher_client
from bench.engines.processes.ipc.shared_memory import SharedMemory
from bench.engines.processes.launcher_client import LauncherClient
from bench.trial.faults.parser import parse_joined
from bench.trial.measure_row import make_row
from bench.trial.scenario import Scenario
from tests.helpers.nightly import parametrize


@pytest.mark.skipif(not sys.platform.startswith("linux"), reason="descriptors are listed in /proc")
@parametrize("n", [7], nightly=[1, 2, 3])
def test_on_a_ring_a_node_holds_the_pipes_to_its_neighbours_alone(n: int) -> None:
    scenario = Scenario(algorithm="franklin", ids=tuple(range(1, n + 1)), seed=1, delta=0.05, horizon=20)
    with LauncherClient(("franklin",)) as engine:
        opened = engine.open(n, ring=True)
        held = [len(list(Path(f"/proc/{pid}/fd").iterdir())) for pid in opened.pids]
        row, _ = make_row(engine.run(scenario), scenario, "", 0, 0, engine.name)
        assert tuple(node.pid for node in engine.observe(scenario).nodes) == opened.pids
    assert held == [5 + len({1 % n, -1 % n})] * n  # the standard ones, claim, its inbox; the neighbours' inboxes
    assert (row.verdict, row.unaccounted) == ("elected", 0)


@pytest.mark.parametrize("algorithm", ["chang_roberts", "franklin", "ring"])
@pytest.mark.parametrize("faults", ["none", "leader-crash"])
def test_what_a_node_of_a_ring_takes_does_not_grow_with_the_ring(algorithm: str, faults: str) -> None:
    """Not even for a moment, because a process keeps memory that it once needed."""

    def measure(n: int) -> int:
        memory = SharedMemory(n, 1)
        plan = Scenario(
            algorithm=algorithm, ids=tuple(range(n, 2 * n)), seed=1, delta=1, horizon=1, faults=parse_joined(faults)
        )
        memory.write_scenario(plan)
        tracemalloc.start()
        scenario = memory.read_scenario()
        node = node_maker(scenario, scenario.steady)(n - 1, 0)
        _, peak = tracemalloc.get_traced_memory()
        tracemalloc.stop()
        assert node.id == 2 * n - 1
        return peak

    # The first time creates what is needed only once, and other threads may take memory meanwhile
    small, large = (min(measure(n) for _ in range(4)) for n in (1000, 9000))
    assert large - small < 1000


def test_a_scenario_is_read_as_it_was_written() -> None:
    scenario = Scenario(
        algorithm="raft",
        ids=(7, 2**62 - 1, 3),
        seed=1,
        delta=0.5,
        horizon=2,
        parameters={"drift": "0"},
        dead=(1,),
        faults=parse_joined("crash:random=1"),
    )
    memory = SharedMemory(3, 0)
    memory.write_scenario(scenario)
    read = memory.read_scenario()
    assert msgspec.structs.replace(read, ids=tuple(read.ids)) == scenario


def test_a_node_that_the_system_will_not_start_is_named() -> None:
    code = """
import os, resource
from multiprocessing import Pipe
from bench.engines.processes.control.local_nodes import LocalNodes, TrialAbortedError
if not os.getuid():
    os.setuid(65534)  # the limit does not apply to root
resource.setrlimit(resource.RLIMIT_NPROC, (1, 1))
try:
    LocalNodes(2, Pipe()[0])
except TrialAbortedError as stuck:
    print(stuck)
"""
    done = subprocess.run([sys.executable, "-c", code], capture_output=True, check=True, text=True)
    assert done.stdout.strip() == f"node 0 of 2 cannot be started: {os.strerror(errno.EAGAIN)}"


def test_large_rings_are_sparse_until_something_fails(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(launcher_client, "MAX_FULL_MESH", 4)
    calm = Scenario(algorithm="chang_roberts", ids=(3, 1, 5, 2, 4), seed=1, delta=0.05, horizon=20)
    crash = msgspec.structs.replace(calm, faults=parse_joined("leader-crash"))
    with LauncherClient(("chang_roberts", "lamport")) as engine:
        for scenario, sparse in (
            (calm, True),
            (crash, False),
            (calm, False),  # no reason to start again
        ):
            row, _ = make_row(engine.run(scenario), scenario, "", 0, 0, engine.name)
            assert (row.verdict, row.unaccounted, engine.ring) == ("elected", 0, sparse)
    for scenario in (
        msgspec.structs.replace(calm, algorithm="lamport"),
        msgspec.structs.replace(calm, dead=(1,)),
        msgspec.structs.replace(calm, detector="heartbeat:period=20ms,timeout=100ms"),
        crash,
    ):
        assert not launcher_client.stays_on_ring(scenario)


@pytest.mark.nightly
def test_a_ring_of_2000_elects_and_counts_exactly() -> None:
    n = 2000
    scenario = Scenario(algorithm="chang_roberts", ids=tuple(range(1, n + 1)), seed=1, delta=60, horizon=600)
    with LauncherClient(("chang_roberts",)) as engine:
        row, _ = make_row(engine.run(scenario), scenario, "", 0, 0, engine.name)
        assert engine.ring
    assert (row.verdict, row.messages, row.unaccounted) == ("elected", 3 * n - 1, 0)
