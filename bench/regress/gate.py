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
from bench.regress.baseline import Entry, algorithm_label, has_old_rules
from bench.regress.complexity_limits import Budget, check_scaling
from bench.regress.exact_cases import CaseResult, WorstFound, increase_over_baseline
from bench.regress.exact_checks import check_cases
from bench.regress.sampled.cases import SampledCase, crashes_at_unknown_message, parse_case_name
from bench.regress.sampled.coverage_selection import choose_sampled_cases
from bench.regress.sampled.mean_comparison import (
    INITIAL_TRIALS,
    INITIAL_Z_THRESHOLD,
    Counts,
    CountSample,
    compare_means,
    count_messages,
    count_needed_trials,
    make_sample,
    select_decisive,
    simulate_trials,
    z_threshold,
)
from bench.regress.worst_cases import WorstCaseJob, check_worst_cases
from bench.trial.scenario import Scenario, find_algorithm, parse_parameters

TRIALS_PER_JOB = 50  # of one sampled case, in one worker


def run_gate(
    labels: Mapping[str, str],
    known: Mapping[str, Entry],
    budget: Budget | None = None,
    search: bool = False,
) -> Iterator[CaseResult]:
    """Run every case in simulation, then rerun some on real processes to check the engines.

    `labels` maps each algorithm to its label in the baseline, whose entries are `known`. With
    `search`, worst cases are searched again even if the baseline has them.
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
    looks = [(situation, range(INITIAL_TRIALS)) for situation in samples]
    worst = [
        WorstCaseJob(name, stored_worst_cases(label, known), search)
        for name, label in labels.items()
    ]
    done = map_parallel(partial(run_job, budget=budget), [*labels, *worst, *looks])
    for name, label in [*labels.items(), *labels.items()]:  # the exact cases, then the worst ones
        for result, scenario in next(done):
            yield compare_case(result, name, label, known), scenario
    for result in compare_sampled_cases(labels, samples, done):
        yield result, None


# -- parallel jobs -------------------------------------------------------------------------------


def map_parallel(work: Callable[[Any], Any], items: Sequence[Any]) -> Iterator[Any]:
    """Apply `work` to each item in order, on all cores if there are several items."""
    done = map_in_order(work, items) if len(items) > 1 else map(work, items)
    return count_progress(done, len(items), "simulation jobs")


def run_job(
    job: str | WorstCaseJob | tuple[SampledCase, range], budget: Budget | None = None
) -> Any:
    """Check the exact or the worst cases of an algorithm, or run some trials of a sampled case."""
    if isinstance(job, str):
        scaling = [(result, None) for result in check_scaling(job, budget)]
        return [*check_cases(job), *scaling]
    if isinstance(job, WorstCaseJob):
        return [(result, None) for result in check_worst_cases(job, budget)]
    return simulate_trials(job)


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
    is_outdated = has_old_rules(known, label) and had_new_links(name, result.name)
    if isinstance(before, int) and not result.varies and not is_outdated:
        result.before = before
    return result


def had_new_links(algorithm: str, case: str) -> bool:
    """Return whether the old rules gave an exact case new links around a dead node."""
    model = find_algorithm(algorithm).model
    has_dead_node = case.split()[-2] in ("strongest-dead", "leader-crash", "return", "detected")
    return has_dead_node and model.topology == "any" and model.failures == "none"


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

    look: list[Counts]  # counts of its initial trials
    trials: int  # needed in total


def baseline_samples(
    labels: Mapping[str, str], known: Mapping[str, Entry]
) -> dict[SampledCase, CountSample]:
    """Return the baseline's sampled cases of these algorithms.

    Cases whose parameters or message types no longer exist are left out, and reported as gone.
    """
    samples = dict[SampledCase, CountSample]()
    for name, label in labels.items():
        for case, entry in known.items():
            if not isinstance(entry, CountSample) or algorithm_label(case) != label:
                continue
            with suppress(ValueError):
                situation = parse_case_name(name, case.removeprefix(label))
                situation = replace(situation, old_rules=has_old_rules(known, label))
                parse_parameters(find_algorithm(name), dict(situation.parameters))
                if not crashes_at_unknown_message(situation):
                    samples[situation] = entry
    return samples


def compare_sampled_cases(
    labels: Mapping[str, str],
    samples: Mapping[SampledCase, CountSample],
    looks: Iterable[list[Counts]],
) -> Iterator[CaseResult]:
    """Yield the result of every sampled case.

    The initial trials suffice if they reproduce the baseline's checksum, or are far worse.
    """
    again = dict[SampledCase, PartialSample]()
    for (situation, before), look in zip(samples.items(), looks, strict=True):
        now = make_sample(look)
        if now.same == before.same:
            now = before
        result = compare_sampled_case(
            labels[situation.algorithm], situation, before, now, INITIAL_Z_THRESHOLD
        )
        if now is before or result.worse:
            yield result
        else:
            again[situation] = PartialSample(look, before.trials)
    limit = z_threshold(list(samples.values()))
    for situation, now in complete_samples(again).items():
        label = labels[situation.algorithm]
        yield compare_sampled_case(label, situation, samples[situation], now, limit)


def compare_sampled_case(
    label: str,
    situation: SampledCase,
    before: CountSample,
    now: CountSample,
    limit: float,
) -> CaseResult:
    """Compare a sampled case with the baseline.

    A mean has changed if it moved by more than `limit` standard errors.
    """
    changes = compare_means(before, now)
    decisive = select_decisive(changes, limit)
    worse = [change for change in decisive if change.rise > 0]
    return CaseResult(
        label + situation.name,
        count_messages(now),
        proven=False,
        algorithm=situation.algorithm,
        when=str(situation),
        varies=True,
        worse=[str(change) for change in worse],
        better=[str(change) for change in decisive if change.rise < 0],
        increase=increase_over_baseline(worse, changes),
        mean_before=count_messages(before),
    )


def complete_samples(
    partial_samples: Mapping[SampledCase, PartialSample],
) -> dict[SampledCase, CountSample]:
    """Run the remaining trials of each partial sample."""
    parts = list[tuple[SampledCase, range]]()
    for situation, (_, trials) in partial_samples.items():
        for start in range(INITIAL_TRIALS, trials, TRIALS_PER_JOB):
            end = min(start + TRIALS_PER_JOB, trials)
            parts.append((situation, range(start, end)))
    taken = {situation: [look] for situation, (look, _) in partial_samples.items()}
    for (situation, _), seen in zip(parts, map_parallel(simulate_trials, parts), strict=True):
        taken[situation].append(seen)
    return {situation: make_sample(*seen) for situation, seen in taken.items()}


def sample_all(names: Sequence[str]) -> dict[SampledCase, CountSample]:
    """Choose and measure the sampled cases of these algorithms for a new baseline."""
    cases = list(chain.from_iterable(map_parallel(choose_sampled_cases, names)))
    looks = map_parallel(simulate_trials, [(case, range(INITIAL_TRIALS)) for case in cases])
    partial_samples = dict[SampledCase, PartialSample]()
    for case, look in zip(cases, looks, strict=True):
        trials = count_needed_trials(make_sample(look), slow=case.is_slow)
        partial_samples[case] = PartialSample(look, trials)
    return complete_samples(partial_samples)
