"""Run `verify`: model-check a small system, or take random walks through a larger one.

A counterexample is printed step by step. If there is none, timelines of faults follow.
"""

from collections.abc import Iterator
from itertools import product
from typing import TextIO

import click
import msgspec

from algorithms.model import Id
from algorithms.parameter import declared_properties
from bench._support.plural import pluralize
from bench._support.shared_paths import sharing
from bench._support.verdict import Decision
from bench._support.verdict_output import conclude
from bench.engines.extremes.searched_ids import arrange_ids
from bench.errors import ReadsClockError, reading
from bench.oracle.checked_simulation import DECLARE_IDS
from bench.trial.ids_initiators_seed import EXTREMES
from bench.trial.resolve import find_variant, runs_asyncio
from bench.trial.scenario import find_algorithm
from bench.trial.undeclared_knowledge import add_knowledge_hint
from bench.verify.counterexample import format_counterexample, make_counterexample_log
from bench.verify.explorer.enumerate_moves import StateSpace
from bench.verify.explorer.progress import format_heading
from bench.verify.first_walks import list_further_sizes, walk_further
from bench.verify.model_check import (
    NEVER_ELECTS,
    SearchSummary,
    check_without_search,
    model_check,
)
from bench.verify.model_variations import Variation
from bench.verify.options import (
    VerifyOptions,
    asks_impossible_crash,
    choose_arrangements,
    command_for,
    make_system,
)
from bench.verify.output import INDENT, Write, draw_counterexample, fold
from bench.verify.property_orders import find_varied, list_value_choices
from bench.verify.replay_walk_shrink import find_by_random_walks, follow_schedule
from bench.verify.rerun import CANNOT_RERUN, list_crash_free
from bench.verify.sample_command import format_sample_command
from bench.verify.search_report import (
    SAFETY_ONLY,
    describe_liveness_gap,
    describe_safety_limit,
    describe_search,
    describe_typed_limits,
    list_limits,
    report_coverage,
    report_inputs,
    report_unreached,
)
from bench.verify.simulation_checks import FailedElection
from bench.verify.size_result import IS_ASYNCIO, SizeResult, summarize
from bench.verify.small_graphs import list_graphs
from bench.verify.timeline_step import TimelineFailedError, TimelineStep, judge_alone
from bench.verify.violation import Violation

NO_WALK_ELECTS = "the random walks found no violation, but none of them elected a leader"


def run_verify(
    options: VerifyOptions, write: Write = click.echo, as_json: TextIO | None = None
) -> int:
    """Search, walk or replay each algorithm and size, print the verdict, return the exit code.

    It is 1 if a property is violated within the algorithm's model, 3 if a search was incomplete or
    never reached some part of the algorithm, and otherwise 0. `write` gets all but the verdict.
    """
    findings = dict[str, SizeResult]()
    systems = list[dict[str, object]]()
    for algorithm, size in product(options.algorithms, options.nodes):
        found = verify_size(options, algorithm, size, write)
        n = found.failed_size or size
        findings[f"{algorithm} n={n}"] = found
        systems.append({"algorithm": algorithm, "n": n, **found.as_json()})
    verdict = summarize(findings, is_sample=options.walks > 0)
    sample = format_sample_command(options) if verdict.outcome == Decision.INCONCLUSIVE else None
    if sample:
        write(f"to check a random sample instead, as in CI: {sample}")
    return conclude(verdict, as_json, systems=systems, sample=sample)


def verify_size(options: VerifyOptions, algorithm: str, n: int, write: Write) -> SizeResult:
    """Examine `n` nodes, search timelines unless that fails, and print the results and limits."""
    covered = set(options.covered)
    main_lines = list[str]()
    timelines = TimelineStep(options, algorithm, next(arrange_nodes(options, algorithm, n)))
    try:
        found = examine_with_timelines(timelines, main_lines.append)
        if found.failed_size and options.schedule is None:
            # They would call an algorithm safe that has just failed
            main_lines.clear()
            options.covered.intersection_update(covered)
    finally:  # Ctrl-C must not cost a finished search
        for line in (*main_lines, *timelines.lines):
            write(line)
    model = find_variant(algorithm, options.parameters.get(algorithm, {})).model
    if found.outcome == Decision.PASS and (limit := describe_safety_limit(model)):
        found = found._replace(limits=(limit, *found.limits))
    if found.outcome != Decision.FAIL and (typed := describe_typed_limits(options)):
        found = found._replace(limits=(typed, *found.limits))
    for limit in found.limits:
        write(f"limit: {limit}")
    if found.outcome == Decision.FAIL:
        return found._replace(reason=add_knowledge_hint(found.reason, algorithm))
    return found


