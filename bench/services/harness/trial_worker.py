"""Run trials of real servers and clients under the same faults as algorithms.

Each recipe, server and application runs in a trial worker: a separate process that starts the
servers and replicas, injects faults and observes who leads. When the worker or the harness exits,
for whatever reason, it kills every process that it started and deletes its directory.
"""

import os
import re
import signal
import time
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from functools import partial
from importlib import import_module
from importlib.metadata import packages_distributions, version
from multiprocessing.connection import Connection
from pathlib import Path
from typing import Any

import msgspec

from bench._support.host.stalls import MAX_STALL, describe_stall, watch_stalls
from bench._support.text_files import escape_controls
from bench.engines.base.fault_injector import FaultInjector
from bench.services.harness.cluster_control import (
    FIRST_ELECTION_TIMEOUT,
    PROGRAM_ELECTION_TIMEOUT,
    GroupControl,
)
from bench.services.harness.interactive_worker import InteractiveDriver
from bench.services.harness.resolve_adapter import load_adapter
from bench.services.infra.netns import VirtualNetwork, enter_private_network
from bench.services.infra.process_groups import (
    SHUTDOWN_GRACE,
    ProcessGroup,
    ResourceUsage,
    ServerDiedError,
    Servers,
    SetupError,
    kill_children,
    last_log_line,
)
from bench.services.infra.supervisor import TRIAL_VARIABLE, Supervisor
from bench.services.model import LIBRARIES, Recipe
from bench.services.workload.leader_operations import Measures
from bench.services.workload.program_replicas import NoReplicaError, Replicas, omit_output
from bench.services.workload.recipe_replicas import RecipeReplicas
from bench.services.workload.server_observer import Ensemble
from bench.services.workload.service_toml import Service
from bench.trial.execution_record import EventKind, FiredFault, LeadershipInterval, StopReason
from bench.trial.faults.plan import Plan
from bench.trial.network.latency import collect_measurements, use_measurements
from bench.trial.network.measurements import Measurement
from bench.trial.row import CLOCK_SET
from bench.trial.scenario import Scenario

IDLE_SAMPLE_TIME = 3.0  # seconds without clients in which the backend's idle cost is measured
NO_CONNECTION = re.compile("refused|unreach|resol|EAI_AGAIN", re.IGNORECASE)


class TrialRequest(msgspec.Struct, frozen=True, kw_only=True):
    """One trial for a worker to run."""

    n: int  # number of replicas, or of servers if they elect among themselves
    plan: Plan
    settle_time: float  # seconds without a leader change after which the trial ends
    horizon: float  # maximum duration, in seconds
    # whether a viewer chooses the faults instead of the plan
    interactive: bool = False


class TrialResult(msgspec.Struct, kw_only=True):
    """What a worker observed in a trial; times are in ns of CLOCK_MONOTONIC."""

    stop: StopReason
    leaders: set[int] = set()  # all leaders at the end; exactly one if the trial settled
    began: int  # start of the measured interval: the first fault, or the start of the trial
    end: int
    fired: list[FiredFault] = []  # the injected faults, with target and time
    intervals: list[LeadershipInterval] = []  # of servers that elect among themselves
    measures: Measures = Measures(0, 0, 0, 0, 0, 0, 0)
    version: str = ""  # of the backend and of the client library
    # effective values of the parameters that the backend may adjust
    settings: dict[str, float] = {}
    error: str = ""  # what went wrong, if anything did
    # Why no replica of a program came up. It quotes the program, so it is shown but never stored
    failed_start: str = ""


def failed_result(error: str) -> TrialResult:
    """Return the result of a trial that could not start."""
    now = time.monotonic_ns()
    return TrialResult(stop=StopReason.ERROR, began=now, end=now, error=error)


def wall_clock_offset() -> float:
    """Return how far the wall clock is ahead of the monotonic clock, in seconds."""
    # Preemption between the two reads makes the difference too small, so take the maximum
    return max(time.time() - time.monotonic() for _ in range(5))


class DetectorlessScenario(Scenario, frozen=True, kw_only=True):
    """A scenario whose processes use their own failure detectors, not this suite's."""

    own_heartbeat = None  # real systems send their own heartbeats
    has_perfect_detector = False  # they are not notified of crashes


def make_detectorless(name: str, n: int, horizon: float) -> DetectorlessScenario:
    """Return the scenario that the fault injector needs for `n` real processes."""
    ids = tuple(range(1, n + 1))
    return DetectorlessScenario(algorithm=name, ids=ids, seed=0, delta=0, horizon=horizon)


