"""Detect from outside which replicas of a program lead.

A replica logs it, answers a poll, or reports each operation as leader.
"""

import re
import socket
import time
from bisect import bisect_left, bisect_right
from collections import deque
from collections.abc import Callable
from contextlib import closing
from http.client import HTTPConnection, HTTPException
from statistics import median_low
from struct import Struct
from threading import Event, Lock
from urllib.parse import urlsplit

import msgspec

from bench.services.workload.leader_operations import MAX_GAP_NS, Operation
from bench.services.workload.program_spec import read_term
from bench.trial.execution_record import FOREVER, LeadershipInterval

POLL_INTERVAL = 0.05  # seconds
ANSWER_TIMEOUT = 1.0  # seconds
MAX_IDLE_NS = 1_000_000_000  # a replica without an operation for this long does not lead
# A replica has finished its turn after this many times the usual time between its operations
TURN_GAP_FACTOR = 4
MIN_TURN_GAP_NS = 50_000_000
SPACING_SAMPLES = 101  # how many of the last times between operations give the usual one
MAX_ANSWER_BYTES = 1 << 20
MAX_OPERATIONS = 1_000_000
SO_TIMESTAMPNS = 35  # missing from Python's socket module; equals SCM_TIMESTAMPNS
TIMESPEC = Struct("ll")


class Pace(msgspec.Struct, frozen=True, kw_only=True):
    """How replicas lead while no fault is active. A run measures that once."""

    takes_turns: bool = False  # whether the leader keeps changing, as with a lock for each job
    has_sole_worker: bool = False  # whether those turns are all jobs of the same replica
    period_ns: int = 0  # the longest time between a sole leader's operations, if these are rare
    race_ns: int = 0  # within this time, a second leader would get some of a sole leader's work
    # whether each operation may have a lock of its own, so that interleaving proves nothing
    is_ambiguous: bool = False
    turn_gap_ns: int | None = None  # the time without an operation that ends a turn, once measured


