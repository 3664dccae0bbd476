"""Run all cases of some algorithms, and compare them with theorems and a baseline."""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from functools import partial
from itertools import chain
from typing import Any, NamedTuple

from msgspec.structs import replace

from algorithms import ALGORITHMS
from bench._support.host.platforms import HAS_FORK
from bench._support.host.worker_pool import map_in_order
from bench._support.progress_clock import count_progress
from bench.regress.baseline import Entry, algorithm_label, has_old_rules, schema_of
from bench.regress.complexity_limits import Budget, check_scaling
from bench.regress.exact_cases import CaseResult, WorstFound
from bench.regress.exact_checks import check_cases
from bench.regress.sampled.cases import (
    HEARTBEATS,
    VARIATION_NODES,
    SampledCase,
    crashes_at_unknown_message,
    parse_case_name,
)
from bench.regress.sampled.first_look import (
    FirstLook,
    add_message_limits,
    find_tabulated,
    is_long_enough,
)
from bench.regress.sampled.grid import list_cases
from bench.regress.sampled.mean_comparison import (
    INITIAL_TRIALS,
    INITIAL_Z_THRESHOLD,
    Counts,
    CountSample,
    make_sample,
    simulate_trials,
    z_threshold,
)
from bench.regress.sampled.new_samples import LeftOut, repeat_entry, sample_new_case
from bench.regress.sampled_checks import (
    add_entry,
    check_lease,
    check_safety,
    compare_sampled_case,
    withhold_praise,
)
from bench.regress.worst_cases import WorstCaseJob, check_worst_cases
from bench.runs.code_version import list_built_in_files
from bench.trial.corrections import OldSetting, StoredTrial, find_unrepeatable, list_corrections
from bench.trial.parameter_units import join_parameters
from bench.trial.resolve import parse_parameters
from bench.trial.scenario import Scenario, check_ids, find_algorithm

TRIALS_PER_JOB = 50  # of one sampled case, in one worker


def run_gate(
    labels: Mapping[str, str],
    known: Mapping[str, Entry],
    budget: Budget | None = None,
    search: bool = False,
) -> Iterator[CaseResult]:
    """Run every case in simulation, then rerun some on real processes to check the engines.

    `labels` maps each algorithm to its label in the baseline, whose entries are `known`. With
    `search`, everything is measured that a new baseline needs: the worst cases are searched again,
    the sampled cases that the baseline lacks are added, and no trial is stopped at a multiple of
    its baseline.
    """
    passed = list[tuple[Scenario, CaseResult]]()
    for result, scenario in simulate_cases(labels, known, budget, search):
        # Real processes take any schedule. Only the built-in algorithms have counts that are known
        # to hold in all of them; with any other, the verdict could change from run to run
        is_proven = result.algorithm in ALGORITHMS
        if result.fails or scenario is None or not (is_proven and HAS_FORK):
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
    search: bool = False,
) -> Iterator[tuple[CaseResult, Scenario | None]]:
    """Yield each simulated result, with its scenario if real processes must run it too."""
    samples = baseline_samples(labels, known)
    if not search:
        samples = add_message_limits(samples)
    looks = [FirstLook(case, before) for case, before in samples.items()]
    worst = [
        WorstCaseJob(name, stored_worst_cases(label, known), search)
        for name, label in labels.items()
    ]
    done = run_phase("simulation jobs", partial(run_job, budget=budget), [*labels, *worst, *looks])
    for name, label in labels.items():
        for result, scenario in next(done):
            yield compare_case(result, name, label, known), scenario
    searched = (
        compare_case(result, name, label, known)
        for name, label in labels.items()
        for result, _ in next(done)
    )
    compared = withhold_praise(chain(searched, compare_sampled_cases(labels, samples, done)))
    for result in renew_samples(labels, samples, compared) if search else compared:
        yield result, None
    if not search:
        for result in check_without_baseline(labels, samples):
            yield result, None


# -- parallel jobs -------------------------------------------------------------------------------


def run_phase(what: str, work: Callable[[Any], Any], items: Sequence[Any]) -> Iterator[Any]:
    """Apply `work` to each item. Progress counts from 0 again, so each phase has its own `what`."""
    if not items:
        return iter(())
    return count_progress(map_parallel(work, items), len(items), what)


