"""Present the gate's results on the terminal and in files for CI."""

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path

import click
import msgspec

from bench._support.ci_output import JUnitCase, append_markdown, write_junit
from bench._support.escaping import escape_markdown, quote_markdown
from bench._support.plural import pluralize
from bench._support.shell_commands import format_command
from bench._support.text_files import escape_controls
from bench._support.text_tables import as_markdown, make_table, print_table
from bench._support.verdict import Decision
from bench.regress.baseline import BASELINE, Baseline, algorithm_label, identity_of
from bench.regress.case_result import CaseResult, Status
from bench.regress.election_table import (
    ELECTIONS,
    name_without_size,
    tabulate_elections,
)
from bench.regress.growth import fit_growth, show_growth
from bench.regress.judge import NEVER_ELECTS, can_accept
from bench.regress.measurements import ExactMeasurement
from bench.regress.renewal import list_shifted
from bench.regress.reported_counts import (
    baseline_count,
    current_count,
    explain_count,
    format_current_count,
)
from bench.regress.sampled.mean_comparison import format_count
from bench.regress.sampled.samples import Measure
from bench.regress.show_side_by_side import list_changes
from bench.trial.undeclared_knowledge import add_knowledge_hint

FAILING = (Status.BROKEN, Status.WORSE)
NOT_STORED = (Status.LEFT_OUT, Status.WITHIN_LIMITS)
MARKS = {  # that begin the line of a case
    Status.BROKEN: "FAIL",
    Status.WORSE: "WORSE",
    Status.INVALID: "INVALID",
    Status.BETTER: "moved",
    Status.GONE: "gone",
    Status.LEFT_OUT: "left out",
}
SIGNS = {Decision.PASS: "✅", Decision.FAIL: "❌", Decision.INCONCLUSIVE: "⚠️"}
MAX_LISTED_CASES = 5  # of one status in Markdown

# -- one case ------------------------------------------------------------------------------------


def describe_case(result: CaseResult, brief: bool = False) -> str:
    """Format the result of a case as one line, with only its main reason if `brief`."""
    mark = MARKS.get(result.status, "ok  ")
    if result.deferred and not result.fails:
        mark = "warning"
    line = f"{mark} {result.name}: "
    line += format_reason(result, brief) or format_agreement(result)
    return escape_controls(line).replace("\n", "\\n")


def format_reason(result: CaseResult, brief: bool = False) -> str:
    """Describe how a case deviates, and in which scenario; an empty string if it does not."""
    if result.status == Status.GONE:
        return "only the baseline has it"
    if result.status == Status.INVALID:
        return f"on real processes: {result.invalid}"
    if result.status == Status.LEFT_OUT:
        return f"{result.left_out}"
    deviation = result.deviation
    reasons = deviation.reasons
    if brief:
        reasons = [str(deviation.increase)] if deviation.increase else reasons[:1]
    if not reasons:
        return ""
    why = "; ".join(reasons)
    if result.measured.when:
        why += f", in {result.measured.when}"
    if deviation is result.move and result.move.together:
        why += f"; {result.move.together}"
    return why


def format_agreement(result: CaseResult) -> str:
    """Describe the count of a passing case, and what it was compared with."""
    before, now = baseline_count(result), current_count(result)
    note = explain_count(result)
    if now is None:
        return note or "not counted"
    if isinstance(result.measured, ExactMeasurement) and result.measured.proven:
        source = result.measured.agreement or "as the theorem says"
    elif result.comparison and now == before:
        source = "as before"
    elif before is not None:
        source = f"{before} in the baseline"
    else:
        source = "not in the baseline"
    line = f"{now} messages, {source}"
    return f"{line} ({note})" if note else line


# -- all cases, on the terminal ------------------------------------------------------------------


def select_cases(results: Iterable[CaseResult], *statuses: Status) -> list[CaseResult]:
    """Return the cases with these statuses, those first that are easiest to understand."""
    return sorted((it for it in results if it.status in statuses), key=severity, reverse=True)


def severity(result: CaseResult) -> tuple[bool, bool, bool, int, float]:
    """Rank a case: a violation, what `--show` can print, the user's own settings, the smallest."""
    is_own = result.has_declared_parameters
    can_show = bool(result.measured.when)
    return bool(result.wrong), can_show, is_own, -result.n, -(result.count.now or 0)


