"""Implement `election-bench try`: test an unmodified program for split brain and failover."""

import errno
import json
import math
import os
import shlex
import tempfile
import time
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from functools import partial
from multiprocessing.connection import Connection
from pathlib import Path
from textwrap import shorten
from typing import Any, TextIO

import click
import msgspec

from bench._support.plural import pluralize
from bench._support.text_files import check_writable, escape_controls
from bench._support.verdict import Outcome, Verdict
from bench.errors import BadInputError, HarnessError
from bench.services.infra import pid_namespace
from bench.services.infra.netns import namespace_hint
from bench.services.infra.supervisor import Supervisor
from bench.services.probe.at_requests.inject import NO_SUCCESSOR
from bench.services.probe.at_requests.parallel_runner import (
    PointResult,
    ProbeSettings,
    find_suspects,
)
from bench.services.probe.at_requests.search import search_points
from bench.services.probe.at_requests.summary import (
    format_coverage,
    format_longer_search,
    format_reproduction,
    summarize_points,
)
from bench.services.probe.failover_measurements import (
    Evidence,
    Finding,
    SkippedFault,
    missing_evidence,
)
from bench.services.probe.fault_names import (
    CLOCK_FAULTS,
    PAUSE,
    REQUEST_FAULTS,
    estimate_seconds,
    name_fault,
)
from bench.services.probe.fault_sequence import ASSUMED_FAILOVER, probe
from bench.services.probe.judge_findings import (
    Judged,
    Judgement,
    Limits,
    effective_resolution,
    format_missed,
    format_resolution_warning,
    format_skipped,
    format_success,
    format_timeline,
    judge,
    list_cells,
    list_columns,
    write_timeline,
    write_try_junit,
    write_try_summary,
)
from bench.services.probe.multi_step_faults import SCRIPTS
from bench.services.probe.options import plan_probe as plan_probe
from bench.services.workload.program_replicas import Exit, format_last_output
from bench.services.workload.program_spec import Program
from bench.services.workload.replica_setup import find_libfaketime

DISK_FULL = os.strerror(errno.ENOSPC)  # programs report a full disk in these words too


def add_disk_hint(reason: str) -> str:
    """Append a hint about TMPDIR to `reason` if it reports a full disk."""
    if DISK_FULL not in reason:
        return reason
    folder = tempfile.gettempdir()
    return f"{reason}; a trial's files are in {folder}, unless TMPDIR names another directory"


def check_disk_space(reasons: Iterable[str | None]) -> None:
    """Raise BadInputError if something was skipped because the disk is full."""
    for reason in filter(None, reasons):
        if DISK_FULL in reason:
            raise BadInputError(add_disk_hint(reason))


def report_disk_full(
    work: Callable[[Connection, Path], None], pipe: Connection, folder: Path
) -> None:
    """Run a supervisor's work, and send an error message if the disk is full."""
    try:
        work(pipe, folder)
    except OSError as error:
        if error.errno != errno.ENOSPC:
            raise
        pipe.send(f"cannot write {str(error.filename or folder)!r}: {DISK_FULL}")


SHOWN_COMMAND_LENGTH = 200  # characters
EXIT_CODES = {Outcome.PASS: 0, Outcome.FAIL: 1, Outcome.INCONCLUSIVE: 3}
NO_EVIDENCE = Evidence(connections={}, stopped=False, skipped=[])
SIGTERM_IGNORED_NOTE = """
The program did not react to SIGTERM: it has no handler, and Linux drops such signals for PID 1 of a
container. Docker would kill it after 10 s and Kubernetes after 30 s; here it was killed at once.
Handle SIGTERM, or start the container with docker run --init."""


