"""Find the known failures that `--update` records of an algorithm."""

from collections import defaultdict
from collections.abc import Collection, Iterable, Sequence
from itertools import cycle, islice

from bench.regress.baseline import Identity
from bench.regress.case_result import CaseResult
from bench.regress.gate import run_phase
from bench.regress.sampled.cases import VARIATION_NODES, SampledCase
from bench.regress.sampled.known_failures import Failure, list_failures, name_scope
from bench.regress.sampled.samples import MAX_TRIALS, count_trial, list_defects
from bench.regress.sampled_checks import have_shifted

# A scope may have only one case, whose 30 trials miss a failure of 2% more often than not. The
# next shift of the random numbers would then fail the gate. So many more miss it once in 400 times
SEARCHED_TRIALS = 300


def list_seen(results: Iterable[CaseResult]) -> set[Failure]:
    """Return the failures that the trials of these results had."""
    seen = set[Failure]()
    for result in results:
        for trials in result.sampled.all_trials if result.sampled else ():
            seen.update(list_failures(trials.case, trials.sample.defects))
    return seen


def record_failures(
    before: Identity, results: Sequence[CaseResult], has_reason: bool
) -> dict[str, tuple[str, ...]]:
    """Return the scopes of each defect of one algorithm: where its trials, or further ones, had it.

    A defect whose scopes the baseline records gains another only if the update `has_reason`.
    """
    failures = list_seen(results)
    defects = {it.defect for it in failures}.union(before.known_failures)
    if not defects:
        return {}
    jobs = list[tuple[list[SampledCase], set[str]]]()
    for scope, cases in group_by_scope(results).items():
        wanted = {it for it in defects if Failure(it, scope) not in failures}
        if not has_reason:
            wanted = {it for it in wanted if scope in before.known_in.get(it, [scope])}
        if wanted:
            jobs.append((cases, wanted))
    for found in run_phase("searches for known failures", search_failures, jobs):
        failures |= found
    # Further trials may miss a rare failure. While it occurs anywhere, only a repair ends a scope
    repaired = list_repaired(results)
    for defect in {it.defect for it in failures}:
        kept = (scope for scope in before.known_in.get(defect, ()) if scope not in repaired)
        failures |= {Failure(defect, scope) for scope in kept}

    scopes = dict[str, tuple[str, ...]]()
    for defect, scope in sorted(failures):
        scopes[defect] = (*scopes.get(defect, ()), scope)
    return scopes


def list_repaired(results: Iterable[CaseResult]) -> set[str]:
    """Return the scopes in which trials that failed in the baseline succeed with the same draws."""
    comparisons = [result.comparison for result in results if result.comparison]
    if have_shifted(comparisons):
        return set()
    return {name_scope(it.case) for it in comparisons if it.before.failed and not it.now.failed}


def group_by_scope(results: Iterable[CaseResult]) -> dict[str, list[SampledCase]]:
    """Return the small cases in which a defect can make a case broken, by their scope."""
    groups = defaultdict[str, list[SampledCase]](list)
    for result in results:
        case = result.sampled.today if result.sampled else None
        if case and case.n <= VARIATION_NODES and case.has_declared_parameters:
            groups[name_scope(case)].append(case)
    return groups


def search_failures(job: tuple[Sequence[SampledCase], Collection[str]]) -> set[Failure]:
    """Run further trials of the cases of one scope, and return which of some defects they have."""
    cases, wanted = job
    found = set[str]()
    for rep, case in enumerate(islice(cycle(cases), SEARCHED_TRIALS), start=MAX_TRIALS):
        found |= list_defects([count_trial(case, rep)]).keys() & wanted
        if len(found) == len(wanted):
            break
    return set(list_failures(cases[0], found))
