"""Implement the `systems` engine: validate its options, and run its trials concurrently."""

import warnings
from collections.abc import Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, closing, contextmanager, nullcontext
from itertools import product
from typing import TYPE_CHECKING, Any

import msgspec

from bench._support.host.adaptive_pool import run_concurrently
from bench._support.host.info import count_cores
from bench.engines.base.interface import (
    Engine,
    Finished,
    Job,
    LiveTrial,
    Planned,
    Session,
    Settings,
)
from bench.engines.base.options import Options, check_assignments
from bench.engines.base.validate_grid import target_problem
from bench.errors import BadInputError, ElectionBenchWarning
from bench.services.harness.interactive import LiveSystem
from bench.services.harness.options_and_rows import (
    SystemWorker,
    check_library_settings,
    default_fault_duration,
    fault_time_budget,
    lease_duration,
    make_system_row,
    make_system_scenario,
    skip_reason,
)
from bench.services.harness.resolve_adapter import load_adapter, resolve_adapter
from bench.services.infra.netns import VirtualNetwork
from bench.services.model import Recipe, System
from bench.services.workload.service_toml import missing_program
from bench.trial.events import Log
from bench.trial.faults.catalogue import INTERACTIVE_FAULTS
from bench.trial.faults.parser import Fault, Faults, format_joined, parse_joined
from bench.trial.faults.plan import NamedNodes
from bench.trial.faults.planner import with_default_duration
from bench.trial.network.latency import seconds
from bench.trial.row import Row
from bench.trial.scenario import Scenario, trial_seed

if TYPE_CHECKING:
    from bench.engines.base.run_on_dask import Cluster

MAX_TRIAL_ATTEMPTS = 3  # for a trial that the machine disturbs
# maximum seconds of an interactive trial, whose whole history of operations is kept in memory
MAX_INTERACTIVE_TIME = 3600.0
WORKERS_PER_CORE = 2  # concurrent trials, which mostly wait
# The fraction of its fault time budget that a trial usually needs [measured]
FAULT_BUDGET_USED = 0.65
MIN_FLAP_PERIOD = 0.2  # seconds; each change of the links runs `ip` once for every server


class SystemsEngine(Engine):
    """Run real servers, and replicas that elect a leader through them."""

    name = "systems"
    about = "real servers such as etcd, and processes that elect a leader through them"
    exclusive = True
    recorded = False

    def kind_of(self, name: str) -> str | None:
        adapter = resolve_adapter(name)
        if adapter is None:
            return None
        return "recipes" if issubclass(adapter, Recipe) else "systems"

    def make_grids(self, options: Options, plans: Sequence[Faults], profile: str) -> list[Settings]:
        if self.kind_of(options["algorithms"][0]) == "recipes":
            return [self.make_grid(options, plans, profile)]
        adapters = {name: load_adapter(name) for name in options["algorithms"]}
        check_assignments(options["param"], adapters)  # rejects parameters that none of them has
        grids = []
        for name in adapters:  # each has its own timescale
            parameters = tuple(one for one in options["param"] if one.owner == name)
            own: Options = {**options, "algorithms": (name,), "param": parameters}
            grids.append(self.make_grid(own, plans, profile))
        return grids

    def make_grid(self, options: Options, plans: Sequence[Faults], profile: str) -> Settings:
        """Build one grid, for several recipes or for one system."""
        adapters = {name: load_adapter(name) for name in options["algorithms"]}
        parameters = check_assignments(options["param"], adapters)

        def add_duration(plan: Faults) -> Faults:
            fault = format_joined(plan)
            needed = [default_fault_duration(it, parameters.get(it, {}), fault) for it in adapters]
            return with_default_duration(plan, f"{max(needed):g}s")

        plans = [add_duration(plan) for plan in plans]
        return Settings(**self.read_fields(options, plans, profile), parameters=parameters)

    def check_fault(self, grid: Settings, n: int, fault: str) -> None:
        plan = parse_joined(fault)
        recipes = self.kind_of(grid.algorithms[0]) == "recipes"
        for part in plan:
            check_fault(part, n, recipes)
        for part, name in product(plan, grid.algorithms):
            check_isolation(part, name)
        check_final_crashes(plan, n, recipes)

    def check_parameters(self, grid: Settings) -> None:
        for name in grid.algorithms:
            check_library_settings(name, grid.parameters.get(name, {}))

    def make_scenario(  # noqa: PLR0913 (the interface of engines)
        self,
        grid: Settings,
        algorithm: str,
        n: int,
        fault: str,
        rep: int,
        manifest: Mapping[str, Any],
    ) -> Scenario:
        horizon = 0 if grid.horizon == "auto" else seconds(grid.horizon)
        seed = trial_seed(grid.seed, n, rep)
        return make_system_scenario(
            algorithm, grid.parameters.get(algorithm, {}), n, fault, seed, horizon
        )

    def timeout_of(self, scenario: Scenario) -> float:
        return lease_duration(scenario.algorithm, scenario.parameters)

    def skip_reason(self, scenario: Scenario) -> str | None:
        return skip_reason(scenario)

    def open(
        self,
        grids: Sequence[Settings],
        manifest: Mapping[str, Any],
        cluster: "Cluster | None" = None,
    ) -> AbstractContextManager[Session]:
        return nullcontext(self)

    def measure(self) -> Mapping[str, Any]:
        """Return no calibration: real systems have their own timeouts."""
        return {}

    def run(self, job: Job, planned: Sequence[Planned]) -> Iterator[Finished]:
        """Run trials concurrently, since they mostly wait.

        Trials start in order of repetition, so an interrupted run has its first repetitions
        complete. Trials that the machine disturbed are rerun at the end.

        Raises:
            BadInputError: if no replica comes up in the first trial of a program.
        """
        started = set[str]()  # the algorithms that have had a trial
        trials = sorted(planned, key=lambda one: one.rep)
        for left in reversed(range(MAX_TRIAL_ATTEMPTS)):
            again = list[Planned]()
            for index, result in run_concurrently([one.scenario for one in trials], SystemWorker):
                one = trials[index]
                name = one.scenario.algorithm
                if result.failed_start and name not in started:
                    raise BadInputError(f"{name}: {result.failed_start}")
                started.add(name)
                row = make_system_row(result, one.scenario, job.run, one.trial, one.rep)
                if row.disturbed and left:
                    again.append(one)
                else:
                    yield row, [], None
            trials = again

    def record(self, grid: Settings) -> tuple[Row, Log]:
        why = "is a real system, and its messages cannot be seen; use run"
        raise BadInputError(f"--algorithms: {grid.algorithms[0]} {why}")

    @contextmanager
    def run_interactive(self, grid: Settings) -> Iterator[LiveTrial]:
        (name,) = grid.algorithms
        (n,) = grid.nodes
        scenario = self.make_scenario(grid, name, n, "none", 0, {})
        reason = skip_reason(scenario) or missing_program(name)
        if reason:
            raise BadInputError(reason)

        adapter = load_adapter(name)
        service = adapter.service.__name__ if issubclass(adapter, Recipe) else ""
        partitioned = scenario
        if VirtualNetwork.is_allowed():
            # A plan with a partition gives each server its own network namespace
            partition = parse_joined("strike:halves,at=1s")
            partitioned = msgspec.structs.replace(scenario, faults=partition)
        shown = msgspec.structs.replace(scenario, horizon=MAX_INTERACTIVE_TIME)
        faults = list_interactive_faults(service)
        if only_isolates(name):
            faults = tuple(word for word in faults if word != "halves")
        with closing(SystemWorker(partitioned)) as worker:
            yield LiveSystem(worker, shown, faults, service)

    def estimate_seconds(self, scenario: Scenario) -> float:
        lease = max(1, lease_duration(scenario.algorithm, scenario.parameters))
        alone = 1.1 * lease + 0.2 + FAULT_BUDGET_USED * fault_time_budget(scenario)
        return alone / (WORKERS_PER_CORE * count_cores())


