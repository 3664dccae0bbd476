"""Convert options to trials of real systems, and their results to rows."""

from typing import Any

import msgspec

from bench._support.host.info import host_and_load
from bench.errors import BadInputError
from bench.services.catalogue import format_missing, missing_dependencies
from bench.services.harness.cluster_control import FIRST_ELECTION_TIMEOUT
from bench.services.harness.cut_outcome import classify_server_cut
from bench.services.harness.resolve_adapter import load_adapter
from bench.services.harness.trial_worker import TrialRequest, TrialResult, TrialWorker
from bench.services.infra import pid_namespace
from bench.services.infra.netns import UNSHARE_PID, VirtualNetwork, command_succeeds, namespace_hint
from bench.services.infra.wan_delay import delay_skip_reason
from bench.services.model import Recipe, System
from bench.services.workload.service_toml import Service
from bench.trial.cut_outcome import MIN_CUT_TIMEOUTS, CutOutcome
from bench.trial.execution_record import StopReason, TrialVerdict
from bench.trial.fault_log import format_fault_log
from bench.trial.faults.parser import parse_joined
from bench.trial.faults.plan import (
    SERVICE,
    WITH_SERVER,
    Crash,
    Cut,
    Injection,
    Nobody,
    Recover,
    Rest,
)
from bench.trial.faults.planner import make_plan
from bench.trial.faults.spec import read_fault
from bench.trial.resolve import parse_parameters
from bench.trial.row import SystemTrial
from bench.trial.scenario import Scenario

INFINITE_TTL_SUBSTITUTE = 10.0  # seconds assumed for an infinite TTL, since a trial must end
MAX_RETRANSMISSION_TIMEOUT = 120.0  # seconds, of TCP in Linux


def read_parameters(name: str, texts: dict[str, str]) -> dict[str, Any]:
    """Parse all parameters of a real system; `defaults=yes` selects the library defaults.

    Raises:
        ValueError: for an unknown name or an invalid value.
    """
    adapter = load_adapter(name)
    own = adapter.own if texts.get("defaults") == "yes" else {}
    return parse_parameters(adapter, {**own, **texts})


def check_library_settings(name: str, texts: dict[str, str]) -> None:
    """Check that a recipe's client library, if installed, accepts the user's settings."""
    adapter = load_adapter(name)
    if texts and issubclass(adapter, Recipe) and not missing_dependencies(adapter):
        try:
            adapter(0, [0], "", read_parameters(name, texts)).check()
        except (Exception, SystemExit) as refusal:
            raise BadInputError(
                f"--param: {name}: its client library refuses this: {refusal}"
            ) from None


def lease_duration(name: str, texts: dict[str, str]) -> float:
    """Return how long a silent leader keeps its leadership, in seconds.

    A failover takes about as long.
    """
    adapter = load_adapter(name)
    parameters = read_parameters(name, texts)
    if issubclass(adapter, System):
        return adapter(parameters).silence
    return float(parameters.get("ttl", adapter.ttl)) or INFINITE_TTL_SUBSTITUTE


def backend_failover_time(name: str, texts: dict[str, str]) -> float:
    """Return the seconds in which a silent server of a recipe's backend leads to a new leader.

    It is 0 for a backend that does not fail over.
    """
    adapter = load_adapter(name)
    if not (issubclass(adapter, Recipe) and clustered_backend(name) and adapter.service.elects):
        return 0
    parameters = read_parameters(name, texts)
    replaced = adapter.service(parameters).silence
    return replaced + adapter.retry_time(parameters) + lease_duration(name, texts)


def min_fault_duration(name: str, texts: dict[str, str], fault: str) -> float:
    """Return the seconds that a fault must last to test anything if the leader survives it."""
    failover = backend_failover_time(name, texts) if "service" in fault else 0
    return max(failover, lease_duration(name, texts))


def default_fault_duration(name: str, texts: dict[str, str], fault: str = "") -> float:
    """Return the default duration of a fault, in seconds.

    It is long enough for a new leader to emerge and for the old one to step down. A `cut` is
    longer, so that it gets an outcome even if the first elections fail.
    """
    adapter = load_adapter(name)
    longest = 2 * min_fault_duration(name, texts, fault)
    if "cut" in read_fault(fault).names:
        longest *= MIN_CUT_TIMEOUTS
    if issubclass(adapter, System):
        return max(longest, 1.2 * adapter.belief)
    return longest


