"""Control nodes on other hosts as if they were local.

Actions are collected in a script, which goes to all hosts when the controller needs an answer. The
reply renews a local copy of the nodes' words. Times are in ns of the controller's clock.
"""

import time
import zlib
from collections import defaultdict
from collections.abc import Collection, Iterable, Sequence

from algorithms.model import Position
from bench.engines.hosts.clock_offsets import Offset, measure_offsets
from bench.engines.hosts.protocol import (
    Act,
    AwaitAcks,
    CheckAlive,
    Command,
    FlushLinks,
    KillAll,
    Load,
    Moment,
    ProcessAction,
    Script,
    Status,
    Step,
    WriteNetwork,
)
from bench.engines.hosts.remote_host import RemoteHost, call_all
from bench.engines.processes.control.nodes import (
    ACK_TIMEOUT,
    ExternalKillError,
    Nodes,
    TrialAbortedError,
)
from bench.engines.processes.ipc.pipe_frames import NodeCommand
from bench.trial.faults.network_state import NetworkState
from bench.trial.scenario import Scenario

MIN_LEAD = 5_000_000  # ns between sending a script and its first moment, besides a round trip
MIN_POLL_INTERVAL = 0.005  # seconds: readings share links and cores with the election


class RemoteNodes(Nodes):
    """The n nodes of a cluster on these `hosts`.

    Attributes:
        script: the moments that have not been sent yet.
        offsets: of the hosts' clocks, before the trial.
        round_trip: the longest between the controller and a host.
        lateness: the most by which a host missed a moment of the trial.
        ended: for the time of each moment, when each host had run its steps.
        statuses: the hosts' last replies.
    """

    def __init__(self, n: int, hosts: Sequence[RemoteHost]) -> None:
        super().__init__(n, capacity=0)
        self.hosts = hosts
        self.script: list[Moment] = []
        self.generation = 1
        self.offsets: list[Offset] = []
        self.round_trip = 0
        self.lateness = 0
        self.ended = defaultdict[int, list[int]](list)
        self.statuses: list[Status] = []

    # -- the script --------------------------------------------------------------------------------

    @property
    def scheduled(self) -> int | None:
        """Return the time at which the next step would run, if it has one."""
        return self.script[-1].time if self.script else None

    @property
    def earliest(self) -> int:
        """Return the first time at which all hosts can begin a new script together."""
        return time.monotonic_ns() + MIN_LEAD + self.round_trip

    def schedule(self, when: int) -> None:
        """Begin a new moment at the time `when`, or as soon after it as that can be."""
        first_possible = self.earliest if self.scheduled is None else self.scheduled + 1
        self.script.append(Moment(max(when, first_possible)))

    def add(self, step: Step) -> None:
        if not self.script:
            self.script.append(Moment(None))
        self.script[-1].steps.append(step)

    def submit(self, wants_logs: bool = False) -> None:
        """Let the hosts run the script, and copy the state of their nodes."""
        moments = self.script
        self.script = []
        self.stalls.tick()
        self.statuses = call_all(self.hosts, Script(moments, wants_logs))
        # A script may take long, so the hosts say whether they stalled meanwhile
        self.stalls.skip()
        self.stalls.longest = max(self.stalls.longest, *(it.stall for it in self.statuses))
        self.pids.clear()
        self.drained = sum(status.drained for status in self.statuses)
        for status in self.statuses:
            self.pids.update(status.pids)
            for position, words in status.words.items():
                self.memory.words_of(position)[:] = memoryview(zlib.decompress(words)).cast("Q")
            for moment, (began, ended) in zip(moments, status.spans, strict=False):
                if moment.time is not None and moment.steps:
                    self.lateness = max(self.lateness, began - moment.time)
                    self.ended[moment.time].append(ended)
        for status in self.statuses:
            if status.error:
                raise (ExternalKillError if status.is_external else TrialAbortedError)(status.error)

    # -- what a trial's runner does ----------------------------------------------------------------

    def load(self, scenario: Scenario) -> None:
        self.offsets = measure_offsets(self.hosts)
        self.stalls.skip()
        self.round_trip = max(offset.round_trip for offset in self.offsets)
        self.lateness = 0
        self.ended.clear()
        self.paused.clear()
        self.generation += 1
        self.add(Load(scenario, self.generation, [offset.estimate for offset in self.offsets]))
        self.submit()

    def kill(self, position: Position) -> None:
        self.add(Act(ProcessAction.KILL, position))
        del self.pids[position]
        self.paused.discard(position)

    def kill_all(self) -> None:
        self.add(KillAll())
        self.pids.clear()
        self.paused.clear()

    def restart(self, position: Position) -> None:
        self.add(Act(ProcessAction.RESTART, position))
        self.pids[position] = 0  # until its host replies

    def pause(self, position: Position) -> None:
        self.add(Act(ProcessAction.PAUSE, position))
        self.paused.add(position)

    def resume(self, position: Position) -> None:
        self.add(Act(ProcessAction.RESUME, position))
        self.paused.remove(position)

    def write_network(self, state: NetworkState) -> None:
        self.add(WriteNetwork(state))

    def trigger_watchdog(self, positions: Iterable[Position]) -> None:
        for position in positions:
            self.add(Act(ProcessAction.TRIGGER_WATCHDOG, position))

    def send_command(
        self,
        command: NodeCommand,
        to: tuple[Position, ...],
        armed: tuple[Position, ...] = (),
        number: int = 0,
        flags: int = 0,
    ) -> None:
        if command == NodeCommand.MARKER:  # it must not overtake what is still in the network
            self.add(FlushLinks())
            self.submit()
        self.add(Command(command, to, armed, number, flags))

    def wait(self, of: Collection[Position], timeout: float = ACK_TIMEOUT) -> None:
        """Wait for all nodes `of`; within a scheduled moment, each host waits only for its own."""
        self.add(AwaitAcks(tuple(of), timeout))
        if self.scheduled is None:
            self.submit()

    def refresh(self) -> None:
        self.add(CheckAlive())
        self.submit()

    def sleep(self, pause: float) -> None:
        super().sleep(max(pause, MIN_POLL_INTERVAL))
