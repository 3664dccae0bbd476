"""Inject a fault into a replica exactly when it sends a given request to its backend."""

import time
from collections import Counter
from collections.abc import Callable, Iterable, Sequence
from pathlib import Path
from threading import Event, Lock

import msgspec

from bench.services.infra.process_groups import Servers, SetupError
from bench.services.infra.proxy import BLACKHOLED, REPLY_DROP_DELAY, Connection, TapProxy
from bench.services.probe.at_requests.protocol_parsers import RequestParser
from bench.services.probe.failover_measurements import FaultFinding, mark_fault, measure_fault
from bench.services.probe.fault_free_start import learn_pace
from bench.services.probe.injection_points import InjectionPoint, RequestFault, Role
from bench.services.probe.leader_faults import (
    PATIENCE_FACTOR,
    STARTUP_TIMEOUT_FACTOR,
    step_down_timeout,
)
from bench.services.workload.leader_observer import Pace
from bench.services.workload.program_replicas import Replicas
from bench.services.workload.program_spec import Program
from bench.trial.execution_record import FiredFault

MIN_RECORDING_TIME = 3.0  # seconds, enough for a leader to send each of its periodic requests
MIN_REPEATS = 3  # how often a request must occur to count as periodic
LEADER_POLL_INTERVAL = 0.02  # seconds
BACKEND_ELECTION_TIME = 10.0  # seconds that a backend cluster may need to elect its own leader
SUCCESSOR_STABLE = 0.3  # seconds for which another replica must lead before the fault ends
# seconds without a leader change that end the observation, once another replica has led
SETTLE_TIME_AFTER_FAULT = 1.5
NO_SUCCESSOR = "no other replica took over during the pause"


class ObservedRequest(msgspec.Struct, frozen=True):
    """A request, with the role of its sender."""

    role: Role
    request: str


