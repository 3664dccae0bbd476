"""Run request-level fault injections concurrently, each in its own process."""

import os
import shutil
import time
from collections import deque
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from functools import partial
from multiprocessing import Pipe
from multiprocessing.connection import Connection, wait
from pathlib import Path
from typing import Any

import msgspec
from msgspec.structs import replace

from bench._support.host.fork import fork
from bench._support.host.info import count_cores
from bench.services.catalogue import get_backend
from bench.services.infra.netns import VirtualNetwork
from bench.services.infra.process_groups import Servers, SetupError
from bench.services.infra.supervisor import reaping_scope
from bench.services.probe.at_requests.backend_pool import ServerPool, preload_clients
from bench.services.probe.at_requests.inject import (
    Recording,
    TappedReplicas,
    record_requests,
    run_injection_point,
)
from bench.services.probe.failover_measurements import FaultFinding, SkippedFault
from bench.services.probe.fault_names import BASIC_FAULTS
from bench.services.probe.injection_points import InjectionPoint, Role
from bench.services.probe.judge_findings import Judgement, Limits, judge
from bench.services.probe.judge_findings import severity as severity
from bench.services.probe.leader_faults import STARTUP_TIMEOUT_FACTOR, start_backends
from bench.services.workload.leader_observer import Pace
from bench.services.workload.program_spec import Program

MIN_REPLICAS = 2  # for each injection: a leader and its successor
SHUTDOWN_REPLICAS = 3  # if the leader shuts down, since its cleanup may let a third one lead too
ATTEMPTS_TO_CONFIRM = 3  # total runs of a suspicious injection point
# The fraction of the CPUs that injections may use; with more, replicas would renew locks late
CPU_FRACTION = 0.5
MAX_CONCURRENT = 16  # injections
MAX_CONFIRMED = 6  # suspicious points that are rerun; one confirmed failure is enough
RESERVED_CONFIRMATIONS = 2  # suspicious points that are rerun even if the time has run out
MAX_CONCURRENT_RERUNS = 2
WORKER_KILLED = "the process that injected the fault was killed"
STARTED = "begun"  # a worker sends this once a replica leads, or when recording begins
POINT_MISSED = "the request did not recur"
OUT_OF_TIME = "the time of --for ran out"
DISK_HEADROOM = 3  # free disk space needed to start more servers, in multiples of their size
POLL_INTERVAL = 0.1  # seconds between checks whether another injection may start


class ProbeSettings(msgspec.Struct, frozen=True):
    """The settings that all injections share."""

    program: Program
    n: int  # number of replicas
    through: Mapping[str, str]  # each endpoint variable, with the backend to start for it
    limits: Limits
    end: float  # deadline of the search, in seconds of `time.monotonic`; set when it begins
    longest: float = 0  # the failover time after a silent leader, in seconds; 0 if unknown
    at: InjectionPoint | None = None  # the only injection point to test, if any
    deep: bool = False  # whether to continue after each fault was injected at each kind of request
    listens: bool = False  # whether replicas listen on fixed ports, which would conflict
    faults: Sequence[str] = BASIC_FAULTS  # to inject, in this order
    inapplicable: Sequence[SkippedFault] = ()  # faults that were asked for, but do not apply
    search_time: float = 0  # seconds for the injection points
    expected_failover: float = 0  # seconds, for the time estimate; 0 if unknown
    pause_fails_over: bool | None = None  # whether a paused leader got a successor, if known
    options: Sequence[str] = ()  # as typed, for commands that repeat a part of this run
    typed_command: Sequence[str] = ()  # or the name of the `service.toml`
    pace: Pace = Pace()  # of the replicas, if it is known
    named: Sequence[str] = ()  # faults that `-f` names one by one, and that a pass must include

    @property
    def is_isolated(self) -> bool:
        """Return whether concurrent injections cannot interfere with each other."""
        return all(self.through.values()) and not self.listens


class PointResult(msgspec.Struct):
    """An injection point, and the outcome of each attempt."""

    point: InjectionPoint
    judged: list[tuple[FaultFinding, Judgement]] = []
    attempts: int = 0
    skip_reason: str | None = None  # why there is no outcome
    is_essential: bool = False  # whether it is tested even if the time has run out
    is_required: bool = True  # whether a pass must include it; those of a deep search need not

    def count_suspect(self) -> int:
        """Return how many attempts failed or were inconclusive."""
        return sum(verdict != Judgement() for _, verdict in self.judged)

    @property
    def is_confirmed(self) -> bool:
        """Return whether the failure reproduced, in most of the attempts."""
        times = self.count_suspect()
        return times > 1 and 2 * times > len(self.judged)

    @property
    def is_unresolved(self) -> bool:
        """Return whether an attempt failed, and the others have not confirmed that."""
        return self.count_suspect() > 0 and not self.is_confirmed

    def worst(self) -> tuple[FaultFinding, Judgement]:
        """Return the most severe outcome."""
        return max(self.judged, key=severity)