class Fixture:
    """The state of a worker that outlives a trial: its directory and a recipe's backend.

    It moves the process into a private network if the machine allows that, and never back.
    """

    def __init__(  # noqa: PLR0913 (the settings of a worker)
        self,
        name: str,
        parameters: dict[str, Any],
        namespaces: int,
        folder: Path,
        environment: Mapping[str, str] = {},
        latency: str = "",
        files: Mapping[str, Measurement] = {},
    ) -> None:
        use_measurements(files)
        adapter = load_adapter(name)
        self.recipe: type[Recipe] | None = None
        if issubclass(adapter, Recipe):
            self.recipe = adapter
            self.system = adapter.service(parameters)
        else:
            self.system = adapter(parameters)
        self.name = name
        self.parameters = parameters
        self.folder = folder
        self.environment = {**environment, TRIAL_VARIABLE: str(folder)}  # of programs under test
        self.switch = VirtualNetwork(namespaces, latency) if namespaces else None
        needs_host = adapter.needs_host_network or self.system.needs_host_network
        self.system.is_private = bool(self.switch) or (not needs_host and enter_private_network())
        self.servers: Servers | None = None
        self.viewer: Connection | None = None  # pipe to the viewer of interactive trials
        # the backend's resource usage per second without clients
        self.idle_cost: ResourceUsage | None = None
        versions = [
            self.system.version(),
            *package_versions(adapter.packages),
            adapter.release_version(),
        ]
        self.version = ", ".join(dict.fromkeys(filter(None, versions)))
        for module in (*adapter.packages, *adapter.modules):
            import_module(module)  # once, before replicas are forked

    def run(self, request: TrialRequest) -> TrialResult:
        """Run one trial, and retry it once with a new backend if a server dies unprovoked.

        Raises:
            SetupError: if the backend does not start, or dies again.
        """
        with watch_stalls() as stalls:
            try:
                result = self.attempt(request)
            except ServerDiedError as death:
                self.close()
                result = self.attempt(request)
                result.error = result.error or f"{death}; this trial is the second attempt"
        if stalls.longest > MAX_STALL:
            result.error = describe_stall(stalls.longest)
        return result

    def attempt(self, request: TrialRequest) -> TrialResult:
        """Run one trial, without a retry."""
        if self.recipe is None:
            ensemble = Ensemble(self.system, request.n, self.folder, self.switch)
            ensemble.wait_for_leader()
            control = GroupControl(ensemble, request.settle_time, request.horizon)
            return self.run_trial(ensemble, control, request)
        if self.servers is None and self.system.servers:
            self.servers = Servers(self.system, self.system.servers, self.folder, self.switch)
            self.servers.wait_for_leader()
        is_fault_free = not (request.plan.injections or request.interactive)
        if self.servers and is_fault_free and self.idle_cost is None:
            before = self.servers.measure_cost()
            time.sleep(IDLE_SAMPLE_TIME)
            self.idle_cost = self.servers.measure_cost().rate_since(before)
        group = self.start_clients(self.recipe, request)
        first = PROGRAM_ELECTION_TIMEOUT if isinstance(group, Replicas) else FIRST_ELECTION_TIMEOUT
        try:
            backend = self.servers or ProcessGroup()
            control = GroupControl(group, request.settle_time, request.horizon, backend, first)
            return self.run_trial(group, control, request)
        finally:
            group.close()

    def start_clients(
        self, recipe: type[Recipe], request: TrialRequest
    ) -> RecipeReplicas | Replicas:
        """Start the replicas of a trial, all at the same time."""
        if issubclass(recipe, Service):
            contained = bool(self.parameters.get("contained"))
            return recipe.start(request.n, self.servers, self.environment, self.folder, contained)
        assert self.servers is not None
        return RecipeReplicas(
            recipe, request.n, self.parameters, self.servers, self.folder, request.horizon
        )

    def run_trial(
        self,
        group: RecipeReplicas | Replicas | Ensemble,
        control: GroupControl,
        request: TrialRequest,
    ) -> TrialResult:
        """Inject the planned faults into `group`, and measure its behaviour."""
        ahead = wall_clock_offset()  # compared at the end, to detect a clock step
        stop, all_fired = self.inject_faults(control, request)
        requests = group.count_requests()
        # A fault with a rate applies from the start, and does not count as an injection
        fired = [one for one in all_fired if one.what != EventKind.RATE]
        began = fired[0].time if fired else group.began
        end, measures = group.measure(began, stop == StopReason.SETTLED)

        if fired:
            measures = measures._replace(failover_s=time_since_leader_fault(measures, fired))
        else:
            measures = self.add_cost(measures, group, control)
        settings = group.read_settings()
        intervals = group.list_intervals() if isinstance(group, Ensemble) else []
        deaths = group.format_deaths() if isinstance(group, Ensemble) else None
        if self.servers is not None:
            self.servers.check_alive()
        # Only `close` collects the resource usage that `add_usage` reads below
        group.close()
        # `BackendControl.mark_injection` appends this word
        is_affected = any("server" in one.what for one in fired)
        # A program may leave a lock that never expires, which would block the next trial
        if is_affected or isinstance(group, Replicas):
            self.close()

        # Redis and others measure TTLs on the wall clock
        moved = wall_clock_offset() - ahead
        if self.recipe:
            # Steady-state requests: until the first fault, or until the end if there is none
            steady_requests = (control.pre_fault_requests, began) if fired else (requests, end)
            measures = add_usage(measures, group, control, requests, steady_requests)
        return TrialResult(
            stop=stop,
            leaders=control.leaders,
            began=began,
            end=end,
            fired=all_fired,
            intervals=intervals,
            measures=measures,
            version=self.version,
            settings=settings,
            error=self.diagnose(group, control, fired, measures, moved) or deaths or "",
        )

    def inject_faults(
        self, control: GroupControl, request: TrialRequest
    ) -> tuple[StopReason, list[FiredFault]]:
        """Inject the planned or the viewer's faults; return the stop reason and what fired."""
        scenario = make_detectorless(self.name, request.n, request.horizon)
        plan = msgspec.structs.replace(request.plan, settled=not request.interactive)
        injector = FaultInjector(scenario, plan, control)
        driver = None
        if request.interactive:
            control.deadline_ns = control.clock + round(request.horizon * 1e9)
            if self.viewer:
                driver = InteractiveDriver(self.viewer, injector, control)
        return injector.run(driver), injector.fired

    def add_cost(self, measures: Measures, group: ProcessGroup, control: GroupControl) -> Measures:
        """Add the backend's steady-state cost of serving the replicas, if it is known."""
        used = group.measure_cost()
        if not (used and control.startup_cost and self.idle_cost):
            return measures
        service = used.rate_since(control.startup_cost).minus(self.idle_cost)
        return measures._replace(
            service_cpu=round(service.cpu, 4),
            service_writes_s=service.written,
        )

    def diagnose(
        self,
        group: ProcessGroup,
        control: GroupControl,
        fired: list[FiredFault],
        measures: Measures,
        moved: float,
    ) -> str | None:
        """Return what went wrong in a trial, or None.

        `moved` is how far the wall clock was stepped during the trial, in seconds.
        """
        if abs(moved) > 0.02:
            return f"{CLOCK_SET} by {moved:.2f} s"
        if control.max_stall_ns > MAX_STALL * 1e9:
            return describe_stall(control.max_stall_ns / 1e9)
        if len(control.leaders) > 1:
            who = ", ".join(map(str, sorted(control.leaders)))
            return f"{len(control.leaders)} leaders at the end: {who}"
        if not control.leaders:
            return "no leader at the end" if fired else self.diagnose_startup(group, control)
        if measures.refused_acts:
            lower = "the token of a new leader is lower than that of a former one"
            return f"{lower}: a resource would refuse all its acts"
        if group.force_killed:
            who = ", ".join(str(who + 1) for who in sorted(group.force_killed))
            late = f"did not end within {SHUTDOWN_GRACE:g} s after SIGTERM"
            return f"number {who} {late}, and was killed"
        return None

    def diagnose_startup(self, group: ProcessGroup, control: GroupControl) -> str:
        """Explain why the first election produced no leader, as far as is known."""
        if isinstance(group, Replicas):  # a program's output is never stored
            said = "election-bench try says more"
        else:
            said = last_log_line(self.folder / "contender-0.log")
        return f"no leader after {control.first_election_timeout:g} s; {said}"

    def close(self) -> None:
        """Stop the backend; the next trial starts a new one."""
        if self.servers is not None:
            self.servers.close()
            self.servers = None


