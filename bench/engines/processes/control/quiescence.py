"""Detect the termination of a trial from the counters in shared memory."""

import math
import zlib
from array import array
from typing import NamedTuple

from algorithms.model import Message, Position
from bench.engines.processes.control.nodes import Nodes
from bench.engines.processes.control.overload import OverloadDetector
from bench.engines.processes.ipc import shared_memory as shm
from bench.engines.processes.ipc.message_kinds import get_codec
from bench.engines.processes.ipc.pipe_frames import NodeCommand
from bench.trial.execution_record import FOREVER, StopReason
from bench.trial.guards.handler_timeout import LOOK_EVERY
from bench.trial.limits import RateGuard, name_most_frequent
from bench.trial.scenario import Scenario

MAX_WATCHDOG_NODES = 256  # most idle nodes that are signalled while others exchange messages
CHECK_INTERVAL = 0.02  # seconds between checks that all nodes are alive
MIN_POLL_INTERVAL = 5e-5  # seconds between two readings
HELD_POLL_INTERVAL = 0.005  # the same while the last heartbeats arrive


class Reading(NamedTuple):
    """The state of shared memory at one moment."""

    traffic: list[int]  # the word of that name, by position
    in_flight: int  # messages that are neither handled nor drained
    pending: int  # the minimum non-zero PENDING word, or `NO_WORK`

    @property
    def sent(self) -> int:
        return sum(word >> 32 for word in self.traffic)


