"""Start, signal and reap groups of processes, such as the servers of a real system."""

import ctypes
import errno
import os
import random
import resource
import shutil
import signal
import socket
import subprocess
import time
from collections.abc import Collection, Sequence
from contextlib import suppress
from functools import partial
from pathlib import Path
from pwd import getpwnam
from threading import Event, Thread
from typing import Any, NamedTuple

import msgspec

from bench._support.host.fork import die_with_parent
from bench.errors import ElectionBenchError
from bench.services.infra.netns import UNSHARE_IPC, UNSHARE_PID, VirtualNetwork, command_succeeds
from bench.services.infra.proxy import BLACKHOLED, Proxy
from bench.services.model import Server, System, View, wait_until
from bench.trial.faults.network_state import NetworkState
from bench.trial.faults.plan import SERVICE, WITH_SERVER
from bench.trial.network.link_sets import Link, Links, between, list_links

PORTS = range(20_000, 32_000)  # below the kernel's ephemeral port range
IPC_RMID = 0
SHUTDOWN_GRACE = 10.0  # seconds that a process may take to exit after SIGTERM
STARTUP_POLL_INTERVAL = 0.05  # seconds; nothing is timed yet, and polling competes with the start
CFS_PERIOD = 0.1  # seconds; the kernel's default period for a container's CPU quota

_libc = ctypes.CDLL(None)


def spawn(command: Sequence[str], **options: Any) -> int:
    """Start a process and return its PID; the caller must reap it.

    A `preexec_fn` may only make system calls: locks that other threads hold at the fork stay locked
    in the child.
    """
    process = subprocess.Popen(command, **options)
    # Otherwise `subprocess` reaps it, and takes its exit status, when it starts the next process
    process.returncode = 0
    return process.pid


def exit_status(pid: int) -> int | None:
    """Return a child's exit code or negated signal number, or None if it is still running."""
    try:
        end = os.waitid(os.P_PID, pid, os.WEXITED | os.WNOHANG | os.WNOWAIT)  # type: ignore[attr-defined, unused-ignore]
    except ChildProcessError:  # already reaped, so the status is lost
        return 0
    if end is None:
        return None
    return end.si_status if end.si_code == os.CLD_EXITED else -end.si_status


def signal_processes(pids: Collection[int], *signals: int) -> None:
    """Send each signal in turn to those of the processes that still exist."""
    for what in signals:
        for pid in pids:
            with suppress(ProcessLookupError):
                os.kill(pid, what)


def format_status(status: int) -> str:
    """Describe an exit status in words."""
    if status >= 0:
        return f"with exit code {status}"
    return f"by {signal.Signals(-status).name}"


class ProcessInfo(msgspec.Struct, frozen=True):
    """The parent and session of a process."""

    parent: int
    session: int


def read_process_table() -> dict[int, ProcessInfo]:
    """Return all live processes by PID."""
    found = {}
    for name in filter(str.isdigit, os.listdir("/proc")):
        with suppress(OSError), open(f"/proc/{name}/stat", errors="replace") as file:
            # The command name is in parentheses, and may contain any character
            _, _, rest = file.read().rpartition(")")
            state, parent, _, session, *_ = rest.split()
            has_ended = state in "ZX"
            if not has_ended:
                found[int(name)] = ProcessInfo(int(parent), int(session))
    return found


def list_family(root: int) -> list[int]:
    """Return the PID of a process, followed by those of its descendants."""
    found = [root]
    processes = read_process_table()
    for pid in found:  # the list grows during the loop
        found += [child for child, it in processes.items() if it.parent == pid]
    return found


