"""Define the result that the Python API returns for `try`."""

from collections.abc import Iterator

import msgspec

from bench.services.probe.failover_measurements import FaultFinding
from bench.services.probe.judge_findings import Judgement
from bench.services.probe.main import ProbeReport


class TriedFault(msgspec.Struct, frozen=True, kw_only=True):
    """The worst outcome of a fault or of an injection point."""

    name: str  # of the fault, or the injection point in the syntax of `--at`
    leaderless: float  # the longest leaderless time, in seconds
    overlap: float  # duration of split brain, in seconds
    wrong: str = ""  # the violation, in sentences; empty if there is none
    doubt: str = ""  # why the outcome is inconclusive; empty if it is not
    times: int = 1  # number of attempts
    seen: int = 0  # how many of them failed or were inconclusive
    duration: float = 0  # how long the fault lasted, in seconds


class Tried(msgspec.Struct, frozen=True):
    """What `try_service` found out about a program."""

    sound: bool  # whether there was no split brain, and a leader always emerged again
    found: list[TriedFault]  # each fault and injection point that was tested
    untried: dict[str, str]  # each that was skipped, with the reason
    # the shortest split brain that would have been detected, in seconds
    least: float = 0
    verdict: str | None = None  # PASS, FAIL or INCONCLUSIVE
    reason: str | None = None  # as in the last line of `try`

    def __str__(self) -> str:
        """List the failed and inconclusive faults."""
        bad = [it for it in self.found if it.wrong or it.doubt]
        lines = [f"{it.name}: {it.wrong or it.doubt}" for it in bad]
        return "\n".join(lines) or f"{self.verdict}: {self.reason}"


def make_result(report: ProbeReport) -> Tried:
    """Convert the internal report to the public result."""
    skipped = {it.fault: it.reason for it in report.evidence.skipped}
    skipped |= {it.point.describe(): it.skip_reason for it in report.points if it.skip_reason}
    found = [*list_tried_faults(report), *list_tried_points(report)]
    outcome, reason = report.verdict
    return Tried(report.exit_code == 0, found, skipped, report.resolution, outcome.value, reason)


def describe_outcome(name: str, finding: FaultFinding, verdict: Judgement) -> TriedFault:
    """Convert the outcome of a single attempt."""
    return TriedFault(
        name=name,
        leaderless=finding.gap,
        overlap=finding.overlap,
        duration=finding.duration,
        wrong=verdict.wrong,
        doubt=verdict.doubt,
        seen=int(bool(verdict.wrong or verdict.doubt)),
    )


def list_tried_faults(report: ProbeReport) -> Iterator[TriedFault]:
    """Yield the outcomes of the leader faults, each of which is injected once."""
    for finding, verdict in report.faults:
        yield describe_outcome(finding.fault, finding, verdict)


def list_tried_points(report: ProbeReport) -> Iterator[TriedFault]:
    """Yield the outcomes at the tested injection points; only reproduced failures count."""
    for result in report.points:
        if not result.judged:
            continue
        finding, verdict = result.worst()
        if not result.is_confirmed:
            verdict = Judgement()
        worst = describe_outcome(result.point.describe(), finding, verdict)
        yield msgspec.structs.replace(worst, times=len(result.judged), seen=result.count_suspect())