def examine_with_timelines(timelines: TimelineStep, write: Write) -> SizeResult:
    """Examine a system, and search its timelines once that grows long or finds no violation."""
    if runs_asyncio(find_algorithm(timelines.algorithm)):
        # The model checker copies states, and a running coroutine cannot be copied
        return judge_alone(timelines.result, IS_ASYNCIO)
    options = msgspec.structs.replace(timelines.options, count_states=timelines.count_states)
    try:
        found = examine_size(options, timelines.algorithm, len(timelines.ids), write)
    except TimelineFailedError:
        return timelines.result._replace(states=timelines.states)
    except ReadsClockError as reads_clock:
        if options.schedule is not None:
            raise
        return timelines.replace_model_check(reads_clock)
    if found.outcome == Decision.FAIL:
        timelines.lines.clear()  # that they found nothing is of no interest now
        return found
    if found.reason == NO_WALK_ELECTS and timelines.result.timelines:
        # The walks were too short, but each of these timelines has elected a leader
        found = found._replace(outcome=Decision.PASS, reason=describe_walks(options))
        found = found.with_limits(NO_WALK_ELECTS)
    found = timelines.add_to(found)
    return found if found.outcome == Decision.FAIL else add_further_walks(timelines, found)


def add_further_walks(timelines: TimelineStep, found: SizeResult) -> SizeResult:
    """Take random walks among more nodes, whose counterexample replaces all that was `found`."""
    options, algorithm = timelines.options, timelines.algorithm
    sizes = list_further_sizes(options, algorithm)
    for n in sizes:
        if violation := walk_further(options, algorithm, n):
            timelines.lines.clear()
            failure = report_counterexample(violation, timelines.lines.append)
            reason = f"among {n} nodes, {failure.reason}"
            return SizeResult(
                Decision.FAIL, reason, failure.replay, states=found.states, failed_size=n
            )
    return found._replace(walked_sizes=tuple(sizes))


def arrange_nodes(options: VerifyOptions, algorithm: str, n: int) -> Iterator[tuple[Id, ...]]:
    """Yield the ids by position, for each arrangement that the options ask for."""
    node_class = find_algorithm(algorithm)
    is_fixed = len(find_varied(options, algorithm)) < len(declared_properties(node_class))
    with reading("--ids"):
        policy = options.ids
        if policy in EXTREMES:
            policy = ",".join(map(str, arrange_ids(policy, algorithm, n, options.seed)))
        yield from choose_arrangements(
            node_class, n, policy, options.seed, options.initiators, is_fixed
        )


def examine_size(options: VerifyOptions, algorithm: str, n: int, write: Write) -> SizeResult:
    """Examine every arrangement of `n` nodes."""
    examine = search_arrangements
    if options.schedule is not None:
        examine = replay_schedule
    elif options.walks:
        examine = walk_randomly

    finding = examine(options, algorithm, list(arrange_nodes(options, algorithm, n)), write)
    spares = find_algorithm(algorithm).model.spares(n)
    if finding.outcome != Decision.PASS or options.crashes <= spares:
        return finding
    why = f"with -n {n}, {algorithm} tolerates {pluralize(spares, 'crashed node')}"
    if asks_impossible_crash(options, algorithm, n):
        reason = "no node crashed or recovered in the model checker"
        gap = SizeResult(Decision.INCONCLUSIVE, reason, states=finding.states)
        return gap.with_limits(f"{why}; use more nodes")
    return finding.with_limits(f"{why}, so the model checker took no more down")


# -- searching -----------------------------------------------------------------------------------