class ResourceUsage(NamedTuple):
    """CPU seconds used and bytes written to disk by servers, up to `time` (s)."""

    time: float
    cpu: float
    written: int

    def rate_since(self, before: "ResourceUsage") -> "ResourceUsage":
        """Return the usage per second since an earlier sample."""
        time = self.time - before.time
        cpu = self.cpu - before.cpu
        written = self.written - before.written
        return ResourceUsage(time, cpu / time, round(written / time))

    def minus(self, other: "ResourceUsage") -> "ResourceUsage":
        """Subtract `other`, clamping at 0 because the two were measured separately."""
        cpu = max(0, self.cpu - other.cpu)
        written = max(0, self.written - other.written)
        return ResourceUsage(self.time, cpu, written)


class SetupError(ElectionBenchError):
    """A real system or program is not in the state that the trial needs.

    The message says why, with the end of its log.
    """


class ServerDiedError(SetupError):
    """A server exited although no fault was injected into it."""


def reserve_ports(count: int) -> list[socket.socket]:
    """Return sockets that reserve `count` free loopback ports.

    Servers can still listen on them, but no other search finds them free.
    """
    found: list[socket.socket] = []
    # Seeded once per process: a system call for each port took 0.2 s
    for port in random.Random(os.urandom(16)).sample(PORTS, len(PORTS)):
        holder = socket.socket()
        try:
            holder.bind(("127.0.0.1", port))
        except OSError:
            holder.close()
            continue
        holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)  # servers set it, too
        found.append(holder)
        if len(found) == count:
            return found
    raise SetupError(f"no {count} free ports between {PORTS[0]} and {PORTS[-1]}")