def list_interactive_faults(service: str) -> tuple[str, ...]:
    """Return the faults of `INTERACTIVE_FAULTS` that apply; `service` names the backend."""
    if service:  # replicas do not talk to each other, so there are no halves
        return tuple(word for word in INTERACTIVE_FAULTS if word != "halves")
    if VirtualNetwork.is_allowed():
        return INTERACTIVE_FAULTS
    return tuple(word for word in INTERACTIVE_FAULTS if word not in ("cut", "halves"))


def check_fault(fault: Fault, least: int, recipes: bool) -> None:
    """Reject a fault that does not apply to `least` replicas of a recipe, or servers."""
    if recipes and fault.name == "partition" and splits_nodes(fault):
        why = "replicas do not talk to each other; write partition:leader-alone"
        raise BadInputError(f"--faults: {fault}: {why}")
    if problem := target_problem(fault, least, dead=()):
        raise BadInputError(f"--faults: {fault}: {problem}")
    if fault.values.get("flap", MIN_FLAP_PERIOD) < MIN_FLAP_PERIOD:
        why = f"real links cannot flap that fast; choose a period of {MIN_FLAP_PERIOD:g}s or more"
        raise BadInputError(f"--faults: {fault}: {why}")
    needed = 2 if recipes else 3
    if fault.name != "none" and least < needed:
        why = "would leave no node to take over; use more --nodes"
        raise BadInputError(f"--faults: {fault} at n = {least} {why}")


def splits_nodes(fault: Fault) -> bool:
    """Return whether a fault cuts links in another way than by isolating one node."""
    match fault.name:
        case "partition":
            return fault.parameters[""] != "leader-alone"
        case "strike":
            return fault.parameters[""] == "halves"
        case "cut":
            return len(fault.whom.words) != 1
    return False


def only_isolates(name: str) -> bool:
    """Return whether a system's clients share its network, so that a cut must give them a side."""
    adapter = load_adapter(name)
    return issubclass(adapter, System) and adapter.outside


def check_isolation(fault: Fault, name: str) -> None:
    """Reject a `cut` of other links where only one node can be isolated.

    A `partition` or a `strike` has always isolated its target there, and so only gets a warning.
    """
    if not splits_nodes(fault) or not (
        only_isolates(name) or issubclass(load_adapter(name), Recipe)
    ):
        return
    if fault.name == "cut":
        why = f"clients share the network of {name}, so a cut can only isolate one server"
        raise BadInputError(f"--faults: {fault}: {why}; write cut:leader or cut:f1")
    same = "so this is the same as partition:leader-alone"
    warnings.warn(
        f"{fault}: {name} can only have one node isolated, {same}", ElectionBenchWarning, 2
    )


def check_final_crashes(plan: Faults, n: int, recipes: bool) -> None:
    """Reject crashes that leave too few of `n` replicas or servers, since that tests nothing."""
    final = [it for it in plan if it.name == "crash" and "for" not in it.parameters]
    down = sum(NamedNodes(fault.whom.nodes).count(n) for fault in final)
    down += plan.count(Fault("leader-crash"))
    if final and n - down < (1 if recipes else n // 2 + 1):
        why = f"would leave no {'replica' if recipes else 'majority'}"
        hint = "a real system must end with a leader, so add for=TIME or use more --nodes"
        raise BadInputError(f"--faults: {format_joined(plan)} at n = {n} {why}; {hint}")
