"""Measure the memory of a node process as its unique set size (USS).

Nodes are forked, so their RSS is mostly the interpreter that they share. The USS counts the pages
that only one node holds, which is what one more node costs.
"""

from statistics import median_low

from bench.engines.processes.launcher_client import LauncherClient
from bench.trial.scenario import Scenario

MAX_SAMPLED_NODES = 16  # the kernel walks the page tables of each


def measure_uss_kb(pool: LauncherClient, scenario: Scenario) -> int | None:
    """Run a fault-free election on new processes, and return the median USS of a node in kB.

    A reused process would still hold the pages that earlier algorithms touched. The result is None
    if the election fails or the system hides the memory maps.
    """
    import psutil

    pool.discard()
    observation = pool.observe(scenario)
    assert pool.opened is not None
    pids = [
        pid for pid, node in zip(pool.opened.pids, observation.nodes, strict=True) if node.alive
    ]
    try:
        sizes = [psutil.Process(pid).memory_full_info().uss for pid in pids[:MAX_SAMPLED_NODES]]
    except psutil.Error:
        return None
    return median_low(sizes) // 1024 if sizes else None
