"""Take random walks before a search, and beyond its bounds.

A search adds one kind of fault at a time, and can exhaust early timers only in the first term. The
walks mix all faults over several terms. They also find many violations long before a search of a
large system would. Their budget is in steps, so that the verdict does not depend on the machine.
"""

import random
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from itertools import chain, count, product
from math import ceil
from typing import NamedTuple

import msgspec

from algorithms.model import Id
from bench.errors import BadInputError
from bench.trial.scenario import find_algorithm, find_variant
from bench.verify.describe_search_limits import allows_isolation
from bench.verify.explorer.enumerate_moves import StateSpace
from bench.verify.explorer.model.states import Move, SystemState
from bench.verify.explorer.progress import note_states
from bench.verify.explorer.search import MAX_HIDDEN_STATES, NONTERMINATION
from bench.verify.model_variations import NO_FAULTS, Variation, list_mixed_faults
from bench.verify.options import VerifyOptions, choose_arrangements, make_system, vary_delays
from bench.verify.property_orders import list_value_choices
from bench.verify.replay_walk_shrink import (
    FAULT_PROBABILITIES,
    Walk,
    choose_randomly,
    cycle_violation,
    take_steps,
)
from bench.verify.small_graphs import list_graphs
from bench.verify.timeline_options import FURTHER_SIZES
from bench.verify.violation import Violation, simplify

# Steps of all walks times the number of nodes, since the time for a step grows with that. Among
# three nodes, about one walk in 20 finds a vote that is counted in a later term
NODE_STEPS = 75_000
STEPS_OF_TWO_NODES = 4_000  # their search takes a moment, and so should their walks
STEPS_PER_PAIR = 5  # one walk has at most so many steps for each ordered pair of nodes
# Walks with an isolated node have to outlast timeouts, so they are so many times as long. They get
# that much fewer steps in all
ISOLATION_FACTOR = 5
ISOLATION_PROBABILITY = 0.05  # in each step, so that most of them elect a leader first
MAX_VISITS_PER_STATE = 3  # beyond that the walks mostly repeat themselves, as in a small system
MAX_LOCAL_STATES = 4_000  # each of them runs handlers, which takes far longer than a step
# Of a fault in each step; walks take turns. After an early crash few violations are possible
PROBABILITIES = (0, *FAULT_PROBABILITIES)
MAX_INPUTS = 4  # how many choices of values, a graph and an arrangement of ids share the steps
FURTHER_STEPS = 2_000  # of all walks at each size beyond that of the search


class WalkTask(NamedTuple):
    """A system to walk through."""

    asked: VerifyOptions  # the bounds of its search
    mixed: VerifyOptions  # the wider bounds of the walks
    ids: tuple[Id, ...]