class ProbeReport(msgspec.Struct, frozen=True):
    """Everything that `try` observed.

    Attributes:
        faults: the outcome of each leader fault.
        points: the outcome at each injection point.
        evidence: which endpoints and patterns were exercised, and which faults were skipped.
        faults_s: seconds spent on the leader faults.
        points_s: seconds spent on the injection points.
    """

    trial: ProbeSettings
    faults: Judged
    points: Sequence[PointResult]
    evidence: Evidence
    faults_s: float = 0
    points_s: float = 0

    @property
    def judged(self) -> Judged:
        """Return the outcome of each leader fault, then the worst of each request fault."""
        return [*self.faults, *summarize_points(self.points)]

    @property
    def resolution(self) -> float:
        """Return the shortest split brain that would have been detected, in seconds."""
        at_points = [finding for result in self.points for finding, _ in result.judged]
        findings = [*(finding for finding, _ in self.faults), *at_points]
        return effective_resolution(findings, self.trial.program, self.trial.limits.resolution)

    @property
    def verdict(self) -> Verdict:
        """Return the outcome, and the first finding that decides it."""
        judged = [(name_fault(finding.fault), verdict) for finding, verdict in self.judged]
        wrong = [(name, verdict.wrong) for name, verdict in judged if verdict.wrong]
        if wrong:
            return Verdict(Outcome.FAIL, format_reason(wrong))
        if exits := unexpected_exits(self.faults):
            return Verdict(Outcome.FAIL, format_exit(exits[min(exits)]))
        if doubts := [(name, verdict.doubt) for name, verdict in judged if verdict.doubt]:
            return Verdict(Outcome.INCONCLUSIVE, format_reason(doubts))
        if reason := self.find_open_question():
            return Verdict(Outcome.INCONCLUSIVE, reason)
        return Verdict(Outcome.PASS, self.format_pass())

    def find_open_question(self) -> str | None:
        """Return why the absence of a violation is not a pass, or None if it is one."""
        for result in self.points:
            point = result.point.describe()
            if result.is_unresolved:
                return f"a failure was not rerun before --for ran out: {point}"
            if result.is_essential and result.skip_reason == NO_SUCCESSOR:
                return f"{NO_SUCCESSOR}: {point}"
        for it in self.evidence.skipped:
            # Clock faults depend on an optional library
            is_expected = it in self.trial.inapplicable or it.fault in CLOCK_FAULTS
            if not is_expected or not self.judged:
                return f"{name_fault(it.fault)} was not injected: {it.reason}"
        return None

    def format_pass(self) -> str:
        """Format what a pass rests on."""
        tested = sum(bool(result.judged) for result in self.points)
        where = []
        if self.faults:
            where.append(f"in {pluralize(len(self.faults), 'fault')}")
        if self.points:
            where.append(f"at {tested} of {pluralize(len(self.points), 'injection point')}")
        findings = [finding for finding, _ in self.judged]
        limits = self.trial.limits
        what = "no split brain"
        if limits.overlap and any(it.overlap >= limits.resolution for it in findings):
            what = f"no overlap above {limits.overlap:g} s"
        longest = max((finding.gap for finding in findings), default=0)
        reason = f"{what} {' and '.join(where)}; longest leaderless time {longest:.1f} s"
        stale = max((it.stale_leader.duration for it in findings if it.stale_leader), default=0)
        if stale >= limits.resolution:
            reason += f", longest stale leader {stale:.1f} s"
        if flukes := find_suspects(self.points):
            reason += f"; {pluralize(len(flukes), 'failure')} did not reproduce"
        if exits := [end for finding, _ in self.faults for end in finding.unconfirmed_exits]:
            reason += f"; {pluralize(len(exits), 'unexpected exit')} did not reproduce"
        return reason

    @property
    def exit_code(self) -> int:
        """Return the exit code of the command."""
        return EXIT_CODES[self.verdict.outcome]

    def list_named_findings(self) -> list[tuple[str, Finding]]:
        """Return each fault and tested injection point with its name, and its worst outcome."""
        named = [(name_fault(finding.fault), finding) for finding, _ in self.faults]
        return named + [(it.point.describe(), it.worst()[0]) for it in self.points if it.judged]

    def as_json(self) -> dict[str, Any]:
        """Return the object that `--json` prints; it holds no output of the program."""
        faults = [
            {"fault": name_fault(finding.fault), **describe_outcome(finding, verdict)}
            for finding, verdict in self.faults
        ]
        points = [
            {
                "at": result.point.describe(),
                **describe_outcome(*result.worst()),
                "attempts": len(result.judged),
                "failures": result.count_suspect(),
                "confirmed": result.is_confirmed,
            }
            for result in self.points
            if result.judged
        ]
        skipped = {name_fault(it.fault): it.reason for it in self.evidence.skipped}
        skipped |= {it.point.describe(): it.skip_reason for it in self.points if it.skip_reason}
        return {
            **self.verdict.as_json(),
            "faults": faults,
            "injection_points": points,
            "not_tested": skipped,
            "resolution_s": round(self.resolution, 3),
            "duration_s": round(self.faults_s + self.points_s, 1),
        }


