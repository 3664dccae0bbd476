"""Run all cases of some algorithms, and compare them with theorems and a baseline."""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from functools import partial
from itertools import chain, islice
from typing import Any

from msgspec.structs import replace

from algorithms import ALGORITHMS
from bench._support.host.platforms import HAS_FORK
from bench._support.host.worker_pool import map_in_order
from bench._support.progress_clock import count_progress
from bench.regress.baseline import (
    Baseline,
    Entry,
    algorithm_label,
    count_entry,
)
from bench.regress.case_result import CaseResult
from bench.regress.complexity_limits import Budget, check_scaling
from bench.regress.exact_checks import HEARTBEATS_CASE, check_cases, check_lease
from bench.regress.idle_baseline import add_baseline
from bench.regress.judge import judge_case, withhold_praise
from bench.regress.measurements import ExactMeasurement, GoneCase, LeftOutCase, WorstMeasurement
from bench.regress.sampled.known_failures import FAULT_FREE, FAULTY
from bench.regress.sampled.samples import CountSample
from bench.regress.sampled.traffic import count_shown
from bench.regress.sampled_gate import SampledGate, SampleJob
from bench.regress.stored_cases import StoredCases, read_cases
from bench.regress.worst_cases import (
    WORST_FOUND,
    SearchJob,
    WorstCaseJob,
    check_worst_case,
    check_worst_cases,
    list_searches,
)
from bench.trial.scenario import Scenario


def run_gate(
    labels: Mapping[str, str],
    known: Mapping[str, Entry],
    budget: Budget | None = None,
    update: bool = False,
    is_own: bool = False,
) -> Iterator[CaseResult]:
    """Run every case in simulation, then rerun some on real processes to check the engines.

    `labels` maps each algorithm to its label in the baseline, whose entries are `known`. For an
    `update`, the worst cases are searched again, and checks newer than the baseline can fail.
    The baseline `is_own` if it is the project's.
    """
    passed = list[tuple[Scenario, CaseResult]]()
    for result, scenario in simulate_cases(labels, known, budget, update, is_own):
        # Real processes take any schedule. Only the built-in algorithms have counts that are known
        # to hold in all of them; with any other, the verdict could change from run to run
        is_proven = result.algorithm in ALGORITHMS
        if result.fails or result.deferred or scenario is None or not (is_proven and HAS_FORK):
            yield result
        else:
            passed.append((scenario, result))
    if passed:
        from bench.regress.process_parity import run_on_processes  # Windows cannot import it

        yield from run_on_processes(tuple(labels.keys() & ALGORITHMS.keys()), passed)


def simulate_cases(
    labels: Mapping[str, str],
    known: Mapping[str, Entry],
    budget: Budget | None = None,
    update: bool = False,
    is_own: bool = False,
) -> Iterator[tuple[CaseResult, Scenario | None]]:
    """Yield each simulated result, with its scenario if real processes must run it too."""
    baselines = [read_cases(name, label, known) for name, label in labels.items()]
    gates = {stored.algorithm: SampledGate(stored, update, is_own) for stored in baselines}
    sampled = [job for gate in gates.values() for job in gate.jobs]
    sampled.sort(key=lambda job: job.rank)
    worst = [WorstCaseJob(stored.algorithm, stored.worst, search=update) for stored in baselines]
    # The searches of all sizes can take longer than all other jobs, so each is a job of its own
    searches = [search for job in worst for search in list_searches(job)]
    work = partial(run_job, budget=budget)
    done = run_phase("simulation jobs", work, [*labels, *(searches or worst), *sampled])
    for stored in baselines:
        yield from compare_cases(next(done), stored, update)
    series = done
    if searches:
        found = list(islice(done, len(searches)))
        series = map_parallel(work, [job.with_found(found) for job in worst])
    searched = (
        result for stored in baselines for result, _ in compare_cases(next(series), stored, update)
    )
    for result in withhold_praise(chain(searched, judge_samples(gates, sampled, done))):
        yield result, None


def judge_samples(
    gates: Mapping[str, SampledGate], jobs: Sequence[SampleJob], samples: Iterable[Any]
) -> Iterator[CaseResult]:
    """Yield the result of every sampled case, and a failure as soon as it is certain."""
    for job, sample in zip(jobs, samples, strict=True):
        yield from gates[job.case.algorithm].judge(job, sample)
    for gate in gates.values():
        yield from gate.judge_rest()


