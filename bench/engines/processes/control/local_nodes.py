"""Manage the node processes of a cluster across trials.

The launcher creates their pipes, starts and kills them, and sends them commands.
"""

import ctypes
import fcntl
import gc
import os
import select
import signal
import time
from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator
from contextlib import suppress
from itertools import chain, pairwise
from multiprocessing import Pipe
from multiprocessing.connection import Connection

from algorithms.model import Position
from bench._support.host.fork import die_with_parent
from bench._support.host.node_capacity import count_log_bytes
from bench._support.host.platforms import IS_LINUX
from bench.engines.processes.control.nodes import (
    ACK_TIMEOUT,
    ExternalKillError,
    Nodes,
    ProgressDeadline,
    SuspendedError,
    TrialAbortedError,
)
from bench.engines.processes.control.orphans import kill_orphans, mark_node
from bench.engines.processes.ipc import pipe_frames
from bench.engines.processes.ipc import shared_memory as shm
from bench.engines.processes.ipc.log_records import CRASH_POINT, RECORD, last_record
from bench.engines.processes.ipc.pipe_frames import NodeCommand
from bench.engines.processes.ipc.resource_usage import (
    Usage,
    book_usage,
    read_cpu_ns,
    read_own_usage,
)
from bench.engines.processes.node.worker import Worker
from bench.trial.guards.handler_timeout import LOOK_EVERY
from bench.trial.scenario import Scenario

# Frames that do not complete an election message
UNCOUNTED = pipe_frames.MORE_FOLLOWS | pipe_frames.IS_COMMAND | pipe_frames.FROM_DETECTOR
# An algorithm never ends by these signals
EXTERNAL_SIGNALS = (
    signal.SIGKILL,
    signal.SIGTERM,
    signal.SIGINT,
    signal.SIGHUP,
    signal.SIGQUIT,
)

PAUSED_INBOX_BYTES = 1 << 20  # the most that Linux grants by default
# A node is replaced once its peak RSS has grown by so much, or later trials would report that
MAX_RSS_GROWTH_KB = 4000  # a first trial adds 1,000, and 2,500 with a latency matrix [measured]

# os.fork makes the interpreter and its libraries renew locks, threads and seeds in the child. A
# process with one thread and no global randomness does not need that: it cost 110 memory pages a
# node, and made a fork take half as long again
_fork = ctypes.PyDLL(None, use_errno=True).fork