def describe_outcome(finding: Finding, verdict: Judgement) -> dict[str, Any]:
    """Return the JSON keys that faults and injection points share."""
    outcome = Outcome.INCONCLUSIVE if verdict.doubt else Outcome.PASS
    stale = finding.stale_leader
    return {
        "verdict": Outcome.FAIL if verdict.wrong else outcome,
        "reason": verdict.wrong or verdict.doubt or None,
        "replica": finding.victim + 1,
        "leaderless_s": round(finding.gap, 3),
        "split_brain_s": round(finding.overlap, 3),
        "stale_leader_s": round(stale.duration, 3) if stale else None,
    }


def format_reason(findings: Sequence[tuple[str, str]]) -> str:
    """Format the first sentence of the first fault's finding, and name the other faults."""
    (name, text), *others = findings
    sentence = text.splitlines()[0].partition(". ")[0].removesuffix(".")
    reason = f"{name}: {sentence[0].lower()}{sentence[1:]}"
    if others:
        reason += f" (also: {', '.join(other for other, _ in others)})"
    return reason


def format_exit(end: Exit) -> str:
    """Describe an unprovoked exit."""
    return f"replica {end.who + 1} exited {end.how}, although no fault was injected into it"


def try_service(
    junit: str | None,
    markdown: str | None,
    out: str | None = None,
    as_json: TextIO | None = None,
    **options: Any,
) -> int:
    """Probe a program, print the report, and return the exit code."""
    trial = plan_probe(**options)
    for option, file in (("junit", junit), ("markdown", markdown), ("out", out)):
        if file:
            check_writable(option, Path(file))
    report = run_probe(trial)
    if junit:
        write_try_junit(Path(junit), report.judged)
    if markdown:
        write_try_summary(Path(markdown), report.judged, trial.limits.resolution)
    if out:
        write_timeline(Path(out), report.list_named_findings())
    print_report(report)
    if as_json is not None:
        click.echo(json.dumps(report.as_json(), indent=2), as_json)
    return report.exit_code


def run_probe(trial: ProbeSettings) -> ProbeReport:
    """Inject every chosen fault, and print a table row for each."""
    trial = msgspec.structs.replace(trial, program=fall_back_to_service(trial.program))
    click.echo(describe_trial(trial.program, trial.n, trial.through))
    click.echo(format_estimate(trial))
    print_cells(list_columns(trial.program.reports_terms))
    began = time.monotonic()
    judged: Judged = []
    evidence = NO_EVIDENCE
    if chosen := [fault for fault in trial.faults if fault != REQUEST_FAULTS]:
        timeout = trial.limits.patience
        work = partial(probe, trial.program, trial.n, trial.through, timeout, chosen=chosen)
        judged, evidence = run_leader_faults(work, trial.program, trial.limits)
        if PAUSE not in chosen:  # only that fault certainly makes a running leader step down
            evidence = msgspec.structs.replace(evidence, stopped=True)
        check_evidence(judged, evidence, trial.program)
    skipped = [*trial.inapplicable, *evidence.skipped]
    results: Sequence[PointResult] = []
    reason = None
    before = time.monotonic() - began
    if REQUEST_FAULTS in trial.faults:
        reason = search_skip_reason(trial, judged)
        if not reason:
            results, reason = run_request_faults(trial, judged)
    if not any(verdict.wrong for _, verdict in [*judged, *summarize_points(results)]):
        check_disk_space([reason, *(result.skip_reason for result in results)])
    if reason and trial.at is not None:
        raise BadInputError(f"--at: {reason}")
    if reason:
        skipped.append(SkippedFault(REQUEST_FAULTS, reason))
    evidence = msgspec.structs.replace(evidence, skipped=skipped)
    took = time.monotonic() - began - before
    return ProbeReport(trial, judged, results, evidence, before, took)


