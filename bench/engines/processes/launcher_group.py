"""Hold several workers, and hand them trials. A worker is a launcher with its nodes."""

import math
from collections import deque
from collections.abc import Iterator, Sequence
from contextlib import ExitStack
from multiprocessing.connection import wait

from bench.engines.processes.ipc.launcher_protocol import Observation
from bench.engines.processes.launcher_client import LauncherClient, needs_ring_cluster
from bench.engines.processes.measure_hop_bound import HOP_ALGORITHM, MEASUREMENT_TIMEOUT
from bench.engines.processes.testbed import choose_warm_up, without_faults
from bench.trial.scenario import Scenario, is_program

Numbered = tuple[int, Scenario]


def list_warm_ups(scenarios: Sequence[Scenario]) -> list[Scenario]:
    """Return the unrecorded trials that complete the start of a cluster for `scenarios`.

    16 new nodes used 114 ms of CPU time in their first election, and 46 ms after one on a ring.
    A node starts an external program in the first trial that needs it.
    """
    ring = Scenario(
        algorithm=HOP_ALGORITHM,
        ids=tuple(range(1, scenarios[0].n + 1)),
        seed=1,
        delta=1.0,
        horizon=MEASUREMENT_TIMEOUT,
        latency="10us",
        virtual_clock=scenarios[0].virtual_clock,
    )
    programs = {it.algorithm: it for it in scenarios if is_program(it.algorithm)}
    return [ring, *map(without_faults, programs.values())]


def warm_up(workers: Sequence[LauncherClient], scenarios: Sequence[Scenario]) -> None:
    """Return once each worker has a warm cluster for `scenarios`."""
    n = scenarios[0].n
    ring = needs_ring_cluster(scenarios[0])
    is_virtual = bool(scenarios[0].virtual_clock)
    unready = [worker for worker in workers if (worker.n, worker.ring) != (n, ring)]
    for worker in unready:
        worker.prepare(n, ring, is_virtual)
    for worker in unready:
        worker.open(n, ring, is_virtual=is_virtual)
    for scenario in list_warm_ups(scenarios):
        for worker in workers:
            worker.begin(scenario)
        for worker in workers:
            worker.finish()


class LauncherGroup(ExitStack):
    """The workers of one clock. Use it as a context manager: leaving it stops every worker.

    Attributes:
        wall_s: how long the last trial of each algorithm and fault took.
    """

    def __init__(self, algorithms: tuple[str, ...]) -> None:
        super().__init__()
        self.algorithms = (*algorithms, HOP_ALGORITHM)
        self.workers: list[LauncherClient] = []
        self.running: dict[LauncherClient, Numbered] = {}
        self.wall_s: dict[tuple[str, str], float] = {}

    def get_workers(self, count: int) -> list[LauncherClient]:
        """Return the first `count` workers, and start those that are missing."""
        while len(self.workers) < count:
            self.workers.append(self.enter_context(LauncherClient(self.algorithms)))
        return self.workers[:count]

    def begin_next(self, worker: LauncherClient, waiting: deque[Numbered], at_once: int) -> None:
        """Give a worker the first waiting trial, or the longest of the last few.

        The workers then finish together, which saves 5 of 94 s in a replay of the default profile.
        """
        is_ending = len(waiting) <= 2 * at_once
        trial = max(waiting, key=self.expected_seconds) if is_ending else waiting[0]
        waiting.remove(trial)
        self.running[worker] = trial
        _, scenario = trial
        worker.begin(scenario, choose_warm_up(scenario))

    def expected_seconds(self, trial: Numbered) -> float:
        _, scenario = trial
        return self.wall_s.get((scenario.algorithm, scenario.fault), math.inf)

    def collect(self, timeout_s: float | None) -> Iterator[tuple[int, Observation]]:
        """Wait for a trial to end, and yield the (index, observation) of each that has."""
        readable = wait([worker.pipe for worker in self.running], timeout_s)
        for worker in [it for it in self.running if it.pipe in readable]:
            yield self.finish(worker)

    def finish(self, worker: LauncherClient) -> tuple[int, Observation]:
        index, scenario = self.running.pop(worker)
        seen = worker.finish()
        self.wall_s[scenario.algorithm, scenario.fault] = seen.wall
        return index, seen