class LocalNodes(Nodes):
    """n node processes with their pipes and shared memory; `Open` documents the options.

    The nodes close their copy of the connection to the `parent`.

    Attributes:
        inboxes: descriptors that the nodes read from, by position.
        outboxes: the write ends of the inboxes.
        claim: a pipe with at most one byte; the node that reads it kills itself.
        dead_inboxes: polls the inboxes of dead nodes, which the launcher drains.
        in_transit: delayed frames that were drained there, by position. They still arrive if the
            node recovers before they are due.
        enlarged: the nodes whose inbox got more room for a pause.
        generation: the number of the last trial.
        command_number: the number of the last command.
    """

    def __init__(
        self,
        n: int,
        parent: Connection,
        ring: bool = False,
        logging: bool = True,
        lasting: bool = False,
    ) -> None:
        super().__init__(n, choose_capacity(n, lasting) if logging else 0)
        self.parent = parent
        self.ring = ring
        self.acknowledged = self.memory.column(shm.ACK)
        self.pipes: list[tuple[Connection, Connection]] = []
        self.inboxes = [-1] * n
        self.outboxes = [-1] * n
        self.claim = os.pipe()
        os.set_blocking(self.claim[0], False)
        self.dead_inboxes = select.poll()
        self.in_transit = defaultdict[Position, list[bytes]](list)
        self.enlarged = set[Position]()
        self.generation = 1
        self.command_number = 1
        try:
            self.start()
        except (OSError, TrialAbortedError):  # do not leak the nodes that did start
            self.stop()
            raise

    @property
    def positions(self) -> range:
        """Return the positions whose processes belong to this group."""
        return range(self.n)

    # -- processes ---------------------------------------------------------------------------------

    def start(self) -> None:
        """Make the pipes, and fork the nodes."""
        n = self.n
        self.max_descriptor = max(map(int, os.listdir("/dev/fd")))
        # Otherwise each node's garbage collector would touch, and so copy, all of the memory
        gc.freeze()
        # A fork is faster the fewer pipes there are, so a ring makes them as it grows. But it makes
        # many at a time, because a memory page that the launcher writes between two forks is no
        # longer shared by the nodes before and after.
        step = 64 if self.ring else n
        for first in range(0, len(self.positions), step):
            positions = self.positions[first : first + step]
            neighbours = (first - 1, first + len(positions)) if self.ring else ()
            for position in (*positions, *neighbours):
                self.make_inbox(position % n)
            for position in positions:
                self.fork(position)
        while True:
            with suppress(SuspendedError):  # nothing is measured yet
                return self.wait(range(n))

    def make_inbox(self, position: Position) -> None:
        """Make the pipe to the node at `position`, unless there is one."""
        if self.inboxes[position] >= 0:
            return
        pipe = Pipe(duplex=False)
        self.pipes.append(pipe)
        reader, writer = (end.fileno() for end in pipe)
        os.set_blocking(writer, False)  # reading from an inbox blocks, writing to it does not
        self.inboxes[position] = reader
        self.outboxes[position] = writer
        self.max_descriptor = max(self.max_descriptor, reader, writer)

    def fork(self, position: Position) -> None:
        """Start the node process of `position`."""
        self.stalls.tick()
        self.acknowledged[position] = 0
        launcher = os.getpid()
        pid = _fork()
        if pid < 0:
            reason = os.strerror(ctypes.get_errno())
            raise TrialAbortedError(f"node {position} of {self.n} cannot be started: {reason}")
        if pid > 0:
            self.pids[position] = pid
            return
        try:
            die_with_parent(launcher)
            mark_node()
            self.run_node(position)
        finally:
            os._exit(1)

    def run_node(self, position: Position) -> None:
        """Run the node at `position` in a newly forked process."""
        if IS_LINUX:
            with suppress(OSError):  # a container may forbid it, and so may `chrt --idle`
                # Fewer preemptions: a hop costs a third less
                os.sched_setscheduler(0, os.SCHED_BATCH, os.sched_param(0))
        os.close(self.parent.fileno())
        first = self.positions[0]
        if position != first:
            os.close(self.inboxes[first])  # frees a low descriptor for the node's own inbox
        worker = self.make_worker(position)
        signal.signal(signal.SIGCONT, lambda *_: self.on_continue(worker))
        worker.words[shm.FIRST_RSS] = read_own_usage().peak_rss_kb
        self.acknowledged[position] = self.command_number
        worker.run()

    def make_worker(self, position: Position) -> Worker:
        """Return the event loop of a new node process."""
        self.close_other_pipes(position)
        return Worker(position, self.inboxes[position], self.outboxes, self.memory, self.claim[0])

    def close_other_pipes(self, position: Position, *kept: int) -> None:
        """Close what a new node on a ring does not need, except the descriptors `kept`."""
        if self.ring:
            inbox = self.inboxes[position]
            before = self.outboxes[position - 1]
            after = self.outboxes[(position + 1) % self.n]
            close_all_but(inbox, before, after, self.claim[0], *kept, last=self.max_descriptor)

    def on_continue(self, worker: Worker) -> None:
        """Handle SIGCONT in a node process."""
        worker.read_network()

    def kill(self, position: Position) -> None:
        pid = self.pids[position]
        cpu_ns = read_cpu_ns(pid)  # before it dies, since its teardown is no work of the node
        os.kill(pid, signal.SIGKILL)
        _, _, final = os.wait4(pid, 0)
        usage = Usage.of(final)
        book_usage(self.memory.words_of(position), usage._replace(cpu_ns=cpu_ns or usage.cpu_ns))
        self.mark_dead(position)
        self.stalls.tick()

    def kill_all(self) -> None:
        # A process takes far longer to die than to stop, and the others would run meanwhile
        for pid in self.pids.values():
            os.kill(pid, signal.SIGSTOP)
        super().kill_all()

    def mark_dead(self, position: Position) -> None:
        """Note that a node is dead, and kill its descendants."""
        pid = self.pids.pop(position)
        kill_orphans([pid], alive=self.pids.values())
        self.paused.discard(position)
        self.dead_inboxes.register(self.inboxes[position], select.POLLIN)

    def restart(self, position: Position) -> None:
        self.dead_inboxes.unregister(self.inboxes[position])
        # The launcher may read these words before the new process has had a turn
        words = self.memory.words_of(position)
        words[shm.PENDING] = shm.NO_WORK
        words[shm.LEADER_ID] = 0
        words[shm.SUSPECTS] = 0
        self.fork(position)
        for frame in self.in_transit.pop(position, ()):
            if self.is_in_transit(frame):
                self.drained -= self.is_counted(frame)
                self.write(position, frame)

    def pause(self, position: Position) -> None:
        os.kill(self.pids[position], signal.SIGSTOP)
        os.waitpid(self.pids[position], os.WUNTRACED)
        self.paused.add(position)
        self.enlarged.add(position)
        resize_pipe(self.inboxes[position], PAUSED_INBOX_BYTES)

    def resume(self, position: Position) -> None:
        self.paused.remove(position)
        os.kill(self.pids[position], signal.SIGCONT)

    def stop(self) -> None:
        """Kill all nodes and their descendants, and close every descriptor."""
        for pid in self.pids.values():
            os.kill(pid, signal.SIGKILL)
        for pid in self.pids.values():
            os.waitpid(pid, 0)
        kill_orphans(self.pids.values())
        for end in chain(*self.pipes):
            end.close()
        for descriptor in self.claim:
            os.close(descriptor)

    # -- trials ------------------------------------------------------------------------------------

    def load(self, scenario: Scenario) -> None:
        self.prepare_trial(scenario.live)
        self.memory.write_scenario(scenario)
        if scenario.plan.crash_point is not None:
            self.offer_claim()

    def offer_claim(self) -> None:
        """Leave one byte in the pipe `claim`: the first node that reads it may kill itself."""
        reader, writer = self.claim
        with suppress(BlockingIOError):
            os.read(reader, 16)  # that of an earlier trial
        os.write(writer, b"!")

    def prepare_trial(self, live: tuple[Position, ...]) -> None:
        """Start and kill nodes until exactly those in `live` are running."""
        wanted = set(live)
        for position, _ in self.reap():
            self.mark_dead(position)
        for position in tuple(self.pids):
            if position not in wanted:
                self.kill(position)
        self.drain()
        self.in_transit.clear()
        while self.enlarged:  # all pipes of a user share one quota
            resize_pipe(self.inboxes[self.enlarged.pop()], pipe_frames.READ_BYTES)
        missing = [position for position in self.positions if position not in self.pids]
        for position in missing:
            self.memory.clear(position)
            if position in wanted:
                self.restart(position)
        self.wait(missing)
        self.generation += 1
        self.drained = 0
        self.self_crashed = []

    def book_cpu_time(self) -> None:
        for position, pid in self.pids.items():
            words = self.memory.words_of(position)
            if cpu_ns := read_cpu_ns(pid):
                book_usage(words, Usage(cpu_ns, words[shm.SWITCHES_READ], words[shm.RSS]))

    def retire_grown(self) -> None:
        """Kill the processes whose memory has grown, so that the next trial gets new ones."""
        for position in tuple(self.pids):
            words = self.memory.words_of(position)
            if words[shm.RSS] > words[shm.FIRST_RSS] + MAX_RSS_GROWTH_KB:
                self.kill(position)

    def drain(self) -> None:
        while ready := self.dead_inboxes.poll(0):
            for inbox, _ in ready:
                self.count_drained(pipe_frames.read_frames(inbox), self.inboxes.index(inbox))

    def count_drained(self, frames: bytes, position: Position) -> None:
        """Count the election messages among the frames for a dead node, and keep delayed ones."""
        in_transit = self.in_transit[position]
        for frame in pipe_frames.list_frames(frames):
            self.drained += self.is_counted(frame)
            in_transit.append(frame)
        in_transit[:] = filter(self.is_in_transit, in_transit)

    def is_counted(self, frame: bytes) -> bool:
        """Return whether a frame completes an election message of this trial."""
        _, flags, _, generation, *_ = pipe_frames.HEADER.unpack_from(frame)
        return generation == self.generation and not flags & UNCOUNTED

    def is_in_transit(self, frame: bytes) -> bool:
        """Return whether a frame is delayed, and not due yet."""
        is_delayed = bool(frame[pipe_frames.FLAGS_OFFSET] & pipe_frames.IS_DELAYED)
        return is_delayed and pipe_frames.read_due(frame) > self.memory.clock()

    def can_drain(self) -> bool:
        return bool(self.dead_inboxes.poll(0))

    # -- commands ---------------------------------------------------------------------------

    def send_command(
        self,
        command: NodeCommand,
        to: tuple[Position, ...],
        armed: tuple[Position, ...] = (),
        number: int = 0,
        flags: int = 0,
    ) -> None:
        arm = set(armed)
        self.command_number += 1
        for position in to:
            its_flags = flags
            if position in arm:
                its_flags |= pipe_frames.INITIATOR
            frame = pipe_frames.pack_command(
                command, self.generation, self.command_number, number, its_flags
            )
            self.write(position, frame)

    def write(self, position: Position, frame: bytes) -> None:
        """Write a frame to an inbox, which may be full for a while."""
        deadline = ProgressDeadline(self.memory, self.pids, ACK_TIMEOUT)
        self.stalls.tick()
        while True:
            try:
                os.write(self.outboxes[position], frame)
                return
            except BlockingIOError:
                if deadline.has_passed(position):
                    raise TrialAbortedError(f"node {position} does not read its inbox") from None
                self.sleep(0.0005)

    def wait(self, of: Collection[Position], timeout: float = ACK_TIMEOUT) -> None:
        self.stalls.tick()
        triggered = time.monotonic()
        deadline = ProgressDeadline(self.memory, self.pids, timeout + 0.01 * self.n)
        pause = 2e-5
        waiting = self.unacknowledged(of)
        while waiting:
            self.check_alive(waiting)
            now = time.monotonic()
            if deadline.has_passed(waiting[0]):
                raise TrialAbortedError(f"node {waiting[0]} does not answer")
            if now >= triggered + LOOK_EVERY:
                self.trigger_watchdog(waiting)
                triggered = now
            self.sleep(pause)
            pause = min(pause * 1.5, 0.002)
            waiting = self.unacknowledged(waiting)

    def unacknowledged(self, positions: Collection[Position]) -> list[Position]:
        """Return the live `positions` that have not acknowledged the last command."""
        live = [position for position in positions if position in self.pids]
        return [position for position in live if self.acknowledged[position] < self.command_number]

    # -- nodes that fail ---------------------------------------------------------------------------

    def trigger_watchdog(self, positions: Iterable[Position]) -> None:
        for position in positions:
            if position in self.pids:
                os.kill(self.pids[position], signal.SIGALRM)

    def check_alive(self, positions: Collection[Position]) -> None:
        """Raise TrialAbortedError if one of `positions` failed or any node exited.

        A node that reached its crash point is only added to `self_crashed`.
        """
        for position in positions:
            if self.pending[position] == shm.FAILED:
                raise TrialAbortedError(self.memory.read_error(position))
        for position, status in self.reap():
            self.mark_dead(position)
            self.handle_exit(position, status)

    def reap(self) -> Iterator[tuple[Position, int]]:
        """Reap all children that have exited, and yield the position and status of each node."""
        while self.pids:
            pid, status = os.waitpid(-1, os.WNOHANG)
            if not pid:
                return
            yield from [(it, status) for it, known in self.pids.items() if known == pid]

    def handle_exit(self, position: Position, status: int) -> None:
        """Raise TrialAbortedError with the reason for a node's exit, unless it was planned."""
        log = self.memory.read_log(position)
        if log and last_record(log).what == CRASH_POINT:
            self.self_crashed.append(position)
            return
        reason = self.memory.read_error(position)
        if reason:
            raise TrialAbortedError(reason)
        code = os.waitstatus_to_exitcode(status)
        if -code in EXTERNAL_SIGNALS:
            name = signal.Signals(-code).name
            raise ExternalKillError(f"node {position} was killed from outside ({name})")
        raise TrialAbortedError(f"node {position} ended by itself (status {code})")


def choose_capacity(n: int, lasting: bool) -> int:
    """Return the records per log; a `lasting` trial gets more if memory allows."""
    usual = 20 * n + 125_000
    most = count_log_bytes(n) // RECORD.size // n
    return min(10 * usual if lasting else usual, most)


def resize_pipe(descriptor: int, size: int) -> None:
    """Give a pipe room for so many bytes, if the system allows that."""
    if command := getattr(fcntl, "F_SETPIPE_SZ", None):
        with suppress(OSError):
            fcntl.fcntl(descriptor, command, size)


def close_all_but(*kept: int, last: int) -> None:
    """Close the descriptors up to `last`, except the standard ones and `kept`.

    The limit would be no good end: in some containers it is a billion, and some versions of Python
    try each number.
    """
    for low, high in pairwise(sorted({2, *kept, last + 1})):
        os.closerange(low + 1, high)
