"""Run the chosen faults one after the other, each on fresh replicas and backends.

A fault inherits only the TTL and the pace of the replicas, so its outcome does not depend on which
others were chosen.
"""

import signal
from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress
from functools import partial
from math import inf
from multiprocessing.connection import Connection
from pathlib import Path
from typing import Any

import msgspec

import bench.services.probe.fault_names as faults
from bench._support.host.stalls import MAX_STALL, describe_stall, watch_stalls
from bench.errors import BadInputError
from bench.services.harness.trial_worker import scrub_environment
from bench.services.infra.process_groups import Servers, SetupError
from bench.services.infra.proxy import KEEPALIVE_TIMEOUT
from bench.services.probe.at_requests.parallel_runner import ProbeSettings
from bench.services.probe.effects import Effect
from bench.services.probe.failover_measurements import (
    Evidence,
    FaultFinding,
    Progress,
    SkippedFault,
    collect_evidence,
    find_outdated_token,
)
from bench.services.probe.fault_free_start import observe_start
from bench.services.probe.judge_findings import (
    Judgement,
    Limits,
    format_missed,
    judge,
    judge_safety,
    severity,
    stays_leaderless,
)
from bench.services.probe.leader_faults import (
    PATIENCE_FACTOR,
    SURVIVABLE_FAULTS,
    leads_again,
    measure_without_fault,
    run_fault,
    run_fault_on,
    start_backends,
)
from bench.services.probe.multi_step_faults import (
    SCRIPTS,
    FaultNotInjectedError,
    crash_all,
    restart_slowly,
    run_script,
)
from bench.services.workload.leader_observer import Pace
from bench.services.workload.program_replicas import Exit, Replicas
from bench.services.workload.program_spec import Program
from bench.trial.faults.plan import Leader

NO_BACKEND = "--through names no backend"
ASSUMED_FAILOVER = 3.0  # seconds, if none has been measured
EXIT_RERUNS = 2
CONTROL_FACTOR = 1.5  # a run without faults lasts this many times as long as a standby did
STALL_RERUNS = 2  # of an attempt during which the machine stalled
JOB_RERUNS = 2  # of a fault that came between two jobs
LEAD_IN = 1.0  # seconds for which the replicas run before a fault
MIN_LONG_LEAD_IN = 15.0  # the same before a late crash
NEED_TTL = (*SCRIPTS, faults.LATE_CRASH, faults.REQUEST_FAULTS)

Work = Callable[[Connection, Path], None]


class Attempt(msgspec.Struct, frozen=True):
    """One injection of a fault. Times are in seconds."""

    fault: str
    lead_in: float
    ttl: float  # the failover time after a silent leader
    has_ever_led: bool  # whether a replica of an earlier attempt did
    pace: Pace  # as an earlier attempt measured it, if one did


def probe(trial: ProbeSettings, attempt: Attempt, pipe: Connection, folder: Path) -> None:
    """Start replicas and their backends, and inject one fault.

    Send the outcome and the evidence through `pipe`, and finally None or an error message.
    """
    scrub_environment()
    replicas = None
    backends: list[Servers] = []
    try:
        program = start_backends(trial.program, trial.through, folder, backends)
        replicas = Replicas(program, trial.n, trial.through, folder)
        replicas.backends = backends
        replicas.has_ever_led = attempt.has_ever_led
        replicas.detector.pace = attempt.pace
        replicas.tolerated_overlap = trial.limits.overlap or 0
        replicas.monitor_cpu()
        found = inject(replicas, trial, attempt, pipe)
        pipe.send((found, collect_evidence(replicas, [])))
        ending = None
    except SetupError as error:
        ending = f"{error}{format_unused_endpoints(replicas, trial.through)}"
    finally:
        signal.signal(signal.SIGTERM, signal.SIG_IGN)
        if replicas is not None:
            replicas.close()
        for servers in backends:
            servers.close()
    pipe.send(ending)


