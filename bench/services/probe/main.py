"""Implement `election-bench try`: test an unmodified program for split brain and failover."""

import errno
import json
import math
import os
import shlex
import tempfile
import time
from collections.abc import Iterable, Iterator, Mapping, Sequence
from functools import partial
from multiprocessing.connection import Connection
from pathlib import Path
from textwrap import shorten
from typing import Any, TextIO

import click
import msgspec

from bench._support.ci_output import append_markdown
from bench._support.plural import pluralize
from bench._support.progress_clock import note_progress, progress_by_clock
from bench._support.text_files import check_writable, escape_controls
from bench._support.verdict import Decision, Verdict
from bench.errors import BadInputError, HarnessError
from bench.services.infra import pid_namespace
from bench.services.infra.netns import namespace_hint
from bench.services.infra.supervisor import Supervisor
from bench.services.probe import fault_names, outputs
from bench.services.probe.at_requests.parallel_runner import (
    OUT_OF_TIME,
    POINT_MISSED,
    PointResult,
    ProbeSettings,
)
from bench.services.probe.at_requests.search import search_points
from bench.services.probe.at_requests.summary import (
    format_coverage,
    format_longer_search,
    format_reproduction,
    judge_point,
    summarize_points,
)
from bench.services.probe.failover_measurements import (
    Evidence,
    FaultFinding,
    Progress,
    SkippedFault,
    missing_evidence,
)
from bench.services.probe.fault_names import CLOCK_FAULTS, NO_FAULT, REQUEST_FAULTS, name_fault
from bench.services.probe.fault_sequence import (
    ASSUMED_FAILOVER,
    FaultRunner,
    Work,
    list_inapplicable,
    run_all_faults,
)
from bench.services.probe.judge_findings import (
    Judged,
    Judgement,
    Limits,
    effective_resolution,
    format_skipped,
    format_success,
    format_timeline,
)
from bench.services.probe.leader_faults import PATIENCE_FACTOR
from bench.services.probe.options import plan_probe as plan_probe
from bench.services.probe.outputs import Entry, make_entry
from bench.services.workload.program_replicas import omit_output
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


def report_disk_full(work: Work, pipe: Connection, folder: Path) -> None:
    """Run a supervisor's work, and send an error message if the disk is full."""
    try:
        work(pipe, folder)
    except OSError as error:
        if error.errno != errno.ENOSPC:
            raise
        pipe.send(f"cannot write {str(error.filename or folder)!r}: {DISK_FULL}")


