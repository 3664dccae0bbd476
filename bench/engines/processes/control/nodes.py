"""Define how a trial controls its nodes, on this machine (`LocalNodes`) or on other hosts."""

import time
from abc import ABC, abstractmethod
from collections.abc import Collection, Iterable, Mapping

from algorithms.model import Position
from bench._support.host.stalls import MAX_STALL, StallMeter, describe_stall
from bench._support.host.stopwatch import Stopwatch
from bench.engines.processes.ipc import shared_memory as shm
from bench.engines.processes.ipc.pipe_frames import NodeCommand
from bench.engines.processes.ipc.shared_memory import SharedMemory
from bench.errors import ElectionBenchError
from bench.trial.faults.network_state import NetworkState
from bench.trial.scenario import Scenario

ACK_TIMEOUT = 10.0  # seconds that a node may take to acknowledge a command


class TrialAbortedError(ElectionBenchError):
    """A trial cannot continue: a node failed, died or does not respond."""


class ExternalKillError(TrialAbortedError):
    """Something outside the suite, such as a user or the OOM killer, disturbed the trial."""


class SuspendedError(ExternalKillError):
    """The launcher itself was suspended, as by Ctrl-Z or a closed laptop."""


class ProgressDeadline:
    """Passes once a node has handled no message for `timeout` seconds of its own.

    A command waits behind the messages in an inbox, and a slow node may need long for those.
    """

    def __init__(self, memory: SharedMemory, pids: Mapping[Position, int], timeout: float) -> None:
        self.memory = memory
        self.pids = pids
        self.timeout = timeout
        self.progress: tuple[Position, int] | None = None
        self.stopwatch: Stopwatch | None = None  # since that progress

    def has_passed(self, position: Position) -> bool:
        progress = (position, self.memory.column(shm.RECEIVED)[position])
        if self.stopwatch is None or progress != self.progress:
            self.progress = progress
            self.stopwatch = Stopwatch(self.pids.get(position, 0))  # a dead node has no waits
        return self.stopwatch.read() > self.timeout


class Nodes(ABC):
    """The n nodes of a trial as its runner sees them, on this machine or on others.

    Attributes:
        memory: the nodes' words, as of the last `refresh`.
        pids: process ids of the live nodes.
        self_crashed: nodes that reached their crash point and are not yet reported.
        drained: election messages of the last trial found in the inboxes of dead nodes.
        waits: seconds that the last wait for quiescence took, by algorithm and fault.
        stalls: of the launcher since the trial began. Work that grows with n ticks it on the way.
    """

    def __init__(self, n: int, capacity: int) -> None:
        self.n = n
        self.memory = SharedMemory(n, capacity)
        self.pending = self.memory.column(shm.PENDING)
        self.pids: dict[Position, int] = {}
        self.paused: set[Position] = set()
        self.self_crashed: list[Position] = []
        self.drained = 0
        self.waits: dict[tuple[str, str], float] = {}
        self.stalls = StallMeter()

    @abstractmethod
    def load(self, scenario: Scenario) -> None:
        """Prepare the nodes for a trial."""

    @abstractmethod
    def kill(self, position: Position) -> None:
        """SIGKILL a node, and wait until it is gone."""

    def kill_all(self) -> None:
        """Kill all nodes at the end of a trial. None should get to take that for a crash."""
        for position in tuple(self.pids):
            self.kill(position)

    @abstractmethod
    def restart(self, position: Position) -> None:
        """Start a dead node again."""

    @abstractmethod
    def pause(self, position: Position) -> None:
        """SIGSTOP a node, and wait until it has stopped."""

    @abstractmethod
    def resume(self, position: Position) -> None:
        """SIGCONT a node."""

    @abstractmethod
    def send_command(
        self,
        command: NodeCommand,
        to: tuple[Position, ...],
        armed: tuple[Position, ...] = (),
        number: int = 0,
        flags: int = 0,
    ) -> None:
        """Send a command to the nodes `to`, with the flag INITIATOR for those `armed`."""

    @abstractmethod
    def wait(self, of: Collection[Position], timeout: float = ACK_TIMEOUT) -> None:
        """Wait until the nodes `of` have acknowledged the last command, or their start."""

    @abstractmethod
    def trigger_watchdog(self, positions: Iterable[Position]) -> None:
        """Signal stalled nodes, once a second, to check for a handler that does not return."""

    # Remote nodes need only the first of these four: their hosts do the rest for each `refresh`
    def refresh(self) -> None:  # noqa: B027
        """Bring `memory` up to date."""

    def check_alive(self, positions: Collection[Position]) -> None:  # noqa: B027
        """Raise TrialAbortedError if one of `positions` failed or any node exited."""

    def drain(self) -> None:  # noqa: B027
        """Empty the inboxes of dead nodes, and count the election messages in them."""

    def can_drain(self) -> bool:
        """Return whether the inbox of a dead node holds anything."""
        return False

    def book_cpu_time(self) -> None:  # noqa: B027
        """Bring the CPU times in `memory` up to date, if that needs no command."""

    def write_network(self, state: NetworkState) -> None:
        """Put the faults on the links where the nodes read them."""
        self.memory.write_network(state)

    def run_command(self, command: NodeCommand, to: tuple[Position, ...]) -> None:
        """Send a command and wait for its acknowledgements."""
        self.send_command(command, to)
        self.wait(to)

    @property
    def max_stall(self) -> float:
        """Return the seconds for which the launcher may not run; many nodes delay it longer."""
        return MAX_STALL * (1 + self.n / 1000)

    # -- the launcher's clock: real time, unless `VirtualNodes` replaces these three ---------------

    def now(self) -> int:
        """Return the time (ns)."""
        return time.monotonic_ns()

    def await_events(self, pause: float, until: float) -> None:
        """Let the nodes work for about `pause` seconds, but not beyond the time `until` (s)."""
        self.sleep(max(0.0, min(pause, until - self.now() / 1e9)))

    def sleep(self, pause: float) -> None:
        """Sleep for `pause` seconds.

        Raises:
            SuspendedError: if far more time has passed since the last tick of `stalls`.
        """
        stall = self.stalls.sleep(pause)
        if stall > self.max_stall:
            raise SuspendedError(describe_stall(stall))