class TappedReplicas(Replicas):
    """Replicas whose requests are tapped, so that a fault can be injected at one of them.

    Parameters:
        services: the backends that were started for them.

    Attributes:
        observed: their requests so far.
        point: the armed injection point, if any.
        victim: the replica that reached it; None before that.
        reached_ns: when it did.
        injected_ns: when the fault was injected.
    """

    poll_interval = LEADER_POLL_INTERVAL

    def __init__(  # noqa: PLR0913 (those of `Replicas`, and two more)
        self,
        program: Program,
        n: int,
        through: Iterable[str],
        folder: Path,
        point: InjectionPoint | None,
        services: Sequence[Servers] = (),
    ) -> None:
        self.backends = services
        self.isolated_host: str | None = None  # the server that is partitioned from its peers
        self.observed: list[ObservedRequest] = []
        self.active: set[int] = set()  # replicas that have sent any request
        self.sent_sigterm: set[int] = set()  # replicas that were sent SIGTERM
        self.scripts: dict[str, str] = {}  # Redis scripts, shared by all parsers
        self.parsers: dict[Connection, RequestParser] = {}
        self.waiting: set[Connection] = set()  # connections with an unanswered request
        self.arm_lock = Lock()
        self.arm(point)
        super().__init__(program, n, through, folder)

    def arm(self, point: InjectionPoint | None) -> None:
        """Arm an injection point, or disarm with None."""
        with self.arm_lock:
            self.point = point
            self.skips = point.skips if point else 0
            self.victim: int | None = None
            self.reached_ns = 0
            self.injected_ns = 0
            self.released = Event()
            self.target: Connection | None = None  # the connection whose next reply gets the fault

    def make_proxy(self, n: int, log: Path) -> TapProxy:
        servers = [endpoint.servers for endpoint in self.endpoints]
        self.tap = TapProxy(n, servers, log, self.intercept, self.program.hidden)
        return self.tap

    def role_of(self, who: int) -> Role:
        """Return the current role of a replica."""
        if who in self.sent_sigterm:
            return Role.TERMINATING
        if who in self.detector.open_intervals:
            return Role.LEADER
        return Role.FOLLOWER if self.detector.open_intervals else Role.CANDIDATE

    def leave(self, who: int) -> None:
        self.sent_sigterm.add(who)
        super().leave(who)

    def start(self, who: int) -> None:
        self.sent_sigterm.discard(who)
        super().start(who)

    def intercept(self, connection: Connection, data: bytes, is_request: bool) -> None:
        """Inspect a request or reply before it is forwarded, and inject the fault if it is due."""
        if not is_request:
            self.waiting.discard(connection)
            if connection is self.target:
                self.target = None
                self.inject_at_reply(connection.replica)
            return
        requests = self.parsers.setdefault(connection, RequestParser(self.scripts))
        names = requests.read(data, connection in self.waiting)
        self.waiting.add(connection)
        if not names:
            return
        self.active.add(connection.replica)
        observed = ObservedRequest(
            self.role_of(connection.replica), ", ".join(dict.fromkeys(names))
        )
        self.observed.append(observed)
        with self.arm_lock:
            is_due = self.is_due(observed)
            if is_due:
                self.victim = connection.replica
                self.reached_ns = time.monotonic_ns()
        if is_due:
            self.inject_at_request(connection)

    def has_injected(self) -> bool:
        """Return whether the armed injection point was reached."""
        return self.injected_ns > 0

    def has_leader_or_injected(self) -> bool:
        """Return whether a replica leads, or the injection point came before any could."""
        return self.has_injected() or bool(self.detector.open_intervals)

    def all_active(self) -> bool:
        """Return whether all replicas have joined the election, as far as can be seen.

        On a busy machine, one may lead long before another is able to take over.
        """
        if len(self.active) == len(self.outputs):
            return True
        begun = [interval.begin for interval in self.detector.intervals[:1]]
        return any(time.monotonic_ns() > begin + MIN_RECORDING_TIME * 1e9 for begin in begun)

    def is_due(self, observed: ObservedRequest) -> bool:
        """Return whether this request triggers the armed injection point."""
        if self.point is None or self.victim is not None or observed.role != self.point.role:
            return False
        if observed.role != Role.CANDIDATE and not self.all_active():
            return False
        if not {*self.point.request.split(", ")} <= {*observed.request.split(", ")}:
            return False
        self.skips -= 1
        return self.skips < 0

    def inject_at_request(self, connection: Connection) -> None:
        """Inject the fault before the backend sees the request, or mark its reply for it."""
        assert self.point is not None
        released = self.released
        match self.point.fault:
            case RequestFault.PAUSE_BEFORE:
                self.pause(connection.replica)
                self.injected_ns = self.signalled_ns
                released.wait()
            case RequestFault.KILL_BEFORE:
                self.injected_ns = time.monotonic_ns()  # `inject_once` kills it
                released.wait()
                raise ConnectionResetError
            case RequestFault.BRIEF_PARTITION:
                self.proxy.cut[connection.replica] = BLACKHOLED
                self.injected_ns = time.monotonic_ns()
                released.wait()
            case RequestFault.SPLIT_CLUSTER:
                self.isolated_host = self.tap.split(connection.replica, connection.host_index)
                self.injected_ns = time.monotonic_ns()  # `inject_once` does the slow part
            case _:
                self.target = connection

    def isolate_server(self) -> None:
        """Partition the victim's server from its peers, but not from its clients."""
        assert self.isolated_host is not None
        for servers in self.backends:
            servers.isolate_from_peers(self.isolated_host)

    def inject_at_reply(self, who: int) -> None:
        """Inject the fault before a replica sees a reply."""
        assert self.point is not None
        if self.point.fault == RequestFault.PAUSE_AFTER:
            self.pause(who)
            self.injected_ns = self.signalled_ns
            return
        released = self.released
        self.injected_ns = time.monotonic_ns()
        if self.point.fault == RequestFault.LATE_REPLY:
            released.wait()
            return
        time.sleep(REPLY_DROP_DELAY)
        raise ConnectionResetError

    def release(self) -> None:
        """End the fault."""
        assert self.point is not None
        assert self.victim is not None
        hangs = self.point.fault in (RequestFault.PAUSE_BEFORE, RequestFault.PAUSE_AFTER)
        if hangs:
            # The held request goes first: finding the processes to resume is slow on a busy machine
            self.released.set()
        if hangs and self.victim in self.pids:
            self.resume(self.victim)
        self.proxy.heal()
        if self.point.fault == RequestFault.SPLIT_CLUSTER:
            for servers in self.backends:
                if servers.network is not None:
                    servers.heal()
        self.released.set()


