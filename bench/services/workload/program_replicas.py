"""Run several replicas of an unmodified program.

Each has its own session, and its own proxy ports to the backend.
"""

import os
import re
import shutil
import signal
import socket
import subprocess
import time
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import suppress
from functools import partial
from math import inf
from pathlib import Path
from threading import Event, Thread

import msgspec

from bench._support.host.fork import die_with_parent
from bench.services.adapters.servers.kubernetes import ACCOUNT_VARIABLE
from bench.services.infra.netns import OUTSIDE, VirtualNetwork
from bench.services.infra.pid_namespace import spawn_as_init
from bench.services.infra.process_groups import (
    SHUTDOWN_GRACE,
    ProcessGroup,
    Servers,
    SetupError,
    exit_status,
    format_status,
    list_segment_inodes,
    read_process_table,
    remove_segments,
    signal_processes,
    spawn,
)
from bench.services.infra.proxy import KEEPALIVE_TIMEOUT, Proxy, shutdown_socket
from bench.services.model import wait_until
from bench.services.workload.cpu_activity import CpuMonitor
from bench.services.workload.endpoint_variables import make_endpoint
from bench.services.workload.leader_observer import (
    ANSWER_TIMEOUT,
    POLL_INTERVAL,
    LeaderDetector,
    claims_leadership,
)
from bench.services.workload.leader_operations import Measures, failover_time, measure
from bench.services.workload.log_capture import Output
from bench.services.workload.program_spec import Program, fill_command
from bench.services.workload.replica_setup import ReplicaSetup, run_shell
from bench.trial.execution_record import measure_leadership
from bench.trial.faults.network_state import NetworkState
from bench.trial.network.link_sets import Links

# Holds the address to which a replica sends a datagram for each operation as leader
ACT_VARIABLE = "ELECTION_BENCH_ACT"
# seconds before a replica that exited restarts, as under a process supervisor; doubles each time
INITIAL_BACKOFF = 0.2
MAX_BACKOFF = 2.0  # seconds
MAX_STARTUP_EXITS = 3  # how often a replica may exit before any has led
SHOWN_LAST_LINES = 3  # of a replica's output, if it fails to start or to lead
# in place of a kind of partition: the backend closes all connections and refuses new ones
BACKEND_DOWN = "backend down"
PORT_TAKEN = re.compile("EADDRINUSE|address already in use", re.IGNORECASE)
# Redis's error, and redis-py's wordings of it
NO_REDIS_PASSWORD = re.compile("NOAUTH|Authentication required\\.|HELLO must be called with")
# The range from which the kernel assigns a port to a program that asks for none
EPHEMERAL_PORT_RANGE = Path("/proc/sys/net/ipv4/ip_local_port_range")
CHILD_EXIT_TIMEOUT = 1.0  # seconds that a replica's other processes get to exit after its main one
COMMAND_POLL_INTERVAL = 0.2  # seconds between two runs of an `ask` command
COMMAND_TIMEOUT = 5 * ANSWER_TIMEOUT
SIGTERM_REACTION_TIME = 1.0  # seconds for which a replica without a visible handler is watched
TEARDOWN_GRACE = 2.0  # seconds that a replica gets to release its lock at the end of the trial


class NoReplicaError(SetupError):
    """No replica of a program came up. The message may quote the program; see `omit_output`."""


class Exit(msgspec.Struct, frozen=True):
    """An unprovoked exit of a replica: time (ns), status, and its error or last line."""

    who: int
    time: int
    how: str
    last: str
    waited: float | None = None  # seconds for which it had run as a standby; None if it was none


def format_last_output(text: str, lines: int = 1) -> str:
    """Format a replica's last output for an error message."""
    if not text:
        return "it printed nothing"
    if PORT_TAKEN.search(text):
        how = "env SELF={address} before the command gives each replica its own network"
        return f"it printed: {text}; {how}"
    if NO_REDIS_PASSWORD.search(text):
        how = "a Redis that is started for it has its password in REDIS_PASSWORD"
        return f"it printed: {text}; {how}, and the backend redis-noauth has none"
    if lines == 1:
        return f"it printed: {text}"
    return f"the last lines that it printed: {text}"


