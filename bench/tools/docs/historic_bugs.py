"""Write the table of bench/docs/studies/historic-bugs.md from the stored reports of `try`."""

from pathlib import Path
from statistics import median

from bench.tools.docs.formatting import format_table
from bench.tools.studies.historic_bugs import BUGS, Bug, Report, read_stored, release_of


def list_failures(report: Report, symptom: str | None = None) -> list[str]:
    """List the faults and the confirmed injection points that failed, with `symptom` if it is given."""
    failures = []
    for it in (*report["faults"], *report["injection_points"]):
        seen = "split brain" if it["split_brain_s"] or "token" in (it["reason"] or "") else "no leader"
        if it["verdict"] == "FAIL" and it.get("confirmed", True) and symptom in (None, seen):
            failures.append(it.get("fault") or it["at"])
    return failures


def list_revealing(bug: Bug, buggy: Report, fixed: Report) -> list[str]:
    """List the faults that cause the bug's symptom in the buggy release alone."""
    remaining = list_failures(fixed, bug["symptom"])
    return [name for name in list_failures(buggy, bug["symptom"]) if name not in remaining]


def list_false_alarms(bug: Bug, fixed: Report) -> list[str]:
    """List the failures of the fixed release that no known defect explains."""
    return [name for name in list_failures(fixed) if name not in bug.get("real", [])]


def describe_finding(bug: Bug, revealing: list[str]) -> str:
    """Name up to three faults that reveal the bug, or say why it was missed."""
    if revealing:
        return f"found: {', '.join(revealing[:3])}"
    return ": ".join(filter(None, ["**missed**", bug.get("missed")]))


def describe_fixed(bug: Bug, fixed: Report) -> str:
    """Format the verdict on the fixed release, and whether it is a false alarm."""
    if alarms := list_false_alarms(bug, fixed):
        return f"**false alarm**: {', '.join(alarms)}"
    if failures := list_failures(fixed):
        return f"FAIL ({', '.join(failures)}), rightly: {bug['because']}"
    return fixed["verdict"]


def write(*words: str, folder: Path) -> str:
    """Return the totals, the table, and the load at which it was measured."""
    stored = read_stored()
    rows = []
    found = 0
    alarms = 0
    for bug in BUGS.values():
        old, new = release_of(bug, "buggy"), release_of(bug, "fixed")
        outcome = ["not run", "not run"]
        if old.name in stored and new.name in stored:
            buggy, fixed = stored[old.name], stored[new.name]
            revealing = list_revealing(bug, buggy, fixed)
            found += bool(revealing)
            alarms += bool(list_false_alarms(bug, fixed))
            outcome = [describe_finding(bug, revealing), describe_fixed(bug, fixed)]
        rows.append([f"{old.package} {old.version} → {new.version}", f"[{bug['bug']}]({bug['source']})", *outcome])
    totals = f"**Found: {found} of {len(rows)}. Fixed releases with a false alarm: {alarms}.**"
    table = format_table(["releases", "bug", "buggy release", "fixed release"], rows)
    load = median(report["load"] for report in stored.values())
    return f"{totals}\n\n{table}\n\nOne run of each release, at a median load average of {load:.0f} on two cores."
