"""Call the steps of `try` with the arguments that they had in version 0.2.0.

Only `renames.tsv` leads here. The steps judge as `try` does today.
"""

import math
import re
from collections.abc import Mapping, Sequence
from multiprocessing.connection import Connection
from pathlib import Path
from time import monotonic_ns

import click
from msgspec.structs import replace

from bench._support.ci_output import append_markdown
from bench._support.verdict import Decision
from bench.errors import BadInputError
from bench.services.infra.process_groups import SetupError
from bench.services.probe import (
    failover_measurements,
    fault_sequence,
    leader_faults,
    main,
    options,
    outputs,
)
from bench.services.probe.at_requests.parallel_runner import PointResult, ProbeSettings
from bench.services.probe.effects import Effect
from bench.services.probe.failover_measurements import Evidence, FaultFinding, SkippedFault
from bench.services.probe.fault_names import BASIC_FAULTS, CRASH, REQUEST_FAULTS, RESTART
from bench.services.probe.fault_sequence import ASSUMED_FAILOVER, FaultRunner, Work
from bench.services.probe.judge_findings import WORK_HINT, Judged, Limits, format_missed, judge
from bench.services.probe.multi_step_faults import FaultNotInjectedError
from bench.services.workload.cpu_activity import CpuMonitor, find_gaps
from bench.services.workload.program_replicas import Exit, Replicas
from bench.services.workload.program_spec import Program
from bench.trial.faults.plan import Target

# Code that reports an operation, by a pattern for the program's command line
ACT_SNIPPETS = {
    r"python|\.py$": (
        "import os, socket; host, port = os.environ['ELECTION_BENCH_ACT'].split(':'); "
        "socket.socket(type=socket.SOCK_DGRAM).sendto(b'', (host, int(port)))"
    ),
    r"\bnode\b|\.m?js$": (
        "const [host, port] = process.env.ELECTION_BENCH_ACT.split(':'); "
        "require('dgram').createSocket('udp4').unref().send('', port, host)"
    ),
    r"\bbash\b|\.sh$": "echo > /dev/udp/${ELECTION_BENCH_ACT/://}",
}


def make_limits(timeout: float) -> Limits:
    """Return limits under which a step waits for `timeout` seconds."""
    return Limits(timeout / leader_faults.PATIENCE_FACTOR, math.inf, options.OUTPUT_RESOLUTION)


def add_reached(finding: FaultFinding | None) -> FaultFinding | None:
    """Note in a finding whether its fault reached the victim."""
    if finding is None:
        return None
    return replace(finding, reached=finding.missing not in (Effect.STOPPED, Effect.ISOLATED))


def make_runner(trial: ProbeSettings, judged: Judged) -> FaultRunner:
    """Return a runner that knows the findings so far."""
    runner = FaultRunner(trial, main.receive)
    runner.tried = {finding.fault for finding, _ in judged}
    runner.failovers = {finding.fault: finding for finding, _ in judged if finding.failover}
    return runner


class ProbeStage(leader_faults.ProbeControl):
    """Control replicas under one fault."""

    def __init__(
        self,
        replicas: Replicas,
        timeout: float,
        max_failover: float,
        restarts: bool,
        target: Target,
    ) -> None:
        super().__init__(replicas, timeout, target, RESTART if restarts else CRASH)
        if restarts:
            self.settle_time_after_faults += max_failover


def inject_fault(
    replicas: Replicas, fault: str, timeout: float, max_failover: float
) -> FaultFinding | None:
    """Inject one fault; return None if there was no single leader."""
    ttl = max_failover or ASSUMED_FAILOVER
    return add_reached(fault_sequence.run_steps(replicas, fault, make_limits(timeout), ttl))


def inject_into(
    replicas: Replicas, fault: str, target: Target, timeout: float, max_failover: float
) -> FaultFinding | None:
    """Inject a fault into one target; return None if there was no single leader."""
    if fault == RESTART:
        return inject_fault(replicas, fault, timeout, max_failover)
    return add_reached(leader_faults.run_fault_on(replicas, fault, target, timeout))


def explain_calm(
    replicas: Replicas, timeout: float, since: int, after: str | None = None
) -> FaultFinding:
    """Measure the fault-free period since `since` (ns); raise SetupError if no replica has led."""
    if not replicas.detector.intervals:
        raise SetupError(leader_faults.explain_no_leader(replicas, timeout))
    return replace(leader_faults.measure_without_fault(replicas, since=since), after=after)


def probe_copies(
    replicas: Replicas,
    has_backend: bool,
    timeout: float,
    pipe: Connection,
    chosen: Sequence[str] = BASIC_FAULTS,
) -> None:
    """Inject each fault into the same replicas; send each finding, and then the evidence."""
    inapplicable = fault_sequence.list_inapplicable(replicas.program, has_backend)
    skipped = [it for it in inapplicable if it.fault in chosen]
    max_failover = 0.0
    for fault in chosen:
        if any(it.fault == fault for it in skipped):
            continue
        since = monotonic_ns()
        try:
            finding = inject_fault(replicas, fault, timeout, max_failover)
        except FaultNotInjectedError as error:
            skipped.append(SkippedFault(fault, str(error)))
            continue
        finding = finding or explain_calm(replicas, timeout, since)
        max_failover = max(max_failover, finding.failover or 0)
        pipe.send(finding)
    pipe.send(failover_measurements.collect_evidence(replicas, skipped))


