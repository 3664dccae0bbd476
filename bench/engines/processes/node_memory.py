"""Measure the memory of a node process as its unique set size (USS).

Nodes are forked, so their RSS is mostly the interpreter that they share. The USS counts the pages
that only one node holds, which is what one more node costs.
"""

from collections.abc import Iterator, Sequence
from statistics import median_low

from bench.engines.processes.ipc.launcher_protocol import Observation
from bench.engines.processes.launcher_client import LauncherClient
from bench.trial.scenario import Scenario

MAX_SAMPLED_NODES = 8  # each is a new process, which costs more than its share of the election


def measure_uss_kb(
    workers: Sequence[LauncherClient], scenarios: Sequence[Scenario]
) -> Iterator[int | None]:
    """Run fault-free elections, and yield the median USS (kB) of the new processes in each.

    A reused process would still hold the pages that earlier algorithms touched.
    """
    for first in range(0, len(scenarios), len(workers)):
        at_once = dict(zip(workers, scenarios[first:], strict=False))
        for worker, scenario in at_once.items():
            worker.begin(scenario, renewed=scenario.live[:MAX_SAMPLED_NODES])
        for worker in at_once:
            yield read_uss_kb(worker.finish())


def read_uss_kb(observation: Observation) -> int | None:
    """Return the median USS, or None if the election failed or the system hides the memory maps."""
    import psutil

    pids = [node.pid for node in observation.nodes if node.pid]
    try:
        sizes = [psutil.Process(pid).memory_full_info().uss for pid in pids[:MAX_SAMPLED_NODES]]
    except psutil.Error:
        return None
    return median_low(sizes) // 1024 if sizes else None
