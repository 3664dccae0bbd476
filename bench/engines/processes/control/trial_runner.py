"""Run one trial on real processes, from reset to quiescence, with its faults."""

import math
import time
from collections import Counter
from collections.abc import Collection

from msgspec import UNSET

from algorithms.model import Position
from bench._support.host.guard import removing_earlier_scratch
from bench._support.host.stalls import MACHINE_OVERLOADED, describe_stall
from bench.engines.base.fault_injector import FaultInjector, InteractiveInput
from bench.engines.processes.control.nodes import (
    ACK_TIMEOUT,
    ExternalKillError,
    Nodes,
    TrialAbortedError,
)
from bench.engines.processes.control.quiescence import CHECK_INTERVAL, QuiescenceDetector
from bench.engines.processes.ipc import pipe_frames
from bench.engines.processes.ipc import shared_memory as shm
from bench.engines.processes.ipc.launcher_protocol import NodeState, Observation
from bench.engines.processes.ipc.log_records import last_record
from bench.engines.processes.ipc.pipe_frames import NodeCommand
from bench.errors import OUT_OF_MEMORY
from bench.trial.execution_record import COMPLETE, FOREVER, FiredFault, StopReason
from bench.trial.external import START_TIMEOUT
from bench.trial.faults.network_state import NetworkState
from bench.trial.limits import BEYOND_LIMIT
from bench.trial.scenario import Scenario, is_program

LACKS_ROOM = (OUT_OF_MEMORY, BEYOND_LIMIT)  # how errors begin that are not the algorithm's


