"""Inject each kind of fault into a program's leader, and measure failover and split brain."""

import time
from collections.abc import Callable, Mapping
from pathlib import Path

import msgspec

import bench.services.probe.fault_names as faults
from algorithms.model import Position
from bench.engines.base.fault_injector import FaultInjector
from bench.services.catalogue import get_backend
from bench.services.harness.cluster_control import STABLE_LEADER_TIME, GroupControl
from bench.services.harness.trial_worker import make_detectorless
from bench.services.infra.netns import VirtualNetwork
from bench.services.infra.process_groups import SHUTDOWN_GRACE, Servers, SetupError
from bench.services.infra.supervisor import TRIAL_VARIABLE
from bench.services.model import wait_until
from bench.services.probe.client_timeouts import CHECK_INTERVAL, have_overlapped, have_reacted
from bench.services.probe.effects import Effect, EffectObserver
from bench.services.probe.failover_measurements import (
    FaultFinding,
    find_reused_token,
    mark_fault,
    measure_fault,
)
from bench.services.probe.judge_findings import Limits, judge, severity
from bench.services.workload.endpoint_variables import backend_variables
from bench.services.workload.program_replicas import (
    ACT_VARIABLE,
    SHOWN_LAST_LINES,
    Replicas,
    format_last_output,
)
from bench.services.workload.program_spec import Program
from bench.services.workload.replica_setup import run_shell
from bench.trial.execution_record import FiredFault, StopReason
from bench.trial.faults.plan import (
    NO_NODE,
    Action,
    Crash,
    Cut,
    Injection,
    Leader,
    Leave,
    NodeAt,
    Pause,
    Plan,
    Target,
    end_of,
)

STARTUP_TIMEOUT_FACTOR = 2  # the first election may take this many times as long as a failover
PATIENCE_FACTOR = 2  # a fault that has left no leader by `--timeout` gets this many times as long
SPLIT_BRAIN_WINDOW = 10.0  # seconds for which two leaders are watched at least
SETTLE_TIME = 1.0  # seconds without a leader change after which a fault is over
FRESH_TURN_NS = 50_000_000  # for this long after it began, a job is unlikely to be over
MAX_INJECTION_ATTEMPTS = 3  # the target may exit by itself just before the injection
PREPARE_TIMEOUT = 120.0  # seconds
SHOWN_ANSWER_LENGTH = 200  # characters of an answer that did not match
# Each targets the leader; a rolling update targets every replica in turn
FAULT_ACTIONS: dict[str, Callable[[Target], Action]] = {
    faults.CRASH: Crash,
    faults.PAUSE: Pause,
    faults.CUT: lambda target: Cut(target, links=""),
    faults.SHUTDOWN: Leave,
    faults.UPDATE: Leave,
    faults.LATE_CRASH: Crash,
}
SURVIVABLE_FAULTS = (faults.PAUSE, faults.CUT, faults.FOLLOWER_PAUSE, faults.FOLLOWER_PARTITION)


def step_down_timeout(replicas: Replicas, timeout: float) -> float:
    """Return for how many seconds a verdict needs two leaders to be watched.

    Operations show split brain at once. A claim counts by when it ends, so it gets `timeout`.
    """
    is_claim = replicas.program.logs_leadership or replicas.program.reports_terms
    period = replicas.detector.pace.period_ns / 1e9  # a replica leads for two after an operation
    return max(timeout if is_claim else 0, 3 * period, 1.5 * replicas.tolerated_overlap)