def search_arrangements(
    options: VerifyOptions,
    algorithm: str,
    arrangements: list[tuple[Id, ...]],
    write: Write,
) -> SizeResult:
    """Search all arrangements of ids and the model's variations.

    Nothing is printed until all is known, so that no algorithm is called safe before a violation is
    found.
    """
    result = model_check(options, algorithm, arrangements)
    if not isinstance(result, SearchSummary) and result.is_in_rerun:
        return judge_without_crashes(options, result, write)
    if isinstance(result, Violation):
        finding = report_counterexample(result, write)
        if result.needs_large_ids and result.is_within_model:
            return blame_large_ids(result, finding)
        if result.is_within_model:
            return finding
        return judge_on_time(options, algorithm, arrangements, finding, write)
    if isinstance(result, FailedElection):
        return report_failed_election(result, write)
    system = result.system
    if result.never_elects:
        write(fold(f"{algorithm}  n={system.n}: {NEVER_ELECTS}"))
        return SizeResult(Decision.FAIL, NEVER_ELECTS)
    gap = describe_search(options, system, result, write)
    gap = gap or report_unreached(options, system, result.reached, write)
    states = sum(found.states for _, found in result.results)
    if gap:
        return SizeResult(Decision.INCONCLUSIVE, gap, states=states)
    reason = f"no violation in all {states:,} states of {pluralize(system.n, 'node')}"
    limits = (*report_inputs(options, system, write), *list_limits(result))
    return SizeResult(Decision.PASS, reason, None, None, result.last_term, limits, states)


def judge_on_time(
    options: VerifyOptions,
    algorithm: str,
    arrangements: list[tuple[Id, ...]],
    outside: SizeResult,
    write: Write,
) -> SizeResult:
    """Examine an algorithm's own model, about which a counterexample `outside` it says nothing."""
    on_time = msgspec.structs.replace(options, late=False, epochs=0)
    examine = walk_randomly if options.walks else search_arrangements
    within = examine(on_time, algorithm, arrangements, write)
    if within.outcome != Decision.PASS:
        return within
    passed = within._replace(reason=f"{within.reason} within the model", replay=outside.replay)
    return passed.with_limits(*outside.limits)


def blame_large_ids(violation: Violation, finding: SizeResult) -> SizeResult:
    """Name the declaration that would exclude the ids of a violation.

    An id that is too large for a number or a list shows only that the algorithm has a range.
    """
    ids = ",".join(map(str, violation.system.ids))
    is_too_large = any(error.__name__ in violation.what for error in (OverflowError, IndexError))
    outcome = Decision.INCONCLUSIVE if is_too_large else Decision.FAIL
    reason = f"with ids {ids}, {finding.reason}; {DECLARE_IDS}"
    return finding._replace(outcome=outcome, reason=reason)


def judge_without_crashes(
    options: VerifyOptions, failure: Violation | FailedElection, write: Write
) -> SizeResult:
    """Judge an algorithm by itself after its rerun failed, and then report that failure apart."""
    algorithm = failure.system.scenario.algorithm
    findings = list[SizeResult]()
    lines = list[str]()
    for crash_free, n in list_crash_free(options, failure.system):
        said = list[str]()
        finding = examine_size(crash_free, algorithm, n, said.append)
        if finding.outcome == Decision.FAIL:
            write("\n".join(said))
            return finding
        findings.append(finding)
        lines = lines or said

    write("\n".join(lines))
    write(f'With failures="none", {CANNOT_RERUN}:')
    if isinstance(failure, Violation):
        report_counterexample(failure, write)
    else:
        report_failed_election(failure, write)
    own = findings[0].with_limits(f"{CANNOT_RERUN}: {failure.what}")
    if own.outcome == Decision.PASS:
        own = own._replace(reason=f"{own.reason} without crashes")
    return own._replace(replay=failure.again, rerun=failure.what)


def report_failed_election(failed: FailedElection, write: Write) -> SizeResult:
    """Print a simulated election that fails, and how to run it again."""
    reason = f"in a simulated election, {failed.what}"
    write(fold(f"{format_heading(failed.system)}: {reason}"))
    write(f"{INDENT}again: {failed.again}")
    return SizeResult(Decision.FAIL, reason, failed.again)


# -- single executions ---------------------------------------------------------------------------


