"""Rewrite the baseline from what the gate measured (`--update`)."""

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from pathlib import Path

from msgspec.structs import replace

from bench._support.plural import pluralize
from bench._support.verdict import Decision, Verdict
from bench.regress.accepted_rise import format_accepted
from bench.regress.baseline import (
    IDENTITY_SUFFIX,
    REASON_SUFFIX,
    Baseline,
    Entry,
    algorithm_label,
    identity_of,
    list_dropped,
    write_update,
)
from bench.regress.baseline_identity import Matched, identify
from bench.regress.case_result import CaseResult
from bench.regress.conclusion import Conclusion
from bench.regress.election_table import summarize_entries
from bench.regress.failure_record import record_failures
from bench.regress.judge import can_accept
from bench.regress.measurements import ExactMeasurement
from bench.regress.renewal import Renewal
from bench.regress.sampled.mean_comparison import format_fraction
from bench.regress.sampled.samples import CountSample, sum_means
from bench.regress.sampled.unreached_lines import list_unreached
from bench.regress.stored_cases import read_cases
from bench.trial.scenario import find_algorithm


def update_baseline(
    path: Path, read: Baseline, matched: Matched, renewal: Renewal, because: str | None
) -> Conclusion:
    """Write the measured counts to the baseline, and return the conclusion.

    Nothing is written while a case fails. `because` accepts those that may be accepted, and is
    stored with them. `read` is the baseline as it was before the gate ran, with its old names.
    """
    stored, labels = matched.baseline, matched.labels
    results, counts = renewal
    if refusal := explain_refusal([result for result in results if result.fails]):
        verdict = Verdict(Decision.FAIL, f"{path}: not rewritten, {refusal}")
        return Conclusion(verdict, [], results, path)

    entries = retained_entries(stored, labels) | counts
    for name, label in labels.items():
        own = [result for result in results if result.algorithm == name]
        scopes = record_failures(identity_of(stored.entries, label), own, bool(because))
        identity = replace(identify(name, path), known_failures=tuple(scopes), known_in=scopes)
        entries[label + IDENTITY_SUFFIX] = identity
        entries |= summarize_entries(name, label, counts)
        if because and any(needs_reason(it, counts.get(it.name)) for it in own):
            entries[label + REASON_SUFFIX] = format_accepted(because, own)
    is_new = not path.exists()
    write_update(path, read, entries, labels.values())
    notes = [
        f"gated with failed elections: {it}" for it in list_failed_cases(labels, counts, results)
    ]
    notes += [f"not gated: {gap}" for gap in list_gaps(labels, entries, results)]
    if kept := sum(keeps_other_trials(it, counts.get(it.name)) for it in results):
        cases = f"{pluralize(kept, 'case')} whose new trials are not clearly better"
        notes.append(f"kept the stored trials of {cases}; to replace them, add --because 'REASON'")
    if is_new:
        reason = f"{path}: written, {pluralize(len(counts), 'case')}"
    else:
        reason = f"{path}: rewritten, {describe_update(stored, entries, counts)}"
    return Conclusion(Verdict(Decision.PASS, reason), notes, results, path)


def explain_refusal(failing: Sequence[CaseResult]) -> str | None:
    """Say why some cases keep the baseline from being written, and what to do."""
    broken = [result for result in failing if result.wrong]
    if broken:
        hint = "correct the algorithm or its claims first"
        if can_accept(broken):
            hint = "correct the algorithm, or record a known failure: --update --because '...'"
        return f"because of {pluralize(len(broken), 'broken case')}; {hint}"
    if failing:
        hint = "if that is right, say why: --update --because 'each node now ...'"
        return f"because {pluralize(len(failing), 'case')} got worse; {hint}"
    return None


def needs_reason(result: CaseResult, entry: Entry | None) -> bool:
    """Return whether an update accepts a case, or stores a higher mean that did not fail."""
    if result.because:
        return True
    before = result.sample_before
    if before is None or not isinstance(entry, CountSample):
        return False
    return sum_means(entry) > sum_means(before)


def keeps_other_trials(result: CaseResult, entry: Entry | None) -> bool:
    """Return whether a case keeps its stored trials, although today's differ."""
    compared = result.comparison
    if compared is None or entry is not compared.before:
        return False
    return compared.before.totals != compared.now.totals


def describe_update(stored: Baseline, entries: Mapping[str, Entry], cases: Collection[str]) -> str:
    """Count the cases that were written, as in `60 cases: 2 changed, 1 added`."""
    changes = {
        "changed": sum(stored.entries.get(case, entries[case]) != entries[case] for case in cases),
        "added": sum(case not in stored.entries for case in cases),
        "dropped": len(list_dropped(stored.entries, entries)),
    }
    parts = [f"{count:,} {change}" for change, count in changes.items() if count]
    return f"{pluralize(len(cases), 'case')}: {', '.join(parts) or 'none changed'}"


def can_update(results: Iterable[CaseResult], because: str | None) -> bool:
    """Return whether no case fails, or `because` may accept all that do."""
    if because:
        return can_accept(results)
    return not any(result.fails for result in results)


def list_failed_cases(
    labels: Mapping[str, str], entries: Mapping[str, Entry], results: Sequence[CaseResult]
) -> Iterator[str]:
    """Describe the stored cases in which some elections end without one leader."""
    for name, label in labels.items():
        if find_algorithm(name).model.election == "implicit":
            continue  # it fails now and then by design
        cases = list[str]()
        for result in results:
            entry = entries.get(result.name)
            if result.algorithm == name and isinstance(entry, CountSample) and entry.failed:
                case = result.name.removeprefix(label).strip()
                cases.append(f"{case} ({format_fraction(entry.failed)})")
        if cases:
            yield f"{label} {'; '.join(cases)}"


def list_gaps(
    labels: Mapping[str, str], entries: Mapping[str, Entry], results: Sequence[CaseResult]
) -> Iterator[str]:
    """Describe the cases that are left out, and the lines of code that no other case reaches."""
    for name, label in labels.items():
        left_out = defaultdict[str, list[str]](list)  # by reason
        for result in results:
            measured = result.measured
            reason = measured.lapse if isinstance(measured, ExactMeasurement) else result.left_out
            if reason and result.algorithm == name:
                left_out[reason].append(result.name.removeprefix(label).strip())
        for reason, names in left_out.items():
            yield f"{label} {'; '.join(names)}: {reason}"
        cases = list(read_cases(name, label, entries).samples)
        for lines in list_unreached(name, cases):
            yield f"{lines}, which the first trials of no case reach"


def retained_entries(stored: Baseline, labels: Mapping[str, str]) -> dict[str, Entry]:
    """Return the entries of other algorithms, and all stored reasons."""
    renewed = set(labels.values())
    return {
        case: entry
        for case, entry in stored.entries.items()
        if case.endswith(REASON_SUFFIX) or algorithm_label(case) not in renewed
    }
