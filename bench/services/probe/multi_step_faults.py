"""Inject the faults of `try` that take several steps, or that hit others than the leader."""

import time
from collections.abc import Callable, Collection
from math import inf

from msgspec.structs import replace

import bench.services.probe.fault_names as faults
from bench.errors import ElectionBenchError
from bench.services.infra.process_groups import SHUTDOWN_GRACE
from bench.services.infra.proxy import BLACKHOLED
from bench.services.model import wait_until
from bench.services.probe.client_timeouts import CHECK_INTERVAL, have_reacted
from bench.services.probe.effects import Effect, EffectObserver
from bench.services.probe.failover_measurements import (
    FaultFinding,
    find_isolated_work,
    find_reused_token,
    mark_fault,
    measure_fault,
)
from bench.services.probe.leader_faults import PATIENCE_FACTOR, SETTLE_TIME, ProbeControl
from bench.services.workload.program_replicas import BACKEND_DOWN, Replicas
from bench.services.workload.replica_setup import prepare_libfaketime
from bench.trial.execution_record import StopReason, count_leaders
from bench.trial.faults.plan import Leader

CLOCK_JUMP = 600.0  # seconds
BACKEND_DOWNTIME = 1.0  # seconds that a backend restart takes
START_SPREAD = 3.0  # seconds by which replicas that were started together may differ
EFFECT_POLL_INTERVAL = 0.2  # seconds
NO_LIBFAKETIME = (
    "they need libfaketime, and cc with its release 0.9.10: apt install libfaketime gcc"
)


class FaultNotInjectedError(ElectionBenchError):
    """A fault could not be injected; the message says why."""


def await_leader(replicas: Replicas, timeout: float, settle_time: float) -> int | None:
    """Return the leader once it has been alone for `settle_time` seconds, or None if none is."""
    control = ProbeControl(replicas, timeout, Leader())
    control.settle_time = max(settle_time, replicas.detector.pace.period_ns / 1e9)
    control.deadline_ns = control.clock + round((control.timeout + settle_time) * 1e9)
    if control.wait(None, for_quiet=True) != StopReason.SETTLED:
        return None
    return control.agreed_leader()


def crash_all(replicas: Replicas, timeout: float) -> FaultFinding | None:
    """Kill all replicas during a job, and start them together; return None if there was no job.

    Replicas that take turns begin to wait one after the other, so they also time out in turn, and
    their jobs may never overlap even without the lock. After this fault they time out together.
    """
    holder = await_leader(replicas, timeout, SETTLE_TIME / 2)
    if holder is None:
        return None
    everyone = range(len(replicas.outputs))
    replicas.keep_down([holder, *everyone])
    began = time.monotonic_ns()
    replicas.restore()
    fired = mark_fault(faults.CRASH, holder, began, time.monotonic_ns())
    replicas.supervise_until(lambda: replicas.detector.intervals[-1].begin > began, timeout)
    replicas.supervise_until(None, replicas.tolerated_overlap + START_SPREAD)
    finding = measure_fault(replicas, faults.CRASH, fired, time.monotonic_ns())
    return replace(finding, exits=[], crashed_all=True)