def clustered_backend(name: str) -> type[System] | None:
    """Return a recipe's backend if it has several servers and so survives losing one."""
    adapter = load_adapter(name)
    if issubclass(adapter, Recipe) and adapter.service.servers > 1:
        return adapter.service
    return None


def make_system_scenario(  # noqa: PLR0913 (what makes a trial)
    name: str, texts: dict[str, str], n: int, fault: str, seed: int, horizon: float
) -> Scenario:
    """Build one trial; a `horizon` of 0 leaves time for the faults and several elections."""
    scenario = Scenario(
        algorithm=name,
        parameters=texts,
        topology="",
        ids=tuple(range(1, n + 1)),
        faults=parse_joined(fault),
        detector="",
        delta=0,
        horizon=horizon,
        seed=seed,
    )
    if horizon:
        return scenario
    longest = lease_duration(name, texts)
    adapter = load_adapter(name)
    parameters = read_parameters(name, texts)
    electing = adapter if issubclass(adapter, System) else None
    cluster = clustered_backend(name)
    if "service" in fault and cluster:
        until_it_has_a_leader = cluster(parameters).silence
        longest = max(longest, until_it_has_a_leader)
        electing = cluster
    horizon = 2 * FIRST_ELECTION_TIMEOUT + fault_time_budget(scenario) + 5 * longest
    horizon += retransmission_time(scenario)
    if electing:
        horizon += electing(parameters).rest
    return msgspec.structs.replace(scenario, horizon=horizon)


def retransmission_time(scenario: Scenario) -> float:
    """Return for how many seconds TCP may keep a connection silent after a `cut` has healed.

    Its timeout doubles with each retransmission, so it grows to about the length of the cut.
    """
    lengths = [fault.values.get("for", 0) for fault in scenario.faults if fault.name == "cut"]
    return min(float(sum(lengths)), MAX_RETRANSMISSION_TIMEOUT)


def fault_time_budget(scenario: Scenario) -> float:
    """Return the time allowed for the faults of a trial, in seconds.

    It includes an election and a stable period after each fault.
    """
    lease = max(1, lease_duration(scenario.algorithm, scenario.parameters))
    injections = make_request(scenario).plan.injections
    last = max((injection.at for injection in injections), default=0)
    return last + sum(3 * lease + injection.at for injection in injections if injection.waits)


def make_request(scenario: Scenario) -> TrialRequest:
    """Build the request that a trial worker runs for `scenario`.

    Injection times are drawn over a whole TTL, because lease renewal is periodic.
    """
    lease = max(1, lease_duration(scenario.algorithm, scenario.parameters))
    plan = make_plan(scenario.faults, scenario.ids, (), scenario.seed, lease)
    if clustered_backend(scenario.algorithm):
        # A cluster survives without the crashed server: wait for its failover, and not a restart
        failover = backend_failover_time(scenario.algorithm, scenario.parameters)
        injections = []
        for one in plan.injections:
            if not (one.on_service and isinstance(one.action, Recover)):
                injections.append(one)
            if one.on_service and isinstance(one.action, Crash):
                wait = Injection(
                    one.fault, Rest(Nobody()), one.at + failover, planned=False, part=one.part
                )
                injections.append(wait)
        injections.sort(key=lambda one: one.at)
        plan = msgspec.structs.replace(plan, injections=tuple(injections))
    return TrialRequest(n=scenario.n, plan=plan, settle_time=lease, horizon=scenario.horizon)


def make_system_row(
    result: TrialResult, scenario: Scenario, run: str, trial: int, rep: int
) -> SystemTrial:
    """Build the row of a trial for `trials.csv`."""
    settled = result.stop == StopReason.SETTLED
    where: dict[str, Any] = dict(host_and_load())
    leaders = None if result.stop == StopReason.ERROR else len(result.leaders)
    parameters = [f"{name}={value}" for name, value in sorted(scenario.parameters.items())]
    return SystemTrial(
        run=run,
        trial=trial,
        engine="systems",
        algorithm=scenario.algorithm,
        parameters=",".join(parameters),
        n=scenario.n,
        ids=",".join(map(str, scenario.ids)),
        fault=scenario.fault,
        seed=scenario.seed,
        rep=rep,
        verdict=compute_verdict(leaders, settled),
        stop=result.stop,
        leader=min(result.leaders) + 1 if settled else None,
        faults_planned=make_request(scenario).plan.planned,
        faults_fired=sum(fired.planned for fired in result.fired),
        fault_log=format_fault_log(result.fired, result.began),
        wall_s=(result.end - result.began) / 1e9,
        version=result.version,
        in_force=",".join(f"{name}={value:g}" for name, value in sorted(result.settings.items())),
        min_fault_s=min_fault_duration(scenario.algorithm, scenario.parameters, scenario.fault),
        cut_outcome=compute_cut_outcome(result, scenario) or "",
        leaders=leaders,
        error=result.error,
        **result.measures._asdict(),
        **where,
    )


