"""Keep the old arguments of the gate's functions."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from pathlib import Path

import click

from algorithms.model import Arrangement
from bench._compat.retired.gate_results import make_result
from bench._support.text_tables import as_markdown, make_table
from bench.regress import baseline as baseline_file
from bench.regress import gate, main, output, verdict_output
from bench.regress.baseline import BASELINE, Baseline, Entry, count_entry
from bench.regress.baseline_identity import choose_new_labels
from bench.regress.baseline_update import retained_entries
from bench.regress.case_result import CaseResult
from bench.regress.exact_cases import count_by_kind
from bench.regress.oracle.theorem_check import arrangement_of
from bench.regress.reported_counts import baseline_count
from bench.regress.sampled.mean_comparison import compare_means, format_count, z_threshold
from bench.regress.sampled.samples import CountSample
from bench.trial.execution_record import Execution
from bench.trial.scenario import Scenario


def head_lines(results: Sequence[CaseResult], worst: CaseResult, baseline: Path) -> str:
    """Format the headline, which now chooses the case that it names."""
    return output.format_headline(results, baseline)


def tabulate_counts(
    first: str, last: str, results: Sequence[CaseResult], remarks: Iterable[str]
) -> str:
    rows = [
        (it.name, format_count(baseline_count(it)), format_count(it.count.now), remark)
        for it, remark in zip(results, remarks, strict=True)
    ]
    return as_markdown(make_table((first, "messages in the baseline", "messages now", last), rows))


def conclude(
    path: Path, stored: Baseline, labels: Mapping[str, str], results: Sequence[CaseResult]
) -> int:
    return verdict_output.conclude(main.print_summary(path, stored, labels, results), None)


def find_known(baseline: str | None, names: tuple[str, ...], update: bool) -> dict[str, int]:
    path = Path(baseline or BASELINE)
    stored = main.read_stored(path)
    must_fit = bool(baseline) and not update
    main.check_baseline(path, stored, choose_new_labels(names, set()), must_fit)
    counts = {case: count_entry(entry) for case, entry in stored.entries.items()}
    return {case: count for case, count in counts.items() if count or stored.entries[case] == 0}


def write_baseline(
    path: Path, results: list[CaseResult], baseline: dict[str, int], algorithms: tuple[str, ...]
) -> None:
    others = retained_entries(Baseline(dict(baseline)), choose_new_labels(algorithms, set()))
    counts = {it.name: round(it.count.now) for it in results if it.count.now is not None}
    baseline_file.write_baseline(path, {**others, **counts})


def read_conflict(lines: list[str], marked: list[int]) -> Baseline:
    return baseline_file.parse_conflicted(lines)


def run_gate(algorithms: tuple[str, ...], baseline: dict[str, int]) -> Iterator[CaseResult]:
    return gate.run_gate(choose_new_labels(algorithms, set()), baseline)


def run_and_tell(
    labels: Mapping[str, str], known: Mapping[str, Entry], exit_first: bool, verbose: bool
) -> list[CaseResult]:
    results = main.collect_results(gate.run_gate(labels, known), exit_first)
    for result in results:
        if result.wrong or verbose:
            click.echo(output.describe_case(result))
    return results


def find_worse(old: Mapping[str, Entry], counts: Mapping[str, Entry]) -> Sequence[str]:
    limit = z_threshold([it for it in counts.values() if isinstance(it, CountSample)])
    worse = list[str]()
    for name, now in counts.items():
        before = old.get(name)
        changes: Sequence[object] = ()
        if isinstance(before, int) and isinstance(now, int) and now > before:
            changes = make_result(name, now, before=before).move.reasons
        elif isinstance(before, CountSample) and isinstance(now, CountSample):
            changes = [it for it in compare_means(before, now) if it.z_score > limit]
        worse += [f"{name}: {change}" for change in changes]
    return worse


def count_messages(execution: Execution) -> int:
    return count_by_kind(execution).total()


def arrange(execution: Execution, scenario: Scenario) -> Arrangement:
    return arrangement_of(scenario, execution)