class FaultScript:
    """The steps of one fault. It begins with one leader, and ends with all replicas running.

    Parameters:
        timeout: how long to wait for a leader, in seconds.
        ttl: the failover time after a silent leader, in seconds.

    Attributes:
        expiry: seconds after which an unrenewed lock has certainly expired.
        victim: the replica that the fault concerns most.
        began: when the fault was injected (ns).
        due: from when a leader is expected (ns); None if that is at the end of the fault.
    """

    def __init__(
        self, replicas: Replicas, fault: str, leader: int, timeout: float, ttl: float
    ) -> None:
        self.replicas = replicas
        self.timeout = timeout
        self.effects = EffectObserver(replicas, fault)
        self.expiry = 1.5 * ttl + 1
        self.everyone = range(len(replicas.outputs))
        self.victim = leader
        self.began = time.monotonic_ns()
        self.due: int | None = None

    @property
    def others(self) -> list[int]:
        """Return all replicas but the victim."""
        return [who for who in self.everyone if who != self.victim]

    def watch(self, seconds: float, until: Callable[[set[int]], object] = lambda _: False) -> bool:
        """Supervise the replicas for `seconds`; return True once the leaders satisfy `until`."""
        return wait_until(lambda: bool(until(self.replicas.poll_leaders())), seconds)

    def find_missing_effect(self) -> Effect | None:
        """Return what the fault has not caused yet, or None if it has taken effect."""
        return self.effects.find_missing(self.victim, self.began)

    def hold(self, seconds: float) -> None:
        """Keep the fault active for `seconds`, and longer if it has not taken effect by then."""
        self.watch(seconds)
        end = time.monotonic() + self.timeout
        while self.find_missing_effect() and time.monotonic() < end:
            self.watch(EFFECT_POLL_INTERVAL)

    def hold_partition(self, isolated: Collection[int]) -> None:
        """Keep replicas isolated for over a TTL, and then up to `--timeout` until they react."""
        end = time.monotonic() + self.expiry + self.timeout / PATIENCE_FACTOR
        self.hold(self.expiry)
        while time.monotonic() < end and not have_reacted(self.replicas, isolated, self.began):
            self.watch(CHECK_INTERVAL)

    def target_follower(self) -> None:
        """Make a running follower the victim; the leader should stay in place throughout."""
        followers = [who for who in self.others if who in self.replicas.pids]
        if not followers:
            raise FaultNotInjectedError("no follower was running")
        self.victim = followers[0]
        self.due = self.began

    def target_fresh_leader(self) -> None:
        """Make the next leader the victim, if the replicas take the lock for each job.

        A leader that is paused at the end of its job has no work left with which to do harm.
        """
        if self.replicas.detector.operations or self.replicas.detector.pace.takes_turns:
            self.watch(self.expiry, lambda leaders: leaders - {self.victim})
            self.victim = min(self.replicas.poll_leaders() - {self.victim}, default=self.victim)

    def list_successors(self, leaders: set[int]) -> list[int]:
        """Return the leaders besides the victim, without one whose job ended before the fault."""
        worked = self.replicas.detector.last_operation_ns
        return [who for who in leaders - {self.victim} if worked.get(who, inf) > self.began]

    def backend_restart(self) -> None:
        """Close all connections to the backend, and refuse new ones for a moment."""
        self.due = self.began
        self.replicas.cut(self.victim, BACKEND_DOWN)
        self.hold(BACKEND_DOWNTIME)

    def long_pause(self) -> None:
        """Pause the leader until its successors have come and gone, and the lock is free again."""
        self.target_fresh_leader()
        self.replicas.pause(self.victim)
        self.began = self.replicas.signalled_ns
        if not self.watch(self.timeout, self.list_successors):
            return
        self.watch(SETTLE_TIME / 2)
        for who in self.others:
            if who in self.replicas.pids:
                self.replicas.leave(who)
        self.watch(SHUTDOWN_GRACE, lambda _: not self.replicas.terminating)
        self.replicas.keep_down(self.others)
        self.watch(self.expiry)
        self.replicas.resume(self.victim)
        self.watch(SETTLE_TIME)

    def follower_crash(self) -> None:
        """Kill a follower."""
        self.target_follower()
        self.replicas.keep_down([self.victim])
        self.watch(SETTLE_TIME)

    def follower_pause(self) -> None:
        """Pause a follower for longer than the TTL."""
        self.target_follower()
        self.replicas.pause(self.victim)
        self.watch(self.expiry)

    def follower_partition(self) -> None:
        """Isolate a follower for longer than the TTL."""
        self.target_follower()
        self.replicas.cut(self.victim, "")
        self.hold_partition([self.victim])

    def backend_outage(self) -> None:
        """Let the backend answer no replica for longer than the TTL, as if it had no quorum."""
        for who in self.everyone:
            self.replicas.proxy.cut[who] = BLACKHOLED
        self.hold_partition(self.everyone)

    def majority_loss(self) -> None:
        """Kill so many followers that the leader has no quorum, for longer than a failover."""
        self.replicas.keep_down(self.others[: (len(self.everyone) + 1) // 2])
        self.watch(self.expiry)

    def staggered_start(self) -> None:
        """Kill all replicas, and start them one by one, more than a failover apart."""
        self.replicas.keep_down(self.everyone)
        for who in self.everyone[:-1]:
            self.replicas.recover(who)
            self.watch(self.expiry)

    def clock_forward(self) -> None:
        """Step the wall clock of a follower forward."""
        self.load_libfaketime()
        self.target_follower()
        self.replicas.setup.set_clock(self.victim, CLOCK_JUMP)
        self.watch(self.expiry)
        if self.find_missing_effect() and not self.replicas.program.needs_addresses:
            # A standby may read the clock only once it leads
            self.replicas.keep_down(self.others)
            self.watch(self.timeout, lambda leaders: self.victim in leaders)

    def clock_back(self) -> None:
        """Kill the leader, and step all wall clocks back before its lease expires."""
        self.load_libfaketime()
        self.replicas.keep_down([self.victim])
        self.due = self.replicas.signalled_ns
        for who in self.everyone:
            self.replicas.setup.set_clock(who, -CLOCK_JUMP)
        self.watch(self.timeout, self.list_successors)

    def load_libfaketime(self) -> None:
        """Restart all replicas with wall clocks of their own, and wait for a leader."""
        setup = self.replicas.setup
        setup.libfaketime = setup.libfaketime or prepare_libfaketime(setup.root)
        if setup.libfaketime is None:
            raise FaultNotInjectedError(NO_LIBFAKETIME)
        self.replicas.keep_down(self.everyone)
        for who in self.everyone:
            setup.set_clock(who, 0)
            self.replicas.recover(who)
        leader = await_leader(self.replicas, self.timeout, SETTLE_TIME)
        if leader is None:
            raise FaultNotInjectedError("the program elects no leader under libfaketime")
        self.victim = leader
        self.began = time.monotonic_ns()


SCRIPTS: dict[str, Callable[[FaultScript], None]] = {
    faults.RESTART: FaultScript.backend_restart,
    faults.LONG_PAUSE: FaultScript.long_pause,
    faults.FOLLOWER_CRASH: FaultScript.follower_crash,
    faults.FOLLOWER_PAUSE: FaultScript.follower_pause,
    faults.FOLLOWER_PARTITION: FaultScript.follower_partition,
    faults.BACKEND_OUTAGE: FaultScript.backend_outage,
    faults.MAJORITY_LOSS: FaultScript.majority_loss,
    faults.STAGGERED_START: FaultScript.staggered_start,
    faults.CLOCK_FORWARD: FaultScript.clock_forward,
    faults.CLOCK_BACK: FaultScript.clock_back,
}


def restart_slowly(replicas: Replicas, victim: int, timeout: float, ttl: float) -> FaultFinding:
    """Refuse all connections to the backend until the clients have used up their retries.

    A refused connection raises another error than a timeout, so a partition does not test this.
    """
    script = FaultScript(replicas, faults.RESTART, victim, timeout, ttl)
    replicas.cut(victim, BACKEND_DOWN)
    script.hold_partition(script.everyone)
    ended = time.monotonic_ns()
    replicas.restore()
    fired = mark_fault(faults.RESTART, victim, script.began, ended)
    return replace(
        measure_fault(replicas, faults.RESTART, fired, ended),
        isolated_work=find_isolated_work(replicas, script.everyone, script.began, ended),
        bypasses=script.effects.bypasses,
        gap=0,  # no leader is due without a backend
        final_gap=0,
        pause=0,
        exits=[],
    )


def run_script(replicas: Replicas, fault: str, timeout: float, ttl: float) -> FaultFinding | None:
    """Inject a fault of `SCRIPTS` and measure the outcome; return None if there was no leader.

    Raises:
        FaultNotInjectedError: if the fault could not be injected.
    """
    leader = await_leader(replicas, timeout, SETTLE_TIME / 2)
    if leader is None:
        return None
    replicas.fault_free = False
    script = FaultScript(replicas, fault, leader, timeout, ttl)
    SCRIPTS[fault](script)
    missing = script.find_missing_effect()
    ended = time.monotonic_ns()
    fired = mark_fault(fault, script.victim, script.began)
    # A crashed leader that returns could take up a lock that is stuck for all others
    if missing != Effect.SUCCESSOR or script.victim in replicas.pids:
        replicas.restore()
        fired += mark_fault(fault, script.victim, ended)
    due = script.due or ended
    # A restarted replica needs this long before it can do harm
    warmup = min(script.expiry, (replicas.detector.intervals[0].begin - replicas.began) / 1e9)
    # After a restart, a backend may have lost the lock, which shows when it would have expired
    script.watch(max(warmup, ttl) if fault == faults.RESTART else warmup)
    waited = (time.monotonic_ns() - due) / 1e9
    await_leader(replicas, max(script.expiry, timeout - waited), SETTLE_TIME)
    over = time.monotonic_ns()

    spans = count_leaders(replicas.detector.list_turns(), due, over)
    gap = max((right - left for left, right, leaders in spans if not leaders), default=0) / 1e9
    return replace(
        measure_fault(replicas, fault, fired, over),
        gap=gap,
        pause=0,
        missing=missing,
        bypasses=script.effects.bypasses,
        failover=gap if gap < timeout else None,
        exits=[],  # a replica may well exit when it loses its peers or its backend
        reused=find_reused_token(sorted([*replicas.detector.operations]), script.began),
    )
