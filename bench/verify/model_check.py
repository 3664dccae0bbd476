"""Model-check one algorithm at one size: every arrangement of ids, and the model's variations.

`verify` prints the outcome, and the conformance suite fails on it, so both find the same
violations.
"""

from collections.abc import Sequence
from functools import cache
from typing import NamedTuple

import msgspec
from psutil import Process

from algorithms.model import Id
from bench._support.progress_clock import note_progress
from bench.engines.simulate.nontermination import diagnose_nontermination
from bench.trace.narration import name_by_ids
from bench.trial.execution_record import EventKind
from bench.trial.network.topology import LINKS
from bench.trial.scenario import find_algorithm
from bench.verify.describe_search_limits import SAMPLE_WALKS
from bench.verify.explorer.enumerate_moves import StateSpace
from bench.verify.explorer.growing_attributes import describe_growth
from bench.verify.explorer.model.states import MAX_STEPS
from bench.verify.explorer.search import NONTERMINATION, SearchResult, explore
from bench.verify.model_variations import (
    Variation,
    find_draw_dependence,
    find_foreign_rng,
    find_hash_dependence,
    find_id_dependence,
    list_asymmetric_ids,
    list_samples,
    list_variations,
    sample_ids,
)
from bench.verify.options import VerifyOptions, command_for, make_system
from bench.verify.replay_walk_shrink import Walk, find_by_random_walks, follow_schedule, shrink
from bench.verify.simulation_checks import FailedElection, find_failed_election
from bench.verify.small_graphs import list_graphs

MAX_MEMORY = 4e9  # bytes of this process, after which a search is given up
# A search with so many states is given up if a simulated election fails. If terms rise forever, it
# would fill the memory without a counterexample
STATES_BEFORE_SIMULATION = 8_000
MAX_SIMULATED_NODES = 8  # with more, a correct election may exceed the limits of a simulated one
VALUE_WALKS = 3  # random walks for each sampled arrangement of ids
GROWING_WALK_STEPS = 100  # where no state recurs, each step runs a handler and takes far longer
NEVER_ELECTS = "no execution elects a leader"


class Violation(NamedTuple):
    """An execution that violates a property, and the variation under which it was found."""

    variation: Variation
    system: StateSpace
    walk: Walk

    @property
    def what(self) -> str:
        """Describe the violation, with nodes named by their ids."""
        assert self.walk.violation is not None
        return name_by_ids(self.walk.violation, self.system.ids)

    @property
    def is_within_model(self) -> bool:
        """Return whether the algorithm's model allows the execution."""
        return not self.variation.options.late or self.system.model.timing != "synchronous"

    @property
    def needs_large_ids(self) -> bool:
        """Return whether the search chose these ids, beyond 1 to n and without a declared range."""
        is_chosen = self.variation.options.ids == "all" and self.system.model.max_id is None
        return is_chosen and max(self.system.ids) > self.system.n

    @property
    def is_in_rerun(self) -> bool:
        """Return whether the execution has a crash that the suite handles for the algorithm."""
        events = [event.what for step in self.walk.steps for event in step.events]
        is_rerun = self.system.model.failures == "none" and EventKind.CRASH in events
        return is_rerun and self.is_within_model

    @property
    def again(self) -> str:
        """Return the command that replays the execution."""
        return command_for(self.variation.options, self.system.scenario, self.walk.schedule)


class SearchSummary(msgspec.Struct):
    """The searches of one algorithm and size, none of which found a violation."""

    system: StateSpace  # of the first arrangement
    results: list[tuple[str, SearchResult]] = []  # for each arrangement of ids
    reached: set[str] = set()  # the handlers that ran in any of them
    further: list[Variation] = []  # what else was searched
    sampled: list[str] = []  # what no search could exhaust, and got random walks instead
    missing: list[str] = []  # why that is not all that the model allows

    def add(self, other: "SearchSummary") -> None:
        """Add the searches of another graph. A variation counts as searched if it was on both."""
        self.results += other.results
        self.reached |= other.reached
        self.further = [it for it in self.further if it.words not in other.sampled]
        self.sampled += [it for it in other.sampled if it not in self.sampled]
        self.missing += [it for it in other.missing if it not in self.missing]

    @property
    def is_exhaustive(self) -> bool:
        """Return whether every state of every arrangement was explored."""
        return all(found.is_complete for _, found in self.results)

    @property
    def never_elects(self) -> bool:
        """Return whether the searches prove that no execution elects a leader."""
        return self.is_exhaustive and not self.missing and "elect" not in self.reached


ModelCheckResult = Violation | FailedElection | SearchSummary


def model_check(
    options: VerifyOptions,
    algorithm: str,
    arrangements: Sequence[tuple[Id, ...]],
) -> ModelCheckResult:
    """Search each graph that the model and the options allow, until one has a violation."""
    summaries = list[SearchSummary]()
    for graph in list_graphs(
        find_algorithm(algorithm).model, len(arrangements[0]), options.topology
    ):
        result = check_graph(
            msgspec.structs.replace(options, topology=graph), algorithm, arrangements
        )
        if not isinstance(result, SearchSummary):
            return result
        summaries.append(result)
    first, *others = summaries
    for other in others:
        first.add(other)
    return first


