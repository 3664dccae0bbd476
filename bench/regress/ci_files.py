"""Write the gate's conclusion for CI: as JSON, JUnit XML and Markdown."""

from collections.abc import Iterator, Sequence
from pathlib import Path

from bench._support.ci_output import JUnitCase, append_markdown, write_junit
from bench._support.escaping import escape_markdown, quote_markdown
from bench._support.shared_paths import share_json, sharing
from bench._support.text_files import escape_controls
from bench._support.text_tables import as_markdown, make_table
from bench._support.verdict import Decision
from bench.regress.baseline import algorithm_label
from bench.regress.case_lines import FAILING, first_by_algorithm, format_reason, select_cases
from bench.regress.case_result import CaseResult, Status
from bench.regress.conclusion import Conclusion, judge_cases
from bench.regress.output import format_show_command
from bench.regress.reported_counts import (
    baseline_count,
    current_count,
    explain_count,
    format_current_count,
)
from bench.regress.sampled.mean_comparison import format_count
from bench.regress.verdict_table import tabulate_verdict

SIGNS = {Decision.PASS: "✅", Decision.FAIL: "❌", Decision.INCONCLUSIVE: "⚠️"}
MAX_LISTED_CASES = 5  # of one status in Markdown


def list_warnings(conclusion: Conclusion) -> list[str]:
    """Return the warnings for a file, with the refusal that the terminal gets last."""
    refusal = [conclusion.refusal] if conclusion.refusal else []
    return [*refusal, *conclusion.warnings]


def case_as_json(result: CaseResult) -> dict[str, object]:
    """Return the entry of a case in the object of `--json`."""
    has_reason = result.fails or result.invalid or result.deferred
    return {
        "case": result.name,
        "algorithm": result.algorithm,
        "verdict": judge_cases([result]),
        "status": result.status,
        "reason": format_reason(result) if has_reason else result.left_out,
        "messages": current_count(result),
        "baseline": baseline_count(result),
        "slower": result.slower,
        "note": explain_count(result),
    }


def write_gate_junit(path: Path, conclusion: Conclusion) -> None:
    """Write JUnit XML with a test case for each case, and the verdict and warnings as output."""
    cases = [make_junit_case(result) for result in conclusion.results]
    # Its cases alone would all pass or be skipped
    if conclusion.refusal:
        cases.append(JUnitCase("baseline", "has every algorithm", [conclusion.refusal]))
    notes = [conclusion.verdict.format_line(), *list_warnings(conclusion)]
    write_junit(path, "election-bench regress", cases, "\n".join(notes))


def make_junit_case(result: CaseResult) -> JUnitCase:
    name = escape_controls(result.name)
    reasons = []
    is_skipped = result.status in (Status.GONE, Status.LEFT_OUT)
    if is_skipped or judge_cases([result]) != Decision.PASS:
        reasons = result.wrong or [format_reason(result)]
        if result.deviation.increase:  # the others may begin with a mere reply to it
            reasons = [format_reason(result, brief=True), *reasons]
    elif result.deferred:
        is_skipped = True
        reasons = [f"fails only under --update: {format_reason(result)}"]
    elif result.status in (Status.NOT_COMPARED, Status.NEW) and not result.proven:
        is_skipped = True
        why = result.not_compared or "the baseline lacks the case"
        reasons = [f"messages were not compared, because {why}"]
    return JUnitCase(algorithm_label(name), name, [*map(escape_controls, reasons)], is_skipped)


def write_smaller_is_better(path: Path, conclusion: Conclusion) -> None:
    """Write the `customSmallerIsBetter` JSON that github-action-benchmark reads."""
    entries = []
    for result in conclusion.results:
        count = current_count(result)
        if count is None:
            continue
        entry = {"name": result.name, "unit": "messages", "value": count}
        if note := explain_count(result):
            entry["extra"] = note
        entries.append(entry)
    path.write_bytes(share_json(entries))


# -- Markdown ------------------------------------------------------------------------------------


def write_gate_summary(path: Path, conclusion: Conclusion) -> None:
    """Append the verdict, its table and its warnings, and then the cases that deviate."""
    verdict = conclusion.verdict
    sign = SIGNS[verdict.outcome]
    parts = [f"{sign} **Message counts.** {escape_markdown(verdict.format_line())}"]
    if table := tabulate_verdict(conclusion.results):
        parts.append(as_markdown(table))
    with sharing():
        parts += describe_first_failure(conclusion)
    parts += [f"⚠️ {escape_markdown(warning)}" for warning in list_warnings(conclusion)]
    parts += list_deviating(conclusion.results)
    append_markdown(path, parts)


def describe_first_failure(conclusion: Conclusion) -> Iterator[str]:
    """Yield the paragraphs on the case that decided a FAIL, with the command that shows it."""
    for first in select_cases(conclusion.results, *FAILING)[:1]:
        reason = f"{first.name}: {format_reason(first, brief=True)}"
        yield f"Start with {escape_markdown(reason)}"
        if first.violation and first.violation.rerun:
            yield f"Run it: {quote_markdown(first.violation.rerun)}"
        elif first.measured.when:
            yield f"See it: {quote_markdown(format_show_command(first, conclusion.baseline))}"


def list_deviating(results: Sequence[CaseResult]) -> Iterator[str]:
    """Yield a caption and a table of the first few cases, for each way to deviate."""
    for status in (*FAILING, Status.INVALID, Status.ACCEPTED, Status.BETTER, Status.GONE):
        cases = select_cases(results, status)
        if not cases:
            continue
        caption = f"{len(cases):,} {status}"
        if cases[0].because:
            caption += f", because {escape_markdown(cases[0].because)}"
        # Every algorithm has a row, however many cases another one has
        listed = first_by_algorithm(cases, status)
        listed += [it for it in cases[:MAX_LISTED_CASES] if it not in listed]
        if len(listed) < len(cases):
            caption += f" ({len(listed)} of them; `-v` lists all)"
        yield f"{caption}:"
        yield tabulate_counts(listed)


def tabulate_counts(results: Sequence[CaseResult]) -> str:
    """Format the counts of some cases, before and now, as a Markdown table."""
    rows = []
    for result in results:
        now = format_current_count(result)
        if not result.count.is_stopped and (note := explain_count(result)):
            now += f" ({note})"
        before = format_count(baseline_count(result))
        rows.append((result.name, before, now, format_reason(result, brief=True)))
    columns = ("case", "messages in the baseline", "messages now", "what changed")
    return as_markdown(make_table(columns, rows))
