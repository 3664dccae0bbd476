"""Rewrite the baseline from what the gate measured (`--update`)."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from pathlib import Path

import click

from bench._support.plural import pluralize
from bench._support.verdict import Decision, Verdict
from bench.regress.baseline import (
    IDENTITY_SUFFIX,
    REASON_SUFFIX,
    Baseline,
    Entry,
    algorithm_label,
    write_baseline,
)
from bench.regress.baseline_identity import identify
from bench.regress.exact_cases import CaseResult
from bench.regress.gate import baseline_samples, sample_all
from bench.regress.sampled.cases import format_case_parameters, other_values
from bench.regress.sampled.mean_comparison import CountSample
from bench.regress.sampled.unreached_lines import list_unreached
from bench.trial.scenario import find_algorithm


def update_baseline(
    path: Path,
    stored: Baseline,
    labels: Mapping[str, str],
    results: Sequence[CaseResult],
    because: str | None,
) -> Verdict:
    """Write the measured counts to the baseline, and return the verdict.

    Nothing is written while a case is broken. Counts that got worse need a reason (`because`),
    which is stored with them.
    """
    broken = sum(bool(result.wrong) for result in results)
    if broken:
        hint = "correct the algorithm or its claims first"
        reason = f"{path}: not rewritten, because of {pluralize(broken, 'broken case')}; {hint}"
        return Verdict(Decision.FAIL, reason)
    worse = find_worse(results)
    if worse and not because:
        hint = "if that is right, say why: --update --because 'each node now ...'"
        grown = pluralize(len(worse), "count")
        reason = f"{path}: not rewritten, because {grown} got worse; {hint}"
        return Verdict(Decision.FAIL, reason)

    counts = measure_entries(labels, results)
    entries = retained_entries(stored, labels) | counts
    entries |= {label + IDENTITY_SUFFIX: identify(name, path) for name, label in labels.items()}
    if because:
        entries |= {labels[result.algorithm] + REASON_SUFFIX: because for result in worse}
    is_new = not path.exists()
    write_baseline(path, entries)
    for gap in list_gaps(labels, entries):
        click.echo(f"not gated: {gap}")
    if is_new:
        return Verdict(Decision.PASS, f"{path}: written, {describe_entries(counts)}")
    moved = sum(stored.entries.get(case) != entry for case, entry in counts.items())
    summary = f"{path}: rewritten, {pluralize(moved, 'case')} moved, {len(worse)} worse"
    dropped = sorted(stored.entries.keys() - entries.keys())
    if dropped:
        summary += f", {len(dropped)} dropped, such as {dropped[0]!r}"
    return Verdict(Decision.PASS, summary)


def describe_entries(entries: Mapping[str, Entry]) -> str:
    """Count the entries by kind. The gate's totals lack the means, which only an update samples."""
    means = sum(isinstance(entry, CountSample) for entry in entries.values())
    return f"{pluralize(len(entries) - means, 'count')} and {pluralize(means, 'sampled mean')}"


def accept_growth(results: Sequence[CaseResult], because: str | None) -> None:
    """Give each count that got worse the user's reason, unless a broken case prevents an update."""
    if not any(result.wrong for result in results):
        for result in find_worse(results):
            result.because = because


def find_worse(results: Iterable[CaseResult]) -> list[CaseResult]:
    """Return the cases that send more than in the baseline."""
    return [result for result in results if result.has_grown]


def list_gaps(labels: Mapping[str, str], entries: Mapping[str, Entry]) -> Iterator[str]:
    """Describe the parameter values and the lines of code that the entries do not cover."""
    for value in unsampled_values(labels, entries):
        yield f"{value}, with which not every election ends with a leader"
    for name, label in labels.items():
        cases = list(baseline_samples({name: label}, entries))
        for lines in list_unreached(name, cases):
            yield f"{lines}, which no case reaches"


def unsampled_values(labels: Mapping[str, str], entries: Mapping[str, Entry]) -> Iterator[str]:
    """Yield each parameter value without a sampled case, such as `raft[timeout=1]`."""
    sampled = {case.partition(" under ")[0] for case in entries}
    for algorithm, label in labels.items():
        for name, parameter in find_algorithm(algorithm).parameters.items():
            for text in other_values(parameter):
                value = label + format_case_parameters({name: text})
                if value not in sampled:
                    yield value


def measure_entries(
    labels: Mapping[str, str],
    results: Iterable[CaseResult],
) -> dict[str, Entry]:
    """Return the entries of these algorithms: sampled means, exact counts and worst cases."""
    entries = dict[str, Entry]()
    for situation, sample in sample_all(list(labels)).items():
        entries[labels[situation.algorithm] + situation.name] = sample
    for result in results:
        if result.messages is not None and not result.varies:
            entries[result.name] = result.worst or result.messages
    return entries


def retained_entries(stored: Baseline, labels: Mapping[str, str]) -> dict[str, Entry]:
    """Return the entries of other algorithms, and all stored reasons."""
    renewed = set(labels.values())
    return {
        case: entry
        for case, entry in stored.entries.items()
        if case.endswith(REASON_SUFFIX) or algorithm_label(case) not in renewed
    }