def probe(  # noqa: PLR0913 (the old signature)
    program: Program,
    n: int,
    through: Mapping[str, str],
    timeout: float,
    pipe: Connection,
    folder: Path,
    chosen: Sequence[str] = BASIC_FAULTS,
) -> None:
    """Send each finding and the evidence, and finally None or an error message."""
    limits = replace(make_limits(timeout), patience=timeout)
    runner = make_runner(ProbeSettings(program, n, through, limits, math.inf, faults=chosen), [])
    skipped = []
    try:
        for found in fault_sequence.run_all_faults(runner):
            if isinstance(found, SkippedFault):
                skipped.append(found)
            else:
                pipe.send(found[0])
    except BadInputError as error:
        pipe.send(str(error))
    else:
        pipe.send(replace(runner.evidence, skipped=skipped))
        pipe.send(None)


def watch(work: Work, program: Program, limits: Limits) -> tuple[Judged, Evidence]:
    """Run `work`, and print a row for each finding that it sends."""
    judged = []
    evidence = main.NO_EVIDENCE
    for found in main.receive(work):
        if isinstance(found, Evidence):
            evidence = found
        else:
            main.print_row(found, program, limits)
            judged.append((found, judge(found, program, limits)))
    return judged, evidence


def find_lack(evidence: Evidence, program: Program) -> str | None:
    """Return why the observations prove nothing, or None if they suffice."""
    return failover_measurements.missing_evidence(evidence)


def check_evidence(judged: Judged, evidence: Evidence, program: Program) -> None:
    """Raise BadInputError if the observations prove nothing."""
    main.require_evidence(judged, evidence)
    missed = [it for it, verdict in judged if not it.reached and not verdict.doubt]
    if missed and not any(verdict.wrong for _, verdict in judged):
        effect = missed[0].missing or Effect.STOPPED
        raise BadInputError(format_missed(replace(missed[0], missing=effect)))


def measure_longest(judged: Judged) -> float:
    """Return the longest failover time, in seconds."""
    return max((finding.failover or 0 for finding, _ in judged), default=0)


def find_hindrance(trial: ProbeSettings, judged: Judged) -> str | None:
    """Return why faults cannot be injected at requests, or None if they can."""
    runner = make_runner(replace(trial, faults=[REQUEST_FAULTS]), judged)
    *measuring_ttl, _ = runner.plan_faults()
    has_failed = measuring_ttl and runner.tried.issuperset(measuring_ttl)
    return main.NO_SILENT_FAILOVER if has_failed else None


def inject_at_requests(
    trial: ProbeSettings, judged: Judged
) -> tuple[Sequence[PointResult], str | None]:
    """Inject faults at each kind of request; return the results, or why there are none."""
    runner = make_runner(replace(trial, faults=[REQUEST_FAULTS]), judged)
    for found in fault_sequence.run_all_faults(runner):  # those that measure the TTL
        if not isinstance(found, SkippedFault):
            main.print_row(found[0], trial.program, trial.limits)
    return main.run_request_faults(runner)


def unexpected_exits(judged: Judged) -> dict[int, Exit]:
    """Return the last exit of each replica that exited without a fault."""
    return {end.who: end for finding, _ in judged for end in finding.exits}


def print_failures(judged: Judged) -> None:
    """Print each violation."""
    main.print_entries([outputs.make_entry(*it) for it in judged if it[1].wrong])


def print_inconclusive(judged: Judged) -> None:
    """Print the inconclusive findings."""
    main.print_entries([outputs.make_entry(*it) for it in judged if it[1].doubt])


def print_sigterm_note(judged: Judged) -> None:
    """Print a warning if the program ignores SIGTERM as PID 1."""
    if any(finding.ignores_sigterm for finding, _ in judged):
        click.echo(main.SIGTERM_IGNORED_NOTE)


def longest_idle(cpu: CpuMonitor, who: int, begin: int, end: int) -> int:
    """Return the longest time (ns) for which a replica was idle in [begin, end]."""
    gaps = find_gaps(cpu.busy_intervals(who), begin, end)
    return max((right - left for left, right in gaps), default=0)


def write_try_junit(path: Path, judged: Judged, unsettled: str | None = None) -> None:
    """Write JUnit XML; `unsettled` says what else keeps the run from passing."""
    entries = [outputs.make_entry(*it) for it in judged]
    if unsettled:
        entries.append(outputs.Entry("coverage", Decision.INCONCLUSIVE, unsettled))
    outputs.write_junit(path, entries)


def write_try_summary(path: Path, judged: Judged, resolution: float) -> None:
    """Append a table to a Markdown file."""
    entries = [outputs.make_entry(*it) for it in judged]
    append_markdown(path, [outputs.format_markdown(entries, resolution)])


def act_snippet(command: Sequence[str]) -> str:
    """Return code that reports an operation, in the program's language if recognized."""
    for pattern, line in ACT_SNIPPETS.items():
        if any(re.search(pattern, word) for word in command):
            return line
    return next(iter(ACT_SNIPPETS.values()))


def format_act_hint(program: Program) -> list[str]:
    """Return hints on how to get a verdict."""
    return [WORK_HINT, f"    {act_snippet(program.command)}"]
