"""Run node processes on the virtual clock, one window of time after another.

A window is no longer than the shortest link delay, so nothing that is sent in it arrives in it.
The nodes that have work in a window may thus take their turns in any order, on any number of cores.
This is conservative parallel discrete-event simulation, with windows as in Shadow
(https://shadow.github.io).
Between two windows no node runs, and the launcher reads counters and injects faults.
"""

import math
import os
import select
import signal
from collections import defaultdict, deque
from collections.abc import Collection, Iterable
from multiprocessing.connection import Connection

from algorithms.model import Position
from bench._support.host.sleep_sampler import SAMPLE_EVERY_NS, SleepSampler
from bench._support.host.stalls import describe_stall
from bench._support.host.stopwatch import Stopwatch
from bench._support.host.work_meter import CpuMeter, FixedCostMeter, WorkMeter, can_measure_blocking
from bench.engines.processes.control.local_nodes import LocalNodes
from bench.engines.processes.control.nodes import ACK_TIMEOUT, SuspendedError, TrialAbortedError
from bench.engines.processes.control.overload import VirtualOverload
from bench.engines.processes.control.window_length import choose_window
from bench.engines.processes.ipc import pipe_frames
from bench.engines.processes.ipc import shared_memory as shm
from bench.engines.processes.ipc.launcher_protocol import Open
from bench.engines.processes.ipc.turns import Report, Turns
from bench.engines.processes.node.clocks import MeterWords, VirtualClock
from bench.engines.processes.node.worker import Worker
from bench.trial.execution_record import FOREVER
from bench.trial.faults.network_state import NetworkState
from bench.trial.guards.handler_timeout import LOOK_EVERY
from bench.trial.scenario import Scenario

# The longest window while the launcher must react at once: to an acknowledgement or a crash point
REACTION_NS = 100_000
MAX_RUNNING = 8  # nodes that have their turn at once
CHECK_EVERY = 0.02  # real seconds without a report, after which a node may have died


