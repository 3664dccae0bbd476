"""Inject each kind of fault into a program's leader, and measure failover and split brain."""

import time
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path

import msgspec

from algorithms.model import Position
from bench.engines.base.fault_injector import FaultInjector
from bench.services.catalogue import get_backend
from bench.services.harness.cluster_control import STABLE_LEADER_TIME, GroupControl
from bench.services.harness.trial_worker import DetectorlessScenario
from bench.services.infra.netns import VirtualNetwork
from bench.services.infra.process_groups import SHUTDOWN_GRACE, Servers, SetupError
from bench.services.infra.proxy import KEEPALIVE_TIMEOUT
from bench.services.infra.supervisor import TRIAL_VARIABLE
from bench.services.model import wait_until
from bench.services.probe.failover_measurements import (
    Finding,
    find_reused_token,
    measure_fault,
)
from bench.services.probe.fault_names import (
    CRASH,
    CUT,
    NO_FAULT,
    PAUSE,
    RESTART,
    SHUTDOWN,
    UPDATE,
)
from bench.services.workload.endpoint_variables import backend_variables
from bench.services.workload.program_replicas import (
    ACT_VARIABLE,
    BACKEND_DOWN,
    Replicas,
    format_last_output,
)
from bench.services.workload.program_spec import Program
from bench.services.workload.replica_setup import run_shell
from bench.trial.execution_record import FiredFault, StopReason
from bench.trial.fault_plan import (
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
# seconds, on top of twice the longest failover so far, after which an unrenewed lock counts as held
# forever; some locks expire only with their connection
LOCK_HELD_MARGIN = KEEPALIVE_TIMEOUT + 2
SPLIT_BRAIN_WINDOW = 10.0  # seconds for which the old leader is observed after a new one emerges
SETTLE_TIME = 1.0  # seconds without a leader change after which a fault is over
BACKEND_DOWNTIME = 1.0  # seconds that a backend restart takes
MIN_OUTPUT_TIMEOUT = 5.0  # seconds without new kinds of output before giving up on a first leader
# ns within which the backend has received whatever a replica sent before the fault
IN_TRANSIT_NS = 1_000_000_000
MAX_INJECTION_ATTEMPTS = 3  # the target may exit by itself just before the injection
PREPARE_TIMEOUT = 120.0  # seconds
SHOWN_LAST_LINES = 3  # of a replica's output, if no pattern matched
MIN_TURNS = 3  # leaders in a row that show that replicas take the lock for each job
SHOWN_ANSWER_LENGTH = 200  # characters of an answer that did not match
# Each targets the leader; a rolling update targets every replica in turn
FAULT_ACTIONS: dict[str, Callable[[Target], Action]] = {
    CRASH: Crash,
    PAUSE: Pause,
    CUT: lambda target: Cut(target, links=""),
    SHUTDOWN: Leave,
    RESTART: lambda target: Cut(target, links=BACKEND_DOWN),
    UPDATE: Leave,
}
SURVIVABLE_FAULTS = (PAUSE, CUT)  # the old leader survives these, and should be able to lead again


class ProbeControl(GroupControl):
    """Control replicas under a fault whose duration depends on their reaction.

    The fault lasts until another replica leads, and then until the victim has stepped down or
    `SPLIT_BRAIN_WINDOW` has passed.

    Parameters:
        timeout: how long to wait for a leader after the fault, in seconds.
        max_failover: the longest failover time so far, in seconds.
        restarts: whether the fault restarts the backend instead of a replica. The backend soon
            returns, but may have lost the lock.
        target: the target.
    """

    def __init__(
        self,
        replicas: Replicas,
        timeout: float,
        max_failover: float,
        restarts: bool,
        target: Target,
    ) -> None:
        settle_time = SETTLE_TIME
        if restarts:
            settle_time += max_failover
        super().__init__(replicas, settle_time, timeout)
        self.replicas = replicas
        self.timeout = timeout
        self.deadline_ns = self.clock + round(STARTUP_TIMEOUT_FACTOR * timeout * 1e9)
        # A new replica needs time before it can lead
        self.warmup = 0
        if replicas.detector.intervals:
            self.warmup = replicas.detector.intervals[0].begin - replicas.began
        self.ready = max(replicas.starts.values()) + self.warmup
        # seconds after which a partitioned leader counts as holding its lock forever
        self.lock_held_timeout = 2 * max_failover + LOCK_HELD_MARGIN
        self.victim = NO_NODE
        self.restarts = restarts
        self.target = target
        self.fault_active = False
        self.since = 0  # when another leader appeared during the fault; later, when the fault ended
        self.injected = FiredFault("", "rest", NO_NODE, 0)  # the fault itself, not its end
        # Whether the affected replicas had a connection at the injection
        self.was_connected = False
        self.accepted_before = 0  # their number of connections until then
        self.reached = True  # whether the fault was seen to take effect
        self.turns: list[Position] = []  # the sole leaders since the fault began or ended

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
        self.turns.clear()
        self.fault_active = first and not self.restarts
        if first:
            self.since = 0
            self.victim = fired.position
            self.replicas.fault_free = False
            self.injected = fired
            self.was_connected = any(
                self.replicas.proxy.open_connections[who] for who in self.affected
            )
            self.accepted_before = self.count_accepted()
        else:
            self.since = self.clock
            self.reached = self.has_reached()
        timeout = self.timeout
        if fired.what == "leave":  # a graceful shutdown may be slow
            timeout += SHUTDOWN_GRACE
        self.deadline_ns = self.clock + round(timeout * 1e9)

    @property
    def affected(self) -> Sequence[Position]:
        """Return the replicas whose connections the fault cuts."""
        if self.restarts:
            return range(len(self.replicas.outputs))
        return [self.victim]

    def count_accepted(self) -> int:
        """Return how many connections the affected replicas have opened so far."""
        return sum(joined[who] for joined in self.replicas.proxy.accepted for who in self.affected)

    def has_reached(self) -> bool:
        """Return whether the fault reached the real leader, judging by its connections."""
        proxy = self.replicas.proxy
        if not proxy.accepted:
            return True
        if self.injected.what == "cut":
            return self.was_connected or self.count_accepted() > self.accepted_before
        if self.injected.what in ("crash", "pause"):
            # A replica that still sends requests is still running
            return proxy.last_sent_ns[self.victim] < self.injected.time + IN_TRANSIT_NS
        return True

    def poll_leaders(self) -> set[Position]:
        found = super().poll_leaders()
        if len(found) == 1 and {*self.turns[-1:]} != found:
            self.turns += found
        if not self.replicas.detector.intervals and self.replicas.program.logs_leadership:
            self.check_output_progress()
        return found

    @property
    def takes_turns(self) -> bool:
        """Return whether the replicas pass the lock around, so that no leader will be stable."""
        return len(self.turns) >= MIN_TURNS and bool(self.replicas.detector.operations)

    def check_output_progress(self) -> None:
        """Give up if no replica has ever led and their output only repeats itself.

        Raises:
            SetupError: if the `--leads` pattern is unlikely ever to match.
        """
        news = max(output.last_new_template_ns for output in self.replicas.outputs)
        timeout = max(self.timeout / 2, MIN_OUTPUT_TIMEOUT)
        if news and self.clock > news + timeout * 1e9:
            raise SetupError(
                explain_no_leader(self.replicas, (self.clock - self.replicas.began) / 1e9)
            )

    def agreed_leader(self) -> Position | None:
        if self.fault_active:
            return min(self.leaders - {self.victim}, default=None)
        return super().agreed_leader()

    def is_settled(self, since: int) -> bool:
        now = self.clock
        if not self.fault_active:
            self.since = self.since or now
            if len(self.leaders) > 1:
                return now > self.since + SPLIT_BRAIN_WINDOW * 1e9
            # The next fault must hit a replica that holds the lock
            if any(map(self.replicas.detector.is_resting, self.leaders)):
                return False
            return super().is_settled(self.since if self.takes_turns else since)

        leads_on = self.victim in self.leaders
        leaves = self.fired.what == "leave"
        others = self.leaders - {self.victim}
        if not others:
            # It may keep the lock despite the partition
            return leads_on and not leaves and now > self.fired.time + self.lock_held_timeout * 1e9
        self.since = self.since or now
        if leaves and self.victim in self.replicas.pids:  # it may still be finishing its work
            return False
        window_over = now > self.since + SPLIT_BRAIN_WINDOW * 1e9
        is_stable = self.takes_turns or now > since + STABLE_LEADER_TIME * 1e9
        return is_stable and (window_over or not leads_on)


def run_fault(
    replicas: Replicas, fault: str, timeout: float, max_failover: float
) -> Finding | None:
    """Inject one fault and measure the outcome; return None if there was no single leader."""
    began = time.monotonic_ns()
    turns: list[Finding] = []
    targets: list[Target] = [Leader()]
    if fault == UPDATE:
        # The leader goes last: a standby may be queued behind another standby, and wrongly take
        # over when that one exits
        leaders = replicas.poll_leaders()
        order = sorted(range(len(replicas.outputs)), key=lambda who: who in leaders)
        targets = [NodeAt(position) for position in order]
    for target in targets:
        finding = run_fault_on(replicas, fault, target, timeout, max_failover)
        if finding is None:
            break
        turns.append(finding)
    if not turns:
        return None
    worst = max(turns, key=lambda it: (it.force_killed, it.overlap, it.gap))
    exits = [end for it in turns for end in it.exits]
    reused = find_reused_token(sorted([*replicas.detector.operations]), began)
    return msgspec.structs.replace(worst, exits=exits, reused=reused)


def leads_again(replicas: Replicas, who: int, timeout: float) -> bool:
    """Return whether a replica can lead again when it is the only one running.

    Its election thread may have died of an exception while the program kept running.
    """
    others = [other for other in replicas.pids if other != who]
    if who not in replicas.poll_leaders():
        for other in others:
            replicas.crash(other)
    returned = wait_until(lambda: who in replicas.poll_leaders(), timeout)
    if not returned:
        replicas.recover(who)
    replicas.restore()
    return returned


def run_fault_on(
    replicas: Replicas, fault: str, target: Target, timeout: float, max_failover: float
) -> Finding | None:
    """Inject a fault into one target; return None if there was no single leader."""
    action = FAULT_ACTIONS[fault](target)
    if fault == RESTART:
        end = Injection(fault, end_of(action), at=BACKEND_DOWNTIME)
    else:
        end = Injection(fault, end_of(action), waits=True)
    scenario = DetectorlessScenario(
        algorithm=replicas.program.command[0],
        ids=tuple(range(1, len(replicas.outputs) + 1)),
        seed=0,
        delta=0,
        horizon=timeout,
    )
    plan = Plan((Injection(fault, action), end), settled=True)
    for _ in range(MAX_INJECTION_ATTEMPTS):
        control = ProbeControl(replicas, timeout, max_failover, fault == RESTART, target)
        injector = FaultInjector(scenario, plan, control)
        stop = injector.run()
        has_leader = stop != StopReason.HORIZON and control.agreed_leader() is not None
        if injector.fired or not has_leader:
            break
    if not injector.fired:
        return None
    if len(injector.fired) == 1:  # otherwise this was checked before the fault ended
        control.reached = control.has_reached()
    finding = measure_fault(replicas, fault, injector.fired, time.monotonic_ns())
    finding = msgspec.structs.replace(finding, reached=control.reached)
    replicas.restore()
    if len(replicas.poll_leaders()) > 1:  # the next fault must not start in a split brain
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
    for name, service in through.items():
        if service:
            system = get_backend(service)
            joined = network if system.servers > 1 else None
            count = system.servers
            if few and system.alone:
                count = 1
            servers = Servers(system({}), count, folder, joined)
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


def measure_without_fault(
    replicas: Replicas, timeout: float, since: int, after: str | None = None
) -> Finding:
    """Measure a fault-free period since `since` (ns) that had no leader or several.

    It follows the fault `after`, if any.

    Raises:
        SetupError: if there has never been a leader; the message explains why.
    """
    if not replicas.detector.intervals or replicas.setup.pending:
        raise SetupError(explain_no_leader(replicas, STARTUP_TIMEOUT_FACTOR * timeout))
    leaders = sorted(replicas.poll_leaders()) or [replicas.detector.intervals[-1].position]
    fired = FiredFault(NO_FAULT, "rest", leaders[0], since)
    finding = measure_fault(replicas, NO_FAULT, [fired], time.monotonic_ns())
    return msgspec.structs.replace(finding, after=after)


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