class TrialRunner:
    """Runs one trial on a node group, as the fault injector's `ClusterControl`.

    Attributes:
        reset_timeout: seconds that a reset may take.
        quiet: whether the last wait ended in quiescence.
        incarnations: how often each node has been restarted.
        resumed: nodes that may still be reading the network state, after SIGCONT.
        before: the words of all nodes at the start of the measured interval.
    """

    def __init__(self, nodes: Nodes, scenario: Scenario) -> None:
        self.created = time.monotonic()
        self.nodes = nodes
        self.scenario = scenario
        self.memory = nodes.memory
        self.pids = nodes.pids
        self.paused = nodes.paused
        self.quiescence = QuiescenceDetector(nodes, scenario)
        self.injector = FaultInjector(scenario, scenario.plan, self)
        self.reset_timeout = ACK_TIMEOUT
        if is_program(scenario.algorithm):
            self.reset_timeout += START_TIMEOUT
        self.quiet = False
        self.incarnations = Counter[Position]()
        self.resumed = set[Position]()
        self.before: list[tuple[int, ...]] = [(0,) * shm.BLOCK_WORDS] * nodes.n

    def run(self, user: InteractiveInput | None = None) -> Observation:
        """Run the trial and return its observation; a `user` replaces the fault plan."""
        stalls = self.nodes.stalls
        stalls.reset()
        stop = StopReason.ERROR
        error = ""
        try:
            stop = self.execute(user)
        except TrialAbortedError as stuck:
            error = str(stuck)
            if any(self.memory.column(shm.FATAL)):
                stop = StopReason.FATAL
            elif isinstance(stuck, ExternalKillError) or error.startswith(LACKS_ROOM):
                stop = StopReason.KILLED
        alive = set(self.pids)
        if stop not in COMPLETE:  # so that nothing changes while it is read
            self.nodes.kill_all()
        seen = self.observe(stop, error, alive)
        is_stalled = stalls.longest > self.nodes.max_stall and not self.scenario.virtual_clock
        has_other_cause = stop == StopReason.FATAL or error.startswith(MACHINE_OVERLOADED)
        if is_stalled and user is None and not has_other_cause:
            seen.stop = StopReason.KILLED
            seen.error = describe_stall(stalls.longest)
        return seen

    def execute(self, user: InteractiveInput | None) -> StopReason:
        """Run the trial and return its stop reason, or raise TrialAbortedError."""
        with removing_earlier_scratch():  # a node that was killed has left its disk behind
            self.nodes.load(self.scenario)
        stop = self.end(self.injector.run(user))
        # At the horizon a paused node stays paused, since all that it did now would be in the row
        if stop in COMPLETE:
            for position in tuple(self.paused):
                self.resume(position)
            self.nodes.run_command(NodeCommand.COLLECT, self.live)
        return stop

    def end(self, stop: StopReason) -> StopReason:
        """Stop detectors and heartbeats, deliver what is in flight, and return the stop reason."""
        detects = self.scenario.detector_timing is not None
        if stop == StopReason.SETTLED or (detects and stop == StopReason.QUIESCENT):
            self.nodes.run_command(NodeCommand.SILENCE, self.live)
            self.nodes.run_command(NodeCommand.MARKER, self.live)
            self.quiescence.await_held_messages()
            if detects and self.quiescence.await_quiescence() == StopReason.HORIZON:
                return StopReason.HORIZON
        return stop

    def observe(self, stop: StopReason, error: str, alive: Collection[Position]) -> Observation:
        """Return the observation of the trial so far."""
        self.nodes.stalls.tick()
        injector = self.injector
        settles = self.scenario.own_heartbeat is not None and stop == StopReason.SETTLED
        return Observation(
            initiators=injector.initiators,
            began=injector.began,
            counted_from=injector.counted_from,
            counted_until=injector.counted_until,
            wall=time.monotonic() - self.created,
            stop=stop,
            error=error,
            fired=injector.fired,
            nodes=[self.read_state(it, it in alive) for it in range(self.nodes.n)],
            settled=self.quiescence.unchanged if settles else FOREVER,
            guard=self.quiescence.guard,
        )

    def read_state(self, position: Position, alive: bool) -> NodeState:
        """Read what one node wrote to shared memory."""
        return NodeState(
            alive,
            incarnations=self.incarnations[position],
            before=self.before[position],
            after=tuple(self.memory.words_of(position)),
            log=self.memory.read_log(position),
            pid=self.pids.get(position, 0),
        )

    # -- what the fault injector reads ------------------------------------------------------

    @property
    def clock(self) -> int:
        return self.nodes.now()

    @property
    def live(self) -> tuple[Position, ...]:
        return tuple(sorted(self.pids))

    def leader_of(self, position: Position) -> Position | None:
        return self.quiescence.position_of.get(self.quiescence.leaders[position])

    def agreed_leader(self) -> Position | None:
        return self.quiescence.agreed_leader()

    def last_leader(self) -> Position | None:
        times = self.memory.column(shm.TOOK_OFFICE).tolist()
        return times.index(max(times)) if any(times) else None

    # -- time --------------------------------------------------------------------------------------

    def start(self, initiators: tuple[Position, ...]) -> int:
        live = self.scenario.live
        settled = self.scenario.plan.settled
        flags = 0 if settled else pipe_frames.BEGINS
        self.nodes.send_command(NodeCommand.RESET, live, initiators, flags=flags)
        self.nodes.wait(live, self.reset_timeout)
        self.quiescence.deadline = self.quiescence.now() + self.scenario.horizon
        began = self.count_from_now()
        self.quiescence.measuring = not settled
        has_detectors = self.scenario.detector_timing is not None
        self.nodes.send_command(NodeCommand.WAKE, live if has_detectors else initiators)
        return began

    def next_heartbeat(self) -> int:
        now = self.clock
        timing = self.scenario.heartbeats
        leader = self.agreed_leader()
        if timing is None or leader is None:
            return now
        # If it has sent none, as when its followers poll it, the periods count from its start
        words = self.memory.words_of(leader)
        since = now - (words[shm.LAST_BEAT] or words[shm.SINCE])
        return now + -since % int(timing.period * 1e9)

    def begin(self) -> int:
        if timing := self.scenario.detector_timing:
            # As in the simulator, the set-up lasts whole periods. Within the first, which is
            # shorter, the last heartbeat does not tell when the next is due
            elapsed = (self.clock - self.injector.began) / 1e9
            self.nodes.sleep(-elapsed % timing.period)
        self.nodes.run_command(NodeCommand.BEGIN, self.scenario.live)
        # Only now, because on a busy machine the nodes take most of a period to answer
        if self.scenario.phase is not UNSET and self.scenario.plan.crash_point is None:
            self.nodes.sleep((self.next_heartbeat() - self.clock) / 1e9)
            self.nodes.book_cpu_time()
        self.quiescence.measuring = True
        self.quiet = True
        return self.count_from_now()

    def count_from_now(self) -> int:
        """Snapshot all counters, to be subtracted at the end, and return the time (ns)."""
        self.before = [tuple(self.memory.words_of(position)) for position in range(self.nodes.n)]
        self.quiescence.note_suspects()
        return self.clock

    def wait(self, until: int | None, for_quiet: bool) -> StopReason:
        deadline = math.inf if until is None else until / 1e9
        detects = self.scenario.detector_timing is not None
        while True:
            stop = self.quiescence.await_quiescence(deadline, for_quiet)
            if stop == StopReason.SELF_CRASHED:
                self.report_self_crashes()
                continue
            if stop == StopReason.DUE:
                reading = self.quiescence.read_counters()
                if not self.quiet or reading.in_flight or reading.pending:
                    self.quiescence.dirty = True
                self.quiet = False
                return stop
            if stop != StopReason.HORIZON and detects and self.quiescence.measuring:
                confirmed = self.quiescence.await_detectors()
                if confirmed is None:
                    continue
                stop = confirmed
            self.quiet = True
            return stop

    def report_self_crashes(self) -> None:
        """Report to the fault injector which nodes killed themselves, and when."""
        self.quiescence.dirty = True
        self.quiescence.check_interval = CHECK_INTERVAL  # only one node reaches the crash point
        crashed = self.nodes.self_crashed
        self.nodes.self_crashed = []
        times = {it: last_record(self.memory.read_log(it)).time for it in crashed}
        self.injector.record_self_crashes(times)

    # -- what the fault injector does -------------------------------------------------------

    def mark_injection(self, fired: FiredFault, first: bool) -> None:
        self.quiescence.changed = self.quiescence.now()

    def crash(self, position: Position) -> None:
        if position in self.pids:  # unless it killed itself
            self.nodes.kill(position)
        self.nodes.drain()

    def recover(self, position: Position) -> None:
        nodes = self.nodes
        only = (position,)
        nodes.drain()
        self.incarnations[position] += 1
        nodes.restart(position)
        self.await_acks(only)
        incarnation = self.incarnations[position]
        flags = pipe_frames.RECOVERS | pipe_frames.INITIATOR
        nodes.send_command(NodeCommand.RESET, only, number=incarnation, flags=flags)
        self.await_acks(only, self.reset_timeout)
        if self.scenario.has_perfect_detector:
            for dead in [other for other in range(nodes.n) if other not in self.pids]:
                flags = pipe_frames.RECOVERS
                nodes.send_command(NodeCommand.SUSPECT, only, number=dead, flags=flags)
                self.await_acks(only)
        nodes.send_command(NodeCommand.WAKE, only)

    def pause(self, position: Position) -> None:
        self.nodes.pause(position)

    def resume(self, position: Position) -> None:
        self.nodes.resume(position)
        self.nodes.send_command(NodeCommand.CATCH_UP, (position,))
        self.resumed.add(position)

    def abandon(self, position: Position) -> None:
        self.crash(position)

    def set_network(self, state: NetworkState) -> None:
        awake = self.unpaused(self.live)
        if reading := self.resumed.intersection(awake):
            self.nodes.run_command(NodeCommand.WAKE, tuple(reading))
        self.resumed.clear()
        self.nodes.write_network(state)
        self.nodes.run_command(NodeCommand.CUT, awake)

    def suspect(self, victims: tuple[Position, ...], others: tuple[Position, ...]) -> None:
        others = self.unpaused(others)
        for victim in victims:
            self.nodes.send_command(NodeCommand.SUSPECT, others, number=victim)
        self.await_acks(others)
        self.nodes.send_command(NodeCommand.WAKE, others)

    def trust(self, position: Position, others: tuple[Position, ...]) -> None:
        others = self.unpaused(others)
        self.nodes.send_command(NodeCommand.TRUST, others, number=position)
        self.await_acks(others)

    def await_acks(self, of: tuple[Position, ...], timeout: float = ACK_TIMEOUT) -> None:
        """Wait for the last command of an injection, unless that would advance the virtual clock.

        There, all that is injected together happens in one instant, and each node finds its
        commands in order when its next turn begins.
        """
        if self.scenario.virtual_clock:
            self.quiescence.dirty = True  # so the trial cannot end before they are read
        else:
            self.nodes.wait(of, timeout)

    def unpaused(self, positions: tuple[Position, ...]) -> tuple[Position, ...]:
        """Return the `positions` that are not paused and can thus execute a command."""
        return tuple(position for position in positions if position not in self.paused)
