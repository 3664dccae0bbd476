"""Connect the `processes` engine to `run`, `trace` and `live`."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from typing import TYPE_CHECKING, Any

from msgspec import to_builtins
from msgspec.structs import replace

from bench._support.host.info import count_cores
from bench._support.host.node_capacity import check_limits
from bench.engines.algorithm_engine import AlgorithmEngine
from bench.engines.base.clock import Clock
from bench.engines.base.interface import LiveTrial, Session, Settings
from bench.engines.base.options import Options
from bench.engines.processes.collect.build_execution import read_observation
from bench.engines.processes.dask_session import DaskSession
from bench.engines.processes.interactive import LiveProcesses
from bench.engines.processes.ipc.message_kinds import check_message_types
from bench.engines.processes.launcher_client import MAX_FULL_MESH, LauncherClient
from bench.engines.processes.measure_hop_bound import (
    BURST,
    HOP_ALGORITHM,
    MAX_BURST_NODES,
    MIN_DELTA,
    measure_delta,
)
from bench.engines.processes.scheduler import (
    TrialScheduler,
    estimate_concurrency,
    mostly_waits,
    waits_for_links,
)
from bench.engines.simulate.trial_cost_estimate import estimate_cost
from bench.errors import reading
from bench.run_options import Engines, list_options
from bench.trial.events import Event, Log
from bench.trial.execution_record import Execution
from bench.trial.faults.parser import Faults
from bench.trial.row import Trial
from bench.trial.scenario import Scenario

if TYPE_CHECKING:
    from bench.engines.base.run_on_dask import Cluster

# For estimating the duration of a trial
TYPICAL_HOP = "40us"
SECONDS_PER_MESSAGE = 3e-5  # mostly to read the logs
SECONDS_PER_TRIAL = 2e-3
# Of a concurrent trial, mostly to start its worker's nodes; fitted to the default profile
CPU_SECONDS_PER_NODE = 0.022
# The same on the virtual clock, where a trial takes only CPU time
VIRTUAL_SECONDS_PER_NODE = 0.003
VIRTUAL_SECONDS_PER_MESSAGE = 1.4e-4

INTERACTIVE_HORIZON_S = 86400.0


class ProcessesEngine(AlgorithmEngine):
    """One real process for each node."""

    name = "processes"
    about = "one real process for each node, joined by pipes; a crash is a SIGKILL"
    supports_cluster = True
    options = AlgorithmEngine.options | list_options(Engines.PROCESSES)

    def make_grid(self, options: Options, plans: Sequence[Faults], profile: str) -> Settings:
        grid = super().make_grid(options, plans, profile)
        return replace(grid, check_clock=False) if grid.clock == Clock.WALL else grid

    def check_algorithm(self, grid: Settings, n: int, algorithm: str) -> None:
        super().check_algorithm(grid, n, algorithm)
        check_message_types(algorithm)

    def check_capacity(self, n: int) -> None:
        with reading("--nodes"):
            check_limits(n)

    def usual_delta(self, grid: Settings) -> float:
        return MIN_DELTA

    def find_delta(self, grid: Settings, n: int, manifest: Mapping[str, Any]) -> float:
        if is_calibrated(grid):
            calibration = manifest.get("calibration", {}).get(str(n))
            if calibration:
                measured: float = calibration["delta_s"]
                return measured
        return super().find_delta(grid, n, manifest)

    # The signature is that of the `Engine` interface
    def make_scenario(  # noqa: PLR0913
        self,
        grid: Settings,
        algorithm: str,
        n: int,
        fault: str,
        rep: int,
        manifest: Mapping[str, Any],
    ) -> Scenario:
        scenario = super().make_scenario(grid, algorithm, n, fault, rep, manifest)
        if grid.clock == Clock.VIRTUAL:
            scenario = replace(scenario, virtual_clock=True)
        return scenario

    def play(self, scenario: Scenario) -> tuple[Execution, Iterable[Event]]:
        with LauncherClient((scenario.algorithm,)) as pool:
            return read_observation(pool.observe(scenario), scenario)

    @contextmanager
    def open(
        self,
        grids: Sequence[Settings],
        manifest: Mapping[str, Any],
        cluster: "Cluster | None" = None,
    ) -> Iterator[Session]:
        sizes = tuple(dict.fromkeys(n for grid in grids for n in grid.nodes))
        is_measured = not uncalibrated_sizes(grids, manifest)
        if cluster is not None:
            cluster.list_hosts()
            hosts = manifest.get("hosts", {})
            yield DaskSession(self, cluster, sizes, hosts, measures=not is_measured)
            return
        names = sorted({name for grid in grids for name in grid.algorithms})
        with LauncherClient((*names, HOP_ALGORITHM, BURST)) as pool:
            first = grids[0].nodes[0] if is_measured else min(*sizes, MAX_BURST_NODES)
            if first <= MAX_FULL_MESH and grids[0].clock == Clock.WALL:
                pool.prepare(first)  # the caller can do other work meanwhile
            yield TrialScheduler(self, pool, () if is_measured else sizes)

    def record(self, grid: Settings) -> tuple[Trial, Log]:
        with LauncherClient((*grid.algorithms, HOP_ALGORITHM, BURST)) as pool:
            measured = measure_delta(pool, grid.nodes) if is_calibrated(grid) else {}
            manifest = {"calibration": to_builtins(measured, str_keys=True)}
            scenario = self.make_only_scenario(grid, manifest)
            pool.run(scenario)  # a warm-up, as in a run
            execution, events = read_observation(pool.observe_warm(scenario), scenario)
            return self.describe(scenario, execution, events)

    @contextmanager
    def run_interactive(self, grid: Settings) -> Iterator[LiveTrial]:
        # The nodes hold the only record of the trial, so they must outlive a closed terminal
        with LauncherClient(grid.algorithms, is_detached=True) as pool:
            scenario = self.make_only_scenario(grid, {})
            yield LiveProcesses(pool, replace(scenario, horizon=INTERACTIVE_HORIZON_S))

    def estimate_seconds(self, scenario: Scenario) -> float:
        estimate = estimate_cost(scenario, scenario.latency or TYPICAL_HOP)
        if scenario.virtual_clock:
            work = VIRTUAL_SECONDS_PER_NODE * scenario.n
            work += VIRTUAL_SECONDS_PER_MESSAGE * estimate.messages
            return work / count_cores()
        if waits_for_links(scenario) or mostly_waits(scenario):
            waiting = estimate.duration_s / estimate_concurrency(scenario)
            return waiting + CPU_SECONDS_PER_NODE * scenario.n / count_cores()
        return SECONDS_PER_TRIAL + estimate.duration_s + SECONDS_PER_MESSAGE * estimate.messages


def is_calibrated(grid: Settings) -> bool:
    """Return whether δ is measured. On the virtual clock, it does not depend on the cores."""
    return grid.delta == "auto" and grid.clock == Clock.WALL


def uncalibrated_sizes(grids: Sequence[Settings], manifest: Mapping[str, Any]) -> set[int]:
    """Return the sizes that need a calibrated δ and have none in the manifest."""
    known = {int(n) for n in manifest.get("calibration", {})}
    needed = {n for grid in grids if is_calibrated(grid) for n in grid.nodes}
    return needed - known
