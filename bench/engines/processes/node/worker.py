"""Be one node process: carry out the launcher's commands, such as to begin a trial.

`event_loop.py` handles the node's messages and timers, and `suspicions.py` its failure detector.
"""

from contextlib import suppress
from typing import assert_never

import msgspec

from algorithms.model import Message, SetTimer
from bench.engines.base.handler_errors import HANDLER_ERRORS
from bench.engines.base.node_factory import node_maker, seed_process
from bench.engines.base.node_runtime import NodeRuntime
from bench.engines.processes.ipc import log_records as records
from bench.engines.processes.ipc import pipe_frames
from bench.engines.processes.ipc import shared_memory as shm
from bench.engines.processes.ipc.log_records import RECEIVE, SEND, Record
from bench.engines.processes.ipc.message_kinds import get_codec
from bench.engines.processes.ipc.pipe_frames import (
    NodeCommand,
)
from bench.engines.processes.ipc.resource_usage import read_own_usage, skip_usage
from bench.engines.processes.node.counters_and_log import RECORD_SIZE
from bench.engines.processes.node.event_loop import ONE_SENT
from bench.engines.processes.node.suspicions import SuspectingLoop
from bench.trial.execution_record import FOREVER
from bench.trial.failure_detector import Heartbeat
from bench.trial.network.latency import use_measurements