class VirtualNodes(LocalNodes):
    """Node processes on the virtual clock. All times are in ns.

    Attributes:
        time: all earlier events have been handled, and no later one.
        window: the length of a window.
        due: when each node that is awake next has work, apart from the frames in its inbox.
        frames_due: the earliest time at which those frames can be due.
        undelivered: the frames for each paused node that its inbox had no room for.
        overload: watches the current trial, if it has heartbeats.
        samplers: of each node's last turn, if the cluster has a user's algorithm.
        turn_timeout: seconds of its own after which a node that has its turn is given up.
    """

    def __init__(self, request: Open, parent: Connection) -> None:
        self.fixed_cost_ns = request.fixed_cost_ns
        # The catalogue never blocks, and starts no thread or child
        self.has_users_code = bool(request.origins)
        # One node at a time also fixes the order of the frames in an inbox
        self.max_running = MAX_RUNNING if self.fixed_cost_ns is None else 1
        self.turns = Turns(request.n)
        self.time = 10**9
        self.window = REACTION_NS
        self.has_crash_point = False
        self.due: dict[Position, int] = {}
        self.frames_due = 0
        self.undelivered = defaultdict[Position, bytes](bytes)
        self.overload: VirtualOverload | None = None
        self.samplers: dict[Position, SleepSampler] = {}
        self.turn_timeout = ACK_TIMEOUT
        self.all_inboxes = select.poll()
        self.owners: dict[int, Position] = {}  # of the inboxes
        super().__init__(request.n, parent, request.ring, request.logging, request.lasting)

    # -- processes ---------------------------------------------------------------------------------

    def start(self) -> None:
        self.memory.clock = self.now
        can_measure_blocking()  # the nodes inherit the answer
        super().start()

    def fork(self, position: Position) -> None:
        super().fork(position)
        self.due[position] = self.time
        self.owners[self.inboxes[position]] = position
        self.all_inboxes.register(self.inboxes[position], select.POLLIN)

    def make_worker(self, position: Position) -> Worker:
        self.close_other_pipes(position, self.turns.writer)
        inbox = self.inboxes[position]
        self.meter = self.make_meter(position)
        clock = VirtualClock(position, inbox, self.turns, self.meter)
        self.memory.clock = clock.now
        io = pipe_frames.FrameIO(clock.read, clock.write)
        with clock.setting_up():
            return Worker(position, inbox, self.outboxes, self.memory, self.claim[0], io, clock)

    def make_meter(self, position: Position) -> CpuMeter:
        shared = MeterWords(self.memory.words_of(position))
        if self.fixed_cost_ns is not None:
            return FixedCostMeter(shared, self.fixed_cost_ns)
        return WorkMeter(shared) if self.has_users_code else CpuMeter(shared)

    def on_continue(self, worker: Worker) -> None:
        self.meter.excuse()  # Ctrl-Z may have stopped the node within a handler
        super().on_continue(worker)

    def mark_dead(self, position: Position) -> None:
        super().mark_dead(position)
        self.due.pop(position, None)
        self.turns.withdraw(position)
        self.count_drained(self.undelivered.pop(position, b""), position)

    def pause(self, position: Position) -> None:
        super().pause(position)
        del self.due[position]

    def resume(self, position: Position) -> None:
        self.drain_paused()  # what is in its inbox must stay behind the older frames
        super().resume(position)
        self.due[position] = self.time
        for frame in pipe_frames.list_frames(self.undelivered.pop(position, b"")):
            self.write(position, frame)

    def stop(self) -> None:
        super().stop()
        self.turns.close()

    # -- trials ------------------------------------------------------------------------------------

    def load(self, scenario: Scenario) -> None:
        self.turns.read_reports(0)  # those of a trial that was aborted
        # A log tells its records from those of the last trial by their times
        self.time += self.window
        self.frames_due = 0
        self.window = choose_window(scenario)
        self.has_crash_point = scenario.plan.crash_point is not None
        self.turn_timeout = ACK_TIMEOUT + scenario.horizon
        self.overload = None
        if scenario.heartbeats:
            self.overload = VirtualOverload(self.memory, scenario, self.time)
        super().load(scenario)

    def write_network(self, state: NetworkState) -> None:
        super().write_network(state)
        for position in self.due:  # a node in a long handler would read a command too late
            os.kill(self.pids[position], signal.SIGCONT)

    def write(self, position: Position, frame: bytes) -> None:
        while position in self.due:
            try:
                os.write(self.outboxes[position], frame)
                self.due[position] = self.time
                return
            except BlockingIOError:
                self.run_window([position], end=self.time)  # it only empties its inbox

    def list_unread(self) -> set[Position]:
        """Return the nodes whose inbox holds frames."""
        return {self.owners[inbox] for inbox, _ in self.all_inboxes.poll(0)}

    def drain_paused(self) -> None:
        """Empty the inboxes of paused nodes, and keep their frames."""
        while unread := self.list_unread() & self.paused:
            for position in unread:
                self.undelivered[position] += pipe_frames.read_frames(self.inboxes[position])

    # -- time --------------------------------------------------------------------------------------

    def now(self) -> int:
        return self.time

    def sleep(self, pause: float) -> None:
        until = self.time + round(pause * 1e9)
        while self.time < until:
            self.advance(until)

    def await_events(self, pause: float, until: float) -> None:
        """Run the next window, since only an event can change a reading."""
        is_idle = min(self.due.values(), default=FOREVER) == FOREVER
        if is_idle and not self.list_unread() & self.due.keys():
            until = min(until, self.time / 1e9 + pause)
        self.advance(max(self.time + 1, math.ceil(until * 1e9)))

    def wait(self, of: Collection[Position], timeout: float = ACK_TIMEOUT) -> None:
        while waiting := self.unacknowledged(of):
            last = max(self.due.get(position, FOREVER) for position in waiting)
            if last == FOREVER:
                raise TrialAbortedError(f"node {waiting[0]} does not answer")
            self.advance(max(last, self.time) + REACTION_NS)

    def advance(self, until: int) -> None:
        """Skip to the next event and run one window from there, but not beyond `until`."""
        unread = self.list_unread() & self.due.keys()
        first = min(self.due.values(), default=FOREVER)
        if unread:
            first = min(first, self.frames_due)
        if first >= until:
            self.time = until
            return
        self.time = max(self.time, first)
        self.frames_due = self.time + self.window
        end = min(self.frames_due, until)
        if self.has_crash_point:
            end = min(end, self.time + REACTION_NS)
        working = {position for position, due in self.due.items() if due < end}
        self.run_window(sorted(working | unread), end)
        if self.overload is not None:
            self.overload.check(self.time, self.paused)

    def run_window(self, positions: Iterable[Position], end: int) -> None:
        """Let some nodes work from now until `end`, and move the time to their last event."""
        self.turns.open_window(self.time, end)
        self.stalls.reset()
        latest = self.time
        while True:
            reports = self.give_turns(positions)
            latest = max([latest, *(report.time for report in reports)])
            blocked = {report.position for report in reports if report.is_blocked}
            if not blocked:
                break
            self.drain()
            self.drain_paused()
            receivers = self.list_unread() - blocked
            positions = [*sorted(receivers), *sorted(blocked)]
        self.check_stall(latest - self.time)
        if self.self_crashed and self.has_crash_point:  # that node has sent no report
            self.has_crash_point = False
            latest = end
        self.time = min(latest, end)

    def check_stall(self, worked: int) -> None:
        """Raise SuspendedError if a node seems to have taken a frozen machine for its own work."""
        stall = self.stalls.longest
        self.stalls.reset()
        if stall > self.max_stall and worked / 1e9 > stall / 2:
            raise SuspendedError(describe_stall(stall))

    # -- turns -------------------------------------------------------------------------------------

    def give_turns(self, positions: Iterable[Position]) -> list[Report]:
        """Give each of some nodes a turn, and return the reports of those that survive it."""
        waiting = deque(positions)
        running: set[Position] = set()
        reports = []
        while waiting or running:
            while waiting and len(running) < self.max_running:
                position = waiting.popleft()
                running.add(position)
                self.turns.give(position, self.pids[position])
                if self.has_users_code:
                    self.samplers[position] = SleepSampler(self.pids[position])
            for report in self.await_reports(running):
                running.discard(report.position)
                self.due[report.position] = report.due
                if self.overload is not None and report.due > report.time:
                    self.overload.idled.add(report.position)
                reports.append(report)
            running.difference_update(self.self_crashed)
        return reports

    def await_reports(self, running: set[Position]) -> list[Report]:
        """Wait in real time until a node reports or dies, and stop a handler that hangs."""
        stopwatches: dict[Position, Stopwatch] = {}
        while True:
            reports = self.read_reports(running)
            self.stalls.tick()
            if reports:
                return reports
            self.check_alive(running)
            if running.intersection(self.self_crashed):
                return []
            if not stopwatches:  # most turns have ended by now, and never pay for one
                stopwatches = {position: Stopwatch(self.pids[position]) for position in running}
            for position, stopwatch in stopwatches.items():
                self.watch_turn(position, stopwatch, len(running))

    def read_reports(self, running: set[Position]) -> list[Report]:
        """Wait up to `CHECK_EVERY` for reports, and tell each node meanwhile how long it sleeps."""
        if not self.has_users_code:
            return self.turns.read_reports(CHECK_EVERY)
        interval = SAMPLE_EVERY_NS / 1e9
        for _ in range(round(CHECK_EVERY / interval)):
            for position in running:
                if asleep := self.samplers[position].sample():
                    self.memory.words_of(position)[shm.ASLEEP] += asleep
            if reports := self.turns.read_reports(interval):
                return reports
        return []

    def watch_turn(self, position: Position, stopwatch: Stopwatch, running: int) -> None:
        """Trigger the watchdog of a node after each `LOOK_EVERY` of its own time."""
        looks = stopwatch.seconds // LOOK_EVERY
        if stopwatch.read(sharing=running) > self.turn_timeout:
            raise TrialAbortedError(f"node {position} does not answer")
        if stopwatch.seconds // LOOK_EVERY > looks:
            self.trigger_watchdog([position])
