"""Notice that a machine cannot keep up with its nodes on the wall clock.

Timers then expire while nodes wait for a core, and the trial says nothing about the algorithm.
A late hop alone does not show that: its cause may be a pause, a slow link or a slow handler.
"""

from bench._support.host.core_waits import CoreWaits, read_core_waits
from bench._support.host.stalls import MACHINE_OVERLOADED
from bench.engines.processes.control.nodes import ExternalKillError, Nodes
from bench.engines.processes.ipc import shared_memory as shm
from bench.trial.scenario import Scenario

MAX_LONG_WAITS = 2  # of one node; a brief stall of the machine causes one in each
MAX_WATCHED = 32  # nodes; all share the same cores


class OverloadDetector:
    """Watches the nodes of one trial on this machine.

    Attributes:
        waits: those of each watched process at the last check, by pid.
        long_waits: how many of them were certainly longer than a timeout.
    """

    def __init__(self, nodes: Nodes, scenario: Scenario) -> None:
        self.nodes = nodes
        self.scenario = scenario
        self.waits: dict[int, CoreWaits] = {}
        self.long_waits: dict[int, int] = {}

    def check(self) -> None:
        """Raise ExternalKillError if nodes have repeatedly waited longer than a timeout."""
        timeout = self.find_timeout()
        column = self.nodes.memory.column
        slowest_hop = max(*column(shm.MAX_HOP), *column(shm.MAX_DETECTOR_HOP))
        # Most trials end here, and so never pay for the kernel's statistics
        if timeout is None or slowest_hop <= timeout:
            return
        for pid in list(self.nodes.pids.values())[:MAX_WATCHED]:
            waits = read_core_waits(pid)
            before = self.waits.get(pid, waits)
            self.waits[pid] = waits
            times = waits.times - before.times
            if times and waits.total_ns - before.total_ns > times * timeout:
                self.long_waits[pid] = self.long_waits.get(pid, 0) + 1
        if max(self.long_waits.values(), default=0) > MAX_LONG_WAITS:
            waited = f"nodes waited for a core for longer than a timeout of {timeout / 1e6:g} ms"
            raise ExternalKillError(f"{MACHINE_OVERLOADED}: {waited}")

    def find_timeout(self) -> float | None:
        """Return the shortest timeout of the trial so far (ns), or None if it has no timers."""
        scenario = self.scenario
        timeouts = []
        if scenario.heartbeats is not None:
            timeouts.append(1e9 * (scenario.shortest_timeout or scenario.heartbeats.timeout))
        timers = list(filter(None, self.nodes.memory.column(shm.SHORTEST_TIMER)))
        if timers and scenario.own_heartbeat is None:
            # A timer that is shorter than a round trip waits for no answer
            timeouts.append(max(min(timers), 2e9 * scenario.delta))
        return min(timeouts, default=None)
