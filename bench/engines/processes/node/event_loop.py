"""Run the event loop of one node process.

It executes the effects of its node without help from any other process.
"""

import os
import select
import signal
import struct
import zlib
from abc import ABC, abstractmethod
from collections.abc import Callable, Sequence
from contextlib import suppress
from typing import assert_never

from algorithms.effects import SUITE_TIMERS, TERMS_END, Note
from algorithms.local_clock import LocalClock
from algorithms.model import CancelTimer, Elect, Key, Message, Node, Position, Save, Send, SetTimer
from bench.engines.base.handler_errors import FATAL_ERRORS, HANDLER_ERRORS, format_handler_error
from bench.engines.base.node_runtime import NodeRuntime
from bench.engines.processes.ipc import log_records as records
from bench.engines.processes.ipc import pipe_frames
from bench.engines.processes.ipc import shared_memory as shm
from bench.engines.processes.ipc.log_records import ELECT, RECEIVE, SEND, Record
from bench.engines.processes.ipc.message_kinds import Codec
from bench.engines.processes.ipc.pipe_frames import (
    CONTINUES,
    FROM_DETECTOR,
    IS_COMMAND,
    IS_DELAYED,
    MORE_FOLLOWS,
    PIPE_BUF,
    NodeCommand,
)
from bench.engines.processes.ipc.shared_memory import (
    BYTES_BY_KIND,
    DEPTH,
    LEADER_ID,
    RECEIVED,
    SENT_BY_KIND,
    TRAFFIC,
    SharedMemory,
)
from bench.engines.processes.node.clocks import FD_SETSIZE, NodeClock, WallClock
from bench.engines.processes.node.counters_and_log import RECORD_SIZE, Journal
from bench.engines.processes.node.delay_queue import DelayQueue
from bench.engines.processes.node.transport import Transport
from bench.trial.execution_record import FOREVER, name_kinds
from bench.trial.failure_detector import HeartbeatDetector
from bench.trial.faults.drift import DriftingClock
from bench.trial.limits import LimitError
from bench.trial.scenario import Scenario

HEADER_SIZE = pipe_frames.HEADER.size
DUE_SIZE = pipe_frames.DUE.size
IS_FRAGMENT = MORE_FOLLOWS | CONTINUES
MAX_DELAY_NS = 2e15  # 23 days, which outlasts any trial; `poll` waits at most 2^31 ms
ONE_SENT = 1 << 32  # a sent message in the traffic word; a handled one counts 1

# Looked up once: a hop calls each of them
pack_header = pipe_frames.HEADER.pack
unpack_header = pipe_frames.HEADER.unpack_from
unpack_due = pipe_frames.DUE.unpack_from
pack_sent = records.SEND_RECORD.pack_into
pack_received = records.RECEIVE_RECORD.pack_into
pack_elected = records.ELECT_RECORD.pack_into