def inject(
    replicas: Replicas, trial: ProbeSettings, attempt: Attempt, pipe: Connection
) -> FaultFinding | SkippedFault:
    """Inject a fault and measure the outcome, or that of the start if it had no single leader."""
    limits = trial.limits
    timeout = PATIENCE_FACTOR * limits.patience
    name = faults.name_fault(attempt.fault)
    pipe.send(Progress(f"{name}: watching the replicas without a fault"))
    observe_start(replicas, limits.patience, attempt.lead_in)
    start = measure_without_fault(replicas)
    if attempt.fault == faults.NO_FAULT:
        return msgspec.structs.replace(start, exits=[*replicas.exits])
    if start.pace.is_ambiguous and start.pace.takes_turns:
        return msgspec.structs.replace(start, overlap=0, split_brain=None)
    if judge_safety(start, trial.program, limits) != Judgement():
        return start

    pipe.send(Progress(f"{name}: watching the replicas react, up to {timeout:g} s for each step"))
    try:
        found = run_steps(replicas, attempt.fault, limits, attempt.ttl)
    except FaultNotInjectedError as error:
        return SkippedFault(attempt.fault, str(error))
    if found is None:
        return measure_without_fault(replicas)
    # The fault waited for a single leader, so two may have led meanwhile
    stops = [when for _, when in replicas.detector.stops]
    start = measure_without_fault(replicas, until=min([found.began_ns, *stops]))
    if judge_safety(start, trial.program, limits).is_split_brain:
        return start
    who = choose_survivor(replicas, found)
    if who is None:
        return found
    pipe.send(Progress(f"{name}: waiting up to {timeout:g} s for replica {who + 1} to lead again"))
    if not leads_again(replicas, who, timeout):
        return msgspec.structs.replace(found, victim=who, returned=False)
    return add_outdated_token(replicas, found)


def add_outdated_token(replicas: Replicas, found: FaultFinding) -> FaultFinding:
    """Watch a survivor that gets all the work now, if it still has its old fencing token."""
    operations = replicas.detector.operations
    if operations and operations[-1].token < max(it.token for it in [*operations]):
        replicas.supervise_until(None, replicas.detector.max_idle_ns / 1e9)
    outdated = find_outdated_token(sorted([*operations]), found.began_ns)
    return msgspec.structs.replace(found, outdated=outdated)


def choose_survivor(replicas: Replicas, found: FaultFinding) -> int | None:
    """Return a replica that outlived the fault and must still be able to lead, if there is one."""
    if found.failover is None or found.missing or replicas.program.needs_addresses:
        return None
    if found.fault in (faults.RESTART, faults.BACKEND_OUTAGE) and not found.split_brain:
        return min({*range(len(replicas.outputs))} - replicas.poll_leaders(), default=None)
    return found.victim if found.fault in SURVIVABLE_FAULTS else None


def run_steps(replicas: Replicas, fault: str, limits: Limits, ttl: float) -> FaultFinding | None:
    """Inject a fault of any kind; return None if there was no single leader."""
    timeout = PATIENCE_FACTOR * limits.patience
    if fault in SCRIPTS:
        found = run_script(replicas, fault, timeout, ttl)
    else:
        found = run_fault(replicas, fault, limits)
    if found is None or found.missing or judge_safety(found, replicas.program, limits).wrong:
        return found
    again = run_second_step(replicas, found, timeout, ttl)
    if again is None or judge_safety(again, replicas.program, limits) == Judgement():
        return found
    worst, _ = max(
        ((it, judge(it, replicas.program, limits)) for it in (found, again)), key=severity
    )
    return worst


def run_second_step(
    replicas: Replicas, first: FaultFinding, timeout: float, ttl: float
) -> FaultFinding | None:
    """Inject the variant of a fault that shows what `first` could not; None if it has none."""
    if first.fault == faults.CRASH and first.pace.takes_turns:
        return crash_all(replicas, timeout)
    if first.fault == faults.RESTART and first.pace.takes_turns:
        return restart_slowly(replicas, first.victim, timeout, ttl)
    # A long partition closes the connection. After a brief one, a held release still arrives
    lost_requests = (first.failover or inf) < KEEPALIVE_TIMEOUT < first.duration
    if first.fault == faults.CUT and replicas.endpoints and lost_requests:
        return run_fault_on(replicas, faults.CUT, Leader(), timeout, is_brief=True)
    return None