def count_servers(through: Mapping[str, str]) -> int:
    """Return the size of the largest backend cluster that a trial starts."""
    counts = [get_backend(service).servers for service in through.values() if service]
    return max(counts, default=0)


@contextmanager
def tapped_replicas(
    trial: ProbeSettings, folder: Path, point: InjectionPoint | None, pool: ServerPool | None
) -> Iterator[TappedReplicas]:
    """Start replicas with private backends: a pool's, or a cluster that can be partitioned."""
    services: list[Servers] = []
    if pool is not None:
        program = pool.acquire()
    else:
        network = VirtualNetwork(count_servers(trial.through))
        program = start_backends(trial.program, trial.through, folder, services, network)
    n = MIN_REPLICAS
    if point is not None and point.role == Role.TERMINATING:
        n = SHUTDOWN_REPLICAS
    if program.needs_addresses:
        n = trial.n  # they may need a quorum
    replicas = TappedReplicas(program, n, trial.through, folder, point, services)
    replicas.detector.pace = trial.pace
    replicas.tolerated_overlap = trial.limits.overlap or 0
    replicas.monitor_cpu()
    try:
        yield replicas
    finally:
        if not trial.is_isolated:  # the next injection shares the backend
            replicas.close()


def run_worker(
    trial: ProbeSettings,
    point: InjectionPoint | None,
    pool: ServerPool | None,
    folder: Path,
    pipe: Connection,
) -> None:
    """Record requests or run one injection, and send the outcome through `pipe`."""
    patience = trial.limits.patience
    with reaping_scope(folder):
        try:
            with tapped_replicas(trial, folder, point, pool) as replicas:
                found: Any
                if point is None:
                    pipe.send(STARTED)
                    found = record_requests(replicas, patience, trial.longest)
                else:
                    replicas.supervise_until(
                        replicas.has_leader_or_injected, STARTUP_TIMEOUT_FACTOR * patience
                    )
                    pipe.send(STARTED)
                    found = run_injection_point(
                        replicas, patience, trial.longest, trial.pause_fails_over
                    )
                pipe.send(found)
        except SetupError as error:
            pipe.send(str(error))


class RunningInjection(msgspec.Struct):
    """An injection in progress."""

    pid: int
    pipe: Connection
    result: PointResult
    pool: ServerPool | None  # provides its backends
    started: bool = False  # whether a replica leads yet