def format_estimate(trial: ProbeSettings) -> str:
    """Format how long the run will take, and what that assumes."""
    failover = trial.expected_failover or ASSUMED_FAILOVER
    faults = [fault for fault in trial.faults if fault != REQUEST_FAULTS]
    if {*faults} & {*CLOCK_FAULTS} and find_libfaketime() is None:
        faults = [fault for fault in faults if fault not in CLOCK_FAULTS]
    parts = []
    if faults:
        duration = format_duration(estimate_seconds(faults, failover))
        parts.append(f"{duration} for {pluralize(len(faults), 'fault')}")
    if trial.at is not None:
        parts.append(f"{format_duration(10 * failover + 10)} for one injection point")
    elif REQUEST_FAULTS in trial.faults:
        # The essential points and the reruns of a failure are not limited by `--for`
        duration = format_duration(trial.search_time + 10 * failover)
        parts.append(f"{duration} for injection points")
    slower = f"a fault that leaves no leader adds {trial.limits.patience:g} s"
    return f"Expect about {' and '.join(parts)} if a failover takes {failover:g} s; {slower}."


def format_duration(seconds: float) -> str:
    """Format an estimate, rounded up to 10 s or to half a minute."""
    if seconds <= 90:
        return f"{10 * math.ceil(seconds / 10)} s"
    return f"{math.ceil(seconds / 30) / 2:g} min"


def print_report(report: ProbeReport) -> None:
    """Print the findings, then what was not tested, and the verdict."""
    print_failures(report.judged)
    print_inconclusive(report.judged)
    for line in format_reproduction(report.trial, report.points):
        click.echo(line)
    print_sigterm_note(report.faults)
    notes = [
        *format_coverage(report.points),
        *format_longer_search(report.trial, report.points, report.points_s),
        *format_skipped(report.evidence.skipped),
    ]
    if report.exit_code == 0:
        notes += format_success(report.trial.program, bool(report.trial.through)).splitlines()
        notes += format_resolution_warning(report.resolution, report.trial.limits.resolution)
    if notes:
        click.echo("\n" + escape_controls("\n".join(notes).strip()))
    click.echo(f"\n{escape_controls(report.verdict.format_line())}")


def run_leader_faults(
    work: Callable[[Connection, Path], None], program: Program, limits: Limits
) -> tuple[Judged, Evidence]:
    """Run the leader faults, printing a row as each ends; return findings and evidence."""
    judged = []
    evidence = NO_EVIDENCE
    for found in receive(work):
        if isinstance(found, Evidence):
            evidence = found
            continue
        print_row(found, program, limits)
        judged.append((found, judge(found, program, limits)))
    return judged, evidence


def print_row(finding: Finding, program: Program, limits: Limits) -> None:
    """Print the table row of one fault."""
    print_cells(list_cells(finding, limits.resolution, program.reports_terms))


def print_cells(cells: Sequence[str]) -> None:
    """Print a line of the table."""
    name, *times = cells
    click.echo(f"{name:<18}" + "".join(f"{time:>14}" for time in times))


def search_skip_reason(trial: ProbeSettings, judged: Judged) -> str | None:
    """Return why faults cannot be injected at requests, or None if they can."""
    if judged and not max_failover_time(judged) and any(verdict.wrong for _, verdict in judged):
        return "no failover succeeded"
    return None


def max_failover_time(judged: Judged) -> float:
    """Return the longest failover time after a fault of the leader, in seconds."""
    times = [finding.failover or 0 for finding, _ in judged if finding.fault not in SCRIPTS]
    return max(times, default=0)