def first_by_algorithm(results: Iterable[CaseResult], *statuses: Status) -> list[CaseResult]:
    """Return the first case of each algorithm that `select_cases` selects."""
    first = dict[str, CaseResult]()
    for result in select_cases(results, *statuses):
        first.setdefault(result.algorithm, result)
    return list(first.values())


def format_totals(results: Sequence[CaseResult]) -> str:
    """Count the cases by status, as in `12 cases: 8 worse, 4 unchanged`.

    Those that no baseline holds count only if they fail, so a gate and its update give one number.
    """
    counts = Counter(result.status for result in results if result.status not in NOT_STORED)
    parts = [f"{counts[status]:,} {status}" for status in Status if counts[status]]
    return f"{pluralize(counts.total(), 'case')}: {', '.join(parts)}".removesuffix(": ")


def show_outcome(results: Sequence[CaseResult], names: Iterable[str], verbose: bool) -> None:
    """Print the table of the algorithms named or changed, and a case for each way to deviate.

    If `verbose`, also print every case, and how the counts grow with n.
    """
    if verbose:
        for result in results:
            click.echo(describe_case(result))
        show_growth(fit_growth(results))
    tabulated = dict.fromkeys([*names, *list_changed(results)])
    if table := tabulate_elections(results, tabulated):
        print_table(table)
    failing = first_by_algorithm(results, *FAILING)
    passing = [it for it in results if it.algorithm not in {case.algorithm for case in failing}]
    for result in failing:
        line = describe_case(result, brief=True)
        click.echo(add_knowledge_hint(line, result.algorithm) if result.wrong else line)
    for status in (Status.INVALID, Status.BETTER, Status.GONE):
        for result in first_by_algorithm(passing, status):
            click.echo(describe_case(result, brief=True))
    for result in list_slowest(results):
        click.echo(escape_controls(f"slower {result.name}: {result.slower}"))
    for result in first_by_algorithm(filter(has_begun_to_hang, passing), Status.UNCHANGED):
        sample = result.count.sample
        assert sample is not None
        trials = f"{sample.unfinished} of {sample.trials} trials"
        hangs = f"{trials} do not end, and none before; that may be chance"
        click.echo(escape_controls(f"unfinished {result.name}: {hangs}"))


def has_begun_to_hang(result: CaseResult) -> bool:
    """Return whether some trials of a case reach a limit, and none of the baseline's did."""
    before, now = result.sample_before, result.count.sample
    if before is None or now is None or result.defects:
        return False
    return now.unfinished > before.unfinished == 0


def list_slowest(results: Sequence[CaseResult]) -> list[CaseResult]:
    """Return one case of each algorithm whose downtime has grown: a plain one, if there is one."""

    def rank(case: CaseResult) -> tuple[bool, bool, int]:
        return name_without_size(case) not in ELECTIONS, not case.has_declared_parameters, case.n

    first = dict[str, CaseResult]()
    slower = [result for result in results if result.slower]
    for result in sorted(slower, key=rank):
        first.setdefault(result.algorithm, result)
    return list(first.values())


def format_reservations(results: Sequence[CaseResult]) -> str:
    """Format the end of a verdict, which counts what is bad and fails nothing; it may be empty."""
    passing = [result for result in results if not result.fails]
    counts = {
        "a known failure": sum(bool(it.defects) and not it.deferred for it in passing),
        "new endless trials": sum(map(has_begun_to_hang, passing)),
        "longer downtime": sum(result.slower is not None for result in results),
    }
    parts = [f"{what} in {pluralize(count, 'case')}" for what, count in counts.items() if count]
    text = f"; {' and '.join(parts)}, which does not fail" if parts else ""
    if deferred := list_deferred(results):
        cases = pluralize(len(deferred), "case")
        text += f"; a violation in {cases}, which fails only under --update"
    return text


def list_deferred(results: Iterable[CaseResult]) -> list[CaseResult]:
    """List the cases that pass only because a check is newer than the baseline, by severity."""
    deferred = [result for result in results if result.deferred and not result.fails]
    return sorted(deferred, key=severity, reverse=True)


