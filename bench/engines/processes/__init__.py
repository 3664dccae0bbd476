"""The process engine: one OS process for each node, connected by pipes.

A trial passes through `engine.py` (its scenario), `scheduler.py` (when it runs, and beside which
others), `virtual_pool.py` or `launcher_pool.py` (on which worker) and `launcher_client.py`, all in
the command's process. `control/` runs in the launcher, `node/` in each node, `ipc/` connects them,
and `collect/` makes an execution of what they recorded.
"""

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from bench.engines.processes.launcher_client import LauncherClient


def open_processes(*algorithms: str) -> "LauncherClient":
    """Start a pool of node processes, for a caller that must also be importable on Windows."""
    from bench.engines.processes.launcher_client import LauncherClient

    return LauncherClient(algorithms)