def run_request_faults(
    trial: ProbeSettings, judged: Judged
) -> tuple[Sequence[PointResult], str | None]:
    """Inject faults at each kind of request, and print the worst outcomes.

    Return the results, and the reason if the search was skipped.
    """
    pauses = (finding.failover is not None for finding, _ in judged if finding.fault == PAUSE)
    trial = msgspec.structs.replace(
        trial,
        end=time.monotonic() + trial.search_time,
        longest=max_failover_time(judged),
        pause_fails_over=next(pauses, None),
    )
    results: Sequence[PointResult] = []
    for found in receive(partial(search_points, trial)):
        if isinstance(found, SkippedFault):
            return [], found.reason
        if isinstance(found, int):
            click.echo(f"at {pluralize(found, 'injection point')} (requests to the backend):")
        else:
            results = found
    for finding, _ in summarize_points(results):
        print_row(finding, trial.program, trial.limits)
    return results, None


def fall_back_to_service(program: Program) -> Program:
    """Return the program, run as a plain service with a notice if containers are forbidden."""
    if not program.contained or pid_namespace.is_allowed():
        return program
    how = f"{namespace_hint()}, or write --as service"
    click.echo(f"This machine forbids containers, so the replicas run as services; {how}")
    return msgspec.structs.replace(program, contained=False)


def describe_trial(program: Program, nodes: int, services: Mapping[str, str]) -> str:
    """Return a line on what is tested."""
    what = f"{nodes} replicas of {shorten(shlex.join(program.command), SHOWN_COMMAND_LENGTH)}"
    if services:
        servers = [f"{service or 'the backend'} in {name}" for name, service in services.items()]
        what += f", through {' and '.join(servers)}"
    return what


def print_sigterm_note(judged: Judged) -> None:
    """Print a warning if the program ignores SIGTERM as PID 1."""
    if any(finding.ignores_sigterm for finding, _ in judged):
        click.echo(SIGTERM_IGNORED_NOTE)


def check_evidence(judged: Judged, evidence: Evidence, program: Program) -> None:
    """Refuse to pass a program when the observations prove nothing."""
    if any(verdict.wrong for _, verdict in judged):
        return
    for finding, verdict in judged:
        # A replica may also need no connection because it leads on regardless of the others
        if not finding.reached and not verdict.doubt:
            raise BadInputError(format_missed(finding))
    lack = missing_evidence(evidence, program)
    if lack:
        raise BadInputError(lack)


def unexpected_exits(judged: Judged) -> dict[int, Exit]:
    """Return the last exit of each replica that exited without a fault."""
    return {end.who: end for finding, _ in judged for end in finding.exits}


def print_failures(judged: Judged) -> None:
    """Print each violation."""
    for finding, verdict in judged:
        if verdict.wrong:
            print_finding(finding, verdict.wrong)
    for _, end in sorted(unexpected_exits(judged).items()):
        last = escape_controls(format_last_output(end.last))
        click.echo(f"\nUnexpected exit: {format_exit(end)}; {last}")


def print_inconclusive(judged: Judged) -> None:
    """Print the inconclusive findings."""
    for finding, verdict in judged:
        if verdict.doubt:
            print_finding(finding, verdict.doubt)


def print_finding(finding: Finding, text: str) -> None:
    """Print what was found after a fault, and the timeline."""
    click.echo("\n".join((f"\n{name_fault(finding.fault)}: {text}", *format_timeline(finding))))


def receive(work: Callable[[Connection, Path], None]) -> Iterator[Any]:
    """Run `work` under a supervisor, yield what it sends, and clean up afterwards.

    Raises:
        BadInputError: if the program cannot be probed.
    """
    try:
        supervisor = Supervisor(partial(report_disk_full, work))
    except OSError as error:
        check_disk_space([str(error)])
        raise
    try:
        while (found := supervisor.pipe.recv()) is not None:
            if isinstance(found, str):
                raise BadInputError(escape_controls(add_disk_hint(found)))
            yield found
    except EOFError:
        raise HarnessError("the process that runs the replicas was killed") from None
    finally:
        supervisor.close()