def run_injection_point(
    replicas: TappedReplicas,
    timeout: float,
    max_failover: float,
    pause_fails_over: bool | None = None,
) -> FaultFinding | None:
    """Inject the armed faults and measure the outcome; return None if a point is not reached.

    Parameters:
        timeout: how long to wait for a leader, in seconds.
        max_failover: the longest failover time so far, in seconds.
        pause_fails_over: whether a paused leader gets a successor; None if that is unknown.

    Raises:
        SetupError: if a paused leader got no successor.
    """
    first = replicas.point
    assert first is not None
    fired: list[FiredFault] = []
    while replicas.point is not None:
        injections = inject_once(replicas, timeout, max_failover, pause_fails_over)
        if not injections:
            return None
        fired += injections
        if replicas.point.then is None:
            break
        replicas.arm(replicas.point.then)
    settle(replicas, fired[-1].position, fired[-2].time, timeout, max_failover)
    finding = measure_fault(replicas, first.fault, fired, time.monotonic_ns())
    # A replica may exit as a consequence of the fault in another one
    return msgspec.structs.replace(finding, exits=[])


def inject_once(
    replicas: TappedReplicas,
    timeout: float,
    max_failover: float,
    pause_fails_over: bool | None = None,
) -> list[FiredFault]:
    """Wait for the armed injection point, hold its fault, and end it.

    Return the fault and its end, or an empty list if the point was not reached. The parameters are
    those of `run_injection_point`.
    """
    point = replicas.point
    assert point is not None
    if point.role == Role.TERMINATING:
        terminate_leader(replicas, timeout)
    # Most points are only reached once there is a leader, so their timeout starts then
    replicas.supervise_until(replicas.has_leader_or_injected, STARTUP_TIMEOUT_FACTOR * timeout)
    turns = 2 + point.skips
    if not replicas.supervise_until(
        replicas.has_injected, turns * max(MIN_RECORDING_TIME, max_failover)
    ):
        return []
    assert replicas.victim is not None
    victim = replicas.victim
    injected_ns = replicas.injected_ns
    if point.fault == RequestFault.KILL_BEFORE and victim in replicas.pids:
        replicas.crash(victim)
    if point.fault == RequestFault.SPLIT_CLUSTER:
        replicas.isolate_server()

    # A late release does most harm right after the successor has checked its lock. And any wait
    # would leave too little of a successor's job to overlap with
    is_urgent = point.role == Role.TERMINATING or replicas.program.logs_jobs
    stable_time = 0 if is_urgent else SUCCESSOR_STABLE

    def has_successor() -> bool:
        if victim in replicas.terminating:  # the grace period must not run while it is paused
            replicas.terminating[victim] = time.monotonic()
        stable = time.monotonic_ns() - stable_time * 1e9
        intervals = [*replicas.detector.open_intervals.values()]
        # It may have begun between the request and the fault: on a busy machine a signal comes late
        since = replicas.reached_ns
        return any(it.position != victim and since < it.begin < stable for it in intervals)

    if point.fault == RequestFault.BRIEF_PARTITION:
        replicas.supervise_until(None, max_failover / 2)
    elif point.fault == RequestFault.SPLIT_CLUSTER:
        replicas.supervise_until(has_successor, 2 * max_failover + BACKEND_ELECTION_TIME)
    elif point.fault != RequestFault.LOST_REPLY:
        replicas.supervise_until(has_successor, 1.5 * max_failover + 1)
    await_successor(replicas, has_successor, timeout, pause_fails_over)
    ended = time.monotonic_ns()
    replicas.release()
    return mark_fault(point.fault, victim, injected_ns, ended)


def await_successor(
    replicas: TappedReplicas,
    has_successor: Callable[[], bool],
    timeout: float,
    required: bool | None,
) -> None:
    """Prolong the pause of a leader if no other replica has led yet, as on a busy machine.

    `required` says whether a paused leader gets a successor; None if that is unknown.

    Raises:
        SetupError: if no successor emerges within `timeout` seconds.
    """

    def other_has_led() -> bool:
        others = [it for it in replicas.detector.intervals if it.position != replicas.victim]
        return any(interval.end > replicas.injected_ns for interval in others)

    assert replicas.point is not None
    if not replicas.point.pauses_leader or other_has_led():
        return
    if required is not False:
        replicas.supervise_until(has_successor, timeout)
    if not other_has_led():
        raise SetupError(NO_SUCCESSOR)