def map_parallel(work: Callable[[Any], Any], items: Sequence[Any]) -> Iterator[Any]:
    """Apply `work` to each item in order, on all cores if there are several items."""
    return map_in_order(work, items) if len(items) > 1 else map(work, items)


def run_job(
    job: str | WorstCaseJob | FirstLook | tuple[SampledCase, range], budget: Budget | None = None
) -> Any:
    """Check the exact or the worst cases of an algorithm, or run some trials of a sampled case."""
    if isinstance(job, str):
        simulated = [*check_scaling(job, budget), *check_lease(job)]
        return [*check_cases(job), *((result, None) for result in simulated)]
    if isinstance(job, WorstCaseJob):
        return [(result, None) for result in check_worst_cases(job, budget)]
    return job.run() if isinstance(job, FirstLook) else simulate_trials(job)


# -- cases that a theorem fixes ------------------------------------------------------------------


def compare_case(
    result: CaseResult,
    name: str,
    label: str,
    known: Mapping[str, Entry],
) -> CaseResult:
    """Add the label and the baseline's count to the result of an exact case."""
    result.name = label + result.name
    result.algorithm = name
    before = known.get(result.name)
    is_outdated = needs_old_setting(name, result.name, schema_of(known, label))
    if isinstance(before, int) and not result.varies and not is_outdated:
        result.before = before
    return result


def needs_old_setting(algorithm: str, case: str, schema: int) -> bool:
    """Return whether only an old setting repeats a baseline's count. Exact cases take none."""
    model = find_algorithm(algorithm).model
    has_dead_node = case.split()[-2] in ("strongest-dead", "leader-crash", "return", "detected")
    is_rerun_on_graph = model.topology == "any" and model.failures == "none"
    stored = StoredTrial(schema, has_dead=has_dead_node, is_on_graph=is_rerun_on_graph)
    return any(correction.undone_by for correction in list_corrections(stored))


def stored_worst_cases(label: str, known: Mapping[str, Entry]) -> dict[str, WorstFound]:
    """Return the baseline's worst cases of one algorithm, by their names without the label."""
    return {
        case.removeprefix(label): entry
        for case, entry in known.items()
        if isinstance(entry, WorstFound) and algorithm_label(case) == label
    }


# -- sampled cases -------------------------------------------------------------------------------


class PartialSample(NamedTuple):
    """A sampled case that needs more trials."""

    look: list[Counts]  # counts of its first trials
    trials: int  # needed in total


def baseline_samples(
    labels: Mapping[str, str], known: Mapping[str, Entry]
) -> dict[SampledCase, CountSample]:
    """Return the baseline's sampled cases of these algorithms, the smallest first.

    Cases whose parameters, message types or ids no longer exist are left out, and reported as gone.
    """
    samples = dict[SampledCase, CountSample]()
    for name, label in labels.items():
        schema = schema_of(known, label)
        files = list_built_in_files(name)
        for case, entry in known.items():
            if not isinstance(entry, CountSample) or algorithm_label(case) != label:
                continue
            with suppress(ValueError):
                situation = parse_case_name(name, case.removeprefix(label))
                situation = replace(situation, old_rules=has_old_rules(known, label))
                correction = find_unrepeatable(as_stored_trial(situation, schema, files))
                situation = replace(
                    situation,
                    correction=correction.reason if correction else None,
                    has_fixed_ids=not entry.checked,
                    window=entry.window,
                )
                parse_parameters(find_algorithm(name), dict(situation.parameters))
                check_ids(name, situation.draw_ids(seed=0))
                if not crashes_at_unknown_message(situation):
                    samples[situation] = entry
    return {case: samples[case] for case in sorted(samples, key=lambda case: case.n)}


def as_stored_trial(case: SampledCase, schema: int, files: frozenset[str]) -> StoredTrial:
    """Describe a case of a baseline to the corrections."""
    return StoredTrial(
        schema,
        case.fault,
        old_settings=frozenset([OldSetting.RULES] if case.old_rules else []),
        files=files,
        parameters=join_parameters(dict(case.parameters)),
        has_detector=case.detector == HEARTBEATS,
    )