class FaultRunner:
    """Run faults, and rerun those whose outcome may be an accident.

    Parameters:
        receive: runs some work under a supervisor, and yields what it sends.

    Attributes:
        evidence: of all attempts so far.
        pace: of the replicas, as the first attempt measured it.
        failovers: by fault, the last finding in which another replica took over.
        routine_statuses: the statuses with which standbys exit even without a fault.
        control_time: for how many seconds replicas were watched to find these.
    """

    def __init__(self, trial: ProbeSettings, receive: Callable[[Work], Iterator[Any]]) -> None:
        self.trial = trial
        self.receive = receive
        self.evidence = Evidence(connections={}, stopped=False, skipped=[])
        self.pace = trial.pace
        self.failovers: dict[str, FaultFinding] = {}
        self.tried: set[str] = set()
        self.routine_statuses: set[str] = set()
        self.control_time = 0.0

    @property
    def silent_failover(self) -> FaultFinding | None:
        """Return the failover after a silent leader, which stands in for the TTL, or None."""
        return self.failovers.get(faults.PAUSE) or self.failovers.get(faults.CUT)

    @property
    def ttl(self) -> float:
        """Return the failover time after a silent leader, in seconds."""
        found = self.silent_failover
        return found.failover if found and found.failover else ASSUMED_FAILOVER

    def plan_faults(self) -> Iterator[str]:
        """Yield the chosen faults, and before one that needs the TTL, those that measure it."""
        # A lock that lasts as long as its connection survives a pause, but not a partition
        silencing = [faults.PAUSE, faults.CUT] if self.trial.through else [faults.PAUSE]
        if self.trial.program.logs_jobs:  # a pause within a job is inconclusive
            silencing.reverse()
        added = (it for it in silencing if it not in self.trial.faults and not self.silent_failover)
        for fault in self.trial.faults:
            if fault in NEED_TTL and self.trial.at is None:
                yield from added
            yield fault

    def attempt(self, fault: str, lead_in: float) -> FaultFinding:
        """Inject a fault once, after `lead_in` seconds without one.

        Raises:
            BadInputError: if no replica of the program has ever led.
            FaultNotInjectedError: if this attempt failed for another reason.
        """
        attempt = Attempt(fault, lead_in, self.ttl, bool(self.tried), self.pace)
        try:
            [(found, evidence)] = self.receive_unstalled(partial(probe, self.trial, attempt))
        except BadInputError as error:
            if not attempt.has_ever_led:
                raise
            raise FaultNotInjectedError(str(error)) from None
        finally:
            self.tried.add(fault)
        self.evidence = self.evidence.add(evidence)
        if isinstance(found, SkippedFault):
            raise FaultNotInjectedError(found.reason)
        finding: FaultFinding = found
        self.pace = finding.pace
        if finding.fault == fault and finding.failover:
            self.failovers[fault] = finding
        return finding

    def receive_unstalled(self, work: Work) -> list[Any]:
        """Return what some work sends, and rerun it if the machine stalls meanwhile.

        Raises:
            FaultNotInjectedError: if the machine stalled every time.
        """
        for _ in range(1 + STALL_RERUNS):
            with watch_stalls() as stalls:
                sent = list(self.receive(work))
            if stalls.longest <= MAX_STALL:
                return sent
        raise FaultNotInjectedError(f"{describe_stall(stalls.longest)}, also in every rerun")

    def separate_exits(self, finding: FaultFinding) -> FaultFinding:
        """Set apart the exits of standbys that also exit in a control run, which has no fault."""
        unexplained = [end for end in finding.exits if not self.is_routine(end)]
        waited = max((end.waited or 0 for end in unexplained), default=0)
        if waited > self.control_time:
            self.control_time = CONTROL_FACTOR * waited + LEAD_IN
            with suppress(FaultNotInjectedError):  # then the exits stay with the fault
                control = self.attempt(faults.NO_FAULT, self.control_time)
                self.routine_statuses |= {end.how for end in control.exits if end.waited}
        routine = [*filter(self.is_routine, finding.exits)]
        exits = [end for end in finding.exits if end not in routine]
        return msgspec.structs.replace(finding, exits=exits, routine_exits=routine)

    def is_routine(self, end: Exit) -> bool:
        """Return whether standbys are known to exit like this without a fault."""
        return end.waited is not None and end.how in self.routine_statuses

    def judge_attempt(self, fault: str, lead_in: float) -> tuple[FaultFinding, Judgement]:
        """Inject a fault, again if it comes between two jobs or a bystander exits, and judge it."""
        for _ in range(1 + JOB_RERUNS):
            finding = confirm_exits(lambda: self.separate_exits(self.attempt(fault, lead_in)))
            verdict = judge(finding, self.trial.program, self.trial.limits)
            if verdict != Judgement() or finding.missing != Effect.IN_JOB:
                break
        return finding, verdict

    def run(self, fault: str) -> tuple[FaultFinding, Judgement]:
        """Test a fault.

        Raises:
            FaultNotInjectedError: if nothing was found, and the fault did not take effect.
        """
        lead_in = LEAD_IN
        if fault == faults.LATE_CRASH:
            lead_in = max(MIN_LONG_LEAD_IN, 2 * self.ttl)
        finding, verdict = self.judge_attempt(fault, lead_in)
        # A lock that outlasts a fault is no failure if that fault was only to measure the TTL
        has_no_ttl = fault not in self.trial.faults and finding.missing == Effect.SUCCESSOR
        if has_no_ttl or (verdict == Judgement() and finding.missing):
            raise FaultNotInjectedError(format_missed(finding))
        is_liveness_failure = verdict.wrong and not verdict.is_split_brain
        if is_liveness_failure and stays_leaderless(finding, self.trial.limits):
            return self.confirm_no_leader(fault, lead_in, (finding, verdict))
        is_late = finding.fault == faults.LATE_CRASH and not verdict.wrong
        if is_late and finding.gap > self.ttl + lead_in / 2:
            return self.confirm_growth(lead_in, finding) or (finding, verdict)
        return finding, verdict

    def confirm_no_leader(
        self, fault: str, lead_in: float, first: tuple[FaultFinding, Judgement]
    ) -> tuple[FaultFinding, Judgement]:
        """Rerun a fault that left no leader, with more time for the standbys to get ready."""
        lead_in += self.trial.limits.patience / 2
        again, verdict = self.judge_attempt(fault, lead_in)
        if verdict.wrong:
            return max(first, (again, verdict), key=severity)
        finding, verdict = first
        rerun = f"a rerun after {lead_in:.0f} s without faults was leaderless for {again.gap:.1f} s"
        how = "if standbys need time to get ready, wait for them with --after-start"
        return finding, Judgement(doubt=f"{verdict.wrong.removesuffix('.')}, but {rerun}; {how}.")

    def confirm_growth(
        self, lead_in: float, first: FaultFinding
    ) -> tuple[FaultFinding, Judgement] | None:
        """Crash a leader twice as late; return a violation if the failover is slower again."""
        again, verdict = self.judge_attempt(faults.LATE_CRASH, 2 * lead_in)
        if again.gap <= first.gap + lead_in / 2:
            return None if verdict == Judgement() else (again, verdict)
        early = f"{first.gap:.1f} s after {lead_in:.0f} s as leader"
        late = f"{again.gap:.1f} s after {2 * lead_in:.0f} s"
        seen = f"The failover time grows with the time for which the leader led: {early}, {late}."
        cause = "Does each renewal add to the lock's TTL, or do standbys back off without a limit?"
        return again, Judgement(wrong=f"{seen}\n{cause}")


