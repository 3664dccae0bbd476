"""The process engine: one OS process for each node, connected by pipes.

The parent uses `node_pool.py`; the subpackages run in the launcher and in the nodes.
"""

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from bench.engines.processes.node_pool import Processes


def open_processes(*algorithms: str) -> "Processes":
    """Start a pool of node processes, for a caller that must also be importable on Windows."""
    from bench.engines.processes.node_pool import Processes

    return Processes(algorithms)