def print_deferred(path: Path, results: Sequence[CaseResult]) -> None:
    """Print a violation of each algorithm that the release of the baseline would not have found."""
    first = first_by_algorithm(list_deferred(results), *Status)
    for result in first:
        click.echo(describe_case(result, brief=True))
        if result.deferred and result.deferred.rerun:
            click.echo(f"run this election: {result.deferred.rerun}")
    if first:
        click.echo(f"the release that wrote {path} did not check this, so it is only a warning")


def format_update_request(results: Sequence[CaseResult], is_renamed: bool) -> str:
    """Format the end of a verdict that asks for `--update` although no status does; or nothing."""
    if judge_cases(results) == Decision.FAIL:
        return ""
    if list_shifted(results):
        return "; some trials rose and others fell, which hides small rises until you run --update"
    return "; the baseline has the old names until you run --update" if is_renamed else ""


def list_changed(results: Sequence[CaseResult]) -> list[str]:
    """List the algorithms that send more or fewer messages than in the baseline, or are slower."""
    return list(dict.fromkeys(it.algorithm for it in results if it.move.reasons or it.slower))


def print_baseline_gaps(
    path: Path,
    stored: Baseline,
    labels: Mapping[str, str],
    results: Sequence[CaseResult],
) -> None:
    """Print why the baseline should be updated, if it could hide a regression."""
    risk = "that could hide a regression, and --update rewrites it"
    for line in list_uncompared(results, path):
        click.echo(line)
    if any(lacks_uptime(result) for result in results):
        lacks = "cannot tell more heartbeats from a faster failover"
        click.echo(f"{path} is from an earlier version, and {lacks}; --update it on the old code")
    elif old := ", ".join(sorted(stored.outdated.intersection(labels.values()))):
        gain = "--update makes the gate quick again, and lets it find smaller rises"
        click.echo(f"{path} is from an earlier version for {old}; {gain}")
    elif judge_cases(results) == Decision.FAIL:
        return
    elif outdated := select_cases(results, Status.BETTER, Status.NEW, Status.GONE):
        click.echo(f"{path} is out of date in {format_totals(outdated)}; {risk}")
    elif saving := sum(it.comparison.saves_heartbeats for it in results if it.comparison):
        cases = pluralize(saving, "case")
        click.echo(f"{path} is out of date in {cases} with fewer heartbeats; {risk}")


def list_uncompared(results: Sequence[CaseResult], path: Path) -> list[str]:
    """Return a line for each reason why cases were not compared with the baseline at `path`."""
    lines = []
    for why, count in Counter(it.not_compared for it in results if it.not_compared).items():
        line = f"messages were not compared in {pluralize(count, 'case')}, because {why}"
        lines.append(line if why == NEVER_ELECTS else f"{line}; --update renews {path}")
    if left_out := select_cases(results, Status.LEFT_OUT):
        cases = pluralize(len(left_out), "further case")
        lines.append(f"not gated: {cases} in which too many elections fail; -v lists them")
    return lines


def lacks_uptime(result: CaseResult) -> bool:
    """Return whether more heartbeats fail a case whose baseline lacks the time with a leader."""
    before = result.sample_before
    return (
        result.move.measure == Measure.HEARTBEATS and before is not None and before.uptime is None
    )


def print_known_failures(
    stored: Baseline, labels: Mapping[str, str], results: Sequence[CaseResult]
) -> None:
    """Print the recorded defects, since a PASS would hide them."""
    for name, label in labels.items():
        own = [it for it in results if it.algorithm == name]
        excused = [it for it in own if not (it.fails or it.deferred)]
        seen = Counter(defect for it in excused for defect in it.defects)
        for defect, count in seen.items():
            click.echo(f"known failure of {name}: {defect}, in {pluralize(count, 'case')}")
        if not any(it.fails or it.deferred for it in own):
            for defect in set(identity_of(stored.entries, label).known_failures) - seen.keys():
                hint = "--update removes it, unless further trials have it"
                click.echo(f"the known {defect} of {name} did not occur in these trials; {hint}")


