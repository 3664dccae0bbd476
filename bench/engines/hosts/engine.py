"""Connect the `hosts` engine to `run`: each election spans the machines of a Dask cluster."""

import sys
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, ExitStack, contextmanager
from dataclasses import dataclass
from functools import cached_property
from itertools import groupby
from typing import TYPE_CHECKING, Any

from msgspec import to_builtins

from bench.engines.algorithm_engine import AlgorithmEngine
from bench.engines.base.interface import Finished, Job, LiveTrial, Planned, Session, Settings
from bench.engines.hosts.host_pool import HostPool
from bench.engines.hosts.remote_host import start_hosts
from bench.engines.hosts.round_trips import ECHO, measure_round_trips
from bench.engines.processes.engine import TYPICAL_HOP, ProcessesEngine, uncalibrated_sizes
from bench.engines.processes.measure_hop_bound import BURST, measure_delta
from bench.engines.processes.scheduler import cell_key, run_cell
from bench.engines.simulate.trial_cost_estimate import estimate_cost
from bench.errors import BadInputError, HarnessError
from bench.trial.events import Event, Log
from bench.trial.execution_record import Execution
from bench.trial.row import Trial
from bench.trial.scenario import Scenario

if TYPE_CHECKING:
    from bench.engines.base.run_on_dask import Cluster

MAX_NODES = 128  # each two have a connection, so a host holds up to 4,096
SECONDS_PER_TRIAL = 0.03  # on a local network, for the controller's round trips


class HostsEngine(ProcessesEngine):
    """One real process for each node, on several machines."""

    name = "hosts"
    about = "one real process for each node, on the machines of --cluster, joined by TCP"
    spans_hosts = True
    options = AlgorithmEngine.options  # hosts have only the wall clock

    def check_capacity(self, n: int) -> None:
        if n > MAX_NODES:
            limit = f"hosts runs at most {MAX_NODES}, because each two need a TCP connection"
            raise BadInputError(f"--nodes: {n:,} nodes are too many; {limit}")

    def skip_reason(self, scenario: Scenario) -> str | None:
        if scenario.plan.crash_point is None:
            return None
        why = "other hosts would learn of a crash within a handler a round trip late"
        return f"{scenario.plan.crash_point.fault} does not run on hosts: {why}; use -e processes"

    @contextmanager
    def open(
        self,
        grids: Sequence[Settings],
        manifest: Mapping[str, Any],
        cluster: "Cluster | None" = None,
    ) -> Iterator[Session]:
        if cluster is None:
            self.require_cluster()
        cluster.await_hosts(2)
        with ExitStack() as agents:
            try:
                yield HostsEngineSession(self, grids, manifest, cluster, agents)
            except HarnessError:
                # Workers end with their scheduler, so a lost host may only be a symptom. The
                # client notices that in a thread of its own, and perhaps after the workers do
                cluster.check_scheduler(timeout=1)
                raise

    def play(self, scenario: Scenario) -> tuple[Execution, Iterable[Event]]:
        self.require_cluster()

    def record(self, grid: Settings) -> tuple[Trial, Log]:
        self.require_cluster()

    def run_interactive(self, grid: Settings) -> AbstractContextManager[LiveTrial]:  # type: ignore[override]
        self.require_cluster()

    def estimate_seconds(self, scenario: Scenario) -> float:
        estimate = estimate_cost(scenario, scenario.latency or TYPICAL_HOP)
        return SECONDS_PER_TRIAL + estimate.duration_s


@dataclass
class HostsEngineSession:
    """Runs trials one at a time, each on all hosts."""

    engine: HostsEngine
    grids: Sequence[Settings]
    manifest: Mapping[str, Any]
    cluster: "Cluster"
    agents: ExitStack

    @cached_property
    def pool(self) -> HostPool:
        """Start the agents, unless the session was opened only to check the cluster."""
        names = sorted({name for grid in self.grids for name in grid.algorithms})
        hosts = self.agents.enter_context(start_hosts(self.cluster))
        print(f"{len(hosts)} hosts: {', '.join(host.name for host in hosts)}", file=sys.stderr)
        return HostPool(hosts, (*names, BURST, ECHO))

    def measure(self) -> Mapping[str, Any]:
        """Return each host's machine and its round trips, and δ for each size that needs one."""
        hosts = dict(self.manifest.get("hosts", {}))  # a resumed run may have had others
        round_trips = measure_round_trips(self.pool, [host.name for host in self.pool.hosts])
        for host in self.pool.hosts:
            earlier = hosts.get(host.name, {}).get("round_trips_s", {})
            own = round_trips[host.name] | earlier
            hosts[host.name] = {"machine": host.machine, "round_trips_s": own}
        sizes = sorted(uncalibrated_sizes(self.grids, self.manifest))
        calibration = to_builtins(measure_delta(self.pool, sizes), str_keys=True)
        return {"hosts": hosts, "calibration": calibration, "policy": "SCHED_BATCH"}

    def run(self, job: Job, planned: Sequence[Planned]) -> Iterator[Finished]:
        for _, cell in groupby(planned, cell_key):
            yield from run_cell(self.engine, self.pool, job, list(cell))