def omit_output(message: str) -> str:
    """Cut an error message before it quotes the program, whose output may contain passwords."""
    return re.split(r"; [^;]*(?:it printed|last answer|narrow --stops): ", message)[0]


def read_signal_masks(pid: int) -> dict[str, set[int]]:
    """Return the signals that a process catches, ignores and blocks, by their names in `/proc`."""
    lines = Path(f"/proc/{pid}/status").read_text(errors="replace").splitlines()
    fields = dict(line.split(":\t", 1) for line in lines if line.startswith("Sig"))
    masks = {name: int(fields[name], 16) for name in ("SigCgt", "SigIgn", "SigBlk")}
    return {
        name: {number for number in range(1, signal.NSIG) if mask >> (number - 1) & 1}
        for name, mask in masks.items()
    }


def handles_signal(pid: int, what: signal.Signals) -> bool:
    """Return whether a process catches a signal, ignores it, or blocks it to wait for it."""
    masks = dict[str, set[int]]()

    def is_conclusive() -> bool:
        masks.update(read_signal_masks(pid))
        # Shells and libc block all signals, even SIGSEGV, while they start a process or a thread
        return what in masks["SigCgt"] or signal.SIGSEGV not in masks["SigBlk"]

    with suppress(OSError):
        wait_until(is_conclusive, SIGTERM_REACTION_TIME)
        return any(what in mask for mask in masks.values())
    return True


def find_children() -> set[int]:
    """Return the PIDs of this process's children."""
    here = os.getpid()
    return {pid for pid, it in read_process_table().items() if it.parent == here}