def compute_cut_outcome(result: TrialResult, scenario: Scenario) -> CutOutcome | None:
    """Return what held while the only cut between servers lasted; None for a recipe."""
    adapter = load_adapter(scenario.algorithm)
    if not issubclass(adapter, System):
        return None
    system = adapter(read_parameters(scenario.algorithm, scenario.parameters))
    return classify_server_cut(system, scenario, result.intervals, result.fired)


def compute_verdict(leaders: int | None, settled: bool) -> str:
    """Return the verdict for the final number of leaders, which is None after an error."""
    match leaders:
        case None:
            return TrialVerdict.UNKNOWN
        case 0:
            return TrialVerdict.NO_LEADER
        case 1:
            return TrialVerdict.ELECTED if settled else TrialVerdict.UNKNOWN
        case _:
            return TrialVerdict.SPLIT


def skip_reason(scenario: Scenario) -> str | None:
    """Return why this machine cannot run `scenario` and what to do, or None if it can."""
    name = scenario.algorithm
    adapter = load_adapter(name)
    missing = format_missing(adapter)
    if not missing and issubclass(adapter, Service):
        missing = adapter.skip_reason()
    if missing:
        return f"{name}: {missing}"

    system: type[System]
    if issubclass(adapter, Recipe):
        system = adapter.service
        for fault in scenario.faults:
            if unsupported := adapter.unsupported_reason(fault.name):
                return f"{scenario.fault} for {name}: {unsupported}"
    else:
        system = adapter
    needs_networks = count_namespaces(scenario) > 0 and not VirtualNetwork.is_allowed()
    needs_processes = system.detaches and not command_succeeds(*UNSHARE_PID, "true")
    needs_containers = runs_in_container(scenario) and not pid_namespace.is_allowed()
    if needs_networks or needs_processes or needs_containers:
        how = namespace_hint()
        return f"{scenario.fault} for {name}: this machine forbids namespaces; {how}"
    if make_request(scenario).plan.link_faults.delay and (reason := delay_skip_reason()):
        return f"{scenario.fault} for {name}: {reason}"
    return None


def runs_in_container(scenario: Scenario) -> bool:
    """Return whether each replica is a program that runs as PID 1."""
    adapter = load_adapter(scenario.algorithm)
    if not issubclass(adapter, Service):
        return False
    return adapter.program.contained or scenario.parameters.get("contained") == "on"


def count_namespaces(scenario: Scenario) -> int:
    """Return how many servers need a network namespace, for partitions or WAN delay."""
    adapter = load_adapter(scenario.algorithm)
    is_far = bool(make_request(scenario).plan.link_faults.delay)
    cuts = list_partitions(scenario)
    if issubclass(adapter, Recipe):
        servers = adapter.service.servers
        is_affected = is_far or any(cut.links in (SERVICE, WITH_SERVER) for cut in cuts)
        return servers if servers > 1 and is_affected else 0
    is_affected = bool(cuts) or is_far or adapter.outside
    return scenario.n if is_affected else 0


def list_partitions(scenario: Scenario) -> list[Cut]:
    """Return the network partitions of a trial."""
    actions = [injection.action for injection in make_request(scenario).plan.injections]
    return [action for action in actions if isinstance(action, Cut)]


def worker_key(scenario: Scenario) -> tuple[str, dict[str, str], int, str, int]:
    """Return what all trials of a worker share: system, settings, namespaces, latency, seed."""
    delay = "+".join(make_request(scenario).plan.link_faults.delays)
    return scenario.algorithm, scenario.parameters, count_namespaces(scenario), delay, scenario.seed


class SystemWorker(TrialWorker):
    """Run the trials of one system in one repetition."""

    def __init__(self, scenario: Scenario) -> None:
        self.key = worker_key(scenario)
        name, texts, namespaces, delay, _ = self.key
        super().__init__(name, read_parameters(name, texts), namespaces, delay)

    def fits(self, scenario: Scenario) -> bool:
        return self.process.is_alive() and worker_key(scenario) == self.key

    def begin(self, scenario: Scenario) -> None:
        self.submit(make_request(scenario))