class LeaderDetector:
    """Combine the evidence on replicas into leadership intervals.

    Attributes:
        intervals: who led, and when.
        operations: of leaders, if replicas report them.
        pace: of the replicas, once it is known.
    """

    def __init__(self) -> None:
        self.pace = Pace()
        self.intervals: list[LeadershipInterval] = []
        self.operations = deque[Operation](maxlen=MAX_OPERATIONS)
        self.open_intervals: dict[int, LeadershipInterval] = {}  # by replica
        self.lock = Lock()
        self.claiming: set[int] = set()  # replicas that believe that they lead
        self.stopped: set[int] = set()  # replicas that are paused or dead
        self.last_operation_ns: dict[int, int] = {}  # by replica
        self.resumed_ns: dict[int, int] = {}  # when each was last started or resumed
        self.answering: set[int] = set()  # replicas that answer polls
        self.terms: dict[int, int] = {}  # by replica, that of its last claim; 0 if it named none
        self.leaderships: dict[int, int] = {}  # by replica, the number of its latest leadership
        self.paused_leaders: set[int] = set()  # replicas that were paused while they led
        self.stops: list[tuple[int, int]] = []  # who was paused or died, and when
        self.spacings = deque[int](maxlen=SPACING_SAMPLES)  # ns between operations of one replica

    def on_claim(self, who: int, when: int, leads: bool, term: int = 0) -> None:
        """Record a replica's statement on whether it leads, and in which term."""
        if not leads or term != self.terms.get(who, term):
            self.claiming.discard(who)
            self.update(who, when)
        if leads:
            self.terms[who] = term
            self.claiming.add(who)
            self.update(who, when)

    def on_operation(self, who: int, when: int, token: int) -> None:
        """Record an operation that a replica performed as leader."""
        if not self.continues_leadership(who, when):
            self.leaderships[who] = self.leaderships.get(who, 0) + 1
        if who not in self.stopped:
            self.paused_leaders.discard(who)
        if who in self.open_intervals:
            self.spacings.append(when - self.last_operation_ns.get(who, when))
        self.last_operation_ns[who] = when
        self.on_claim(who, when, leads=True)
        self.operations.append(Operation(when, who, self.leaderships.get(who, 0), token))

    def continues_leadership(self, who: int, when: int) -> bool:
        """Return whether an operation at `when` (ns) belongs to the replica's latest leadership."""
        if who in self.stopped:  # it was sent just before the pause
            return True
        if who in self.paused_leaders:  # a leader that works on after a pause is not a new one
            return when - self.resumed_ns[who] < MAX_IDLE_NS
        if who not in self.open_intervals:
            return False
        # It has regained the lock if another replica has had a whole turn since its last operation
        own = self.last_operation_ns.get(who, when)
        lasts = [*self.last_operation_ns.values()]
        return not any(own < last < when - MAX_GAP_NS for last in lasts)

    def on_stop(self, who: int, when: int, permanently: bool = False) -> None:
        """Record that a replica stopped running.

        With `permanently` it is dead, and its next incarnation starts without leadership.
        """
        self.stopped.add(who)
        self.stops.append((who, when))
        if permanently:
            self.claiming.discard(who)
            self.paused_leaders.discard(who)
        elif who in self.open_intervals:
            self.paused_leaders.add(who)
        self.update(who, when)

    def on_resume(self, who: int, when: int) -> None:
        """Record that a replica was started or resumed.

        One that reports operations or answers polls leads only after it does so again.
        """
        self.stopped.discard(who)
        self.resumed_ns[who] = when
        if who in self.answering or self.last_operation_ns.get(who, when) < when:
            self.claiming.discard(who)
        self.update(who, when)

    def update(self, who: int, when: int) -> None:
        """Open or close a replica's interval: it leads if it claims to and is running."""
        with self.lock:
            leads = who in self.claiming - self.stopped
            if leads and who not in self.open_intervals:
                key = (self.terms.get(who, 0), "")
                self.open_intervals[who] = LeadershipInterval(who, key, when)
                self.intervals.append(self.open_intervals[who])
            elif not leads and who in self.open_intervals:
                interval = self.open_intervals.pop(who)
                # A replica that reports operations led only until the last one
                interval.end = max(interval.begin, min(when, self.last_operation_ns.get(who, when)))

    def current_leaders(self) -> set[int]:
        """Return the replicas that lead now."""
        now = time.monotonic_ns()
        for who in [*self.open_intervals]:
            if now - self.last_operation_ns.get(who, now) > self.max_idle_ns:
                self.on_claim(who, self.last_operation_ns[who], leads=False)
        return {*self.open_intervals}

    @property
    def max_idle_ns(self) -> int:
        """Return the time without an operation after which a replica no longer leads."""
        return max(MAX_IDLE_NS, 2 * self.pace.period_ns)

    @property
    def turn_gap_ns(self) -> int:
        """Return the time without an operation after which a replica has finished its turn."""
        if self.pace.turn_gap_ns is not None:
            return self.pace.turn_gap_ns
        usual = median_low([*self.spacings] or [0])
        return min(MAX_IDLE_NS, max(MIN_TURN_GAP_NS, TURN_GAP_FACTOR * usual))

    def is_resting(self, who: int) -> bool:
        """Return whether a replica that reports operations has finished its turn."""
        now = time.monotonic_ns()
        return now - self.last_operation_ns.get(who, now) > self.turn_gap_ns

    def was_in_turn(self, who: int, when: int) -> bool:
        """Return whether a replica led at `when` (ns), or had only just performed an operation."""
        slack = self.turn_gap_ns if self.operations else 0
        own = [turn for turn in self.list_turns() if turn.position == who]
        return any(turn.begin <= when <= turn.end + slack for turn in own)

    def working_leaders(self) -> set[int]:
        """Return the current leaders, without those whose turn has passed to another replica."""
        leaders = self.current_leaders()
        if not self.operations:
            return leaders
        # It may have been paused or killed since, which does not return the turn to another
        latest = max([*self.last_operation_ns], key=self.last_operation_ns.__getitem__)
        return {who for who in leaders if who == latest or not self.is_resting(who)}

    def list_turns(self) -> list[LeadershipInterval]:
        """Return who led and when, in order of the start.

        If replicas report operations, two intervals overlap only where the operations interleave.
        A replica that takes the lock for each job does not lead between its jobs.
        """
        if not self.operations:
            return [*self.intervals]
        # Each replica has its own receiver thread, so they were not recorded in order
        operations = sorted([*self.operations])
        times = [operation.time for operation in operations]
        turn_gap = self.turn_gap_ns

        def continues(before: Operation, after: Operation) -> bool:
            gap = after.time - before.time
            stops = (when for who, when in self.stops if who == after.who)
            if gap > self.max_idle_ns or any(before.time < when < after.time for when in stops):
                return False
            others_worked = bisect_right(times, before.time) < bisect_left(times, after.time)
            if not others_worked:
                return True
            if after.token:
                return after.token == before.token
            return gap <= turn_gap

        turns: list[LeadershipInterval] = []
        last: dict[int, tuple[Operation, LeadershipInterval]] = {}  # by replica
        for operation in operations:
            before, turn = last.get(operation.who, (None, None))
            if before is None or turn is None or not continues(before, operation):
                turn = LeadershipInterval(operation.who, (0, ""), operation.time)
                turns.append(turn)
            turn.end = operation.time
            last[operation.who] = operation, turn
        for who in self.working_leaders() & last.keys():
            _, turn = last[who]
            if turn.end >= turns[-1].begin:  # no other turn has begun since
                turn.end = FOREVER
        return turns

    def poll_http(
        self, who: int, ask: Callable[[], str | None], leads: str, over: Event, interval: float
    ) -> None:
        """Poll a replica every `interval` seconds until `over` is set.

        Parameters:
            ask: returns the answer, or None if the request or the command failed.
            leads: the pattern of a leader's answer; empty if every answer is one.
        """
        pattern = re.compile(leads, re.DOTALL)
        confirmed = 0  # when the last poll with a leader's answer was sent
        while not over.wait(interval):
            asked = time.monotonic_ns()
            answer = ask()
            found = None if answer is None else pattern.search(answer)
            # Count only the time in which it certainly led, so that slow polls cause no overlap
            if found:
                confirmed = asked
                self.on_http_answer(who, asked, True, time.monotonic_ns(), read_term(found))
            else:
                self.on_http_answer(who, asked, False, confirmed)

    def on_http_answer(
        self, who: int, asked: int, leads: bool, when: int | None = None, term: int = 0
    ) -> None:
        """Record the answer to a poll that was sent at `asked`, as valid from `when` (ns).

        Ignore polls from before a resume: the replica may have computed the answer before its
        pause.
        """
        if who not in self.stopped and asked >= self.resumed_ns.get(who, 0):
            self.answering.add(who)
            self.on_claim(who, asked if when is None else when, leads, term)

    def receive_operations(self, who: int, here: socket.socket) -> None:
        """Receive a datagram for each operation of a replica, until the socket is shut down.

        The payload is the fencing token, if any. The time is the kernel's receive timestamp,
        because this thread may run late on a busy machine.
        """
        here.setsockopt(socket.SOL_SOCKET, SO_TIMESTAMPNS, 1)
        while True:
            text, notes, _, _ = here.recvmsg(100, socket.CMSG_SPACE(TIMESPEC.size))
            if not notes:  # every datagram has a timestamp, even an empty one
                return
            [(_, _, stamp)] = notes
            seconds, nanoseconds = TIMESPEC.unpack(stamp)
            # Preemption between the two reads makes the difference too small, so take the maximum
            ahead = max(time.time_ns() - time.monotonic_ns() for _ in range(3))
            when = seconds * 1_000_000_000 + nanoseconds - ahead
            text = text.strip()
            token = int(text) if text.isdigit() else 0
            self.on_operation(who, when, token)


def claims_leadership(url: str) -> str | None:
    """Return the body with which `url` answers, or None unless the status is 200."""
    parts = urlsplit(url)
    path = parts.path or "/"
    if parts.query:
        path += f"?{parts.query}"
    with closing(HTTPConnection(parts.netloc, timeout=ANSWER_TIMEOUT)) as connection:
        try:
            connection.request("GET", path)
            response = connection.getresponse()
            if response.status != 200:
                return None
            return response.read(MAX_ANSWER_BYTES).decode(errors="replace")
        except (OSError, HTTPException):
            return None
