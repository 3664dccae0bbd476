"""Model-check one algorithm at one size: every order of ids and values, and model variations.

Random walks come first. `verify` prints the outcome, and the conformance suite fails on it, so both
find the same violations.
"""

from collections.abc import Callable, Sequence
from functools import cache
from itertools import product

import msgspec
from psutil import Process

from algorithms.model import Id
from bench.trial.scenario import find_algorithm
from bench.verify.describe_search_limits import SAMPLE_WALKS
from bench.verify.explorer.enumerate_moves import StateSpace
from bench.verify.explorer.growing_attributes import describe_growth
from bench.verify.explorer.model.states import MAX_STEPS
from bench.verify.explorer.progress import format_arrangement, format_heading
from bench.verify.explorer.search import PROGRESS_STATES, SearchResult, explore
from bench.verify.first_walks import walk_first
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
from bench.verify.options import VerifyOptions, make_system
from bench.verify.property_orders import list_value_choices
from bench.verify.replay_walk_shrink import find_by_random_walks
from bench.verify.simulation_checks import FailedElection, find_failed_election
from bench.verify.small_graphs import list_graphs
from bench.verify.violation import Violation, replay_violation

MAX_MEMORY = 4e9  # bytes of this process, after which a search is given up
# A search with so many states is given up if a simulated election fails. If terms rise forever, it
# would fill the memory without a counterexample
STATES_BEFORE_SIMULATION = 8_000
MAX_SIMULATED_NODES = 8  # with more, a correct election may exceed the limits of a simulated one
VALUE_WALKS = 3  # random walks for each sampled arrangement of ids
GROWING_WALK_STEPS = 100  # where no state recurs, each step runs a handler and takes far longer
ISOLATED_WALK_STEPS = 200  # only liveness needs longer walks, and it is not checked then
NEVER_ELECTS = "no execution elects a leader"


class SearchSummary(msgspec.Struct):
    """The searches of one algorithm and size, none of which found a violation."""

    system: StateSpace  # of the first arrangement
    results: list[tuple[str, SearchResult]] = []  # for each arrangement of ids
    reached: set[str] = set()  # the handlers that ran in any of them
    further: list[Variation] = []  # what else was searched
    sampled: list[str] = []  # what no search could exhaust, and got random walks instead
    missing: list[str] = []  # why that is not all that the model allows
    walked_term: int = 0  # the highest term of the random walks before the searches
    # By fault budgets, the last term that was exhausted, if executions went on beyond it
    last_terms: dict[tuple[int, ...], int] = {}

    def note_last_term(self, system: StateSpace) -> None:
        """Record the term at which a complete search stopped, if it did."""
        if system.transitions.epochs_truncated:
            rules = system.rules
            link_faults = rules.losses, rules.duplicates, rules.isolations
            faults = rules.crashes, rules.recoveries, *link_faults
            known = self.last_terms.get(faults, 0)
            self.last_terms[faults] = max(known, system.transitions.last_epoch)

    @property
    def last_term(self) -> int | None:
        """Return the term up to which all faults were exhausted, or None if none bounded them."""
        return min(self.last_terms.values(), default=None)

    def add_result(self, heading: str, found: SearchResult) -> None:
        """Add a search. Complete ones that differ only in the values of properties are summed."""
        same = next((it for name, it in self.results if name == heading and it.is_complete), None)
        if same is None or not found.is_complete:
            self.results.append((heading, found))
            return
        same.states += found.states
        same.steps += found.steps
        same.ends += found.ends
        has_cycle = not (same.longest and found.longest)
        same.longest = 0 if has_cycle else max(same.longest, found.longest)

    def add(self, other: "SearchSummary") -> None:
        """Add the searches of other inputs. A variation is searched unless either sampled it."""
        for heading, found in other.results:
            self.add_result(heading, found)
        self.reached |= other.reached
        self.last_terms = other.last_terms | self.last_terms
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
    """Take random walks, and then search each graph and choice of values, until one fails."""
    n = len(arrangements[0])
    graphs = list_graphs(find_algorithm(algorithm).model, n, options.topology)
    choices = list_value_choices(options, algorithm, n)
    walked = walk_first(options, algorithm, graphs, arrangements)
    if isinstance(walked, Violation):
        return walked
    summaries = list[SearchSummary]()
    for graph, choice in product(graphs, choices):
        # As with ids, the model's variations are not searched in every order
        with_variations = choice is choices[0] or choice is choices[-1]
        own = msgspec.structs.replace(choice, topology=graph)
        result = check_graph(own, algorithm, arrangements, with_variations)
        if not isinstance(result, SearchSummary):
            return result
        summaries.append(result)
    first, *others = summaries
    for other in others:
        first.add(other)
    first.walked_term = walked
    return first


def check_without_search(
    options: VerifyOptions, system: StateSpace
) -> Violation | FailedElection | None:
    """Take the steps of a model check that need no search: mixed faults, and simulations."""
    algorithm = system.scenario.algorithm
    graphs = list_graphs(system.model, system.n, options.topology)
    walked = walk_first(options, algorithm, graphs, [tuple(system.ids)])
    if isinstance(walked, Violation):
        return walked
    return find_failed_election(options, system) if system.n <= MAX_SIMULATED_NODES else None


def check_graph(
    options: VerifyOptions,
    algorithm: str,
    arrangements: Sequence[tuple[Id, ...]],
    with_variations: bool = True,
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
        is_summed = options.values_by_rank and found.is_complete
        heading = format_arrangement(system) if is_summed else format_heading(system)
        summary.results.append((heading, found))
        summary.reached |= system.nodes.reached
        if found.is_complete:
            summary.note_last_term(system)
            asymmetric = list_asymmetric_ids(options, system)
            pending += [other for other in asymmetric if other not in pending]

    assert summary is not None
    if not summary.is_exhaustive:
        return summary
    if not with_variations:
        return find_failed_election(options, summary.system) or summary
    return search_variations(options, summary)


def search_or_simulate(options: VerifyOptions, system: StateSpace) -> SearchResult | FailedElection:
    """Search one system, unless that takes long and a simulated election fails."""
    simulate = cache(lambda: find_failed_election(options, system))

    def find_failure(states: int) -> FailedElection | None:
        is_due = states >= STATES_BEFORE_SIMULATION and system.n <= MAX_SIMULATED_NODES
        return simulate() if is_due else None

    found = search_one(options, system, find_failure)
    if found.violation:
        return found
    # A term that rises forever is more often a bug than a reason to give up
    return find_failure(STATES_BEFORE_SIMULATION if found.growing else found.states) or found


def search_one(
    options: VerifyOptions,
    system: StateSpace,
    find_failure: Callable[[int], FailedElection | None] = lambda _: None,
) -> SearchResult:
    """Search one system, until the memory is full or `find_failure` has one for so many states."""

    def may_continue(states: int) -> bool:
        options.count_states(PROGRESS_STATES)
        return has_memory_left() and not find_failure(states)

    system.may_continue = may_continue
    found = explore(system, options.limit)
    if not found.violation:
        options.count_states(found.states % PROGRESS_STATES)
    return found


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
            summary.note_last_term(other)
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
        steps = min(max_steps, ISOLATED_WALK_STEPS) if system.rules.isolations else max_steps
        _, walk = find_by_random_walks(system, walks, sample.options.seed, steps)
        if walk is not None:
            return Violation(sample, system, walk)
    return None


def has_memory_left() -> bool:
    """Return whether a search may continue without filling the memory."""
    return Process().memory_info().rss < MAX_MEMORY