class ProcessGroup:
    """Numbered processes into which faults can be injected.

    Attributes:
        pids: of the processes that have not been reaped.
        usage: resource usage of the reaped ones.
        began: when the election began (ns).
        signalled_ns: when the last signal was sent.
        terminating: the processes that got SIGTERM, each with the time (s).
        restart_at: when to restart each process that exited by itself (s).
        force_killed: the processes that did not exit within `SHUTDOWN_GRACE`.
        fault_free: whether no fault has been injected yet.
        proxy: their proxy to the backend; servers have none.
    """

    proxy: Proxy

    def __init__(self) -> None:
        self.began = time.monotonic_ns()
        self.signalled_ns = self.began
        self.pids: dict[int, int] = {}
        self.terminating: dict[int, float] = {}
        self.restart_at: dict[int, float] = {}
        self.force_killed: set[int] = set()
        self.fault_free = True
        self.usage: list[resource.struct_rusage] = []
        self.throttled: dict[int, Event] = {}  # each with the event that ends its throttling

    def poll_leaders(self) -> set[int]:
        """Return the processes that currently claim to lead."""
        raise NotImplementedError

    def last_led_ns(self, who: int) -> int:
        """Return when a former leader last led (ns)."""
        return time.monotonic_ns()

    def count_requests(self) -> int:
        """Return the number of requests to the backend so far."""
        return sum(self.proxy.requests)

    def measure_cost(self) -> ResourceUsage | None:
        """Return the backend's resource usage so far, or None if it is not ours."""
        return None

    def read_settings(self) -> dict[str, float]:
        """Return the effective values of the parameters that the backend may adjust."""
        return {}

    def process_tree(self, who: int) -> list[int]:
        """Return the PIDs of a process and its descendants."""
        return [self.pids[who]]

    def send_signals(self, who: int, *signals: int) -> None:
        """Send each signal in turn to a process and its descendants."""
        family = self.process_tree(who)
        self.signalled_ns = time.monotonic_ns()
        signal_processes(family, *signals)

    def crash(self, who: int) -> None:
        """Kill a process, and wait until the kernel confirms it."""
        self.starve(who, 1)
        # Stop all first, so that none can clean up
        self.send_signals(who, signal.SIGSTOP, signal.SIGKILL)
        with suppress(ChildProcessError):
            self.usage.append(os.wait4(self.pids[who], 0)[2])
        del self.pids[who]
        self.terminating.pop(who, None)

    def kill_tree(self, who: int) -> set[tuple[int, str]]:
        """Kill a process and its descendants, and return the shared memory that they leave."""
        self.send_signals(who, signal.SIGSTOP)
        signalled_ns = self.signalled_ns
        memory = {it for pid in self.process_tree(who) for it in shared_segments(pid)}
        ProcessGroup.crash(self, who)
        self.signalled_ns = signalled_ns
        return memory

    def leave(self, who: int) -> None:
        """Shut a process down gracefully (SIGTERM), as a rolling update does."""
        self.send_signals(who, signal.SIGTERM)
        self.terminating[who] = time.monotonic()

    def force_kill(self, who: int) -> None:
        """Kill a process that did not exit within the grace period."""
        self.force_killed.add(who)
        self.crash(who)

    def set_clock(self, who: int, shift: float) -> None:
        """Step the wall clock of a process by `shift` seconds."""
        raise NotImplementedError

    def clear(self, who: int) -> None:
        """Remove what a dead process left on its machine; a client leaves nothing."""

    def supervise(self) -> None:
        """Act as a process supervisor: enforce the grace period, and perform due restarts."""
        now = time.monotonic()
        for who, since in [*self.terminating.items()]:
            if now > since + SHUTDOWN_GRACE and not self.has_exited(who):
                self.force_kill(who)
        for who, when in [*self.restart_at.items()]:
            if now >= when:
                del self.restart_at[who]
                self.start(who)

    def has_exited(self, who: int) -> bool:
        """Return whether a process has exited."""
        return who not in self.pids or exit_status(self.pids[who]) is not None

    def start(self, who: int) -> None:
        """Start a process, or restart it with its data."""
        raise NotImplementedError

    def recover(self, who: int) -> None:
        """Restart a process that crashed or was shut down."""
        if who in self.pids:  # it may still be shutting down
            wait_until(lambda: self.has_exited(who), SHUTDOWN_GRACE)
            self.crash(who)
        self.restart_at.pop(who, None)
        self.start(who)

    def starve(self, who: int, share: float) -> None:
        """Limit a process to a fraction of each `CFS_PERIOD`, like a container's CPU quota.

        A `share` of 1 lifts the limit.
        """
        if who in self.throttled:
            self.throttled.pop(who).set()
        if share < 1:
            over = Event()
            self.throttled[who] = over
            Thread(target=self.throttle, args=(self.pids[who], share, over), daemon=True).start()

    def throttle(self, pid: int, share: float, over: Event) -> None:
        """Alternate SIGSTOP and SIGCONT until `over` is set or the process exits."""
        with suppress(ProcessLookupError):
            while not over.wait(share * CFS_PERIOD):
                os.kill(pid, signal.SIGSTOP)
                over.wait((1 - share) * CFS_PERIOD)
                os.kill(pid, signal.SIGCONT)

    def pause(self, who: int) -> None:
        """Pause a process (SIGSTOP), and wait until the kernel confirms it."""
        self.send_signals(who, signal.SIGSTOP)
        os.waitpid(self.pids[who], os.WUNTRACED)

    def resume(self, who: int) -> None:
        """Resume a paused process."""
        self.send_signals(who, signal.SIGCONT)

    def cut(self, who: int, kind: str, links: Links = ()) -> None:
        """Partition a client from its backend, or cut the `links` between servers."""
        self.proxy.cut[who] = BLACKHOLED

    def split(self, who: int) -> str:
        """Partition a client together with the server it used last; return that server's host."""
        return self.proxy.split(who, self.proxy.last_host[who])

    def heal(self, kept: NetworkState = ()) -> None:
        """Heal all partitions but those that are `kept`."""
        isolated = [it.position for it in kept if it.action.links != WITH_SERVER]
        self.proxy.heal(isolated, stays_split=len(isolated) < len(kept))

    def isolate_from_peers(self, host: str) -> Links:
        """Cut the links of the server at `host` to its peers, not its clients, and return them."""
        raise NotImplementedError

    def lose_answer(self, who: int) -> None:
        """Drop the backend's next reply to a client, and close that connection."""
        self.proxy.drop_next_reply[who] = True