def walk_first(
    options: VerifyOptions,
    algorithm: str,
    graphs: Sequence[str],
    arrangements: Sequence[tuple[Id, ...]],
) -> Violation | int:
    """Take random walks with all the faults that the model allows.

    Returns a violation, or else the highest term that a node entered.
    """
    tasks = list(list_tasks(options, algorithm, graphs, arrangements))
    n = len(arrangements[0])
    limit = options.limit
    shares = [(task, len(tasks)) for task in tasks]
    may_isolate = allows_isolation(find_algorithm(algorithm).model) and options.clamp("isolations")
    if may_isolate and not options.isolations:
        asked, _, ids = tasks[0]
        isolated = msgspec.structs.replace(asked, **(NO_FAULTS | {"isolations": 1}))
        shares.append((WalkTask(asked, isolated, ids), ISOLATION_FACTOR))
        limit = limit * ISOLATION_FACTOR // (ISOLATION_FACTOR + 1)
    steps = min(STEPS_OF_TWO_NODES if n <= 2 else NODE_STEPS // n, limit)
    last_term = 0
    for (asked, mixed, ids), parts in shares:
        walked = vary_delays(mixed)
        system = make_system(walked, algorithm, ids)
        found = walk_system(walked, system, steps // parts, MAX_LOCAL_STATES // len(tasks))
        if isinstance(found, Violation):
            return simplify(found, asked)
        last_term = max(last_term, found)
    return last_term


def list_further_sizes(options: VerifyOptions, algorithm: str) -> list[int]:
    """List the sizes that get walks after a search, since a bug may need more than three nodes."""
    is_plain_sample = options.walks and not options.timelines
    if options.typed & {"nodes", "ids"} or options.schedule is not None or is_plain_sample:
        return []
    sizes = list[int]()
    for n in find_algorithm(algorithm).model.possible_sizes(FURTHER_SIZES):
        # A graph, a list of values or the initiators may fit only one size
        with suppress(BadInputError):
            make_system(options, algorithm, range(1, n + 1))
            sizes.append(n)
    return sizes


def walk_further(options: VerifyOptions, algorithm: str, n: int) -> Violation | None:
    """Take a few random walks among `n` nodes, within the model, and return a violation."""
    model = find_variant(algorithm, options.parameters.get(algorithm, {})).model
    options = msgspec.structs.replace(options, limit=min(options.limit, FURTHER_STEPS))
    # A crash would test the suite's rerun, and a late timer would leave the model
    if model.failures == "none":
        options = msgspec.structs.replace(options, crashes=0, recoveries=0)
    if model.timing == "synchronous" and options.late:
        options = msgspec.structs.replace(options, late=False, epochs=0)
    arrangements = choose_arrangements(find_algorithm(algorithm), n, "all", options.seed)
    graphs = list_graphs(model, n, options.topology)
    found = walk_first(options, algorithm, graphs, list(arrangements))
    return found if isinstance(found, Violation) else None


def list_tasks(
    options: VerifyOptions,
    algorithm: str,
    graphs: Sequence[str],
    arrangements: Sequence[tuple[Id, ...]],
) -> Iterator[WalkTask]:
    """Yield the systems that share the steps."""
    choices = list_value_choices(options, algorithm, len(arrangements[0]))
    inputs = list(product(choices, graphs, arrangements))
    stride = ceil(len(inputs) / MAX_INPUTS)
    for choice, graph, ids in inputs[::stride]:
        asked = msgspec.structs.replace(choice, topology=graph)
        for mixed in list_mixed_faults(asked, make_system(asked, algorithm, ids)):
            yield WalkTask(asked, mixed, ids)


def walk_system(
    options: VerifyOptions, system: StateSpace, max_steps: int, max_local_states: int
) -> Violation | int:
    """Take random walks through one system, until a budget is spent; return as `walk_first`."""
    if system.never_recurs:
        max_steps = min(max_steps, MAX_HIDDEN_STATES)
    seen = set[SystemState]()
    note_states(system, "random walks", seen)
    steps = 0
    visits = 0  # a walk that goes round a cycle of heartbeats visits its states once
    last_term = 0
    for number in count():
        is_repeating = visits > MAX_VISITS_PER_STATE * len(seen)
        if steps >= max_steps or is_repeating or len(system.nodes.locals) > max_local_states:
            break
        walk, states = take_walk(system, options.seed, number, max_steps - steps)
        if walk.violation == NONTERMINATION:
            break  # the search decides whether a link may fill up
        if walk.violation:
            return Violation(Variation("", options), system, walk)
        steps += len(walk.steps)
        visits += len(states)
        seen |= states
        last_term = max(last_term, find_last_term(system, states))
    return last_term


def take_walk(
    system: StateSpace, seed: int, number: int, max_steps: int
) -> tuple[Walk, set[SystemState]]:
    """Take the walk with this number, and return it with its states.

    Nodes draw only the values that a search tries, so that `play` can show a counterexample.
    """
    rng = random.Random(f"{seed}/{number}")
    probability = PROBABILITIES[number % len(PROBABILITIES)]
    length = STEPS_PER_PAIR * system.n**2
    if system.rules.isolations:
        length *= ISOLATION_FACTOR
        probability = ISOLATION_PROBABILITY
    choose = choose_randomly(system, rng, probability, min(max_steps, length))
    states = list[SystemState]()
    moves = list[Move]()

    def record_and_choose(state: SystemState, taken: int) -> Move | None:
        states.append(state)
        move = choose(state, taken)
        if move is not None:
            moves.append(move)
        return move

    walk = take_steps(system, record_and_choose)
    if system.rules.settles and not walk.violation:
        walk.violation = cycle_violation(system, states, moves)
    return walk, set(states)


def find_last_term(system: StateSpace, states: Iterable[SystemState]) -> int:
    """Return the highest term of a live node in these states."""
    live = chain.from_iterable(map(system.network.list_live, states))
    return max(system.nodes.locals[node_state.local].epoch for node_state in live)