def compare_sampled_cases(
    labels: Mapping[str, str],
    samples: Mapping[SampledCase, CountSample],
    looks: Iterable[list[Counts]],
) -> Iterator[CaseResult]:
    """Yield the result of every sampled case.

    The first trials suffice if they reproduce the baseline's checksum, or are far worse.
    """
    again = dict[SampledCase, PartialSample]()
    tabulated = find_tabulated(samples)
    for (situation, before), look in zip(samples.items(), looks, strict=True):
        now = make_sample(look)
        if now.repeats(before):
            now = before
        result = compare_sampled_case(
            labels[situation.algorithm], situation, before, now, INITIAL_Z_THRESHOLD
        )
        # The table sets two means side by side, which should be those of the same trials
        needs_mean = situation in tabulated and not now.unfinished
        is_far_worse = result.worse and is_long_enough(now) and not needs_mean
        if now is before or result.wrong or is_far_worse:
            yield result
        else:
            again[situation] = PartialSample(look, before.trials)
    limit = z_threshold(list(samples.values()))
    for situation, now in complete_samples(again).items():
        label = labels[situation.algorithm]
        yield compare_sampled_case(label, situation, samples[situation], now, limit)


def complete_samples(
    partial_samples: Mapping[SampledCase, PartialSample],
) -> dict[SampledCase, CountSample]:
    """Run the remaining trials of each partial sample."""
    parts = list[tuple[SampledCase, range]]()
    for situation, (look, trials) in partial_samples.items():
        for start in range(len(look), trials, TRIALS_PER_JOB):
            end = min(start + TRIALS_PER_JOB, trials)
            parts.append((situation, range(start, end)))
    taken = {situation: [look] for situation, (look, _) in partial_samples.items()}
    done = run_phase("further jobs for the cases that changed", simulate_trials, parts)
    for (situation, _), seen in zip(parts, done, strict=True):
        taken[situation].append(seen)
    return {situation: make_sample(*seen) for situation, seen in taken.items()}


def check_without_baseline(
    labels: Mapping[str, str], samples: Mapping[SampledCase, CountSample]
) -> Iterator[CaseResult]:
    """Yield the cases with a violation, of the algorithms that have no sampled case to compare."""
    stored = {case.algorithm for case in samples}
    cases = [case for name in labels if name not in stored for case in list_cases(name)]
    cases = [case for case in cases if case.n <= VARIATION_NODES and case.is_within_model]
    parts = [(case, range(INITIAL_TRIALS)) for case in cases]
    done = run_phase("cases checked for split brain", simulate_trials, parts)
    for case, trials in zip(cases, done, strict=True):
        result = CaseResult(labels[case.algorithm] + case.name, None, algorithm=case.algorithm)
        check_safety(result, case, make_sample(trials))
        if result.wrong:
            yield result


def renew_samples(
    labels: Mapping[str, str],
    stored: Mapping[SampledCase, CountSample],
    compared: Iterable[CaseResult],
) -> list[CaseResult]:
    """Give each case of today's grid a result, with the entry that a new baseline holds for it."""
    results = {result.name: result for result in compared}
    # An older baseline has run other trials, and may hold cases in which every election fails
    current = [case for case in stored if not (case.old_rules or case.has_fixed_ids)]
    gated = {(case.algorithm, case.name) for case in current}
    jobs = list[Renewal]()
    for name, label in labels.items():
        for case in list_cases(name):
            new = CaseResult(label + case.name, None, proven=False, algorithm=name, when=str(case))
            result = results.setdefault(new.name, new)
            unchanged = result.sample if result.sample is stored.get(case) else None
            if unchanged is not None and unchanged.sizes is not None:
                result.entry = unchanged
            else:
                jobs.append(Renewal(case, (name, case.name) in gated, unchanged))
    done = run_phase("cases measured for the new baseline", Renewal.run, jobs)
    for job, sample in zip(jobs, done, strict=True):
        result = results[labels[job.case.algorithm] + job.case.name]
        add_entry(result, job.case, sample, job.is_gated)
    return list(results.values())


class Renewal(NamedTuple):
    """A case that needs a new entry in the baseline."""

    case: SampledCase
    is_gated: bool  # whether the baseline has it
    unchanged: CountSample | None  # its entry there, if that only lacks today's details

    def run(self) -> CountSample | LeftOut:
        if self.unchanged is not None:
            return repeat_entry(self.case, self.unchanged)
        return sample_new_case(self.case, self.is_gated)
