"""Run trials on node processes that are spread over hosts, and reused from trial to trial."""

import time
from collections.abc import Sequence

from bench.engines.hosts.protocol import Connect
from bench.engines.hosts.remote_host import RemoteHost, call_all
from bench.engines.hosts.remote_nodes import RemoteNodes
from bench.engines.hosts.scheduled_runner import ScheduledRunner
from bench.engines.processes.ipc.launcher_protocol import Observation, Opened
from bench.engines.processes.testbed import Testbed, observe_undisturbed
from bench.trial.resolve import list_origins
from bench.trial.scenario import Scenario


class HostPool(Testbed):
    """Runs trials of these algorithms on these hosts; n nodes use at most the first n."""

    nodes: RemoteNodes

    def __init__(self, hosts: Sequence[RemoteHost], algorithms: tuple[str, ...]) -> None:
        self.hosts = hosts
        self.algorithms = algorithms
        self.origins = tuple(it.for_other_machine() for it in list_origins(algorithms))
        self.clusters = 0  # how many have been opened

    def open(self, n: int) -> Opened:
        began = time.monotonic()
        self.clusters += 1
        names = [host.name for host in self.hosts]
        addresses = [host.address for host in self.hosts]
        request = Connect(self.clusters, n, self.algorithms, names, addresses, self.origins)
        call_all(self.hosts, request)
        self.nodes = RemoteNodes(n, self.hosts[:n])
        self.n = n
        return Opened(time.monotonic() - began, pids=())

    def observe(self, scenario: Scenario) -> Observation:
        if self.n != scenario.n:
            self.open(scenario.n)

        def attempt() -> Observation:
            return ScheduledRunner(self.nodes, scenario).run()

        return observe_undisturbed(attempt(), attempt)