class ProbeControl(GroupControl):
    """Control replicas under a fault whose duration depends on their reaction.

    The fault lasts until another replica leads, and then until the victim has stepped down or
    `step_down_timeout` has passed. `may_time_out` prolongs a partition, or the final watch.

    Parameters:
        timeout: how long to wait for a leader after the fault, in seconds.
        target: the target.
        fault: the fault whose effects to observe, if any.
        is_brief: whether to end it without waiting for a client's timeout.
    """

    def __init__(
        self,
        replicas: Replicas,
        timeout: float,
        target: Target,
        fault: str | None = None,
        is_brief: bool = False,
    ) -> None:
        period = replicas.detector.pace.period_ns / 1e9  # rare operations take longer to show
        timeout += 2 * period
        super().__init__(replicas, max(SETTLE_TIME, period), timeout)
        window = max(SPLIT_BRAIN_WINDOW, step_down_timeout(replicas, timeout / PATIENCE_FACTOR))
        self.window_ns = round(window * 1e9)
        self.takes_turns = replicas.detector.pace.takes_turns  # then no leader will be stable
        self.replicas = replicas
        self.timeout = timeout
        self.deadline_ns = self.clock + round(timeout * 1e9)
        # A new replica needs time before it can lead
        self.warmup = 0
        if replicas.detector.intervals:
            self.warmup = replicas.detector.intervals[0].begin - replicas.began
        self.ready = max(replicas.starts.values()) + self.warmup
        self.victim = NO_NODE
        self.fault = fault
        self.is_brief = is_brief
        self.is_shutdown = fault in (faults.SHUTDOWN, faults.UPDATE)
        self.target = target
        self.fault_active = False
        self.since = 0  # when another leader appeared during the fault; later, when the fault ended
        [self.injected] = mark_fault(faults.NO_FAULT, NO_NODE, 0)  # the fault itself, not its end
        self.failover_ns = 0
        self.watch_until = 0  # no leader counts as stable before this
        self.next_check_ns = 0  # of `may_time_out`
        self.effects: EffectObserver | None = None
        self.missing: Effect | None = None  # what the fault has not caused

    def begin(self) -> int:
        self.settle_time = self.settle_time_after_faults
        if isinstance(self.target, NodeAt):
            # It may have exited by itself, and be about to restart
            position = self.target.position
            wait_until(lambda: self.is_ready(position), self.timeout)
            return self.clock
        return max(self.clock, self.ready)

    def is_ready(self, position: Position) -> bool:
        """Return whether a replica is running, and has run long enough to be able to lead."""
        self.replicas.supervise()
        if position not in self.live:
            return False
        # A replica that keeps exiting may never run that long, at least on a busy machine. It
        # receives the SIGTERM unless it has just started or is about to exit
        if any(end.who == position for end in self.replicas.exits):
            return self.replicas.ignores_sigterm or not self.replicas.drops_sigterm(position)
        return self.clock >= self.replicas.starts[position] + self.warmup

    def mark_injection(self, fired: FiredFault, first: bool) -> None:
        self.fired = fired
        self.fault_active = first
        if first:
            self.since = 0
            self.victim = fired.position
            self.replicas.fault_free = False
            self.injected = fired
            assert self.fault is not None
            self.effects = EffectObserver(self.replicas, self.fault)
        else:
            self.since = self.clock
            self.observe_effects()
            if self.fault in SURVIVABLE_FAULTS and self.replicas.detector.operations:
                # Nothing shows that the old leader knows its loss, so it is watched for a while
                watch = max(self.failover_ns, self.replicas.detector.pace.race_ns)
                self.watch_until = self.clock + watch
        timeout = self.timeout
        if first and self.is_shutdown:  # a graceful shutdown may be slow
            timeout += SHUTDOWN_GRACE
        self.deadline_ns = self.clock + round(timeout * 1e9)

    def observe_effects(self) -> None:
        """Note what the fault has not caused, now that it ends."""
        assert self.effects is not None
        self.missing = self.effects.find_missing(self.victim, self.injected.time)

    def agreed_leader(self) -> Position | None:
        if self.fault_active:
            return min(self.leaders - {self.victim}, default=None)
        return super().agreed_leader()

    def is_settled(self, since: int) -> bool:
        now = self.clock
        if not self.fault_active:
            self.since = self.since or now
            # The first new job may be that of a replica that only stopped waiting for the lock
            if self.takes_turns and self.fault in faults.ABANDONING and self.may_time_out():
                return False
            # An old leader that has sent no request cannot have the lock anew: keep watching it
            last_sent = self.replicas.proxy.last_sent_ns
            if self.watch_until and 0 < last_sent[self.victim] < self.injected.time:
                self.watch_until = max(self.watch_until, now + self.failover_ns)
            terms = self.replicas.detector.terms
            is_stale = any(terms[who] < max(terms.values()) for who in self.leaders)
            if len(self.leaders) > 1 or is_stale:
                return self.is_window_over()
            # The next fault must hit a replica that holds the lock
            if now < self.watch_until or any(map(self.replicas.detector.is_resting, self.leaders)):
                return False
            is_fresh_turn = self.takes_turns and now < since + FRESH_TURN_NS
            return super().is_settled(self.since if is_fresh_turn else since)

        # A sole worker may only be between two jobs
        may_rest = self.fault == faults.CUT and self.replicas.detector.pace.has_sole_worker
        leads_on = self.victim in self.leaders or may_rest
        if not self.leaders - {self.victim}:
            return False
        self.since = self.since or now
        self.failover_ns = self.since - self.injected.time
        if self.is_shutdown and self.victim in self.replicas.pids:  # it may be finishing its work
            return False
        if leads_on and not self.is_window_over():
            return False
        if self.fault == faults.CUT and self.may_time_out():
            return False
        return self.takes_turns or now > since + STABLE_LEADER_TIME * 1e9

    def may_time_out(self) -> bool:
        """Return whether a waiting replica has yet to show what it does when its client times out.

        It gets `--timeout` from the failover on, past any deadline.
        """
        began = self.injected.time
        patience_ns = round(self.timeout / PATIENCE_FACTOR * 1e9)
        end = began + self.failover_ns + patience_ns
        if self.is_brief or self.missing or not self.failover_ns or self.clock > end:
            return False
        self.deadline_ns = max(self.deadline_ns, end + patience_ns)
        if self.clock < self.next_check_ns:
            return True
        if self.fault_active:
            is_decided = have_reacted(self.replicas, [self.victim], began)
        else:
            is_decided = have_overlapped(self.replicas, began)
        if not is_decided:
            self.next_check_ns = self.clock + round(CHECK_INTERVAL * 1e9)
        return not is_decided

    def is_window_over(self) -> bool:
        """Return whether the old leader has had its time to step down, past any deadline."""
        end = self.since + self.window_ns
        self.deadline_ns = max(self.deadline_ns, end + round(SETTLE_TIME * 1e9))
        return self.clock > end