def terminate_leader(replicas: TappedReplicas, timeout: float) -> None:
    """Send SIGTERM to the leader, as soon as there is one."""
    replicas.supervise_until(
        lambda: len(replicas.detector.open_intervals) == 1, STARTUP_TIMEOUT_FACTOR * timeout
    )
    if replicas.supervise_until(replicas.all_active, timeout):
        replicas.supervise_until(None, SUCCESSOR_STABLE)
        for leader in [*replicas.detector.open_intervals]:
            replicas.leave(leader)


def has_successor_since(replicas: TappedReplicas, victim: int, since: int) -> bool:
    """Return whether a replica other than the victim has become leader since `since` (ns)."""
    return any(it.position != victim and it.begin > since for it in replicas.detector.intervals)


def settle(
    replicas: TappedReplicas, victim: int, injected_ns: int, timeout: float, max_failover: float
) -> None:
    """Wait until the effects of a fault are over."""
    began = time.monotonic()
    changed = began
    leaders = replicas.poll_leaders()
    while True:
        time.sleep(LEADER_POLL_INTERVAL)
        now = time.monotonic()
        current = replicas.poll_leaders()
        # Another must lead first: the victim could take up a lock that is stuck for all others
        if current and victim not in replicas.pids and victim not in replicas.restart_at:
            replicas.recover(victim)
        if current != leaders:
            leaders = current
            changed = now
        # A leader that has stopped renewing its lock gets a rival only when the lock expires. One
        # that was deposed may perform another operation for as long
        settle_time = SETTLE_TIME_AFTER_FAULT
        if replicas.detector.operations or not has_successor_since(replicas, victim, injected_ns):
            settle_time += 1.2 * max_failover
        if len(leaders) == 1 and now > changed + settle_time:
            return
        if len(leaders) > 1 and now < changed + step_down_timeout(replicas, timeout):
            continue
        if leaders and now > began + 2 * max_failover + SETTLE_TIME_AFTER_FAULT:
            return
        if now > changed + PATIENCE_FACTOR * timeout:
            return


class Recording(msgspec.Struct, frozen=True):
    """The requests that replicas send in a fault-free run."""

    requests: list[ObservedRequest]  # without duplicates, in order of first occurrence
    periodic: set[ObservedRequest]  # those among them that recur
    longest: float  # the longest failover time so far, in seconds
    listens: bool = False  # whether replicas listen on fixed ports, which would conflict
    pace: Pace = Pace()


def record_requests(replicas: TappedReplicas, timeout: float, max_failover: float) -> Recording:
    """Record the requests of replicas that campaign, lead and shut down.

    If the failover time is not known yet, kill a leader to measure it.
    """
    leaders = replicas.detector.open_intervals
    replicas.supervise_until(lambda: leaders, STARTUP_TIMEOUT_FACTOR * timeout)
    replicas.supervise_until(None, max(MIN_RECORDING_TIME, max_failover))
    if replicas.detector.intervals:
        learn_pace(replicas, timeout)
    listens = replicas.listens_on_fixed_port()
    if not max_failover:
        max_failover = measure_failover(replicas, timeout)
    terminate_leader(replicas, timeout)
    replicas.supervise_until(
        lambda: leaders.keys() - replicas.sent_sigterm, 2 * max_failover + SETTLE_TIME_AFTER_FAULT
    )
    observed = []
    for one in replicas.observed:
        # A Redis script can be named once it has been loaded
        verb, _, script = one.request.partition(" ")
        request = f"{verb} {replicas.scripts.get(script, script)}".rstrip()
        observed.append(ObservedRequest(one.role, request))
    # Keep only a follower's periodic requests: its first ones are those of a candidate
    counts = Counter(observed)
    often = {one for one, count in counts.items() if count >= MIN_REPEATS}
    found = [one for one in counts if one.role != Role.FOLLOWER or one in often]
    return Recording(found, often, max_failover, listens, replicas.detector.pace)


def measure_failover(replicas: TappedReplicas, timeout: float) -> float:
    """Kill the leader, and return the failover time in seconds."""
    if not replicas.detector.open_intervals:
        return timeout
    leader = min(replicas.detector.open_intervals)
    replicas.crash(leader)
    killed = replicas.signalled_ns
    replicas.supervise_until(lambda: has_successor_since(replicas, leader, killed), timeout)
    replicas.recover(leader)
    return (time.monotonic_ns() - killed) / 1e9