def check_graph(
    options: VerifyOptions,
    algorithm: str,
    arrangements: Sequence[tuple[Id, ...]],
) -> ModelCheckResult:
    """Search these arrangements, those not symmetric to them, and the model's variations."""
    summary: SearchSummary | None = None
    pending = list(arrangements)
    for ids in pending:  # which grows
        system = make_system(options, algorithm, ids)
        found = search_or_simulate(options, system)
        if isinstance(found, FailedElection):
            return found
        if found.violation:
            return replay_violation(Variation("", options), system, found)
        summary = summary or SearchSummary(system)
        summary.results.append((format_heading(system), found))
        summary.reached |= system.nodes.reached
        if found.is_complete:
            asymmetric = list_asymmetric_ids(options, system)
            pending += [other for other in asymmetric if other not in pending]

    assert summary is not None
    if not summary.is_exhaustive:
        return summary
    return search_variations(options, summary)


def search_or_simulate(options: VerifyOptions, system: StateSpace) -> SearchResult | FailedElection:
    """Search one system, unless that takes long and a simulated election fails."""
    monitor = ProgressMonitor(format_heading(system))
    simulate = cache(lambda: find_failed_election(options, system))

    def find_failure(states: int) -> FailedElection | None:
        is_due = states >= STATES_BEFORE_SIMULATION and system.n <= MAX_SIMULATED_NODES
        return simulate() if is_due else None

    system.may_continue = lambda states: monitor(states) and not find_failure(states)
    found = explore(system, options.limit)
    if found.violation:
        return found
    # A term that rises forever is more often a bug than a reason to give up
    return find_failure(STATES_BEFORE_SIMULATION if found.growing else found.states) or found


def search_one(options: VerifyOptions, system: StateSpace) -> SearchResult:
    """Search one system, and note the progress."""
    system.may_continue = ProgressMonitor(format_heading(system))
    return explore(system, options.limit)


def replay_violation(variation: Variation, system: StateSpace, found: SearchResult) -> Violation:
    """Replay the counterexample of a search, to record its events."""
    walk = follow_schedule(system, found.counterexample, forever=True)
    if walk.violation and walk.violation.startswith(NONTERMINATION):
        walk = shrink(system, walk)
    walk.violation = walk.violation or found.violation
    if found.violation == NONTERMINATION:
        why = diagnose_nontermination(system.scenario)
        if why:
            walk.violation = f"{walk.violation}; {why}"
    return Violation(variation, system, walk)


def search_variations(options: VerifyOptions, summary: SearchSummary) -> ModelCheckResult:
    """Search what the model allows beyond the options, and add it to the summary."""
    system = summary.system
    samples = list(list_samples(options, system))
    walk_steps = MAX_STEPS
    for variation in list_variations(options, system):
        other = make_system(variation.options, system.scenario.algorithm, system.ids)
        found = search_one(variation.options, other)
        if found.violation:
            return replay_violation(variation, other, found)
        if found.is_complete:
            summary.further.append(variation)
            continue
        samples.append(variation)
        if found.growing:
            walk_steps = GROWING_WALK_STEPS
        if variation.is_needed:
            why = f"only {found.states:,} states with {variation.words} were searched"
            hint = f"use a --limit above {variation.options.limit:,}"
            summary.missing.append(
                describe_growth(found.growing) if found.growing else f"{why}; {hint}"
            )
        else:
            summary.sampled.append(variation.words)
    if system.randomness.draws_truncated and not any(found.ends for _, found in summary.results):
        summary.missing.append("nodes drew random numbers again and again in every execution")
    for find in (find_foreign_rng, find_hash_dependence):
        untried = find(options, system)
        if untried:
            summary.missing.append(untried)
    # Simulations come first, because they end soon if an election never does
    failed = find_failed_election(options, system)
    algorithm = system.scenario.algorithm
    wrong = failed or sample_variations(samples, algorithm, system.ids, SAMPLE_WALKS, walk_steps)
    return wrong or sample_values(options, summary) or summary


def sample_values(options: VerifyOptions, summary: SearchSummary) -> Violation | None:
    """Take random walks with other ids and random numbers, if nodes do more than compare them."""
    system = summary.system
    draws = find_draw_dependence(options, system)
    ids = find_id_dependence(options, system)
    summary.sampled += filter(None, (draws, ids))
    if not (draws or ids):
        return None
    walks = 1 if system.rules.has_heartbeats else VALUE_WALKS  # with those, a walk never ends early
    for number, drawn in enumerate(sample_ids(system.model, system.n, SAMPLE_WALKS, options.seed)):
        sample = Variation("", msgspec.structs.replace(options, seed=options.seed + number))
        arrangement = drawn if ids else system.ids
        violation = sample_variations([sample], system.scenario.algorithm, arrangement, walks)
        if violation:
            return violation
    return None


def sample_variations(
    samples: Sequence[Variation],
    algorithm: str,
    ids: Sequence[Id],
    walks: int,
    max_steps: int = MAX_STEPS,
) -> Violation | None:
    """Take random walks under each variation, and return the first violation, or None."""
    for sample in samples:
        system = make_system(sample.options, algorithm, ids)
        _, walk = find_by_random_walks(system, walks, sample.options.seed, max_steps)
        if walk is not None:
            return Violation(sample, system, walk)
    return None


def format_heading(system: StateSpace) -> str:
    """Format what was examined: the algorithm, the size and the ids."""
    scenario = system.scenario
    links = f"  links {scenario.topology}" if LINKS.fullmatch(scenario.topology) else ""
    return f"{scenario.algorithm}  n={system.n}{links}  ids {','.join(map(str, system.ids))}"


class ProgressMonitor:
    """Notes the progress of a search, and ends it before it fills the memory."""

    def __init__(self, heading: str) -> None:
        self.heading = heading
        note_progress(heading)

    def __call__(self, states: int) -> bool:
        note_progress(f"{self.heading}: {states:,} states so far")
        return Process().memory_info().rss < MAX_MEMORY