# -- parallel jobs -------------------------------------------------------------------------------


def run_phase(what: str, work: Callable[[Any], Any], items: Sequence[Any]) -> Iterator[Any]:
    """Apply `work` to each item. Progress counts from 0 again, so each phase has its own `what`."""
    if not items:
        return iter(())
    return count_progress(map_parallel(work, items), len(items), what)


def map_parallel(work: Callable[[Any], Any], items: Sequence[Any]) -> Iterator[Any]:
    """Apply `work` to each item in order, on all cores if there are several items."""
    # A job takes from milliseconds to seconds, and a batch of the long ones would hold up the rest
    return map_in_order(work, items, max_batch_size=1) if len(items) > 1 else map(work, items)


def run_job(job: str | WorstCaseJob | SearchJob | SampleJob, budget: Budget | None = None) -> Any:
    """Check the exact or the worst cases of an algorithm, or run the trials of a sampled case."""
    if isinstance(job, str):
        simulated = [*check_scaling(job, budget), *check_lease(job)]
        return [*check_cases(job), *((measured, None) for measured in simulated)]
    if isinstance(job, WorstCaseJob):
        return [(measured, None) for measured in check_worst_cases(job, budget)]
    if isinstance(job, SearchJob):
        return check_worst_case(*job)
    return job.run()


# -- cases that a theorem fixes ------------------------------------------------------------------


def compare_cases(
    checked: Iterable[tuple[ExactMeasurement | WorstMeasurement, Scenario | None]],
    stored: StoredCases,
    update: bool = False,
) -> Iterator[tuple[CaseResult, Scenario | None]]:
    """Judge exact and worst cases. One without a count is no case, unless it had one."""
    scopes = chain(*stored.identity.known_in.values())
    has_known_failure = not {FAULT_FREE, FAULTY}.isdisjoint(scopes)
    for measured, scenario in checked:
        has_lapsed = isinstance(measured, ExactMeasurement) and measured.lapse
        # Chance decides whether a known failure is among the few seeds of a case with a fault
        if has_lapsed and has_known_failure and scenario and scenario.faults:
            continue
        if measured.wrong and not update and not stored.would_have_run(measured.name):
            measured = replace(measured, is_new_check=True)
        result = compare_case(measured, stored)
        if result.violation or result.left_out or not has_lapsed:
            yield result, scenario


def compare_case(measured: ExactMeasurement | WorstMeasurement, stored: StoredCases) -> CaseResult:
    """Judge a case under the label of its algorithm; an exact one with the baseline's count."""
    name = measured.name
    measured = replace(measured, name=stored.label + name, algorithm=stored.algorithm)
    if isinstance(measured, WorstMeasurement):
        return judge_case(measured)
    # An election that succeeded in the baseline still has to
    if measured.left_out and name not in stored.names:
        reason = measured.left_out
        return judge_case(
            LeftOutCase(name=measured.name, algorithm=stored.algorithm, reason=reason)
        )
    if measured.varies or name not in stored.names:
        return judge_case(measured)
    before = stored.counts.get(name)
    measured = replace(measured, before=before, not_compared=stored.not_compared.get(name))
    return judge_case(add_baseline(measured, stored))


# -- cases that only the baseline has ------------------------------------------------------------


def find_missing_cases(
    stored: Baseline,
    labels: Mapping[str, str],
    results: Sequence[CaseResult],
) -> list[CaseResult]:
    """Return a result for each baseline case that did not run."""
    ran = {result.name for result in results}
    names = {label: name for name, label in labels.items()}
    # A series ends with its first case that is broken. The rest still exist
    cut_short = {(it.algorithm, name_series(it.name)) for it in results if it.wrong}
    gone = list[CaseResult]()
    for case, entry in stored.expected.items():
        if case in ran:
            continue
        name = names.get(algorithm_label(case))
        if name_series(case) and (name, name_series(case)) in cut_short:
            continue
        if name is not None:
            count: float = count_entry(entry)
            if isinstance(entry, CountSample):
                count = count_shown(name, entry)
            gone.append(judge_case(GoneCase(name=case, algorithm=name, before=count)))
    return gone


def name_series(case: str) -> str | None:
    """Return the series of a case, if that is one whose sizes depend on each other."""
    if " under " in case:
        return None
    return next((it for it in (WORST_FOUND, HEARTBEATS_CASE) if f"{it} " in case), None)