def time_since_leader_fault(measures: Measures, fired: list[FiredFault]) -> float | None:
    """Return the failover time (s) without the faults that hit only followers before it.

    `measures` counts from the first fault, but a rolling update reaches the leader later.
    """
    if measures.failover_s is None:
        return None
    first = fired[0].time
    replaced = first + measures.failover_s * 1e9
    causes = [one.time for one in fired if one.role == "leader" and one.time <= replaced]
    return measures.failover_s - (min(causes, default=first) - first) / 1e9


def add_usage(
    measures: Measures,
    group: ProcessGroup,
    control: GroupControl,
    requests: int,
    steady_requests: tuple[int, int],
) -> Measures:
    """Add the request counts and resource usage of the backend's clients.

    `steady_requests` holds the request count at the end of the steady state, and that time (ns).
    """
    idle = None
    if control.steady_since_ns:
        asked, until = steady_requests
        seconds = (until - control.steady_since_ns) / 1e9
        idle = round((asked - control.startup_requests) / seconds, 3)
    # Replicas that only talk to each other have no backend whose requests could be counted
    if not isinstance(group, Replicas) or group.endpoints:
        during = requests - control.pre_fault_requests
        measures = measures._replace(requests=during, idle_requests_s=idle)
    return measures._replace(
        cpu_s=sum(usage.ru_utime + usage.ru_stime for usage in group.usage),
        max_rss_kb=max(usage.ru_maxrss for usage in group.usage),
        ctx_switches=sum(usage.ru_nvcsw + usage.ru_nivcsw for usage in group.usage),
    )


