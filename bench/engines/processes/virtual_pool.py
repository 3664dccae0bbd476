"""Run trials on the virtual clock, where they only need CPU time, on all cores."""

import os
import sys
from collections import deque
from collections.abc import Iterator, Sequence
from contextlib import suppress

from bench.engines.processes.ipc.launcher_protocol import Observation
from bench.engines.processes.launcher_client import LauncherClient
from bench.engines.processes.launcher_group import LauncherGroup, warm_up
from bench.trial.scenario import Scenario


class VirtualPool(LauncherGroup):
    """Keeps each worker busy."""

    def prepare(self, count: int, scenarios: Sequence[Scenario]) -> list[LauncherClient]:
        """Return `count` workers, once each has a warm cluster for `scenarios`."""
        workers = self.get_workers(count)
        if not workers[0].origins:  # a user's handler may have helpers, or count its cores
            give_each_a_core(workers)
        warm_up(workers, scenarios)
        return workers

    def run(
        self, workers: Sequence[LauncherClient], scenarios: Sequence[Scenario]
    ) -> Iterator[tuple[int, Observation]]:
        """Run trials of one kind of cluster, and yield (index, observation) as each finishes."""
        waiting = deque(enumerate(scenarios))
        ended: list[tuple[int, Observation]] = []
        while waiting or self.running:
            for worker in workers:
                if waiting and worker not in self.running:
                    self.begin_next(worker, waiting, len(workers))
            yield from ended  # only now, so that no worker waits while the caller makes a row
            ended = list(self.collect(None))
        yield from ended


def give_each_a_core(workers: Sequence[LauncherClient]) -> None:
    """Keep each worker and its next nodes on one core, if there is a worker for every core.

    A turn then wakes no other core, and finds more of its memory in the caches.
    """
    if sys.platform != "linux":
        return
    with suppress(OSError):  # a container may forbid it
        cores = os.sched_getaffinity(0)
        for worker, core in zip(workers, sorted(cores), strict=False):
            os.sched_setaffinity(worker.launcher, {core} if len(workers) == len(cores) else cores)
            # It then reads the reports of several nodes at once, and does not interrupt each
            os.sched_setscheduler(worker.launcher, os.SCHED_BATCH, os.sched_param(0))