def walk_randomly(
    options: VerifyOptions,
    algorithm: str,
    arrangements: list[tuple[Id, ...]],
    write: Write,
) -> SizeResult:
    """Take random walks in the first arrangement, on each graph and with each choice of values."""
    ids = arrangements[0]
    graphs = list_graphs(find_algorithm(algorithm).model, len(ids), options.topology)
    headings = list[str]()
    for graph, choice in product(graphs, list_value_choices(options, algorithm, len(ids))):
        system = make_system(msgspec.structs.replace(choice, topology=graph), algorithm, ids)
        number, walk = find_by_random_walks(system, options.walks, options.seed)
        if walk is not None:
            steps = pluralize(len(walk.steps), "step")
            found = f" (seed {options.seed}, execution {number}, shrunk to {steps})"
            violation = Violation(Variation("", options), system, walk)
            return report_sampled_failure(options, violation, write, found)
        headings.append(format_heading(system))

    # With timelines, the walks stand in for a whole `verify`, which loses only its searches
    if options.timelines and (failure := check_without_search(options, system)):
        return report_sampled_failure(options, failure, write)
    reason = describe_walks(options)
    for heading in headings:
        write(fold(f"{heading}: {reason}"))
    report_coverage(options, "covered: a sample of", system, write)
    if options.timelines:
        write(f"{INDENT}also sampled: further walks that mix all faults that are allowed")
    return judge_walks(reason, system).with_limits(*report_inputs(options, system, write))


def describe_walks(options: VerifyOptions) -> str:
    walks = pluralize(options.walks, "random walk")
    return f"no violation in a sample of {walks} (seed {options.seed})"


def report_sampled_failure(
    options: VerifyOptions, failure: Violation | FailedElection, write: Write, found: str = ""
) -> SizeResult:
    """Print what fails in a sample, with how it was `found`."""
    if failure.is_in_rerun:
        return judge_without_crashes(options, failure, write)
    if isinstance(failure, FailedElection):
        return report_failed_election(failure, write)
    finding = report_counterexample(failure, write, found)
    if failure.is_within_model:
        return finding
    system = failure.system
    return judge_on_time(options, system.scenario.algorithm, [tuple(system.ids)], finding, write)


def judge_walks(reason: str, system: StateSpace) -> SizeResult:
    """Return the result of walks that found no violation."""
    if "elect" not in system.nodes.reached:
        return SizeResult(Decision.INCONCLUSIVE, NO_WALK_ELECTS)
    passed = SizeResult(Decision.PASS, reason)
    if describe_liveness_gap(system) == SAFETY_ONLY:
        return passed.with_limits(SAFETY_ONLY)
    if system.rules.has_heartbeats:  # no execution ends
        return passed.with_limits("liveness only where a walk returned to an earlier state")
    return passed


def replay_schedule(
    options: VerifyOptions,
    algorithm: str,
    arrangements: list[tuple[Id, ...]],
    write: Write,
) -> SizeResult:
    """Replay a schedule in each arrangement until one fails."""
    assert options.schedule is not None
    for ids in arrangements:
        system = make_system(options, algorithm, ids)
        head = format_heading(system)
        with reading("--replay"):
            walk = follow_schedule(system, options.schedule.split(), forever=True)
        if walk.violation:
            return report_counterexample(Violation(Variation("", options), system, walk), write)
        write(f"{head}: {'no violation so far' if walk.open else 'ends without a violation'}")
        write(format_counterexample(walk, system.ids))
    return SizeResult(Decision.PASS, "no violation in the replayed execution")


# -- counterexamples -----------------------------------------------------------------------------


def report_counterexample(violation: Violation, write: Write, found: str = "") -> SizeResult:
    """Print and draw a counterexample, with how it was `found` and how to replay it.

    It fails the algorithm, unless the execution is outside its model.
    """
    variation, system, walk = violation
    options = variation.options
    says = f"{format_heading(system)}: {violation.what}{found}"
    if variation.words:
        says += f", with {variation.words}"
    trace = format_counterexample(walk, system.ids)
    command = violation.again
    log = make_counterexample_log(walk, system)
    with sharing():
        drawn = draw_counterexample(options, log, f"{trace}\n\n{violation.again}\n")
    write(says)
    if not violation.is_within_model:
        why = "the algorithm's model is synchronous, and here timers may be late"
        write(f"{INDENT}this is outside the model: {why}")
    played = command_for(options, system.scenario, walk.schedule, "play")
    write(f"\n{INDENT}".join((trace, *drawn, f"again: {command}", f"play it: {played}")))
    if violation.is_within_model:
        return SizeResult(Decision.FAIL, violation.what, command)
    passed = SizeResult(Decision.PASS, "no violation within the model", command)
    return passed.with_limits("the counterexample above is outside the model")