def print_way_to_accept(path: Path, results: Sequence[CaseResult]) -> None:
    """Print the options that accept the failing cases, if they can."""
    broken = select_cases(results, Status.BROKEN)
    if judge_cases(results) == Decision.FAIL and can_accept(broken):
        aim = "record a known failure" if any(it.defects for it in broken) else "accept this"
        click.echo(f"to {aim} in {path}, add: --update --because 'REASON'")


def print_source_changes(name: str, path: Path, first: CaseResult) -> None:
    """Print the commits since the baseline, and the command that shows their effect."""
    if not name:  # the result stands for all cases that did not run on real processes
        return
    changes = list_changes(name, path)
    if changes:
        click.echo(f"{name} has changed since {path} was written: {'; '.join(changes[:3])}")
    if first.violation and first.violation.rerun:
        click.echo(f"run this election: {first.violation.rerun}")
    elif first.measured.when:
        click.echo(f"see such an election before and now: {format_show_command(first, path)}")


def format_record_command(names: Sequence[str], path: Path) -> str:
    """Return the command that records some algorithms, and leaves all other entries alone."""
    baseline = () if path == BASELINE else ("--baseline", path)
    return format_command("regress", "-a", ",".join(names), *baseline, "--update")


def format_show_command(result: CaseResult, path: Path) -> str:
    """Return the `--show` command for a case and the baseline at `path`."""
    words: list[object] = ["-a", result.algorithm]
    if path != BASELINE:
        words += ["--baseline", path]
    return format_command("regress", *words, "--show", result.name)


# -- files ---------------------------------------------------------------------------------------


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


def write_gate_junit(path: Path, results: Sequence[CaseResult]) -> None:
    """Write JUnit XML with a test case for each case."""
    cases = []
    for result in results:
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
        escaped = [*map(escape_controls, reasons)]
        cases.append(JUnitCase(algorithm_label(name), name, escaped, is_skipped))
    write_junit(path, "election-bench regress", cases)


def write_smaller_is_better(path: Path, results: Sequence[CaseResult]) -> None:
    """Write the `customSmallerIsBetter` JSON that github-action-benchmark reads."""
    entries = []
    for result in results:
        count = current_count(result)
        if count is None:
            continue
        entry = {"name": result.name, "unit": "messages", "value": count}
        if note := explain_count(result):
            entry["extra"] = note
        entries.append(entry)
    path.write_bytes(msgspec.json.encode(entries))


def write_gate_summary(
    path: Path,
    results: Sequence[CaseResult],
    baseline: Path = BASELINE,
) -> None:
    """Append a Markdown summary: the verdict, then the smallest cases of each way to deviate."""
    parts = [format_headline(results, baseline)]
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
            caption += f" (the {len(listed)} smallest; `-v` lists all)"
        parts += [f"{caption}:", tabulate_counts(listed)]
    append_markdown(path, parts)


def judge_cases(results: Sequence[CaseResult]) -> Decision:
    if any(result.fails for result in results):
        return Decision.FAIL
    return Decision.INCONCLUSIVE if select_cases(results, Status.INVALID) else Decision.PASS


def format_headline(results: Sequence[CaseResult], baseline: Path) -> str:
    """Format the totals, and the smallest failing case with the command that shows it."""
    totals = format_totals(results) + format_reservations(results)
    lines = [f"{SIGNS[judge_cases(results)]} Message counts in {totals}"]
    lines += map(escape_markdown, list_uncompared(results, baseline))
    for first in select_cases(results, *FAILING)[:1]:
        reason = f"{first.name}: {format_reason(first, brief=True)}"
        lines.append(f"Start with {escape_markdown(reason)}")
        if first.violation and first.violation.rerun:
            lines.append(f"Run it: {quote_markdown(first.violation.rerun)}")
        elif first.measured.when:
            lines.append(f"See it: {quote_markdown(format_show_command(first, baseline))}")
    for first in list_deferred(results)[:1]:
        reason = f"{first.name}: {format_reason(first, brief=True)}"
        lines.append(f"Fails only under `--update`: {escape_markdown(reason)}")
    if table := tabulate_elections(results, list_changed(results)):
        lines.append(as_markdown(table))
    return "\n\n".join(lines)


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