class Servers(ProcessGroup):
    """The running servers of one system.

    Without a `VirtualNetwork` they share this process's loopback, and cannot be partitioned.
    """

    def __init__(
        self, system: System, n: int, folder: Path, network: VirtualNetwork | None = None
    ) -> None:
        super().__init__()
        self.system = system
        self.network = network
        self.name = type(system).__name__
        self.all: list[Server] = []
        self.port_reservations = reserve_ports(n * system.wants)
        ports = [holder.getsockname()[1] for holder in self.port_reservations]
        for index in range(n):
            pool = folder / f"{self.name.lower()}-{index}"
            shutil.rmtree(pool, ignore_errors=True)  # left by a backend that failed to start
            pool.mkdir(mode=0o700)  # it may hold a password
            server = Server(index, pool, "127.0.0.1", "127.0.0.1", ports[index::n], peers=self.all)
            if network is not None:
                server.host = network.host(index)
                server.admin = network.host(index, admin=True)
                server.inside = partial(network.inside, index)
            self.all.append(server)
        for server in self.all:
            system.prepare(server)
            if self.account is not None:
                for path in (server.folder, *server.folder.rglob("*")):
                    os.chown(path, *self.account)
        if network is not None:
            # The last trial may have ended during a partition or a power loss
            network.heal()
            network.start_delay()
        for index in range(n):
            self.start(index)

    @property
    def account(self) -> tuple[int, int] | None:
        """Return the servers' user and group ids if they must drop root, or else None."""
        if os.geteuid() or not self.system.user:
            return None
        entry = getpwnam(self.system.user)
        return entry.pw_uid, entry.pw_gid

    @property
    def url(self) -> str:
        """Return the address string that clients use to find the servers."""
        addresses = [f"{server.host}:{server.ports[0]}" for server in self.all]
        return self.system.url.format(",".join(addresses))

    def start(self, index: int) -> None:
        """Start a server, or restart it with its data."""
        parent = os.getpid()
        server = self.all[index]
        account = self.account

        def become() -> None:
            if self.network is not None:
                self.network.enter(index)
            if account is not None:
                os.setgroups([])
                os.setgid(account[1])
                os.setuid(account[0])
            die_with_parent(parent)

        with (server.folder / "log").open("ab") as log:
            self.pids[index] = spawn(
                [*self.unshare_prefix(), *self.system.command(server)],
                cwd=server.folder,
                stdout=log,
                stderr=log,
                preexec_fn=become,
            )

    def unshare_prefix(self) -> Sequence[str]:
        """Return the command prefix that gives a server the namespaces it needs, if any."""
        if self.system.detaches:
            return UNSHARE_PID
        if self.system.leaves_memory and command_succeeds(*UNSHARE_IPC, "true"):
            return UNSHARE_IPC
        return ()

    def wait_for_leader(self) -> None:
        """Wait until all servers agree on a leader.

        Raises:
            SetupError: if they do not in time.
        """

        def agree() -> bool:
            if any(map(self.has_exited, self.pids)):
                raise SetupError(f"{self.name} does not run. {self.format_log_tails()}")
            views = [self.query(server) for server in self.all]
            agreed = sum(view.leads for view in views) == 1 and all(view.led for view in views)
            with suppress(Exception):  # as in `query`
                return agreed and all(map(self.system.is_ready, self.all))
            return False

        if not wait_until(agree, self.system.patience, STARTUP_POLL_INTERVAL):
            waited = f"{self.system.patience:g} s"
            raise SetupError(f"{self.name} has no leader after {waited}. {self.format_log_tails()}")

    def format_deaths(self) -> str | None:
        """Describe the servers that exited unprovoked, or return None if none did."""
        found = []
        for who in sorted(self.pids.keys() - self.terminating.keys()):
            status = exit_status(self.pids[who])
            if status is not None:
                folder = self.all[who].folder
                how = f"ended by itself {format_status(status)}"
                last = last_log_line(folder / "log")
                found.append(f"{folder.name} {how}; the last line of its log: {last}")
        return "; ".join(found) or None

    def check_alive(self) -> None:
        """Raise ServerDiedError if a server exited unprovoked."""
        if deaths := self.format_deaths():
            raise ServerDiedError(deaths)

    def count_requests(self) -> int:
        return 0

    def measure_cost(self) -> ResourceUsage:
        now = time.monotonic()
        ticks = 0
        written = 0
        for pid in [pid for who in self.pids for pid in self.process_tree(who)]:
            # A process may exit while it is being read
            with suppress(OSError):
                stat = Path(f"/proc/{pid}/stat").read_text(errors="replace")
                user, system = stat.rpartition(")")[2].split()[11:13]
                io = Path(f"/proc/{pid}/io").read_text()
                counts = dict(line.split(": ") for line in io.splitlines())
                ticks += int(user) + int(system)
                written += int(counts["write_bytes"])
        return ResourceUsage(now, ticks / os.sysconf("SC_CLK_TCK"), written)

    def format_log_tails(self) -> str:
        """Return the last line of each server's log, skipping empty logs unless all are."""
        ends = {server.folder.name: last_log_line(server.folder / "log") for server in self.all}
        said = {name: end for name, end in ends.items() if end != NO_LOG} or ends
        return "; ".join(f"{name}: {end}" for name, end in said.items())

    def query(self, server: Server) -> View:
        """Return a server's view of the leader; an unreachable server has no leader."""
        # Each client library raises its own errors for an unreachable server
        with suppress(Exception):
            return self.system.view(server)
        return View(leads=False, led=False)

    def poll_leaders(self) -> set[int]:
        """Return the leading server; if several claim to lead, the one with the highest term."""
        views = {server.index: self.query(server) for server in self.all}
        leading = [(view.term, who) for who, view in views.items() if view.leads]
        if not leading:
            return set()
        _, newest = max(leading)
        return {newest}

    def read_settings(self) -> dict[str, float]:
        found: dict[str, float] = {}
        for server in self.all:
            found |= self.system.read_settings(server)
        return found

    def process_tree(self, who: int) -> list[int]:
        return list_family(self.pids[who])

    def crash(self, who: int) -> None:
        """Kill the processes of a server that its adapter selects; usually these are all."""
        family = self.process_tree(who)
        victims = self.system.crash_victims(family)
        if victims == family:
            self.kill(who)
            return
        self.signalled_ns = time.monotonic_ns()
        signal_processes(victims, signal.SIGKILL)
        if family[0] in victims:
            os.waitpid(self.pids.pop(who), 0)

    def kill(self, who: int) -> None:
        """Kill a server and its descendants, and free its shared memory, as a reboot would."""
        remove_segments(self.kill_tree(who))

    def recover(self, who: int) -> None:
        if who in self.pids and who not in self.terminating:  # its main process survived the crash
            self.kill(who)
        super().recover(who)

    def clear(self, who: int) -> None:
        if who in self.pids:  # its main process survived the crash
            self.kill(who)
        self.system.clear(self.all[who])

    def wipe(self) -> bool:
        """Delete all client data, and return whether the servers are as good as new."""
        with suppress(Exception):  # as in `query`
            return all(self.system.forget(server) for server in self.all)
        return False

    def leave(self, who: int) -> None:
        """Hand over leadership if the system needs that, then send SIGTERM."""
        family = self.process_tree(who)
        # A server in a PID namespace is the child of `unshare`
        target = family[1] if self.system.detaches else family[0]
        signalled_ns = time.monotonic_ns()
        # Each client library raises its own errors for an unreachable server
        with suppress(Exception):
            self.system.hand_over(self.all[who])
        self.terminating[who] = time.monotonic()
        self.signalled_ns = signalled_ns
        signal_processes([target], signal.SIGTERM)  # it may have exited already

    def cut(self, who: int, kind: str, links: Links = ()) -> None:
        assert self.network is not None
        self.network.set_links(self.list_cables(who, kind, links), up=False)

    def list_cables(self, who: int, kind: str, links: Links) -> set[Link]:
        """Return what a cut takes down. The kind `SERVICE` isolates a server from clients, too."""
        assert self.network is not None
        if kind == SERVICE or self.system.outside:
            return self.network.links_of(who)
        return list_links(links)

    def isolate_from_peers(self, host: str) -> Links:
        for server in self.all:
            if self.network is not None and server.host == host:
                links = between([server.index], range(self.network.n))
                self.cut(server.index, "", links)
                return links
        return ()

    def heal(self, kept: NetworkState = ()) -> None:
        assert self.network is not None
        down = [self.list_cables(it.position, it.action.links, it.links) for it in kept]
        self.network.heal(*down)

    def close(self) -> None:
        """Stop all servers, and delete their data."""
        for who, pid in self.pids.items():
            self.resume(who)
            # Closing another system's servers may have killed it
            signal_processes([pid], self.system.farewell)
        wait_until(lambda: all(map(self.has_exited, self.pids)), 5)
        for who in list(self.pids):
            self.kill(who)
        kill_children()  # orphans of the servers
        for holder in self.port_reservations:
            holder.close()
        for server in self.all:
            self.system.clear(server)
            shutil.rmtree(server.folder, ignore_errors=True)


