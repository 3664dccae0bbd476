"""Define the list of findings of `try`, and render it as a verdict, a table and files for CI.

Files never contain the program's output, which could include passwords.
"""

import csv
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import msgspec

import bench._support.ci_output as ci
from bench._support.escaping import pad_decimals
from bench._support.text_tables import as_markdown, make_table
from bench._support.verdict import Decision, Verdict
from bench.services.probe.failover_measurements import FaultFinding
from bench.services.probe.fault_names import name_fault
from bench.services.probe.judge_findings import Judgement, format_overlap, format_time

TIMELINE_COLUMNS = ("fault", "time_s", "replica", "event", "term")


class Entry(msgspec.Struct, frozen=True):
    """What a run found out about one fault. Every output renders a list of these."""

    name: str
    outcome: Decision | None  # None if it was not tested, and a pass does not need it
    reason: str  # in sentences; empty on a pass
    finding: FaultFinding | None = None  # None if it was not tested
    advice: Sequence[str] = ()

    def format_headline(self) -> str:
        """Format the first sentence of the reason for the last line."""
        if self.finding is None:
            return self.reason
        sentence = self.reason.splitlines()[0].partition(". ")[0].removesuffix(".")
        return f"{self.name}: {sentence[0].lower()}{sentence[1:]}"

    def as_json(self) -> dict[str, Any]:
        """Return the verdict and the measurements as JSON keys."""
        keys: dict[str, Any] = {"verdict": self.outcome, "reason": self.reason or None}
        if self.finding is None:
            return keys
        stale = self.finding.stale_leader
        return keys | {
            "replica": self.finding.victim + 1,
            "duration_s": round(self.finding.duration, 3),
            "leaderless_s": round(self.finding.gap, 3),
            "split_brain_s": round(self.finding.overlap, 3),
            "stale_leader_s": round(stale.duration, 3) if stale else None,
        }


def make_entry(finding: FaultFinding, verdict: Judgement) -> Entry:
    """Return the entry of a fault that was tested."""
    reason = verdict.wrong or verdict.doubt
    return Entry(name_fault(finding.fault), verdict.outcome, reason, finding, verdict.advice)


def find_verdict(entries: Sequence[Entry]) -> Verdict | None:
    """Return the worst outcome with the reason of its first entry, or None if all allow a pass."""
    for outcome in (Decision.FAIL, Decision.INCONCLUSIVE):
        if found := [it for it in entries if it.outcome == outcome]:
            first, *rest = found
            others = ", ".join(it.name for it in rest if it.finding or not first.finding)
            also = f" (also: {others})" if others else ""
            return Verdict(outcome, first.format_headline() + also)
    return None


def list_advice(entries: Sequence[Entry]) -> list[str]:
    """Return each piece of advice once."""
    return [*dict.fromkeys(line for it in entries for line in it.advice)]


def list_columns(has_terms: bool) -> list[str]:
    """Return the headings of the table of faults."""
    columns = ["fault", "leaderless", "split brain"]
    return [*columns, "stale leader"] if has_terms else columns


def list_cells(finding: FaultFinding, resolution: float, has_terms: bool) -> list[str]:
    """Return the row of a fault in that table."""
    cells = [
        name_fault(finding.fault),
        format_time(finding.gap, resolution),
        format_overlap(finding, resolution),
    ]
    if has_terms:
        stale = finding.stale_leader
        cells.append(format_time(stale.duration if stale else 0, resolution))
    return cells


def write_timeline(path: Path, named: Sequence[tuple[str, FaultFinding]]) -> None:
    """Write as CSV when each of the named faults began and ended, and who led around it."""
    with path.open("w", newline="", encoding="utf-8") as file:
        writer = csv.writer(file)
        writer.writerow(TIMELINE_COLUMNS)
        for name, finding in named:
            events: list[tuple[float, int, str, int | None]] = [(0, finding.victim, "inject", None)]
            if finding.ended is not None:
                events.append((finding.ended, finding.victim, "heal", None))
            for it in finding.leaderships:
                events.append((it.begin, it.who, "lead", it.term))
                if it.end is not None:
                    events.append((it.end, it.who, "stop", it.term))
            for when, who, event, term in sorted(events, key=lambda event: event[0]):
                writer.writerow((name, pad_decimals(f"{when:.3f}"), who + 1, event, term))


def write_junit(path: Path, entries: Sequence[Entry], notes: Sequence[str] = ()) -> None:
    """Write JUnit XML with a test case for each entry; inconclusive ones fail too."""
    cases = [
        ci.JUnitCase("leader", it.name, it.reason.splitlines(), is_skipped=it.outcome is None)
        for it in entries
    ]
    ci.write_junit(path, "election-bench try", cases, "\n".join(notes))


def format_markdown(entries: Sequence[Entry], resolution: float) -> str:
    """Format the entries as a Markdown table."""
    has_terms = any(it.finding.stale_leader for it in entries if it.finding)
    columns = list_columns(has_terms)
    rows = []
    for it in entries:
        cells = [it.name] + [""] * (len(columns) - 1)
        if it.finding:
            cells = list_cells(it.finding, resolution, has_terms)
        rows.append((*cells, it.reason, it.outcome or "not tested"))
    return as_markdown(make_table((*columns, "finding", "verdict"), rows)) + "\n"


def format_resolution_warning(least: float, resolution: float) -> list[str]:
    """Warn that short overlaps may have been missed, if the resolution was unusually poor."""
    if least < 1.5 * resolution:
        return []
    missed = f"a split brain shorter than {least:.1f} s may have been missed"
    return [f"This machine was busy, or operations were rare: {missed}."]