class Worker(SuspectingLoop):
    """One node process."""

    __slots__ = ()

    # One case for each command: splitting the function would hide the list
    def handle_command(  # noqa: C901
        self, command: NodeCommand, generation: int, sequence: int, number: int, flags: int
    ) -> None:
        """Execute a command from the launcher and acknowledge it."""
        if generation != self.generation and command != NodeCommand.RESET:
            return
        match command:
            case NodeCommand.RESET:
                with self.node_clock.setting_up():
                    self.handle_reset(generation, number, flags)
            case NodeCommand.WAKE:
                self.start_detector()  # first, or a long `on_start` would shift its heartbeats
                self.wake()
            case NodeCommand.BEGIN:
                self.begin()
            case NodeCommand.SUSPECT:
                self.note_crash(number, is_old=bool(flags & pipe_frames.RECOVERS))
            case NodeCommand.TRUST:
                self.note_recovery(number)
            case NodeCommand.CUT:
                self.read_network()
                down = len(self.transport.links.down)
                self.log(Record(records.PARTITIONED, value=down, time=self.clock()))
            case NodeCommand.SILENCE:
                self.stop_heartbeats()
            case NodeCommand.CATCH_UP:
                self.catch_up()
            case NodeCommand.COLLECT:
                self.measure_usage()
                self.release_node()
            case NodeCommand.MARKER:
                self.words[shm.HELD] = len(self.delayed.held)
            case _:
                assert_never(command)
        self.words[shm.ACK] = sequence

    def handle_reset(self, generation: int, incarnation: int, flags: int) -> None:
        """Reset for the next trial, reporting any exception that the algorithm raises."""
        recovers = bool(flags & pipe_frames.RECOVERS)
        try:
            self.reset(generation, incarnation if recovers else 0)
            if flags & pipe_frames.BEGINS:
                self.begin()
        except HANDLER_ERRORS as error:
            self.fail("its birth", error)
        if flags & pipe_frames.INITIATOR:
            self.ready.append(self.recover if recovers else self.start)
        self.publish_pending()

    def reset(self, generation: int, incarnation: int = 0) -> None:
        """Reset all state for the scenario that the launcher wrote to shared memory.

        An `incarnation` above 0 is a restart after a crash, which restores its counters from the
        log.
        """
        self.release_node()
        self.generation = generation
        self.incarnation = incarnation
        self.scenario = self.memory.read_scenario()
        use_measurements(self.scenario.measurements or {})
        self.delta_ns = int(self.scenario.delta * 1e9)
        self.load_codec()
        if incarnation == 0:
            self.memory.clear(self.position)
            self.delayed.clear()
        self.log_next = self.log_start

        # Messages
        self.sequence = 0
        self.traffic = 0
        self.depth = 0
        self.deepest = 0
        self.max_hop = 0
        self.max_send_wait = 0
        self.last = None
        self.last_body = b""
        self.last_kind = 0
        self.pieces = {}
        self.transport.reset(self.scenario, incarnation)

        # The node
        self.own_id = self.scenario.ids[self.position]
        self.epoch = 0
        self.key = (0, ())
        self.down = b""
        self.check = 0
        self.timers.clear()
        self.shortest_timer = FOREVER
        self.ready.clear()
        self.noticed.clear()
        self.replace_node()

        # Faults
        self.slow = 0.0
        self.sends_left = 0
        self.dies_after = False
        self.suspected = set(self.scenario.dead)
        self.victims = []
        self.detector = None
        self.silenced = False
        self.is_ending = False

        if incarnation > 0:
            self.restore_counters()
            self.apply_link_faults()
            self.read_network()
        skip_usage(self.words, read_own_usage())

    def load_codec(self) -> None:
        """Look up the message kinds of the algorithm once, since each hop needs them."""
        self.codec = get_codec(self.scenario.algorithm)
        self.kind_of = self.codec.kind_of
        self.decoders = self.codec.decoders
        self.detector_kinds = self.codec.detector_kinds
        self.segment_kinds = self.codec.segment_kinds
        self.heartbeat_kind = self.kind_of[Heartbeat]

    def replace_node(self) -> None:
        """Create the instance of the algorithm for this trial and incarnation."""
        with suppress(AttributeError):
            del self.node  # first, or the peak RSS would hold two nodes
        seed_process(self.scenario, f"{self.position}/{self.incarnation}")
        self.runtime = NodeRuntime(self.scenario, {self.position: self.words[shm.SINCE]})
        self.own_clock = self.runtime.clock_of(self.position)
        self.drifting = self.runtime.drifting.get(self.position)
        if self.incarnation > 0:
            self.own_clock.time = self.clock()
        if self.drifting is not None:
            self.drifting.slow_ns = self.words[shm.SLOW_CLOCK]
        make_node = node_maker(self.scenario, self.scenario.steady, runtime=self.runtime)
        self.node = make_node(self.position, self.incarnation)

    def restore_counters(self) -> None:
        """Restore the counters and the log position of this node's previous incarnation."""
        words = self.words
        self.max_hop = words[shm.MAX_HOP]
        self.max_send_wait = words[shm.MAX_SEND_WAIT]
        self.deepest = words[shm.DEPTH]
        self.depth = words[shm.RECEIVED_DEPTH]
        for record in records.read_records(self.memory.read_log(self.position)):
            self.log_next += RECORD_SIZE
            if record.what == SEND:
                self.sequence = record.sequence
            if record.kind in self.detector_kinds:
                continue
            self.traffic += records.COPIES.get(record.what, 0) * ONE_SENT
            if record.what == RECEIVE:
                self.traffic += 1
        if words[shm.LOG_LOST]:
            self.traffic = words[shm.TRAFFIC]
        words[shm.TRAFFIC] = self.traffic

    def begin(self) -> None:
        """Begin the measured interval. `max_hop` includes the set-up, like violations."""
        self.depth = 0
        self.deepest = 0
        self.words[shm.DEPTH] = 0
        self.words[shm.RECEIVED_DEPTH] = 0
        self.apply_link_faults()
        plan = self.scenario.plan
        if plan.crash_point is not None and plan.crash_point.position in (None, self.position):
            self.sends_left = plan.crash_point.nth
            self.dies_after = plan.crash_point.after
        self.measure_usage()

    def apply_link_faults(self) -> None:
        link_faults = self.scenario.plan.link_faults
        self.slow = link_faults.slow.get(self.position, 0.0)
        self.transport.begin(link_faults)

    def read_network(self, *_signal: object) -> None:
        """Apply the faults that are on the links now.

        This also handles SIGCONT: a paused node misses commands, and answers what waited in its
        inbox before it would get to another.
        """
        applied = None
        # The next pause may fall between reading and applying, and the links change during it
        while (state := self.memory.read_network()) != applied:
            self.transport.set_network(state)
            applied = state

    def start(self) -> None:
        now = self.clock()
        self.log(Record(records.STARTED, time=now))
        self.run_handler("on_start", self.node.on_start, now)

    def recover(self) -> None:
        """Run `on_recover` with the saved record."""
        data = self.memory.read_saved(self.position)
        record_class = self.node.record
        saved = None
        if data and record_class is not None:
            saved = msgspec.msgpack.decode(data, type=record_class)
        self.run_handler("on_recover", lambda: self.call_on_recover(saved), self.clock())
        self.start_detector()  # a heartbeat may have woken it, before the command to wake came

    def call_on_recover(self, saved: Message | None) -> None:
        self.node.on_recover(saved)
        # A node that only sets timers is waiting, and has not entered an election
        if all(type(effect) is SetTimer for effect in self.node.effects):
            self.epoch = self.node.epoch

    def stop_heartbeats(self) -> None:
        """Stop heartbeats. Those in flight still arrive."""
        self.detector = None
        self.is_ending = True
        # Nodes without heartbeats of their own may still finish an election that has just begun
        if self.scenario.own_heartbeat is not None:
            self.silenced = True
            self.timers.clear()
        self.publish_pending()

    def catch_up(self) -> None:
        """Handle the messages and timers that became due during a pause, and log its end."""
        self.deliver_due()
        now = self.clock()
        if name := self.node._timer_after_pause:
            self.timers[name] = self.timer_starts[name] = now
        while self.timers and min(self.timers.values()) <= now:
            self.fire(self.clock())
        self.log(Record(records.CAUGHT_UP, time=self.clock()))
