"""Draw random scenarios that lie within an algorithm's model."""

import math
import random
from collections.abc import Iterator, Sequence
from itertools import cycle

import msgspec

from algorithms.model import Id, Position
from bench.oracle.property_values import Pattern, draw_properties
from bench.oracle.theorem_check import delta_of, variants
from bench.trial.faults.parser import parse_joined
from bench.trial.faults.plan import Crash
from bench.trial.network.topology import graphs_of
from bench.trial.scenario import Scenario, find_algorithm, trial_seed

DRAWN_SIZES = (2, 3, 4, 5, 8)
SEEDS = 10_000  # a replay searches this many seeds


# One argument for each thing that a check may vary
def draw_scenarios(  # noqa: PLR0913
    algorithm: str,
    count: int,
    seed: int,
    engine: str,
    sizes: Sequence[int] = DRAWN_SIZES,
    faults: Sequence[str] = ("none", "leader-crash"),
    alive: int = 1,
) -> Iterator[Scenario]:
    """Draw at least `count` scenarios, and yield those with at least `alive` live nodes.

    Ids, properties, initiators, dead nodes and faults are random, and variants take turns.
    Algorithms with the same model get scenarios that differ only in parameters.
    """
    # All draws share one generator, so their order matters
    rng = random.Random(seed)
    node_class = find_algorithm(algorithm)
    model = node_class.model
    parameters = cycle(variants(node_class))
    for n in model.possible_sizes(sizes):
        topologies = cycle(graphs_of(n))
        for _ in range(math.ceil(count / len(sizes))):
            ids = draw_ids(rng, n)
            dead = draw_dead(rng, ids, model.spares(n))
            fault = rng.choice(faults)
            if n - len(dead) < 2:
                fault = "none"
            scenario = Scenario(
                algorithm=algorithm,
                parameters=next(parameters),
                topology=next(topologies),
                ids=ids,
                seed=trial_seed(rng.randrange(SEEDS), n, 0),
                delta=delta_of(algorithm, engine),
                horizon=30,
                initiators=draw_initiators(rng, n) if model.start == "any" else "all",
                dead=dead,
                faults=parse_joined(fault),
            )
            pattern = random.Random(scenario.seed).choice(list(Pattern))
            properties = draw_properties(node_class, ids, scenario.seed, pattern)
            scenario = msgspec.structs.replace(scenario, properties=properties)
            if len(dead) + count_planned_crashes(scenario) > model.spares(n):
                scenario = msgspec.structs.replace(scenario, faults=parse_joined("none"))
            if scenario.may_disconnect(count_planned_crashes(scenario)):
                scenario = msgspec.structs.replace(scenario, dead=(), faults=parse_joined("none"))
            if len(scenario.live) >= alive:
                yield scenario


def draw_ids(rng: random.Random, n: int) -> tuple[Id, ...]:
    """Draw a permutation of 1 to n; often sorted, which is the best or the worst case."""
    ids = list(range(1, n + 1))
    rng.shuffle(ids)
    order = rng.choice(["random", "ascending", "descending"])
    if order != "random":
        ids.sort(reverse=order == "descending")
    return tuple(ids)


def draw_dead(rng: random.Random, ids: Sequence[Id], most: int) -> tuple[Position, ...]:
    """Draw at most `most` dead nodes: none, a random one, or those with the highest ids."""
    n = len(ids)
    strongest = sorted(range(n), key=lambda position: -ids[position])
    sets = [[], strongest[:1], strongest[:2], [rng.randrange(n)]]
    possible = [chosen for chosen in sets if len(chosen) <= most]
    return tuple(sorted(rng.choice(possible)))


def draw_initiators(rng: random.Random, n: int) -> str:
    """Draw the initiators: one, all, or a random number of nodes."""
    some = f"random:{rng.randint(1, n)}"
    return rng.choice(["one", "all", some])


def count_planned_crashes(scenario: Scenario) -> int:
    return sum(isinstance(injection.action, Crash) for injection in scenario.plan.injections)