class QuiescenceDetector:
    """Observes one trial and detects quiescence.

    Attributes:
        deadline: the horizon (s); infinite until the nodes are ready.
        check_interval: seconds between checks that all nodes are alive.
        implicit: leader ids that are ignored when checking agreement.
        measuring: whether the measured interval has begun.
        dirty: whether messages to or from a dead node may unbalance the sums.
        unchanged: time (ns) of the last change before a trial with heartbeats settled.
        known: what the detectors suspected at the last reading.
        changed: when that last changed (s).
        watchdog_time: when `check_idle_nodes` last ran (s).
        watchdog_traffic: the traffic words at that time; empty before the first.
        overload: watches a measured trial on the wall clock of this machine.
    """

    def __init__(self, nodes: Nodes, scenario: Scenario) -> None:
        self.nodes = nodes
        self.scenario = scenario
        self.memory = nodes.memory
        self.pids = nodes.pids
        self.paused = nodes.paused
        self.leaders = self.memory.column(shm.LEADER_ID)
        self.traffic = self.memory.column(shm.TRAFFIC)
        self.position_of = {identity: position for position, identity in enumerate(scenario.ids)}
        # In an implicit election, only the leader knows who leads, but all others must decline
        is_implicit = scenario.node_class.model.election == "implicit"
        self.implicit = {shm.NO_LEADER_NAMED} if is_implicit else set[int]()
        self.check_interval = CHECK_INTERVAL if scenario.plan.crash_point is None else 0.001
        self.deadline = math.inf
        self.measuring = False
        self.dirty = bool(scenario.dead and scenario.own_heartbeat)
        self.unchanged = FOREVER
        self.known: dict[Position, int] = {}
        self.changed = 0.0
        self.watchdog_time = self.now()
        self.watchdog_traffic: list[int] = []
        self.last_wait: QuiescenceWait | None = None
        self.rate_guard = RateGuard(scenario, nodes.now())
        self.guard = ""  # that has stopped the trial
        self.overload: OverloadDetector | None = None

    def now(self) -> float:
        """Return the time (s) on the clock of the trial."""
        return self.nodes.now() / 1e9

    # -- nodes that hang or die --------------------------------------------------------------------

    def check_idle_nodes(self, now: float, traffic: list[int]) -> None:
        """Trigger the watchdog of idle nodes, at most once a second."""
        # On the virtual clock, no handler runs during a reading
        if self.scenario.virtual_clock or now < self.watchdog_time + LOOK_EVERY:
            return
        idle: list[Position] = []
        if self.watchdog_traffic:
            idle = [it for it in self.pids if traffic[it] == self.watchdog_traffic[it]]
        if len(idle) <= MAX_WATCHDOG_NODES or len(idle) == len(self.pids):
            self.nodes.trigger_watchdog(idle)
        self.watchdog_time = now
        self.watchdog_traffic = traffic

    # -- each node's view -------------------------------------------------------------------

    def leader_ids(self) -> list[int]:
        """Return the word `LEADER_ID` of each live node."""
        return [self.leaders[position] for position in self.pids]

    def agreed_leader(self) -> Position | None:
        leaders = set(self.leader_ids()) - self.implicit
        if len(leaders) != 1:
            return None
        position = self.position_of.get(leaders.pop())
        return position if position in self.pids else None

    def suspects(self) -> dict[Position, int]:
        """Return the checksum of each live, unpaused node's suspects, by position."""
        checksums = self.memory.column(shm.SUSPECTS)
        awake = [position for position in self.pids if position not in self.paused]
        return {position: checksums[position] for position in awake}

    def note_suspects(self) -> None:
        """Record what the detectors suspect, as a change."""
        self.known = self.suspects()
        self.changed = self.now()

    # -- quiescence -------------------------------------------------------------------------

    def read_counters(self) -> Reading:
        """Take one reading of the counters in shared memory."""
        self.nodes.refresh()
        traffic = self.traffic.tolist()
        all_pending = [self.nodes.pending[position] for position in self.pids]
        sent = sum(word >> 32 for word in traffic)
        handled = sum(word & 0xFFFFFFFF for word in traffic)
        return Reading(
            traffic,
            in_flight=sent - handled - self.nodes.drained,
            pending=min(filter(None, all_pending), default=shm.NO_WORK),
        )

    def is_busy(self, pending: int) -> bool:
        """Return whether work is pending; timers do not count if nodes have heartbeats."""
        if pending == shm.NO_WORK:
            return False
        return pending in (shm.WORKING, shm.FAILED) or self.scenario.own_heartbeat is None

    def is_quiescent(self) -> bool:
        """Return whether two equal readings show no message in flight and no pending work.

        If the sums do not balance (`dirty`), a marker is flushed through every live inbox between
        the readings.
        """
        self.nodes.drain()
        first = self.read_counters()
        # As in the simulator, nothing is over while a node is paused: the others may not know yet
        if self.is_busy(first.pending) or self.paused:
            return False
        if self.dirty:
            self.nodes.run_command(NodeCommand.MARKER, tuple(self.pids))
            self.nodes.stalls.tick()
        elif first.in_flight:
            return False
        second = self.read_counters()
        return second.traffic == first.traffic and not self.is_busy(second.pending)

    def is_deadlocked(self, reading: Reading) -> bool:
        """Return whether nodes with heartbeats could elect a leader, but will never act again.

        Their heartbeats are not in the traffic words, so markers have to show that none is left.
        """
        if self.scenario.own_heartbeat is None or reading.pending != shm.NO_WORK or self.paused:
            return False
        if self.agreed_leader() is not None or not self.scenario.can_elect(len(self.pids)):
            return False
        events = self.count_events()
        held = self.memory.column(shm.HELD)
        # The first marker waits for the handlers that are running, the second for what they sent
        for _ in range(2):
            self.nodes.run_command(NodeCommand.MARKER, tuple(self.pids))
            self.nodes.stalls.tick()
            if self.read_counters().pending != shm.NO_WORK or any(held[it] for it in self.pids):
                return False
        return self.count_events() == events and self.agreed_leader() is None

    def count_events(self) -> int:
        """Count the messages that have arrived and the timers that have fired."""
        return sum(self.memory.column(shm.RECEIVED)) + sum(self.memory.column(shm.TIMEOUTS))

    def count_by_kind(self) -> dict[type[Message], int]:
        """Count the messages that all nodes have sent."""
        kinds = enumerate(get_codec(self.scenario.algorithm).kinds)
        return {kind: sum(self.memory.column(shm.SENT_BY_KIND + number)) for number, kind in kinds}

    def await_quiescence(self, until: float = math.inf, for_quiet: bool = True) -> StopReason:
        """Wait for quiescence, the time `until` (s) or the horizon.

        Nodes with heartbeats are quiescent only in a deadlock. They have settled once all agree on
        a leader and only heartbeats have arrived for one timeout. Unless it is asked to stop at
        quiescence, the wait continues past it.

        Returns:
            quiescent or settled; horizon; due at `until`; self-crashed at a crash point.
        """
        wait = QuiescenceWait(self, until, for_quiet)
        # Unless a fault came between two waits, the nodes need not settle all over again
        if self.last_wait is not None and self.last_wait.began >= self.changed:
            wait.seen = self.last_wait.seen
            wait.changed = self.last_wait.changed
        self.last_wait = wait
        self.nodes.stalls.tick()
        while True:
            wait.sleep()
            now = self.now()
            if now >= until:
                return StopReason.DUE
            stop = wait.stop_reason(now, self.read_counters())
            if stop:
                return stop

    def await_held_messages(self) -> None:
        """Wait until no node holds a delayed message, once heartbeats have stopped."""
        self.nodes.stalls.tick()
        while self.read_counters().pending == shm.WORKING and self.now() < self.deadline:
            if self.paused:  # it would hold its messages forever
                return
            self.nodes.sleep(HELD_POLL_INTERVAL)
            self.nodes.check_alive(self.pids)
            self.nodes.drain()

    def await_detectors(self) -> StopReason | None:
        """Wait briefly for the heartbeat detectors, which notice a crash after quiescence.

        Returns:
            quiescent or settled once their suspicions have been stable for long enough, else None.
        """
        times = self.scenario.detector_timing
        assert times is not None
        if self.suspects() != self.known:
            self.note_suspects()
            return None
        dead = array("H", (it for it in range(self.nodes.n) if it not in self.pids))
        are_right = set(self.known.values()) <= {zlib.crc32(dead)}
        # Otherwise a node may still suspect another, or act on it
        is_done = are_right and self.agreed_leader() is not None
        timeout = times.period if is_done else 2 * times.timeout
        if self.now() - self.changed < timeout:
            self.nodes.sleep(times.period / 4)
            return None
        return StopReason.QUIESCENT if are_right else StopReason.SETTLED