def run_fault(replicas: Replicas, fault: str, limits: Limits) -> FaultFinding | None:
    """Inject one fault and measure the outcome; return None if there was no single leader."""
    timeout = PATIENCE_FACTOR * limits.patience
    began = time.monotonic_ns()
    turns: list[FaultFinding] = []
    targets: list[Target] = [Leader()]
    if fault == faults.UPDATE:
        # The leader goes last: a standby may be queued behind another standby, and wrongly take
        # over when that one exits
        leaders = replicas.poll_leaders()
        order = sorted(range(len(replicas.outputs)), key=lambda who: who in leaders)
        targets = [NodeAt(position) for position in order]
    for target in targets:
        finding = run_fault_on(replicas, fault, target, timeout)
        if finding is None:
            break
        turns.append(finding)
    if not turns:
        return None
    worst, _ = max(((it, judge(it, replicas.program, limits)) for it in turns), key=severity)
    missing = turns[-1].missing if len(turns) == len(targets) else Effect.SUCCESSOR
    exits = [end for it in turns for end in it.exits]
    reused = find_reused_token(sorted([*replicas.detector.operations]), began)
    return msgspec.structs.replace(worst, exits=exits, reused=reused, missing=missing)


def leads_again(replicas: Replicas, who: int, timeout: float) -> bool:
    """Return whether a replica can lead again when it is the only one running.

    Its election thread may have died of an exception while the program kept running.
    """
    if who not in replicas.poll_leaders():
        replicas.keep_down({*range(len(replicas.outputs))} - {who})
    return wait_until(lambda: who in replicas.poll_leaders(), timeout)


def run_fault_on(
    replicas: Replicas, fault: str, target: Target, timeout: float, is_brief: bool = False
) -> FaultFinding | None:
    """Inject a fault into one target; return None if there was no single leader."""
    action = FAULT_ACTIONS[fault](target)
    end = Injection(fault, end_of(action), waits=True)
    scenario = make_detectorless(replicas.program.command[0], len(replicas.outputs), timeout)
    plan = Plan((Injection(fault, action), end), settled=True)
    for _ in range(MAX_INJECTION_ATTEMPTS):
        control = ProbeControl(replicas, timeout, target, fault, is_brief)
        injector = FaultInjector(scenario, plan, control)
        stop = injector.run()
        has_leader = stop != StopReason.HORIZON and control.agreed_leader() is not None
        if injector.fired or not has_leader:
            break
    if not injector.fired:
        return None
    if len(injector.fired) == 1:  # otherwise this was checked before the fault ended
        control.observe_effects()
    finding = measure_fault(replicas, fault, injector.fired, time.monotonic_ns())
    assert control.effects is not None
    bypasses = control.effects.bypasses
    finding = msgspec.structs.replace(finding, missing=control.missing, bypasses=bypasses)
    replicas.restore()
    if len(replicas.poll_leaders()) > 1:  # the next step must not start in a split brain
        replicas.recover(finding.victim)
    return finding


