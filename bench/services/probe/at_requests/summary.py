"""Summarize the outcomes at the injection points as table rows and sentences."""

import math
import shlex
from collections.abc import Sequence

import msgspec

from bench._support.shell_commands import format_command
from bench.services.probe.at_requests.parallel_runner import (
    OUT_OF_TIME,
    PointResult,
    ProbeSettings,
    find_suspects,
    severity,
)
from bench.services.probe.failover_measurements import FaultFinding
from bench.services.probe.injection_points import TEMPLATES
from bench.services.probe.judge_findings import Judged, Judgement

TIME_MARGIN = 15.0  # seconds for the last injections to finish, and for reruns
MAX_LISTED_POINTS = 5  # for each skip reason


def summarize_points(results: Sequence[PointResult]) -> Judged:
    """Return a row for each kind of fault, with its worst outcome."""
    tested = [result for result in results if result.judged]
    rows = []
    for kind in TEMPLATES:
        if own := [judge_point(result) for result in tested if result.point.fault == kind]:
            rows.append(max(own, key=severity))
    return rows


def judge_point(result: PointResult) -> tuple[FaultFinding, Judgement]:
    """Return the worst attempt at a point.

    A failure that did not reproduce is inconclusive, since a busy machine may have caused it.
    """
    finding, verdict = result.worst()
    if verdict.wrong and result.is_unresolved:
        verdict = Judgement(doubt=verdict.wrong, advice=verdict.advice)
    return finding, add_reproduction(verdict, result)


def add_reproduction(verdict: Judgement, result: PointResult) -> Judgement:
    """Append the injection point and its reproduction rate to a verdict."""
    seen = "Seen only" if result.is_unresolved else "Reproduced"
    when = f"{seen} {result.count_suspect()}/{len(result.judged)}: {result.point.describe()}."
    wrong, doubt = (f"{text}\n{when}" if text else "" for text in (verdict.wrong, verdict.doubt))
    return msgspec.structs.replace(verdict, wrong=wrong, doubt=doubt)


def format_coverage(results: Sequence[PointResult]) -> list[str]:
    """Format how many injection points were tested, and which were skipped and why."""
    if not results:
        return []
    tried = sum(bool(result.judged) for result in results)
    lines = ["", f"Tested {tried} of {len(results)} injection points."]
    reasons = dict.fromkeys(result.skip_reason for result in results if not result.judged)
    for reason in reasons:
        left = [it.point.describe() for it in results if not it.judged and it.skip_reason == reason]
        lines.append(f"Not tested, because {reason}:")
        lines += [f"    {point}" for point in left[:MAX_LISTED_POINTS]]
        if len(left) > MAX_LISTED_POINTS:
            lines.append(f"    and {len(left) - MAX_LISTED_POINTS} more")
    return lines


def format_reproduction(trial: ProbeSettings, results: Sequence[PointResult]) -> list[str]:
    """Format the commands that reproduce each suspicious injection point."""
    suspects = find_suspects(results)
    if not suspects:
        return []
    again = format_try_command(trial, at=suspects[0].point.describe())
    lines = [""] if trial.at else ["", "To repeat a point that failed:", f"    {again}"]
    for result in suspects[:MAX_LISTED_POINTS]:
        times = f"Seen {result.count_suspect()}/{len(result.judged)}"
        lines.append(f"{times} with --at {shlex.quote(result.point.describe())}")
    return lines


def format_longer_search(
    trial: ProbeSettings, results: Sequence[PointResult], took: float
) -> list[str]:
    """Format the command that has enough time for the skipped injection points.

    The tested ones `took` that many seconds.
    """
    left = [result for result in results if result.skip_reason == OUT_OF_TIME]
    if not left:
        return []
    tried = max(1, len(results) - len(left))
    needed = took * len(results) / tried + TIME_MARGIN
    minutes = math.ceil(needed / 60)
    return [
        f"To test all of them, in about {minutes} min:",
        f"    {format_try_command(trial, for_=f'{minutes}m')}",
    ]


def format_try_command(trial: ProbeSettings, at: str | None = None, for_: str | None = None) -> str:
    """Format the `try` command for the same program, at one point or with more time."""
    more = ["--at", at] if at else ["--for", str(for_)]
    return format_command("try", *trial.options, *more, "--", *trial.typed_command)