def run_all_faults(runner: FaultRunner) -> Iterator[tuple[FaultFinding, Judgement] | SkippedFault]:
    """Test each planned fault of the leader in turn, and yield its outcome."""
    reason: str | None = None  # for skipping the remaining faults
    for fault in runner.plan_faults():
        if reason:
            yield SkippedFault(fault, reason)
        elif fault != faults.REQUEST_FAULTS:
            try:
                finding, verdict = runner.run(fault)
            except FaultNotInjectedError as error:
                yield SkippedFault(fault, str(error))
            else:
                yield finding, verdict
                if finding.fault == faults.NO_FAULT:
                    reason = "there was no single leader to begin with"
                    yield SkippedFault(fault, reason)
            if runner.trial.through and not any(map(any, runner.evidence.connections.values())):
                reason = "no replica used the backend"


def confirm_exits(run: Callable[[], FaultFinding]) -> FaultFinding:
    """Run a fault, and rerun it if a bystander exits; that counts only if it happens again.

    On a busy machine, a replica may exit because one of its own timeouts expires.
    """
    finding = run()
    if not finding.exits:
        return finding
    worst = finding
    for _ in range(EXIT_RERUNS):
        again = run()
        if again.exits:
            return finding
        worst = max(worst, again, key=lambda it: it.overlap)
    return msgspec.structs.replace(worst, exits=[], unconfirmed_exits=finding.exits)


def format_unused_endpoints(replicas: Replicas | None, through: Mapping[str, str]) -> str:
    """Describe what may have kept the replicas from their backends; empty if nothing is known."""
    if replicas is None:
        return ""
    names = [it.tls_name for it in replicas.endpoints if it.tls_name]
    if names and not replicas.program.contained:
        why = "only --as container can lead that name to the proxy"
        return f"; the certificate of {names[0]} cannot match {replicas.host}, and {why}"
    unused = [
        f"; no replica connected through {endpoint.name}, "
        f"whose value is like {endpoint.with_address('host:port')!r}"
        for endpoint, joined in zip(replicas.endpoints, replicas.proxy.accepted, strict=True)
        if through[endpoint.name] and not any(joined)
    ]
    return "".join(unused)


def list_inapplicable(program: Program, has_backend: bool) -> list[SkippedFault]:
    """Return the faults that do not apply to a program."""
    if has_backend:
        return [SkippedFault(faults.MAJORITY_LOSS, "the replicas elect through a backend")]
    found = [faults.RESTART, faults.BACKEND_OUTAGE, faults.REQUEST_FAULTS]
    if program.needs_addresses:
        found.append(faults.LONG_PAUSE)  # the old leader would wake up without a quorum
    else:
        found = [faults.CUT, faults.FOLLOWER_PARTITION, *found]
    return [SkippedFault(fault, NO_BACKEND) for fault in found]