def start_backends(  # noqa: PLR0913 (what to start, for whom, and how)
    program: Program,
    through: Mapping[str, str],
    folder: Path,
    services: list[Servers],
    network: VirtualNetwork | None = None,
    few: bool = False,
) -> Program:
    """Start a program's backends, append them to `services`, and return the updated program.

    Its environment then holds their addresses.

    Parameters:
        network: the network for a cluster that will be partitioned.
        few: whether to start a single server where that suffices.

    Raises:
        SetupError: if a backend does not start, or the program's `prepare` step fails.
    """
    environment = {TRIAL_VARIABLE: str(folder), **program.environment}
    hidden = []
    # Backends of one kind share a password, since one variable holds it
    systems = {service: get_backend(service)({}) for service in through.values() if service}
    for name, service in through.items():
        if service:
            system = systems[service]
            joined = network if system.servers > 1 else None
            count = 1 if few and system.alone else system.servers
            servers = Servers(system, count, folder, joined)
            services.append(servers)
            servers.wait_for_leader()
            environment |= backend_variables(name, servers.system, servers.all[0], servers.url)
            hidden += [f"{server.host}:{server.ports[0]}" for server in servers.all]
    if program.prepare:
        succeeded, output = run_shell(program.prepare, environment, PREPARE_TIMEOUT)
        if not succeeded:
            last = format_last_output(output.strip().rpartition("\n")[2])
            raise SetupError(f"--prepare: the command did not succeed; {last}")
    return msgspec.structs.replace(program, environment=environment, hidden=hidden)


def measure_without_fault(replicas: Replicas, until: int | None = None) -> FaultFinding:
    """Measure the replicas from the first leader to `until` (ns), or to now."""
    leaders = sorted(replicas.poll_leaders()) or [replicas.detector.intervals[-1].position]
    fired = mark_fault(faults.NO_FAULT, leaders[0], replicas.detector.intervals[0].begin)
    return measure_fault(replicas, faults.NO_FAULT, fired, until or time.monotonic_ns())


def explain_no_leader(replicas: Replicas, waited: float) -> str:
    """Explain why no replica was seen to lead within `waited` seconds."""
    program = replicas.program
    printed = [output.tail(SHOWN_LAST_LINES) for output in replicas.outputs]
    last = format_last_output(next(filter(None, printed), ""), SHOWN_LAST_LINES)
    lines = sum(output.count for output in replicas.outputs)
    asked = replicas.count_requests()
    ambiguous = next(filter(None, (output.ambiguous for output in replicas.outputs)), None)
    if replicas.setup.failing:
        option, output = min(replicas.setup.failing.items())
        said = f"{option}: the command did not succeed"
        last = f"{format_last_output(output)}; of a replica, {last}"
    elif ambiguous:
        said = "--stops: it matched every line that --leads matched"
        last = f"such a line counts as stepping down, so narrow --stops: {ambiguous}"
    elif program.ask and replicas.last_answer:
        said = f"--leads: {program.leads!r} matched no answer to --ask"
        last = f"the last answer: {' '.join(replicas.last_answer.split())[:SHOWN_ANSWER_LENGTH]}"
    elif program.asks_url:
        said = f"--ask: no replica answered 200 at {program.ask}"
    elif program.ask:
        said = "--ask: the command succeeded for no replica"
    elif program.sends_datagrams:
        said = f"no replica sent an operation to the address in {ACT_VARIABLE}"
        last += "; to read the leader from the log, add --leads"
    elif lines:
        option = "--operation" if program.operation else "--leads"
        where = f"none of the {lines:,} lines that the replicas printed"
        said = f"{option}: {program.operation or program.leads!r} matched {where}"
    else:
        said = "no replica printed anything"
        last = "if it logs to a file, make that /dev/stdout; if it buffers, try stdbuf -oL COMMAND"
        if asked:
            last = f"they sent {asked:,} requests to the backend; does it need a password?"
    return f"{said} in {waited:.0f} s; {last}"