def kill_children() -> None:
    """Kill and reap all descendants of this process."""
    memory: set[tuple[int, str]] = set()
    with suppress(ChildProcessError):
        while True:
            memory |= kill_descendants(os.getpid())
            os.wait()
            # Reap in bulk: rescanning after each child took seconds when there were many
            while os.waitpid(-1, os.WNOHANG) != (0, 0):
                pass
    remove_segments(memory)


def kill_descendants(pid: int) -> set[tuple[int, str]]:
    """Kill all descendants of a process, and return their shared memory segments."""
    import psutil

    found: list[psutil.Process] = []
    # Stop them first: killing a process may kill its children before their segments are known
    while new := [it for it in psutil.Process(pid).children(recursive=True) if it not in found]:
        found += new
        for process in new:
            with suppress(psutil.NoSuchProcess):
                process.suspend()
    memory = {segment for process in found for segment in shared_segments(process.pid)}
    for process in found:
        with suppress(psutil.NoSuchProcess):
            process.kill()
    return memory


def shared_segments(pid: int) -> set[tuple[int, str]]:
    """Return inode and name of each shared memory segment that would outlive a process."""
    found = set()
    with suppress(OSError), open(f"/proc/{pid}/maps") as maps:
        for line in maps:
            if "/SYSV" in line or "/dev/shm/" in line:
                *_, inode, name = line.split(maxsplit=5)
                found.add((int(inode), name.strip()))
    return found


def list_segment_inodes() -> set[int]:
    """Return the inodes of all shared memory segments, as `shared_segments` gives them."""
    found = set[int]()
    with suppress(OSError):
        found |= {entry.inode() for entry in os.scandir("/dev/shm")}
        _, *rows = Path("/proc/sysvipc/shm").read_text().splitlines()
        found |= {int(row.split()[1]) for row in rows}
    return found


def remove_segments(segments: set[tuple[int, str]]) -> None:
    """Remove shared memory segments whose processes were killed."""
    for inode, name in segments:
        if name.startswith("/SYSV"):  # for System V segments, the inode is the segment id
            _libc.shmctl(inode, IPC_RMID, None)
        else:
            Path(name).unlink(missing_ok=True)


NO_LOG = "no log"


def last_log_line(log: Path) -> str:
    """Return the last line of a log, preferring one that reports a full disk."""
    lines = log.read_text(errors="replace").split("\n") if log.exists() else []
    said = [line for line in lines if line.strip()]
    reasons = [line for line in said if os.strerror(errno.ENOSPC) in line]
    return (reasons or said or [NO_LOG])[-1]