class Replicas(ProcessGroup):
    """The replicas of a program; the environment variables in `through` point at backends.

    Attributes:
        outputs: the output of each replica.
        detector: which of them lead.
        cpu: their CPU activity, once `monitor_cpu` is called.
        exits: their unprovoked exits.
        starts: when each was last started (ns).
        ignores_sigterm: whether they were seen not to handle SIGTERM as PID 1.
        backends: the servers that were started for them, which must not exit.
        has_ever_led: whether earlier replicas of the program did; their lock may still be held.
    """

    backends: Sequence[Servers] = ()
    has_ever_led = False
    tolerated_overlap = 0.0  # seconds; two leaders are watched for longer than this
    poll_interval = 0.01  # seconds

    def __init__(self, program: Program, n: int, through: Iterable[str], folder: Path) -> None:
        super().__init__()
        self.program = program
        self.folder = folder
        self.detector = LeaderDetector()
        self.cpu = CpuMonitor(n, self.live_process_tree)
        self.endpoints = [make_endpoint(name, program.environment, folder) for name in through]
        self.proxy = self.make_proxy(n, folder / "proxy.log")
        self.network = VirtualNetwork(n) if program.needs_addresses else None
        self.host = "127.0.0.1"  # where the replicas reach the proxy and this process
        self.addresses: list[str] = []
        if self.network:
            self.host = self.network.host(OUTSIDE, admin=True)
            self.addresses = [self.network.host(who) for who in range(n)]
        self.proxy.open(self.host)
        self.setup = ReplicaSetup(program, n, self.addresses, folder)
        self.outputs = [self.make_output(who) for who in range(n)]
        self.readers: dict[int, Thread] = {}  # read these outputs
        self.starts: dict[int, int] = {}
        self.last_alive_ns: dict[int, int] = {}  # by replica
        self.exits: list[Exit] = []
        self.ignores_sigterm = False
        self.last_answer: str | None = None  # to a poll of any replica
        self.stopped = Event()
        self.prior_children = find_children()
        self.prior_segments = list_segment_inodes()
        self.segments: set[tuple[int, str]] = set()  # the shared memory of killed replicas
        self.act_sockets = [socket.socket(type=socket.SOCK_DGRAM) for _ in range(n)]
        self.receivers: list[Thread] = []  # read these sockets
        for who, here in enumerate(self.act_sockets):
            here.bind((self.host, 0))
            if program.ask:
                environment = self.make_environment(who)
                Thread(target=self.poll_http, args=(who, environment), daemon=True).start()
            elif program.sends_datagrams:
                receiver = Thread(
                    target=self.detector.receive_operations, args=(who, here), daemon=True
                )
                receiver.start()
                self.receivers.append(receiver)
            self.start(who)

    def make_proxy(self, n: int, log: Path) -> Proxy:
        """Create the proxy between the replicas and their backends."""
        # Stored runs never expire connections, to stay comparable with earlier runs
        keepalive_timeout = inf if self.program.stored else KEEPALIVE_TIMEOUT
        servers = [endpoint.servers for endpoint in self.endpoints]
        return Proxy(n, servers, log, keepalive_timeout, self.program.hidden)

    def make_output(self, who: int) -> Output:
        """Create the reader of a replica's output."""
        program = self.program
        on_claim = partial(self.detector.on_claim, who)
        if program.logs_jobs:
            return Output(str(program.operation), program.stops, on_claim)
        leads = program.leads if program.logs_leadership else ""
        on_operation = partial(self.detector.on_operation, who)
        return Output(leads, program.stops, on_claim, program.operation, on_operation)

    def make_environment(self, who: int, contained: bool = False) -> dict[str, str]:
        """Return the environment of a replica, which points it at its proxy ports.

        If it is `contained`, a TLS server keeps its name, which leads to the proxy there.
        """
        host, port = self.act_sockets[who].getsockname()
        own = {ACT_VARIABLE: f"{host}:{port}"}
        for endpoint, port in zip(self.endpoints, self.proxy.ports[who], strict=True):
            name = endpoint.tls_name if contained else None
            own |= endpoint.assign(f"{name or self.host}:{port}")
        return {"PYTHONUNBUFFERED": "1", **self.program.environment, **own}

    def poll_http(self, who: int, environment: Mapping[str, str]) -> None:
        """Poll a replica over HTTP, or with a command, until the trial ends.

        The poll comes from the replica's own network namespace, so partitions do not affect it.
        """
        if self.network is not None:
            self.network.enter(who)
        target = self.setup.fill(self.program.ask, who, environment)

        def ask() -> str | None:
            if self.program.asks_url:
                answer = claims_leadership(target)
            else:
                succeeded, output = run_shell(target, environment, COMMAND_TIMEOUT)
                answer = output if succeeded else None
            self.last_answer = answer or self.last_answer
            return answer

        interval = POLL_INTERVAL if self.program.asks_url else COMMAND_POLL_INTERVAL
        self.detector.poll_http(who, ask, self.program.leads, self.stopped, interval)

    def run_steps(self, who: int, pid: int) -> None:
        """Run the steps that follow the start of a replica, in its network namespace."""
        if self.network is not None:
            self.network.enter(who)
        self.setup.run_steps(who, self.make_environment(who), lambda: self.pids.get(who) == pid)

    def monitor_cpu(self) -> None:
        """Start sampling the replicas' CPU activity, which costs some CPU time itself."""
        if self.program.sends_datagrams:  # these are direct evidence, with kernel timestamps
            return
        Thread(target=self.cpu.run, args=(self.stopped,), daemon=True).start()

    def poll_leaders(self) -> set[int]:
        """Restart replicas that exited, and return the current leaders."""
        self.supervise()
        if self.setup.pending:  # the cluster is not ready for a fault yet
            return set()
        if self.program.stored:  # as in earlier runs
            return self.detector.current_leaders()
        return self.detector.working_leaders()

    def supervise_until(self, condition: Callable[[], object] | None, timeout: float) -> bool:
        """Supervise the replicas for `timeout` seconds; return True once `condition` holds."""

        def poll() -> bool:
            self.poll_leaders()
            return bool(condition and condition())

        return wait_until(poll, timeout, self.poll_interval)

    def last_led_ns(self, who: int) -> int:
        ends = [interval.end for interval in self.detector.intervals if interval.position == who]
        return max(ends, default=super().last_led_ns(who))

    def measure(self, begin: int, settled: bool) -> tuple[int, Measures]:
        """Return the end of the trial (ns), and the measures since `begin`."""
        end = time.monotonic_ns()
        gained = sum(interval.begin > begin for interval in self.detector.intervals)
        if self.detector.operations:
            measures = measure(sorted([*self.detector.operations]), begin, end)
            return end, measures._replace(elections=gained)
        intervals = [interval for interval in self.detector.intervals if interval.end > begin]
        leaderless, overlap = measure_leadership(intervals, begin, end)
        return end, Measures(
            leaderless_s=leaderless / 1e9,
            overlap_s=overlap / 1e9,
            stale_s=None,
            stale_acts=None,
            stale_accepted=None,
            violations=0,
            elections=gained,
            failover_s=failover_time(self.detector.intervals, begin),
        )

    # -- supervision -------------------------------------------------------------------------------

    def start(self, who: int) -> None:
        parent = os.getpid()

        def become() -> None:
            if self.network is not None:
                self.network.enter(who)
            # This process ignores SIGINT, and the program would inherit that
            signal.signal(signal.SIGINT, signal.SIG_DFL)
            die_with_parent(parent)

        environment = self.make_environment(who, self.program.contained)
        if unset := self.program.find_unset(environment):
            raise NoReplicaError(
                f"{{env:{unset}}}: there is no such variable; export {unset} first"
            )
        self.setup.write_files(who, environment)
        values = self.setup.list_values(who, environment)
        command = fill_command(self.program.command, who, self.addresses, values)
        ours, theirs = os.pipe()
        options = {
            "stdin": subprocess.DEVNULL,
            "stdout": theirs,
            "stderr": theirs,
            "env": environment | self.setup.clock_variables(who),
            "start_new_session": True,
        }
        try:
            if self.program.contained:
                aliases = {it.tls_name: self.host for it in self.endpoints if it.tls_name}
                account = environment.get(ACCOUNT_VARIABLE)
                name = f"copy-{who + 1}"
                pid = spawn_as_init(command, name, self.folder, become, aliases, account, **options)
            else:
                pid = spawn(command, preexec_fn=become, **options)
        except OSError as error:
            raise NoReplicaError(
                f"{self.program.command[0]!r} does not start: {error.strerror}"
            ) from None
        finally:
            os.close(theirs)
        self.pids[who] = pid
        self.starts[who] = time.monotonic_ns()
        self.last_alive_ns[who] = self.starts[who]
        self.detector.on_resume(who, self.starts[who])
        follow = partial(self.outputs[who].follow, ours, lambda: self.pids.get(who) == pid)
        self.readers[who] = Thread(target=follow, daemon=True)
        self.readers[who].start()
        if self.program.init or self.program.after_start:
            Thread(target=self.run_steps, args=(who, pid), daemon=True).start()

    def supervise(self) -> None:
        """Reap replicas that exited, and schedule a restart unless they were shut down.

        Raises:
            ServerDiedError: if a backend server exited.
        """
        super().supervise()
        for servers in self.backends:
            servers.check_alive()
        now = time.monotonic()
        for who in [*self.pids]:
            looked = time.monotonic_ns()
            if not self.has_exited(who):
                self.last_alive_ns[who] = looked
                continue
            # On a busy machine the exit is noticed late
            self.detector.on_stop(who, self.last_alive_ns[who], permanently=True)
            if who in self.terminating:
                self.crash(who)  # kills its leftover processes, as a container runtime does
            else:
                self.record_exit(who)
                times = sum(end.who == who for end in self.exits)
                pause = INITIAL_BACKOFF * 2 ** (times - 1)
                self.restart_at[who] = now + min(MAX_BACKOFF, pause)

    def record_exit(self, who: int) -> None:
        """Record an unprovoked exit.

        Raises:
            SetupError: if it shows that the program cannot be tested.
        """
        status = exit_status(self.pids[who]) or 0
        if self.fault_free and status == 0 and not self.program.contained:
            is_over = wait_until(lambda: not self.leftover_processes(who), CHILD_EXIT_TIMEOUT)
            if not is_over:
                how = "start it so that it stays in the foreground"
                raise NoReplicaError(f"the program went to the background; {how}")
        self.crash(who)
        self.readers[who].join(1)  # until its last output is read
        error = self.outputs[who].last_error()
        started = self.starts[who]
        has_led = any(it.position == who and it.end > started for it in self.detector.intervals)
        was_standby = not has_led and not PORT_TAKEN.search(error)
        waited = (self.signalled_ns - started) / 1e9 if was_standby else None
        end = Exit(who, self.signalled_ns, format_status(status), error, waited)
        self.exits.append(end)
        times = sum(it.who == who for it in self.exits)
        if times < MAX_STARTUP_EXITS or self.detector.intervals or self.has_ever_led:
            return
        # The reason may stand above the last lines, as above a program's usage
        lines = self.outputs[who].tail(SHOWN_LAST_LINES)
        if error not in lines:
            lines = f"{error} / … / {lines}"
        last = format_last_output(lines, SHOWN_LAST_LINES)
        how = f"exited {times} times {end.how}"
        if self.program.contained and status == 0:
            last += "; start it so that it stays in the foreground"
        raise NoReplicaError(f"replica {who + 1} {how} before any replica led; {last}")

    def leftover_processes(self, who: int) -> set[int]:
        """Return the remaining processes of a replica whose main process has exited.

        Orphans that left the session of any replica count too; this process has adopted them.
        """
        ours = {*self.prior_children, *self.pids.values(), self.proxy.pid}
        strangers = find_children() - ours
        rest = {*self.process_tree(who)} - {self.pids[who]}
        return rest | strangers

    def list_sockets(self, who: int) -> tuple[set[int], list[tuple[int, str, int]]]:
        """Return the ports on which a replica listens, and its TCP connections.

        A connection is its local port, and its remote host and port.
        """
        import psutil

        found = []
        for pid in self.live_process_tree(who):
            with suppress(psutil.Error):  # it may exit meanwhile
                found += psutil.Process(pid).net_connections("tcp")
        ports = {it.laddr.port for it in found if it.status == psutil.CONN_LISTEN}
        return ports, [(it.laddr.port, it.raddr.ip, it.raddr.port) for it in found if it.raddr]

    def list_listening_ports(self) -> set[int]:
        """Return the ports on which any replica listens."""
        return {port for who in [*self.pids] for port in self.list_sockets(who)[0]}

    def listens_on_fixed_port(self) -> bool:
        """Return whether a replica listens on a fixed port, which others would conflict with."""
        first, _ = map(int, EPHEMERAL_PORT_RANGE.read_text().split())
        return self.network is None and any(port < first for port in self.list_listening_ports())

    def list_bypasses(self, who: int) -> list[str]:
        """Return the servers (`host:port`) to which a replica is connected without the proxy."""
        if self.network is not None:  # it has no route to the outside
            return []
        known = {*self.proxy.ports[who], *self.list_listening_ports()}
        _, connections = self.list_sockets(who)
        return sorted(
            {f"{host}:{port}" for own, host, port in connections if not known & {own, port}}
        )

    def count_accepted(self, who: int) -> int:
        """Return how many connections a replica has opened to the proxy so far."""
        return sum(joined[who] for joined in self.proxy.accepted)

    # -- fault injection ---------------------------------------------------------------------------

    def process_tree(self, who: int) -> list[int]:
        """Return the PIDs of a replica's main process, its session, and their descendants."""
        first = self.pids[who]
        processes = read_process_table()
        found = {first} | {pid for pid, it in processes.items() if it.session == first}
        while new := {pid for pid, it in processes.items() if it.parent in found} - found:
            found |= new
        return sorted(found)

    def live_process_tree(self, who: int) -> list[int]:
        """Return the process tree of a replica, or an empty list if it is not running."""
        with suppress(KeyError):
            return self.process_tree(who)
        return []

    def send_signals(self, who: int, *signals: int) -> None:
        """Signal all processes of a replica, including those that start meanwhile."""
        reached: set[int] = set()
        while new := {*self.process_tree(who)} - reached:
            if not reached:
                self.signalled_ns = time.monotonic_ns()
            signal_processes(new, *signals)
            reached |= new

    def send_sigterm(self, who: int) -> None:
        """Send SIGTERM to PID 1 only, like Docker, or to all processes, like systemd."""
        if not self.program.contained:
            self.send_signals(who, signal.SIGTERM)
            return
        self.signalled_ns = time.monotonic_ns()
        signal_processes([self.pids[who]], signal.SIGTERM)

    def drops_sigterm(self, who: int) -> bool:
        """Return whether Linux drops SIGTERM for a replica: it is PID 1 without a handler."""
        may_be = self.program.contained and not self.has_exited(who)
        return may_be and not handles_signal(self.pids[who], signal.SIGTERM)

    def leave(self, who: int) -> None:
        if who not in self.detector.open_intervals:
            # A standby may have only just started, and not have installed its handler yet
            wait_until(lambda: self.ignores_sigterm or not self.drops_sigterm(who), SHUTDOWN_GRACE)
        has_no_handler = self.drops_sigterm(who)
        self.send_sigterm(who)
        self.terminating[who] = time.monotonic()
        if has_no_handler and not self.ignores_sigterm:
            # A thread in `sigwait` shows neither a handler nor a blocked signal until it wakes up
            reacted = wait_until(lambda: not self.drops_sigterm(who), SIGTERM_REACTION_TIME)
            self.ignores_sigterm = not reacted
        if self.ignores_sigterm:
            # Linux dropped the signal, so there is no point in waiting for `SHUTDOWN_GRACE`
            self.crash(who)

    def force_kill(self, who: int) -> None:
        if self.drops_sigterm(who):
            # Node.js has a handler that only re-raises the signal
            self.ignores_sigterm = True
            self.crash(who)
        else:
            super().force_kill(who)

    def crash(self, who: int) -> None:
        self.segments |= self.kill_tree(who)
        self.detector.on_stop(who, self.signalled_ns, permanently=True)

    def keep_down(self, targets: Iterable[int]) -> None:
        """Kill replicas, and do not restart them."""
        for who in targets:
            self.restart_at.pop(who, None)
            if who in self.pids:
                self.crash(who)

    def recover(self, who: int) -> None:
        if who in self.pids:
            self.crash(who)
        super().recover(who)

    def pause(self, who: int) -> None:
        self.send_signals(who, signal.SIGSTOP)
        self.detector.on_stop(who, self.signalled_ns)

    def resume(self, who: int) -> None:
        super().resume(who)
        self.detector.on_resume(who, self.signalled_ns)

    def cut(self, who: int, kind: str, links: Links = ()) -> None:
        """Partition a replica from the backend and from the other replicas.

        If `kind` is `BACKEND_DOWN`, make the backend unavailable to all replicas instead.
        """
        if kind == BACKEND_DOWN:
            self.proxy.refuse_all()
            return
        self.proxy.max_wait_ns[who] = 0
        super().cut(who, kind)
        if self.network is not None:
            self.network.isolate(who)

    def heal(self, kept: NetworkState = ()) -> None:
        super().heal(kept)
        if self.network is not None:
            self.network.heal(*(self.network.links_of(it.position) for it in kept))

    def restore(self) -> None:
        """End all faults that are still active."""
        self.heal()
        for who in range(len(self.outputs)):
            runs = who in self.pids
            if runs and who in self.detector.stopped:
                self.resume(who)
            elif who in self.terminating or not (runs or who in self.restart_at):
                self.recover(who)

    def close(self) -> None:
        """Stop all replicas, with SIGTERM first so that they can release a lock."""
        self.stopped.set()
        self.heal()
        reacting = [who for who in self.pids if not self.drops_sigterm(who)]
        for who in [*self.pids]:
            self.send_signals(who, signal.SIGCONT)
            self.send_sigterm(who)
        wait_until(lambda: all(map(self.has_exited, reacting)), TEARDOWN_GRACE)
        for who in [*self.pids]:
            self.crash(who)
        remove_segments({it for it in self.segments if it[0] not in self.prior_segments})
        for here in self.act_sockets:
            shutdown_socket(here)
        # Join before closing: a closed socket's descriptor may be reused while a thread reads it
        for receiver in self.receivers:
            receiver.join()
        for here in self.act_sockets:
            here.close()
        self.proxy.close()
        shutil.rmtree(self.setup.root, ignore_errors=True)