class QuiescenceWait:
    """The state of one call of `await_quiescence`."""

    def __init__(self, detector: QuiescenceDetector, until: float, for_quiet: bool) -> None:
        self.detector = detector
        self.until = until
        self.until_quiescent = for_quiet
        scenario = detector.scenario
        heartbeat = scenario.own_heartbeat
        # Seconds without a change until nodes with heartbeats have settled; the others need none
        self.settle_time = 0.0 if heartbeat is None else heartbeat.timeout
        self.began = self.detector.now()
        self.checked = self.began  # when all nodes were last seen alive
        self.changed = self.began  # when anything but heartbeats last changed
        self.seen: tuple[list[int], list[int]] | None = None  # traffic and leaders since then
        self.sent = 0  # messages at the last reading

        # Until the measured interval begins, a wait is like that of a trial without a fault
        fault = scenario.fault if detector.measuring else "none"
        self.key = (scenario.algorithm, fault)  # of such waits in `nodes.waits`
        self.last_took = detector.nodes.waits.get(self.key, 0.0)
        self.pause = 0.0
        if until == math.inf and heartbeat is None and not scenario.virtual_clock:
            # To save CPU, sleep for most of the time that the last such wait took
            self.pause = 0.8 * self.last_took

    def sleep(self) -> None:
        """Sleep until the next reading, but not beyond a deadline."""
        if self.pause == 0:
            return
        until = min(self.detector.deadline, self.until)
        if self.detector.now() < self.settles:
            until = min(until, self.settles)
        self.detector.nodes.await_events(self.pause, until)

    @property
    def settles(self) -> float:
        """Return when (s) nodes with heartbeats have settled, if nothing changes any more."""
        return self.changed + self.settle_time

    def stop_reason(self, now: float, reading: Reading) -> StopReason | None:
        """Return why the wait ends at `now` (s), or None."""
        detector = self.detector
        nodes = detector.nodes
        self.note_change(reading.traffic)
        self.check_alive(now, reading)
        may_stop = self.until_quiescent and not nodes.self_crashed
        is_quiet = may_stop and self.is_quiescent(now, reading)
        is_deadlock = may_stop and detector.is_deadlocked(reading)
        if nodes.self_crashed:  # perhaps noticed only while waiting for the markers
            return StopReason.SELF_CRASHED
        if is_deadlock:
            return StopReason.QUIESCENT
        if is_quiet:
            self.record_duration()
            return StopReason.SETTLED if self.settle_time else StopReason.QUIESCENT
        self.sent = reading.sent
        detector.guard = self.find_guard(reading)
        if now > detector.deadline or detector.guard:
            return StopReason.HORIZON
        self.pause = self.choose_pause(now, reading)
        return None

    def find_guard(self, reading: Reading) -> str:
        """Return the guard that ends the trial as if at its horizon, or an empty string."""
        detector = self.detector
        scenario = detector.scenario
        if 0 < scenario.limit < self.sent:
            return f"{scenario.limit:,} messages{name_most_frequent(detector.count_by_kind())}"
        sent = [word >> 32 for word in reading.traffic]
        if detector.rate_guard.is_exceeded(sent, detector.nodes.now(), detector.count_by_kind):
            return detector.rate_guard.describe(detector.count_by_kind())
        return ""

    def note_change(self, traffic: list[int]) -> None:
        """Record when anything but heartbeats last changed, if nodes have heartbeats."""
        if not self.settle_time:
            return
        # Only handled messages count: a leader may retry without end to a node that crashed
        handled = [word & 0xFFFFFFFF for word in traffic]
        seen = (handled, self.detector.leader_ids())
        if seen != self.seen:
            self.seen = seen
            self.changed = self.detector.now()

    def check_alive(self, now: float, reading: Reading) -> None:
        """Check for dead and hung nodes, periodically or when one has failed."""
        detector = self.detector
        if reading.pending != shm.FAILED and now - self.checked <= detector.check_interval:
            return
        detector.nodes.check_alive(detector.pids)
        # While the inbox of a dead node is full, nodes that write to it seem busy
        detector.nodes.drain()
        self.checked = now
        detector.check_idle_nodes(now, reading.traffic)
        if detector.overload is not None:
            detector.overload.check()

    def is_quiescent(self, now: float, reading: Reading) -> bool:
        """Return whether the trial is quiescent, testing the cheap conditions first."""
        detector = self.detector
        if detector.is_busy(reading.pending):
            return False
        # Messages to dead nodes are in flight until they are drained
        if reading.in_flight and not detector.dirty and not detector.nodes.can_drain():
            return False
        if self.settle_time:
            return self.has_settled(now) and detector.is_quiescent()
        # A new message may not have been read yet, and markers would wake all nodes to find it
        is_unread = reading.in_flight and reading.sent != self.sent
        return not is_unread and detector.is_quiescent()

    def has_settled(self, now: float) -> bool:
        """Return whether nodes with heartbeats have agreed on a leader for long enough."""
        if self.seen is None or now < self.settles:
            return False
        # A node may have won since the last reading, and the trial would then end before that
        _, leaders = self.seen
        return self.detector.agreed_leader() is not None and self.detector.leader_ids() == leaders

    def record_duration(self) -> None:
        """Record how long the wait took and when the last change happened."""
        took = self.detector.now() - self.began
        if self.last_took:
            took = min(took, 2 * self.last_took)  # a long one may be an outlier
        self.detector.nodes.waits[self.key] = took
        self.detector.unchanged = int(max(self.changed, self.began) * 1e9)

    def choose_pause(self, now: float, reading: Reading) -> float:
        """Return the seconds until the next reading, which grow with the time waited."""
        check_interval = self.detector.check_interval
        pause = check_interval
        if self.until_quiescent:
            pause = max(MIN_POLL_INTERVAL, 0.02 * (now - self.began))
        only_timers = reading.pending > shm.FAILED and not reading.in_flight
        if only_timers:  # nothing can happen before the next one
            until_timer = reading.pending / 1e9 - now
            pause = max(pause, min(until_timer, check_interval))
        return pause
