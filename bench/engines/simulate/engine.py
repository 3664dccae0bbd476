"""Connect the `simulate` engine to `run`, and spread its trials over cores or a cluster.

The base class of all engines uses the simulator, and this module uses that base class. So the
import rules treat this module as standing above its own directory.
"""

import math
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import closing, contextmanager
from functools import partial
from typing import TYPE_CHECKING, Any

import msgspec
from msgspec.structs import replace

from bench._support.host.info import count_cores
from bench._support.host.worker_pool import WorkerPool, map_in_order
from bench.engines.algorithm_engine import AlgorithmEngine, should_keep_events
from bench.engines.base.interface import Finished, Job, Planned, Session, Settings
from bench.engines.base.options import Options
from bench.engines.base.overlay import bound_any_pair
from bench.engines.simulate.cpu_scheduler import FittedCosts, choose_costs
from bench.engines.simulate.message_delays import count_message_delays
from bench.engines.simulate.recording import record
from bench.engines.simulate.run_trial import Simulate
from bench.engines.simulate.trial_cost_estimate import predict_messages
from bench.errors import BadInputError
from bench.run_options import Engines, list_options
from bench.trial.events import Event, make_log
from bench.trial.execution_record import Execution
from bench.trial.faults.parser import Faults
from bench.trial.measure_row import make_row
from bench.trial.resolve import is_users_code
from bench.trial.scenario import CpuModel, Scenario

if TYPE_CHECKING:
    from bench.engines.base.run_on_dask import Cluster

MAX_SIMULATED_NODES = 10_000_000  # nodes; each takes about 1 kB
# Trials with fewer messages end before a worker has started, which takes 0.1 s of CPU time
MAX_INLINE_MESSAGES = 2_000
MIN_DELTA_WITH_COSTS = 0.05  # seconds, as on real processes


class SimulateEngine(AlgorithmEngine):
    """The same algorithms in simulated time, seeded and repeatable."""

    name = "simulate"
    about = "all nodes in one process, in simulated time; the same seed gives the same result"
    repeatable = takes_latency = supports_cluster = True
    options = AlgorithmEngine.options | list_options(Engines.SIMULATOR)

    def __init__(
        self, spread: Callable[..., Iterator[Finished]] = map_in_order, is_local: bool = True
    ) -> None:
        self.spread = spread
        self.is_local = is_local

    def check_capacity(self, n: int) -> None:
        if n > MAX_SIMULATED_NODES:
            room = f"a simulation is limited to {MAX_SIMULATED_NODES:,}"
            raise BadInputError(f"--nodes: {n:,} nodes are too many; {room}")

    def make_grid(self, options: Options, plans: Sequence[Faults], profile: str) -> Settings:
        if options.get("costs") and not options.get("cores"):
            raise BadInputError("--costs: it needs --cores; add --cores each, or a number")
        return super().make_grid(options, plans, profile)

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
        if not grid.cores:
            return super().make_scenario(grid, algorithm, n, fault, rep, manifest)
        # As on real processes, a hop then takes only its CPU time and the delays asked for
        grid = replace(grid, latency=grid.latency or "0")
        scenario = super().make_scenario(grid, algorithm, n, fault, rep, manifest)
        cores = None if grid.cores == "each" else int(grid.cores)
        costs = choose_costs(stored_costs(manifest), scenario)
        return replace(scenario, cpu=CpuModel(cores, costs))

    def find_delta(self, grid: Settings, n: int, manifest: Mapping[str, Any]) -> float:
        if grid.delta != "auto":
            return super().find_delta(grid, n, manifest)
        delta = bound_any_pair(grid, grid.latency, n)
        if not grid.cores:
            return delta
        # As on real processes, a hop may wait twice as long as a burst of n² messages takes
        cores = n if grid.cores == "each" else min(n, int(grid.cores))
        message_s = max((it.costs.message_s for it in stored_costs(manifest)), default=0.0)
        wait = math.ceil(2e3 * n * n * message_s / cores) / 1e3
        link = 0.0 if grid.latency == "0" else delta
        return link + max(MIN_DELTA_WITH_COSTS, wait)

    def play(self, scenario: Scenario) -> tuple[Execution, list[Event]]:
        return record(scenario)

    @contextmanager
    def open(
        self,
        grids: Sequence[Settings],
        manifest: Mapping[str, Any],
        cluster: "Cluster | None" = None,
    ) -> Iterator[Session]:
        if cluster is not None:
            yield SimulateEngine(cluster.map_in_order, is_local=False)
            return
        with closing(WorkerPool()) as workers:
            yield SimulateEngine(workers.map_in_order)

    def run(self, job: Job, planned: Sequence[Planned]) -> Iterator[Finished]:
        simulate = partial(simulate_trial, job)
        if self.is_local and should_run_inline(planned):
            return map(simulate, planned)
        return self.spread(simulate, planned)

    def estimate_seconds(self, scenario: Scenario) -> float:
        return super().estimate_seconds(scenario) / count_cores()


def stored_costs(manifest: Mapping[str, Any]) -> list[FittedCosts]:
    """Return the CPU costs that were fitted when a run began."""
    return msgspec.convert(manifest.get("cpu_costs", []), list[FittedCosts])


def should_run_inline(planned: Sequence[Planned]) -> bool:
    """Return whether the trials are too short to be worth starting workers.

    The cost of a user's algorithm is unknown, so it always gets workers.
    """
    messages = 0.0
    for trial in planned:
        scenario = trial.scenario
        if is_users_code(scenario.algorithm):
            return False
        messages += predict_messages(scenario.algorithm, scenario.n)
        if scenario.heartbeats:
            messages += 2 * scenario.n * scenario.plan.length / scenario.heartbeats.period
        if messages > MAX_INLINE_MESSAGES:
            return False
    return True


def simulate_trial(job: Job, planned: Planned) -> Finished:
    """Simulate one trial; if its log is kept, simulate it again with recording."""
    scenario = planned.scenario
    execution = Simulate().run(scenario)
    row, kinds = make_row(execution, scenario, job.run, planned.trial, planned.rep, Simulate.name)
    row.message_delays = count_message_delays(scenario, row)
    row.cut_shape = planned.shape  # which decides whether a violation keeps its events
    if not should_keep_events(row, job):
        return row, kinds, None
    again, events = record(scenario)
    return row, kinds, make_log(events, again, row, scenario)