class EventLoop(Journal, ABC):
    """The event loop of one node process; `Worker` completes it.

    Reads from `inbox` block; writes to `outboxes`, indexed by position, do not. The pipe `claim`
    holds one byte: only the node that reads it may kill itself at a crash point.
    """

    # Without slots a hop takes 1.04 times as long: Python shares keys only up to 30 attributes
    __slots__ = {
        "check": "a checksum of `down`",
        "claim": "see above",
        "clock": "`now` of the `node_clock`",
        "codec": "of the algorithm",
        "decoders": "those of the codec",
        "deepest": "length of the longest chain of messages that ends with one from here",
        "delayed": "messages that it has read, and that are not due yet",
        "delta_ns": "the bound on one hop",
        "depth": "length of the longest chain that ended here",
        "detector": "the heartbeat detector, while there is one",
        "detector_kinds": "those of the codec",
        "dies_after": "whether it then sends that message before it kills itself",
        "down": "the positions that the key excludes, as a frame has them",
        "drifting": "`own_clock`, if it drifts",
        "epoch": "of the node, when it was last looked at",
        "generation": "the number of the trial",
        "heartbeat_kind": "this kind and the next are for the heartbeat detector, not for the node",
        "inbox": "its descriptor",
        "is_ending": "whether heartbeats have stopped",
        "key": "of the node's election, when it was last looked at",
        "kind_of": "that of the codec",
        "last": "the message that was sent or handled last",
        "last_body": "the same encoded",
        "last_kind": "its kind",
        "max_hop": "the longest time (ns) that a message took to get here",
        "max_send_wait": "the word of that name",
        "node": "the instance of the algorithm",
        "node_clock": "the wall clock, or a virtual one",
        "noticed": "new suspects of which the node is not notified yet, and whether by a timeout",
        "own_clock": "what the node reads as `now`; set before each of its handlers",
        "own_id": "of the node",
        "pieces": "what has arrived of long messages, by source",
        "poll": "waits for messages, and for room in full inboxes",
        "read": "returns whole frames from the inbox",
        "ready": "what to do when the order to wake comes",
        "runtime": "releases the node; None before the first trial",
        "scenario": "of the trial",
        "segment_kinds": "those of the codec",
        "segments": "how many of them it has sent",
        "sends_left": "until this node kills itself; 0 if that is not planned",
        "sequence": "the number of the last message sent",
        "shortest_timer": "of those that the node has set (ns)",
        "silenced": "whether the node hears and does nothing any more",
        "slow": "how long (s) it waits before it handles a message",
        "timer_starts": "when each timer was last set (ns), by name",
        "timers": "when each is due (ns), by name",
        "traffic": "the word of that name",
        "transport": "sends its messages",
    }

    # `Worker.reset` sets these for each trial
    scenario: Scenario
    node: Node
    own_id: int
    own_clock: LocalClock
    codec: Codec
    kind_of: dict[type[Message], int]
    decoders: Sequence[Callable[[bytes], Message]]
    detector_kinds: frozenset[int]
    segment_kinds: frozenset[int]
    heartbeat_kind: int
    delta_ns: int
    key: Key
    epoch: int
    sequence: int
    depth: int
    deepest: int
    max_hop: int
    max_send_wait: int
    shortest_timer: int
    last: Message | None
    pieces: dict[Position, bytearray]
    slow: float
    drifting: DriftingClock | None
    sends_left: int
    dies_after: bool
    silenced: bool

    def __init__(  # noqa: PLR0913 (the last two are optional)
        self,
        position: Position,
        inbox: int,
        outboxes: list[int],
        memory: SharedMemory,
        claim: int,
        io: pipe_frames.FrameIO = pipe_frames.PIPES,
        clock: NodeClock | None = None,
    ) -> None:
        super().__init__(position, memory)
        # The wall clock needs a low descriptor, and `dup` returns the lowest that is free
        self.inbox = inbox if inbox < FD_SETSIZE else os.dup(inbox)
        self.claim = claim
        self.read = io.read
        self.generation = -1
        self.runtime: NodeRuntime | None = None
        self.segments = 0
        self.traffic = 0
        self.timers: dict[str, int] = {}
        self.timer_starts: dict[str, int] = {}
        self.ready: list[Callable[[], None]] = []
        self.noticed: dict[Position, bool] = {}
        self.delayed = DelayQueue()
        self.is_ending = False
        self.poll = select.poll()
        self.poll.register(self.inbox, select.POLLIN)
        self.transport = Transport(position, outboxes, self.poll, io)
        self.transport.on_full_inbox = self.log_full_inbox
        self.node_clock: NodeClock = clock or WallClock(memory.clock, self.inbox, self.transport)
        self.clock = self.node_clock.now
        self.detector: HeartbeatDetector | None = None

    @abstractmethod
    def handle_command(
        self, command: NodeCommand, generation: int, sequence: int, number: int, flags: int
    ) -> None: ...

    @abstractmethod
    def receive_heartbeat(
        self, source: Position, kind: int, key: Key, body: bytes, now: int
    ) -> None: ...

    @abstractmethod
    def tick_detector(self, now: int) -> None: ...

    @abstractmethod
    def notify_suspicions(self) -> None: ...

    # -- the loop ----------------------------------------------------------------------------------

    def run(self) -> None:
        """Handle messages, timers and launcher commands forever."""
        inbox = self.inbox
        transport = self.transport
        delayed = self.delayed
        while True:
            if self.timers or transport.queues or delayed.held or self.detector is not None:
                self.poll_once()
            else:  # only a message can make a difference
                self.receive(self.read(inbox))

    def poll_once(self) -> None:
        """Wait for the next message or deadline, and handle it."""
        transport = self.transport
        has_message, has_room = self.node_clock.wait(self.next_deadline())
        if has_message:
            self.receive(self.read(self.inbox))
        # Messages come before timers: one may be what a timer waits for
        has_delivered = self.deliver_due()
        if self.timers and not has_message and not has_delivered:
            self.fire(self.clock())
        if self.detector is not None and self.detector.due <= self.clock():
            self.tick_detector(self.clock())
        if has_room and transport.queues:
            transport.flush()
            self.publish_pending()

    def deliver_due(self) -> bool:
        """Handle the delayed messages that are due, and return whether there were any."""
        frames = self.delayed.held and self.delayed.take_due(self.clock())
        if not frames:
            return False
        self.words[shm.PENDING] = shm.WORKING  # they have left the queue, but are not handled yet
        self.receive(frames, is_due=True)
        self.publish_pending()
        return True

    def next_deadline(self) -> int:
        """Return when (ns) the next timer, message or heartbeat is due; `FOREVER` if none is."""
        due = self.delayed.held[0][0] if self.delayed.held else FOREVER
        if self.timers:
            due = min(due, *self.timers.values())
        if self.detector is not None and self.detector.due < due:
            due = self.detector.due
        return due

    def fire(self, now: int) -> None:
        """Fire the earliest timer, if it is due."""
        name = min(self.timers, key=self.timers.__getitem__)
        late = now - self.timers[name]
        if late < 0:
            return
        del self.timers[name]
        self.words[shm.TIMEOUTS] += not name.startswith(SUITE_TIMERS)
        start = self.timer_starts.pop(name)
        self.log(Record(records.TIMER, value=late, check=start, body=name.encode(), time=now))
        messages = self.sequence - self.segments
        self.run_handler(f"the timer {name!r}", lambda: self.node.fire(name), now)
        if self.detector is None and self.sequence - self.segments > messages:
            self.words[shm.LAST_BEAT] = now

    def publish_pending(self) -> None:
        """Publish whether this node has pending work other than incoming messages."""
        # While heartbeats run, a node nearly always holds one
        holds = self.delayed.held if self.is_ending else self.delayed.election_frames
        if self.ready or self.transport.queues or holds:
            pending = shm.WORKING
        elif self.timers:
            pending = min(self.timers.values())
        else:
            pending = shm.NO_WORK
        self.words[shm.PENDING] = pending

    # -- handlers ----------------------------------------------------------------------------------

    def run_handler(self, event: str, handle: Callable[[], object], now: int) -> None:
        """Run a handler and execute its effects.

        If it raises, report the exception and exit the process.
        """
        self.own_clock.time = now
        try:
            handle()
            self.apply(now)
        except HANDLER_ERRORS as error:
            self.fail(event, error)
        self.publish_pending()

    def fail(self, event: str, error: BaseException) -> None:
        """Write a description of the exception to memory, and end the process."""
        self.measure_usage()
        self.words[shm.FATAL] = isinstance(error, FATAL_ERRORS)
        description = format_handler_error(self.scenario, self.position, event, error)
        self.memory.write_error(self.position, description)
        with suppress(*HANDLER_ERRORS):  # the first error is the one to report
            self.release_node()
        self.words[shm.PENDING] = shm.FAILED
        os._exit(1)

    def release_node(self) -> None:
        """Let the node release what it holds, if it has not yet; it then handles no more events."""
        if self.runtime is not None and self.runtime.release_hook:
            self.silenced = True
            self.timers.clear()
            self.runtime.release()

    def wake(self) -> None:
        """Run the actions that were waiting for the WAKE command."""
        while self.ready:
            self.ready[0]()
            del self.ready[0]  # not before it has run: until then this node is busy
        self.publish_pending()

    # -- incoming messages -------------------------------------------------------------------------

    def reassemble(self, source: Position, flags: int, piece: bytes) -> bytes | None:
        """Add a fragment, and return the message once complete, else None.

        The source may have been killed before it sent the rest, or this node before it read the
        first fragment.
        """
        if not flags & CONTINUES:
            self.pieces[source] = bytearray()
        elif source not in self.pieces:
            return None
        self.pieces[source] += piece
        if flags & MORE_FOLLOWS:
            return None
        return bytes(self.pieces.pop(source))

    def note_hop(self, hop: int, kind: int) -> None:
        """Keep the time (ns) of a message that was slower than all of the algorithm so far."""
        if kind < self.heartbeat_kind:
            self.max_hop = self.words[shm.MAX_HOP] = hop
        elif hop > self.words[shm.MAX_DETECTOR_HOP]:
            self.words[shm.MAX_DETECTOR_HOP] = hop

    # Every message passes through this loop, `apply` and `dispatch`, so they are not split up: with
    # a method for each step, a message took 1.03 times as much CPU time [measured].
    def receive(self, data: bytes, is_due: bool = False) -> None:  # noqa: C901, PLR0912, PLR0915
        """Handle every frame of one read, but hold those that are delayed unless `is_due`."""
        words = self.words
        offset = 0
        end = len(data)
        while offset < end:
            (
                length,
                flags,
                kind,
                generation,
                source,
                excluded,
                sequence,
                depth,
                number,
                port,
                sent_ns,
            ) = unpack_header(data, offset)
            body = data[offset + HEADER_SIZE : offset + length]
            offset += length
            if flags & IS_COMMAND:
                words[TRAFFIC] = self.traffic
                self.handle_command(NodeCommand(kind), generation, sequence, number, port)
                continue
            due = 0
            # Before the generation is checked: a node that recovers gets its own only later
            if flags & IS_DELAYED:
                (due,) = unpack_due(data, offset - DUE_SIZE)
                if not is_due:
                    self.delayed.hold(data[offset - length : offset], due)
                    if words[shm.PENDING] != shm.WORKING:
                        self.publish_pending()
                    continue
                body = body[:-DUE_SIZE]
            if generation != self.generation:
                continue
            if flags & IS_FRAGMENT:
                message = self.reassemble(source, flags, body)
                if message is None:
                    continue
                body = message
            if self.ready:
                self.wake()
            down: tuple[int, ...] = ()
            if excluded:
                end_of_body = len(body) - 2 * excluded
                down = struct.unpack_from(f"<{excluded}H", body, end_of_body)
                body = body[:end_of_body]
            if self.slow:
                self.node_clock.sleep(self.slow)
            if self.noticed and kind <= self.heartbeat_kind:  # it is no further suspicion
                self.notify_suspicions()

            now = self.clock()
            if now - sent_ns > self.max_hop:
                self.note_hop(now - sent_ns, kind)
            if depth > self.depth:
                self.depth = words[shm.RECEIVED_DEPTH] = depth
            words[RECEIVED] += 1
            if kind in self.segment_kinds:
                words[shm.RECEIVED_SEGMENTS] += 1
            at = self.log_next
            if at < self.messages_end:
                pack_received(self.map, at, RECEIVE, source, kind, sequence, number, due, now)
                self.log_next = at + RECORD_SIZE
            elif self.logging:
                words[shm.LOG_LOST] += 1

            if self.silenced:
                continue
            if kind >= self.heartbeat_kind:
                self.receive_heartbeat(source, kind, (number, down), body, now)
                continue
            try:
                msg = self.decoders[kind](body)
                self.last = msg
                self.last_body = body
                self.last_kind = kind
                self.own_clock.time = now
                if not self.node.deliver(source, port, (number, down), msg):
                    words[shm.STALE] += 1
                if self.node.effects or self.node.epoch != self.epoch:
                    self.apply(now)
                    self.publish_pending()
            except HANDLER_ERRORS as error:
                self.fail(f"{self.codec.kinds[kind].__name__} from node {source}", error)
            if not flags & FROM_DETECTOR:
                self.traffic += 1
        if self.noticed:
            self.notify_suspicions()
        # Writing it late is safe: handled messages then seem to be in flight
        words[TRAFFIC] = self.traffic

    # -- effects -----------------------------------------------------------------------------------

    def apply(self, now: int) -> None:  # noqa: C901, PLR0912, PLR0915 (see `receive`)
        """Execute the effects of one event in order; its handler began at `now` (ns)."""
        node = self.node
        done = self.clock()
        if node.key is not self.key:
            self.key = node.key
            _, down = node.key
            self.down = struct.pack(f"<{len(down)}H", *down)
            self.check = zlib.crc32(self.down)
        if node.epoch != self.epoch:
            if not 0 <= node.epoch < TERMS_END:
                room = "real processes allow 0 to 2^32 - 1, so use -e simulate"
                raise LimitError(f"a node has the term {node.epoch}; {room}")
            self.epoch = node.epoch
            self.words[LEADER_ID] = 0
            work = (done - now) // 1000
            self.log(Record(records.EPOCH, number=node.epoch, sequence=work, time=now))
        if self.drifting is not None:
            self.drifting.retime(node, done)
            self.words[shm.SLOW_CLOCK] = self.drifting.slow_ns
        depth = self.depth + 1
        # With `match`, a message took 1.04 times as much CPU time: patterns test instances
        for effect in node.effects:
            if type(effect) is Send:
                msg = effect.msg
                if msg is not self.last:  # a broadcast encodes its message once
                    self.last_body = pipe_frames.encode(msg)
                    self.last_kind = self.kind_of[type(msg)]
                    self.last = msg
                kind = self.last_kind
                its_depth = 0 if kind in self.detector_kinds else depth
                peer, port = node.links[effect.port]
                if kind in self.segment_kinds:
                    self.segments += 1
                    self.dispatch(peer, kind, self.last_body, port, its_depth, now, done)
                    continue
                dies = self.sends_left and self.is_at_crash_point()
                if dies and not self.dies_after:
                    self.die()
                self.dispatch(peer, kind, self.last_body, port, its_depth, now, done)
                if dies:
                    self.die()
            elif type(effect) is Elect:
                self.log_leader(effect, now, done)
                if effect.leader == self.own_id != self.words[LEADER_ID]:
                    self.words[shm.TOOK_OFFICE] = done
                self.words[LEADER_ID] = effect.leader or shm.NO_LEADER_NAMED
                if self.sends_left and self.is_fatal_victory(effect):
                    self.die()
            elif type(effect) is SetTimer:
                delay_ns = int(min(effect.delay * self.delta_ns, MAX_DELAY_NS))
                self.timers[effect.name] = done + delay_ns
                self.timer_starts[effect.name] = done
                if 0 < delay_ns < self.shortest_timer:
                    self.shortest_timer = self.words[shm.SHORTEST_TIMER] = delay_ns
            elif type(effect) is CancelTimer:
                self.timers.pop(effect.name, None)
            elif type(effect) is Save:
                self.memory.save(self.position, pipe_frames.encode(effect.record))
                self.transport.extra_delay = delay_ns = self.transport.write_delay
                if delay_ns:
                    self.log(Record(records.SAVED, value=delay_ns, time=now))
            elif type(effect) is Note:
                for record in records.split_note(effect.text, now):
                    self.log(record)
            else:
                assert_never(effect)
        self.transport.extra_delay = 0
        node.effects.clear()

    def log_leader(self, effect: Elect, now: int, done: int) -> None:
        """Log an election decided by a handler that ran from `now` until `done` (ns)."""
        work = (done - now) // 1000
        term = effect.term or self.node.epoch
        at = self.log_next
        if at < self.log_end:
            pack_elected(self.map, at, ELECT, work, term, effect.leader, self.check, now)
            self.log_next = at + RECORD_SIZE
        else:
            self.count_lost(is_message=False)

    # A message has many parts, and an object that holds them would cost more than the call
    def dispatch(  # noqa: PLR0913
        self,
        peer: Position,
        kind: int,
        body: bytes,
        port: int,
        depth: int,
        now: int,
        done: int,
    ) -> None:
        """Send a message: write the log record, the counters and the pipe, in that order.

        Its handler ran from `now` until `done` (ns). It leaves only when the messages before it are
        written. Depth 0 marks detector traffic.
        """
        sent = self.clock()  # first, because a fault may hit the node while it reads the clock
        words = self.words
        if sent - done > self.max_send_wait:
            self.max_send_wait = words[shm.MAX_SEND_WAIT] = sent - done
        transport = self.transport
        down = self.down
        number, _ = self.key
        self.sequence += 1
        sequence = self.sequence
        size = len(body)
        whole = HEADER_SIZE + size + len(down)
        frame = pack_header(
            whole & 0xFFFF,  # `split_frame` corrects the length of a long message
            0 if depth else FROM_DETECTOR,
            kind,
            self.generation,
            self.position,
            len(down) // 2,
            sequence,
            depth,
            number,
            port,
            sent,
        )
        frame += body + down
        at = self.log_next
        if at < self.messages_end:
            pack_sent(self.map, at, SEND, peer, size, frame, now)
            self.log_next = at + RECORD_SIZE
        elif self.logging:
            words[shm.LOG_LOST] += 1

        is_fast = transport.fast_path  # read once, since the links may change during a pause
        copies = 1 if is_fast else transport.draw_copies(peer)
        if copies != 1:
            self.log_copies(copies, peer, kind, now)
        if depth:
            self.traffic += ONE_SENT * copies
            words[TRAFFIC] = self.traffic
            if depth > self.deepest:
                self.deepest = depth
                words[DEPTH] = depth
        words[SENT_BY_KIND + kind] += 1
        words[BYTES_BY_KIND + kind] += size

        # Fast path for a short message on a fault-free link. Through the general path, with its
        # list of frames, a burst takes a seventh longer
        if whole <= PIPE_BUF and is_fast:
            transport.transmit(peer, frame)
            return
        frames = [frame] if whole + DUE_SIZE <= PIPE_BUF else pipe_frames.split_frame(frame)
        for _ in range(copies):
            transport.put(peer, frames, sent)

    def log_copies(self, copies: int, peer: Position, kind: int, now: int) -> None:
        """Log that the message just sent is dropped (no copies) or duplicated."""
        what = records.DUPLICATE if copies else records.DROP
        word = shm.DUPLICATED if copies else shm.DROPPED
        number, _ = self.key
        self.log(Record(what, peer, 0, kind, self.sequence, number=number, time=now))
        if kind not in self.segment_kinds:
            self.words[word] += 1

    def log_full_inbox(self, peer: Position, is_full: bool) -> None:
        self.log(Record(records.INBOX_FULL, peer, value=is_full, time=self.clock()))

    def is_at_crash_point(self) -> bool:
        """Return whether the next send is this process's planned crash point."""
        crash_point = self.scenario.plan.crash_point
        assert crash_point is not None
        names = name_kinds(self.scenario.node_class)
        if not crash_point.counts(names[self.codec.kinds[self.last_kind]]):
            return False
        self.sends_left -= 1
        if self.sends_left > 0:
            return False
        return crash_point.position is not None or self.claim_crash_point()

    def is_fatal_victory(self, effect: Elect) -> bool:
        """Return whether this node has just won, and is planned to crash for that."""
        crash_point = self.scenario.plan.crash_point
        assert crash_point is not None
        has_won = effect.leader == self.own_id
        return crash_point.is_at_victory and has_won and self.claim_crash_point()

    def claim_crash_point(self) -> bool:
        """Return whether this node is the first to reach the crash point."""
        try:
            return bool(os.read(self.claim, 1))
        except BlockingIOError:
            return False

    def die(self) -> None:
        """Kill this process."""
        self.measure_usage()
        # This timestamp is later than those of the event's other records
        self.log(Record(records.CRASH_POINT, time=self.clock()))
        os.kill(os.getpid(), signal.SIGKILL)