SHOWN_COMMAND_LENGTH = 200  # characters
EXIT_CODES = {Decision.PASS: 0, Decision.FAIL: 1, Decision.INCONCLUSIVE: 3}
NO_SILENT_FAILOVER = "no replica took over from a paused or partitioned leader"
INTERRUPTED = "the run was interrupted"
TYPICAL_SEARCH_FAILOVERS = 40  # how many failover times the injection points take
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
    def entries(self) -> list[Entry]:
        """Return what every output renders: split brain by its duration, then all else in order."""
        ordered = sorted(self.judged, key=lambda it: -it[0].overlap if it[1].is_split_brain else 0)
        entries = [make_entry(*it) for it in ordered]
        entries += map(self.judge_skipped, self.evidence.skipped)
        if reason := self.find_open_question():
            entries.append(Entry(name_fault(REQUEST_FAULTS), Decision.INCONCLUSIVE, reason))
        return entries

    @property
    def verdict(self) -> Verdict:
        """Return the outcome of the run, and its reason."""
        return outputs.find_verdict(self.entries) or Verdict(Decision.PASS, self.format_pass())

    def judge_skipped(self, skipped: SkippedFault) -> Entry:
        """Return the entry of a fault that was not tested."""
        name = name_fault(skipped.fault)
        # It does not apply or only measures the TTL, or it depends on libfaketime
        is_optional = skipped.fault not in self.trial.faults or skipped.fault in CLOCK_FAULTS
        is_excused = is_optional and skipped.fault not in self.trial.named and self.judged
        outcome = None if is_excused and skipped.reason != INTERRUPTED else Decision.INCONCLUSIVE
        return Entry(name, outcome, f"{name} was not tested: {omit_output(skipped.reason)}")

    def find_open_question(self) -> str | None:
        """Return why the injection points allow no pass even without a violation, or None."""
        # A request that is sent only once, as in a handshake, is no point that could be tested
        required = [it for it in self.points if it.is_required]
        recurring = [it for it in required if it.skip_reason != POINT_MISSED]
        if 2 * len(recurring) < len(required):
            return f"tested {self.format_coverage()}, but most requests did not recur"
        for result in recurring:
            if why := result.skip_reason:
                how = "raise --for" if why == OUT_OF_TIME else result.point.describe()
                return f"tested {self.format_coverage()}, but {omit_output(why)}: {how}"
        return None

    @property
    def coverage(self) -> dict[str, dict[str, int]]:
        """Return how many faults and injection points were tested, and how many there are."""
        tested = sum(finding.fault != NO_FAULT for finding, _ in self.faults)
        skipped = sum(it.fault != REQUEST_FAULTS for it in self.evidence.skipped)
        reached = sum(bool(result.judged) for result in self.points)
        return {
            "faults": {"tested": tested, "total": tested + skipped},
            "injection_points": {"tested": reached, "total": len(self.points)},
        }

    def format_coverage(self) -> str:
        """Format these numbers as a part of a sentence."""
        nouns = (("in", "fault"), ("at", "injection point"))
        return " and ".join(
            f"{word} {count['tested']} of {pluralize(count['total'], noun)}"
            for (word, noun), count in zip(nouns, self.coverage.values(), strict=True)
            if count["total"]
        )

    def format_pass(self) -> str:
        """Format what a pass rests on."""
        findings = [finding for finding, _ in self.judged]
        limits = self.trial.limits
        what = "no split brain"
        is_coarse = any(it.pace.period_ns or it.overlap >= limits.resolution for it in findings)
        if longest_unseen := max(limits.overlap or 0, round(self.resolution, 1) * is_coarse):
            what = f"no overlap above {longest_unseen:g} s"
        longest = max((finding.gap for finding in findings), default=0)
        reason = f"{what} {self.format_coverage()}; longest leaderless time {longest:.1f} s"
        return "; ".join([reason, *self.list_tolerated()])

    def list_tolerated(self) -> Iterator[str]:
        """Yield what a pass has tolerated, and what it has left out."""
        findings = [finding for finding, _ in self.judged]
        back = [it for _, it in self.list_named_findings() if it.fault in fault_names.DEPOSING]
        if watched := [it.observed - it.ended for it in back if it.ended and it.failover]:
            yield f"an old leader was watched for only {min(watched):.1f} s after its return"
        stale = max((it.stale_leader.duration for it in findings if it.stale_leader), default=0)
        if stale >= self.trial.limits.resolution:
            yield f"longest stale leader {stale:.1f} s"
        claims = [it.split_brain.claimed - it.overlap for it in findings if it.split_brain]
        if max(claims, default=0) >= self.resolution:
            yield f"a blocked leader logged its end up to {max(claims):.1f} s late"
        if outdated := sum(it.outdated.count for it in findings if it.outdated):
            yield f"a store must reject {pluralize(outdated, 'operation')} with an outdated token"
        if any(finding.pace.takes_turns for finding in findings):
            yield "the replicas took turns"
        if exits := [end for finding, _ in self.faults for end in finding.unconfirmed_exits]:
            yield f"{pluralize(len(exits), 'unexpected exit')} did not reproduce"
        if untested := [it.fault for it in self.evidence.skipped] + self.list_unchosen():
            yield f"not tested: {', '.join(map(name_fault, untested))}"

    def list_unchosen(self) -> list[str]:
        """List the faults that apply to the program, and that `-f` or `--at` has left out."""
        inapplicable = list_inapplicable(self.trial.program, bool(self.trial.through))
        known = {it.fault for it in (*inapplicable, *self.evidence.skipped)}
        known |= {*self.trial.faults, *(finding.fault for finding, _ in self.faults)}
        return [fault for fault in fault_names.FAULTS if fault not in known]

    def list_caveats(self) -> list[str]:
        """List what a PASS does not cover; other verdicts have no caveats."""
        if self.exit_code != 0:
            return []
        caveats = format_success(self.trial.program, bool(self.trial.through)).splitlines()
        caveats += outputs.format_resolution_warning(self.resolution, self.trial.limits.resolution)
        lasted = [f"{name_fault(it.fault)} {it.duration:.1f} s" for it, _ in self.judged]
        unseen = "What a client does after a longer timeout was not tested."
        return [*caveats, f"The faults lasted: {', '.join(lasted)}. {unseen}"]

    def list_notes(self) -> list[str]:
        """List what was seen apart from the faults, and does not affect the verdict."""
        exits = {end.how: end for finding, _ in self.faults for end in finding.routine_exits}
        advice = "Standbys also do that without a fault, so something must restart them."
        return [
            f"A standby exited {how} after {end.waited:.1f} s. {advice}"
            for how, end in exits.items()
        ]

    @property
    def is_interrupted(self) -> bool:
        """Return whether the user ended the run."""
        return any(it.reason == INTERRUPTED for it in self.evidence.skipped)

    @property
    def exit_code(self) -> int:
        """Return the exit code of the command."""
        return EXIT_CODES[self.verdict.outcome]

    def list_named_findings(self) -> list[tuple[str, FaultFinding]]:
        """Return each fault and tested injection point with its name, and its worst outcome."""
        named = [(name_fault(finding.fault), finding) for finding, _ in self.faults]
        return named + [(it.point.describe(), it.worst()[0]) for it in self.points if it.judged]

    def as_json(self) -> dict[str, Any]:
        """Return the object that `--json` prints; it holds no output of the program."""
        faults = [
            {"fault": name_fault(it[0].fault), **make_entry(*it).as_json()} for it in self.faults
        ]
        points = [
            {
                "at": result.point.describe(),
                **make_entry(*judge_point(result)).as_json(),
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
            "caveats": self.list_caveats(),
            "notes": self.list_notes(),
            "findings": [{"fault": it.name, **it.as_json()} for it in self.entries],
            "coverage": self.coverage,
            "faults": faults,
            "injection_points": points,
            "not_tested": {name: omit_output(reason) for name, reason in skipped.items()},
            "resolution_s": round(self.resolution, 3),
            "duration_s": round(self.faults_s + self.points_s, 1),
        }


def try_service(
    junit: str | None,
    markdown: str | None,
    out: str | None = None,
    as_json: TextIO | None = None,
    **options: Any,
) -> int:
    """Probe a program, print the report, and return the exit code."""
    report = probe_and_report(junit, markdown, out, **options)
    if as_json is not None:
        click.echo(json.dumps(report.as_json(), indent=2), as_json)
    if report.is_interrupted:
        raise KeyboardInterrupt
    return report.exit_code


def probe_and_report(
    junit: str | None = None, markdown: str | None = None, out: str | None = None, **options: Any
) -> ProbeReport:
    """Probe a program, write the files that are named, and print and return the report."""
    trial = plan_probe(**options)
    for option, file in (("junit", junit), ("markdown", markdown), ("out", out)):
        if file:
            check_writable(option, Path(file))
    report = run_probe(trial)
    verdict = escape_controls(report.verdict.format_line())
    advice = outputs.list_advice(report.entries)
    notes = [verdict, *advice, *report.list_notes(), *report.list_caveats()]
    if junit:
        outputs.write_junit(Path(junit), report.entries, notes)
    if markdown:
        table = outputs.format_markdown(report.entries, trial.limits.resolution)
        append_markdown(Path(markdown), [*notes, table])
    if out:
        outputs.write_timeline(Path(out), report.list_named_findings())
    print_report(report)
    return report


@progress_by_clock()
def run_probe(trial: ProbeSettings) -> ProbeReport:
    """Inject every chosen fault, and print a table row for each.

    An interrupt ends it with the findings so far.
    """
    trial = msgspec.structs.replace(trial, program=fall_back_to_service(trial.program))
    click.echo(describe_trial(trial.program, trial.n, trial.through))
    failover = trial.expected_failover or ASSUMED_FAILOVER
    in_vain = format_duration(2 * PATIENCE_FACTOR * trial.limits.patience)  # it is rerun
    estimate = format_estimate(trial, trial.faults, failover)
    click.echo(f"Expect {estimate}; a fault that leaves no leader adds {in_vain}.")
    print_cells(outputs.list_columns(trial.program.reports_terms))
    began = time.monotonic()
    runner = FaultRunner(trial, receive)
    judged: list[tuple[FaultFinding, Judgement]] = []
    skipped: list[SkippedFault] = []
    results: Sequence[PointResult] = []
    before = 0.0
    try:
        for found in run_all_faults(runner):
            if isinstance(found, SkippedFault):
                skipped.append(found)
                continue
            judged.append(found)  # before its row, on which the user may interrupt
            finding, _ = found
            print_row(finding, trial.program, trial.limits)
            left = [fault for fault in trial.faults if fault not in runner.tried]
            if finding.fault not in (*trial.faults, NO_FAULT):
                print_remark("that fault was added, since its failover time stands in for the TTL")
            if left and finding.failover and [*runner.failovers] == [finding.fault]:
                print_remark(f"still {format_estimate(trial, left, finding.failover)}")
        require_evidence(judged, runner.evidence)
        before = time.monotonic() - began
        if REQUEST_FAULTS in trial.faults and REQUEST_FAULTS not in {it.fault for it in skipped}:
            results, reason = run_request_faults(runner)
            if reason:
                skipped.append(SkippedFault(REQUEST_FAULTS, reason))
    except KeyboardInterrupt:
        done = {finding.fault for finding, _ in judged} | {it.fault for it in skipped}
        skipped += [SkippedFault(it, INTERRUPTED) for it in trial.faults if it not in done]
    if not any(verdict.wrong for _, verdict in [*judged, *summarize_points(results)]):
        check_disk_space([*(it.reason for it in skipped), *(it.skip_reason for it in results)])
    if trial.at is not None and skipped and skipped[0].reason != INTERRUPTED:
        raise BadInputError(f"--at: {skipped[0].reason}")
    evidence = msgspec.structs.replace(runner.evidence, skipped=[*trial.inapplicable, *skipped])
    took = time.monotonic() - began - before
    return ProbeReport(trial, judged, results, evidence, before, took)


def format_estimate(trial: ProbeSettings, left: Sequence[str], failover: float) -> str:
    """Format how long the faults that are `left` take if a failover takes that many seconds."""
    faults = [fault for fault in left if fault != REQUEST_FAULTS]
    if find_libfaketime() is None:
        faults = [fault for fault in faults if fault not in CLOCK_FAULTS]
    parts = []
    if faults:
        waiting = trial.limits.patience * sum(awaits_timeout(trial.program, it) for it in faults)
        duration = format_duration(fault_names.estimate_seconds(faults, failover) + waiting)
        parts.append(f"{duration} for {pluralize(len(faults), 'fault')}")
    if trial.at is not None:
        parts.append(f"{format_duration(10 * failover + 10)} for one injection point")
    elif REQUEST_FAULTS in trial.faults:
        # The essential points and the reruns of a failure are not limited by `--for`
        search_time = trial.search_time
        if not trial.deep:
            search_time = min(search_time, TYPICAL_SEARCH_FAILOVERS * failover)
        duration = format_duration(search_time + 10 * failover)
        parts.append(f"{duration} for injection points")
    return f"about {' and '.join(parts)} if a failover takes {failover:.1f} s"


def awaits_timeout(program: Program, fault: str) -> bool:
    """Return whether a fault typically takes all of `--timeout` with a correct program."""
    if fault == fault_names.CUT:
        return not (program.leads or program.ask)
    if fault in (*fault_names.ABANDONING, fault_names.RESTART):
        return program.logs_jobs
    return fault in fault_names.ISOLATING


def format_duration(seconds: float) -> str:
    """Format an estimate, rounded up to 10 s or to half a minute."""
    if seconds <= 90:
        return f"{10 * math.ceil(seconds / 10)} s"
    return f"{math.ceil(seconds / 30) / 2:g} min"


def print_report(report: ProbeReport) -> None:
    """Print the findings, then what was not tested, and the verdict."""
    print_entries(report.entries)
    if any(finding.ignores_sigterm for finding, _ in report.faults):
        click.echo(SIGTERM_IGNORED_NOTE)
    notes = [
        *format_reproduction(report.trial, report.points),
        *format_coverage(report.points),
        *format_longer_search(report.trial, report.points, report.points_s),
        *format_skipped(report.evidence.skipped),
        *report.list_notes(),
    ]
    stops = report.trial.program.stops
    if stops and report.faults and not report.evidence.stopped:
        notes.append(f"No replica printed a line that matches --stops {stops!r}.")
    if notes := [*notes, *report.list_caveats()]:
        click.echo("\n" + escape_controls("\n".join(notes).strip()))
    click.echo(f"\n{escape_controls(report.verdict.format_line())}")


def print_row(finding: FaultFinding, program: Program, limits: Limits) -> None:
    """Print the table row of one fault."""
    print_cells(outputs.list_cells(finding, limits.resolution, program.reports_terms))


def print_cells(cells: Sequence[str]) -> None:
    """Print a line of the table."""
    name, *times = cells
    click.echo(f"{name:<18}" + "".join(f"{time:>14}" for time in times))


def run_request_faults(runner: FaultRunner) -> tuple[Sequence[PointResult], str | None]:
    """Inject faults at each kind of request, and print the worst outcomes.

    Return the results, and the reason if the search was skipped.
    """
    trial = runner.trial
    if trial.at is None:
        failover = runner.silent_failover
        if failover is None:
            return [], NO_SILENT_FAILOVER
        trial = msgspec.structs.replace(
            trial,
            longest=runner.ttl,
            pace=runner.pace,
            pause_fails_over=failover.fault == fault_names.PAUSE,
        )
    trial = msgspec.structs.replace(trial, end=time.monotonic() + trial.search_time)
    results: Sequence[PointResult] = []
    for found in runner.receive(partial(search_points, trial)):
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


def require_evidence(judged: Judged, evidence: Evidence) -> None:
    """Refuse to pass a program when the observations prove nothing."""
    if any(verdict.wrong for _, verdict in judged):
        return
    if lack := missing_evidence(evidence):
        raise BadInputError(lack)


def print_entries(entries: Sequence[Entry]) -> None:
    """Print each violation and inconclusive finding with its timeline, and then the advice."""
    for it in entries:
        if it.finding and it.reason:
            click.echo("\n".join((f"\n{it.name}: {it.reason}", *format_timeline(it.finding))))
    if advice := outputs.list_advice(entries):
        click.echo("\n".join(("", *advice)))


def print_remark(text: str) -> None:
    """Print a remark between the rows of the table, on standard error."""
    click.echo(f"  ({text})", err=True)


def receive(work: Work) -> Iterator[Any]:
    """Run `work` under a supervisor, yield what it sends, and clean up afterwards.

    Raises:
        BadInputError: if the program cannot be probed.
    """
    try:
        supervisor = Supervisor(partial(report_disk_full, work))
    except OSError as failure:
        check_disk_space([str(failure)])
        raise
    note_progress("setting up")
    try:
        while True:
            match supervisor.pipe.recv():
                case None:
                    return
                case str(error):
                    raise BadInputError(escape_controls(add_disk_hint(error)))
                case Progress(text):
                    note_progress(text)
                case found:
                    yield found
    except EOFError:
        raise HarnessError("the process that runs the replicas was killed") from None
    finally:
        supervisor.close()