def package_versions(packages: Sequence[str]) -> list[str]:
    """Return name and version of each package's distribution, such as nats-py for `nats`."""
    owners = packages_distributions()
    names = [owners[package][0] for package in packages]
    return [f"{LIBRARIES.get(name, name)} {version(name)}" for name in names]


# Prefixes of the environment variables that backends and their clients read
BACKEND_VARIABLE_PREFIXES = ("ETCD", "KUBE", "NATS", "PATRONI", "PG", "REDIS", "ZOO")


def scrub_environment() -> None:
    """Remove the user's backend and proxy settings, which servers and clients would obey."""
    for name in [*os.environ]:
        if name.startswith(BACKEND_VARIABLE_PREFIXES) or name.lower().endswith("_proxy"):
            del os.environ[name]


def run_trials(
    open_fixture: Callable[[Path, Mapping[str, str]], Fixture],
    pipe: Connection,
    folder: Path,
    environment: Mapping[str, str] | None = None,
) -> None:
    """Run the trials that arrive through `pipe`, until it closes.

    A user's program gets `environment`, since that of this process has a fixed hash seed.
    """
    environment = environment or dict(os.environ)
    scrub_environment()
    fixture = None
    try:
        while True:
            request = pipe.recv()
            try:
                fixture = fixture or open_fixture(folder, environment)
                fixture.viewer = pipe
                result = fixture.run(request)
            except NoReplicaError as error:
                result = failed_result(omit_output(str(error)))
                result.failed_start = escape_controls(str(error))
                if fixture and fixture.system.is_private and NO_CONNECTION.search(str(error)):
                    result.failed_start += '; to reach other servers, add network = "host"'
                reset_fixture(fixture)
            # A failure of the backend, its adapter or this machine: the next trial may succeed
            except Exception as error:
                kind = "" if isinstance(error, SetupError) else f"{type(error).__name__}: "
                result = failed_result(f"{kind}{error}")
                reset_fixture(fixture)
            pipe.send(result)
    finally:
        signal.signal(signal.SIGTERM, signal.SIG_IGN)
        with suppress(Exception):
            if fixture is not None:
                fixture.close()


def reset_fixture(fixture: Fixture | None) -> None:
    """Kill whatever a failed trial left behind, so that the next starts a new backend."""
    kill_children()
    if fixture is not None:
        fixture.servers = None


class TrialWorker(Supervisor):
    """The harness's handle on a trial worker process.

    Parameters:
        parameters: parsed settings of the recipe and its backend; missing ones have their default.
        namespaces: how many servers get a network namespace, so that they can be partitioned.
        latency: the delay between them, in the syntax of `forward_packets`; empty for no delay.
    """

    def __init__(
        self, name: str, parameters: dict[str, Any], namespaces: int = 0, latency: str = ""
    ) -> None:
        self.name = name
        files = collect_measurements(latency.split("+"))
        open_fixture = partial(Fixture, name, parameters, namespaces, latency=latency, files=files)
        super().__init__(partial(run_trials, open_fixture, environment=dict(os.environ)))

    def submit(self, request: TrialRequest) -> None:
        """Start a trial; `pipe` becomes readable when it ends."""
        self.pipe.send(request)

    def finish(self) -> Any:
        """Wait for the trial to end, and return its `TrialResult`.

        In an interactive trial, earlier calls return lists of events.
        """
        try:
            return self.pipe.recv()
        except EOFError:
            return failed_result("the process that runs the servers was killed")
