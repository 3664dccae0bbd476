"""Run trials concurrently, on workers that start and stop only while no trial runs.

A worker is a launcher with its nodes.
"""

import math
import time
from collections import deque
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack
from itertools import groupby
from multiprocessing.connection import wait

from bench._support.host.adaptive_pool import WORKER_START_INTERVAL_S, has_spare_capacity
from bench.engines.processes.ipc.launcher_protocol import Observation
from bench.engines.processes.launcher_client import LauncherClient, needs_ring_cluster
from bench.engines.processes.measure_hop_bound import HOP_ALGORITHM, MEASUREMENT_TIMEOUT
from bench.engines.processes.testbed import choose_warm_up, without_faults
from bench.trial.execution_record import COMPLETE
from bench.trial.scenario import Scenario, is_program

# Workers start before they are needed, since a later start has to wait for all running trials
SPARE_WORKERS = 8
MAX_SPARE_NODES = 256
# Between the beginnings of trials, which would otherwise all reset their nodes at once
STAGGER_S = 0.013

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


class LauncherPool(ExitStack):
    """Runs trials concurrently. Use it as a context manager: leaving it stops every worker.

    Attributes:
        limit: returns how many trials like a given one may run at once.
        concurrency: how many trials run at once, if their limit allows it.
        ready: the workers that have a warm cluster for the current trials, running or not.
        wall_s: how long the last trial of each algorithm and fault took.
    """

    def __init__(self, algorithms: tuple[str, ...], limit: Callable[[Scenario], float]) -> None:
        super().__init__()
        self.algorithms = (*algorithms, HOP_ALGORITHM)
        self.limit = limit
        self.concurrency = 0
        self.workers: list[LauncherClient] = []
        self.ready: list[LauncherClient] = []
        self.running: dict[LauncherClient, Numbered] = {}
        self.wall_s: dict[tuple[str, str], float] = {}

    def run(
        self, scenarios: Sequence[Scenario], least: int, idle_percent: float
    ) -> Iterator[tuple[int, Observation]]:
        """Run trials that are sorted by size, and yield (index, observation) as each finishes.

        At first `least` run at once, and one more whenever the CPUs were `idle_percent` idle.
        """
        self.concurrency = least
        for (n, _, limit), group in groupby(enumerate(scenarios), self.group_key):
            waiting = deque(group)
            while waiting:
                spare = min(SPARE_WORKERS, MAX_SPARE_NODES // n)
                # A trial that loses its quorum does not complete, and so uses up its worker
                at_risk = [it for _, it in waiting if it.quorum and not it.virtual_clock]
                used_up = min(spare, len(at_risk))
                count = int(min(self.concurrency + spare, limit + used_up, len(waiting)))
                self.ready = self.start_workers(count, [scenario for _, scenario in waiting])
                yield from self.run_on_ready(waiting, limit, idle_percent)

    def group_key(self, trial: Numbered) -> tuple[int, bool, float]:
        """Return what trials must share to run at once: their kind of cluster, and their limit."""
        _, scenario = trial
        return scenario.n, needs_ring_cluster(scenario), self.limit(scenario)

    def start_workers(self, count: int, scenarios: Sequence[Scenario]) -> list[LauncherClient]:
        """Return `count` workers, once each has a warm cluster for `scenarios`."""
        while len(self.workers) < count:
            self.workers.append(self.enter_context(LauncherClient(self.algorithms)))
        workers = self.workers[:count]
        n = scenarios[0].n
        ring = needs_ring_cluster(scenarios[0])
        is_virtual = bool(scenarios[0].virtual_clock)  # a pool serves one clock
        unready = [worker for worker in workers if (worker.n, worker.ring) != (n, ring)]
        for worker in unready:
            worker.prepare(n, ring, is_virtual)
        for worker in unready:
            worker.open(n, ring, is_virtual=is_virtual)
        for warm_up in list_warm_ups(scenarios):
            for worker in workers:
                worker.begin(warm_up)
            for worker in workers:
                worker.finish()
        return workers

    def run_on_ready(
        self, waiting: deque[Numbered], limit: float, idle_percent: float
    ) -> Iterator[tuple[int, Observation]]:
        """Run waiting trials until none is left or more workers are needed; leave none running."""
        has_spare_capacity()  # the next reading then leaves out the start of the workers
        checked = time.monotonic()
        _, first = waiting[0]
        stagger = 0.0 if first.virtual_clock else STAGGER_S
        while waiting and self.ready:
            may_grow = self.concurrency < limit and self.concurrency <= len(self.ready)
            if may_grow and time.monotonic() >= checked + WORKER_START_INTERVAL_S:
                checked = time.monotonic()
                if has_spare_capacity(idle_percent):
                    self.concurrency += 1
            at_once = int(min(self.concurrency, limit))
            # More workers do not pay for the last few trials
            if len(self.ready) < at_once < len(waiting):
                break
            free = [worker for worker in self.ready[:at_once] if worker not in self.running]
            if free:
                index, scenario = self.take_next(waiting, at_once)
                self.running[free[0]] = (index, scenario)
                free[0].begin(scenario, choose_warm_up(scenario))
            yield from self.collect(stagger if free else WORKER_START_INTERVAL_S)
        while self.running:
            yield from self.collect(None)

    def take_next(self, waiting: deque[Numbered], at_once: int) -> Numbered:
        """Remove and return the first waiting trial, or the longest of the last few.

        The workers then finish together, which saves 5 of 94 s in a replay of the default profile.
        """
        if len(waiting) > 2 * at_once:
            return waiting.popleft()
        longest = max(waiting, key=self.expected_seconds)
        waiting.remove(longest)
        return longest

    def expected_seconds(self, trial: Numbered) -> float:
        _, scenario = trial
        return self.wall_s.get((scenario.algorithm, scenario.fault), math.inf)

    def collect(self, timeout_s: float | None) -> Iterator[tuple[int, Observation]]:
        """Wait for a trial to end, and yield the (index, observation) of each that has."""
        readable = wait([worker.pipe for worker in self.running], timeout_s)
        for worker in [it for it in self.running if it.pipe in readable]:
            index, scenario = self.running.pop(worker)
            seen = worker.finish()
            self.wall_s[scenario.algorithm, scenario.fault] = seen.wall
            # The launcher has then killed all nodes, and would fork them for its next trial. On
            # the wall clock, that would slow the trials that are running
            if seen.stop not in COMPLETE and not scenario.virtual_clock:
                self.ready.remove(worker)
            yield index, seen
