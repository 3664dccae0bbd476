"""Run trials on the wall clock concurrently, on workers that start and stop only between trials."""

import time
from collections import deque
from collections.abc import Callable, Iterator, Sequence
from itertools import groupby

from bench._support.host.adaptive_pool import WORKER_START_INTERVAL_S, has_spare_capacity
from bench.engines.processes.ipc.launcher_protocol import Observation
from bench.engines.processes.launcher_client import LauncherClient, needs_ring_cluster
from bench.engines.processes.launcher_group import LauncherGroup, Numbered, warm_up
from bench.trial.execution_record import COMPLETE
from bench.trial.scenario import Scenario

# Workers start before they are needed, since a later start has to wait for all running trials
SPARE_WORKERS = 8
MAX_SPARE_NODES = 256
# Between the beginnings of trials, which would otherwise all reset their nodes at once
STAGGER_S = 0.013


class LauncherPool(LauncherGroup):
    """Runs as many trials at once as leave the cores mostly idle.

    Attributes:
        limit: returns how many trials like a given one may run at once.
        concurrency: how many trials run at once, if their limit allows it.
        ready: the workers that have a warm cluster for the current trials, running or not.
    """

    def __init__(self, algorithms: tuple[str, ...], limit: Callable[[Scenario], float]) -> None:
        super().__init__(algorithms)
        self.limit = limit
        self.concurrency = 0
        self.ready: list[LauncherClient] = []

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
                at_risk = [it for _, it in waiting if it.quorum]
                used_up = min(spare, len(at_risk))
                count = int(min(self.concurrency + spare, limit + used_up, len(waiting)))
                self.ready = self.get_workers(count)
                warm_up(self.ready, [scenario for _, scenario in waiting])
                yield from self.run_on_ready(waiting, limit, idle_percent)

    def group_key(self, trial: Numbered) -> tuple[int, bool, float]:
        """Return what trials must share to run at once: their kind of cluster, and their limit."""
        _, scenario = trial
        return scenario.n, needs_ring_cluster(scenario), self.limit(scenario)

    def run_on_ready(
        self, waiting: deque[Numbered], limit: float, idle_percent: float
    ) -> Iterator[tuple[int, Observation]]:
        """Run waiting trials until none is left or more workers are needed; leave none running."""
        has_spare_capacity()  # the next reading then leaves out the start of the workers
        checked = time.monotonic()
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
                self.begin_next(free[0], waiting, at_once)
            yield from self.collect(STAGGER_S if free else WORKER_START_INTERVAL_S)
        while self.running:
            yield from self.collect(None)

    def finish(self, worker: LauncherClient) -> tuple[int, Observation]:
        index, seen = super().finish(worker)
        # The launcher has then killed all nodes, and would fork them for its next trial. That
        # would slow the trials that are running
        if seen.stop not in COMPLETE:
            self.ready.remove(worker)
        return index, seen