class InjectionScheduler:
    """Schedule concurrent injections within the time, CPU and disk budgets.

    Attributes:
        free: the server pools that no injection uses; some may still be starting.
        newest: the pool that was added last.
        start_interval: seconds between the starts of two injections.
        pool_delay: seconds by which a new pool delays the next start.
        duration: seconds that one injection takes.
        on_result: called after each attempt.
    """

    def __init__(self, trial: ProbeSettings, folder: Path) -> None:
        self.trial = trial
        self.folder = folder
        self.running: list[RunningInjection] = []
        self.free: list[ServerPool] = []
        self.newest: ServerPool | None = None
        self.count = 0
        self.next_start = 0.0  # earliest start of the next injection
        self.start_interval = 0.0
        self.pool_delay = 0.0
        self.duration = 0.0
        self.on_result: Callable[[], None] = lambda: None

    def make_folder(self, what: str) -> Path:
        """Return a new directory path for an injection or a pool."""
        self.count += 1
        return self.folder / f"{what}-{self.count}"

    def add_pool(self) -> None:
        """Start another server pool."""
        folder = self.make_folder("pool")
        self.newest = ServerPool(self.trial.program, self.trial.through, folder)
        self.free.append(self.newest)
        self.next_start = max(self.next_start, time.monotonic()) + self.pool_delay

    def prefetch_pool(self, most: int) -> None:
        """Start pools one at a time, until there are enough for `most` injections."""
        count = len(self.running) + len(self.free)
        is_building = self.newest in self.free and not self.newest.is_ready()
        if count < most and not is_building and self.has_disk_space():
            self.add_pool()

    def has_disk_space(self) -> bool:
        """Return whether the disk can hold another pool without starving the others."""
        free = shutil.disk_usage(self.folder).free
        return self.newest is None or free > DISK_HEADROOM * self.newest.measure_size()

    def fork_worker(
        self, point: InjectionPoint | None, pool: ServerPool | None
    ) -> tuple[int, Connection]:
        """Fork a worker for an injection; return its PID and the pipe for its result."""
        folder = self.make_folder("injection")
        pipe, there = Pipe(duplex=False)
        work = partial(run_worker, self.trial, point, pool, folder, there)
        pid = fork(work, folder.with_suffix(".log"))
        there.close()
        self.next_start = time.monotonic() + self.start_interval
        return pid, pipe

    def record(self) -> Recording:
        """Record the replicas' requests, and measure the cost of one injection.

        Raises:
            SetupError: if no replica ever led.
        """
        began = time.monotonic()
        preload_clients(self.trial.through)
        self.add_pool()
        pool = self.free.pop()
        pid, pipe = self.fork_worker(None, pool)
        most = MAX_CONCURRENT if self.trial.is_isolated and self.trial.at is None else 1
        found = receive_result(pipe)
        while found == STARTED:
            self.prefetch_pool(most)
            if pipe.poll(POLL_INTERVAL):
                found = receive_result(pipe)
        _, _, used = os.wait4(pid, 0)
        self.duration = time.monotonic() - began
        self.start_interval = (used.ru_utime + used.ru_stime) / count_cores() / CPU_FRACTION
        self.pool_delay = pool.measure_cost() / count_cores() / CPU_FRACTION
        if not isinstance(found, Recording):
            raise SetupError(found)
        if deaths := self.release_pool(pool):
            raise SetupError(deaths)
        # After a fault a replica leads as soon as the lock expires, which is faster than a cold
        # start
        patience = min(self.trial.limits.patience, 4 * found.longest + 8)
        limits = replace(self.trial.limits, patience=patience)
        self.trial = replace(
            self.trial, longest=found.longest, limits=limits, listens=found.listens, pace=found.pace
        )
        return found

    def run(self, results: Sequence[PointResult], most: int) -> None:
        """Run the essential injections, and the others while there is time; `most` at once.

        Injections that would interfere run one at a time.
        """
        if not self.trial.is_isolated:
            most = 1
        waiting = deque(results)
        while waiting or self.running:
            now = time.monotonic()
            if now + self.duration > self.trial.end:
                waiting = deque(result for result in waiting if result.is_essential)
            if waiting and len(self.running) < most and now > self.next_start:
                self.prefetch_pool(min(most, len(self.running) + len(waiting)))
                if self.can_start(waiting[0]):
                    self.launch(waiting.popleft())
            self.collect()

    def can_start(self, result: PointResult) -> bool:
        """Return whether an injection can start now."""
        # Programs use the most CPU while they start
        starting = sum(not one.started for one in self.running)
        is_ready = result.point.splits_cluster or any(pool.is_ready() for pool in self.free)
        return is_ready and starting < count_cores()

    def launch(self, result: PointResult) -> None:
        """Start another attempt at an injection point."""
        result.attempts += 1
        pool = None
        if not result.point.splits_cluster:
            pool = next(pool for pool in self.free if pool.is_ready())
            self.free.remove(pool)
        pid, pipe = self.fork_worker(result.point, pool)
        self.running.append(RunningInjection(pid, pipe, result, pool))

    def collect(self) -> None:
        """Store the outcomes of the injections that have finished."""
        ready = wait([it.pipe for it in self.running], POLL_INTERVAL)
        for one in [it for it in self.running if it.pipe in ready]:
            found = receive_result(one.pipe)
            if found == STARTED:
                one.started = True
                continue
            self.running.remove(one)
            os.waitpid(one.pid, 0)
            if one.pool is not None and found != WORKER_KILLED:
                found = self.release_pool(one.pool) or found
            self.store(one.result, found)
            self.on_result()

    def release_pool(self, pool: ServerPool) -> str | None:
        """Return a pool to the free list; return what went wrong with it, or None."""
        try:
            deaths = pool.release()
        except (OSError, EOFError):
            return "the process that keeps the servers was killed"
        self.free.append(pool)
        return deaths

    def store(self, result: PointResult, found: FaultFinding | str | None) -> None:
        """Store the outcome of an attempt, or the reason why there is none."""
        if isinstance(found, FaultFinding):
            verdict = judge(found, self.trial.program, self.trial.limits)
            result.judged.append((found, verdict))
            result.skip_reason = None
        elif not result.judged:
            result.skip_reason = found or POINT_MISSED


def receive_result(pipe: Connection) -> Any:
    """Return the worker's next message, or `WORKER_KILLED` if its pipe closed."""
    try:
        return pipe.recv()
    except EOFError:
        return WORKER_KILLED


def find_suspects(results: Sequence[PointResult]) -> list[PointResult]:
    """Return the points at which at least one attempt failed or was inconclusive, worst first."""
    suspects = [result for result in results if result.count_suspect()]
    return sorted(suspects, key=lambda it: severity(it.worst()), reverse=True)
