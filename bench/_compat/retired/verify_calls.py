"""Keep the old arguments of the functions of `verify`, most of which returned an exit code."""

from collections.abc import Container, Iterable, Sequence
from pathlib import Path
from typing import Any

from bench.regress.verdict_output import EXIT_CODES
from bench.verify import main
from bench.verify.conformance.grade_submissions import grade_algorithm
from bench.verify.conformance.main import find_first_failure
from bench.verify.counterexample import make_counterexample_log
from bench.verify.describe_search_limits import SAMPLE_WALKS
from bench.verify.explorer import fair_cycles
from bench.verify.explorer.enumerate_moves import StateSpace
from bench.verify.explorer.model.states import Move, SystemState
from bench.verify.explorer.search import SearchResult, is_violating
from bench.verify.model_check import (
    ModelCheckResult,
    SearchSummary,
    sample_variations,
    search_variations,
)
from bench.verify.model_variations import Variation
from bench.verify.options import VerifyOptions
from bench.verify.output import Write, choose_stem, save_files
from bench.verify.replay_walk_shrink import Walk
from bench.verify.simulation_checks import FailedElection, find_failed_election
from bench.verify.violation import Violation, replay_violation


class Searched(SearchSummary):
    """A summary that gets its system only from `search_further`."""

    system: Any = None


def report(result: ModelCheckResult | None, write: Write, found: str = "") -> int:
    """Print what went wrong, if anything, and return the exit code."""
    if isinstance(result, Violation):
        return EXIT_CODES[main.report_counterexample(result, write, found).outcome]
    if isinstance(result, FailedElection):
        return EXIT_CODES[main.report_failed_election(result, write).outcome]
    return 0


def report_witness(
    variation: Variation, system: StateSpace, walk: Walk, write: Write, found: str = ""
) -> int:
    return report(Violation(variation, system, walk), write, found)


def report_fault(
    variation: Variation, system: StateSpace, found: SearchResult, write: Write
) -> int:
    return report(replay_violation(variation, system, found), write)


def search_further(
    question: VerifyOptions, system: StateSpace, searched: SearchSummary, write: Write
) -> int:
    searched.system = system
    return report(search_variations(question, searched), write)


def look_further(
    question: VerifyOptions, system: StateSpace, samples: Sequence[Variation], write: Write
) -> int:
    failed = find_failed_election(question, system)
    algorithm = system.scenario.algorithm
    return report(failed or sample_variations(samples, algorithm, system.ids, SAMPLE_WALKS), write)


# These three no longer need `head`: today's functions format the heading


def chase(question: VerifyOptions, system: StateSpace, head: str, write: Write) -> int:
    result = main.walk_randomly(question, system.scenario.algorithm, [tuple(system.ids)], write)
    return EXIT_CODES[result.outcome]


def look_everywhere(question: VerifyOptions, system: StateSpace, head: str, write: Write) -> int:
    result = main.search_arrangements(
        question, system.scenario.algorithm, [tuple(system.ids)], write
    )
    return EXIT_CODES[result.outcome]


def replay(question: VerifyOptions, system: StateSpace, head: str, write: Write) -> int:
    result = main.replay_schedule(question, system.scenario.algorithm, [tuple(system.ids)], write)
    return EXIT_CODES[result.outcome]


def find_shortest(
    system: StateSpace, limit: int, wrong: Container[SystemState] = ()
) -> tuple[Move, ...]:
    def ends(state: SystemState, move: Move, after: SystemState) -> bool:
        return after in wrong or is_violating(system, state, move, after)

    path = fair_cycles.shortest_path(system.initial, system.steps, ends, limit)
    return tuple(move for move, _ in path)


def find_loop(
    system: StateSpace, states: Iterable[SystemState]
) -> tuple[SystemState, list[Move]] | None:
    known = set(states)
    graph = {state: fair_cycles.keep_within(known, system.steps(state)) for state in known}
    for part in fair_cycles.find_fair_components(system, graph):
        start = min(part)
        return start, fair_cycles.find_fair_cycle(system, part, start)
    return None


def is_fair(system: StateSpace, states: Iterable[SystemState], moves: Iterable[Move]) -> bool:
    always = set.intersection(*(fair_cycles.pending_events(system, state) for state in states))
    return always <= set(map(fair_cycles.served_event, moves))


def check(algorithm: str, engine: str) -> str:
    return grade_algorithm(algorithm, engine, find_first_failure) or ""


def name_counterexample(options: VerifyOptions, system: StateSpace) -> str:
    """Return a unique stem for the files of a counterexample."""
    return choose_stem(options, system.scenario)


def save_counterexample(walk: Walk, system: StateSpace, stem: Path, text: str) -> list[str]:
    """Write the files of a counterexample, and return the lines that name them."""
    return save_files(make_counterexample_log(walk, system), stem, text)
