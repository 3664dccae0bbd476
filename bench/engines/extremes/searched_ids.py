"""Supply `--ids best` and `worst` by a search, where the algorithm's theorem does not."""

from functools import lru_cache
from itertools import product

import msgspec
from msgspec.structs import replace

from algorithms.model import Id, ascending
from bench.engines.base.extreme_ids import needs_search
from bench.engines.base.grid_scenario import make_grid_scenario
from bench.engines.base.interface import Settings
from bench.engines.extremes.search import Election, ExtremeSearch
from bench.trial.handlers_apart import runs_handlers
from bench.trial.ids_initiators_seed import EXTREMES, choose_ids, declared_extreme
from bench.trial.scenario import Scenario, find_algorithm


# The same arguments as `make_grid_scenario`
def make_searched_scenario(  # noqa: PLR0913
    grid: Settings, algorithm: str, n: int, fault: str, rep: int, delta: float
) -> Scenario:
    """Build one trial with the best or worst ids and initiators found, and its own seed."""
    plain = replace(grid, ids="ascending")
    first = make_grid_scenario(plain, algorithm, n, fault, 0, delta)
    # Like a declared case, a first election brings its own initiators unless they are given
    any_initiators = first.is_fault_free and grid.initiators == "all" and not grid.all_start
    found = _search(msgspec.json.encode(first), id(first.node_class), grid.ids, any_initiators)
    own = make_grid_scenario(plain, algorithm, n, fault, rep, delta)
    return replace(own, ids=found.ids, initiators=found.initiators)


# All trials of a cell share one search. The class is in the key, as a notebook may redefine it
@lru_cache(maxsize=4096)
def _search(encoded: bytes, _: int, case: str, any_initiators: bool) -> Election:
    """Return the election whose ids and initiators the trials of a scenario get."""
    scenario = msgspec.json.decode(encoded, type=Scenario)
    return search_extreme(scenario, case == "best", any_initiators)


@runs_handlers
def search_extreme(scenario: Scenario, fewest: bool, any_initiators: bool) -> Election:
    return ExtremeSearch(scenario, fewest, any_initiators).run()


def list_searched(settings: Settings) -> dict[str, list[str]]:
    """Return, for `best` and `worst`, the algorithms of a run for which that case is searched."""
    searched = dict[str, list[str]]()
    for grid in settings.grids:
        for algorithm, n, fault in product(grid.algorithms, grid.nodes, grid.faults):
            is_listed = algorithm in searched.get(grid.ids, ())
            if not is_listed and needs_search(grid, algorithm, n, fault):
                searched.setdefault(grid.ids, []).append(algorithm)
    return searched


def arrange_ids(policy: str, algorithm: str, n: int, seed: int) -> tuple[Id, ...]:
    """Return the ids of `--ids` for a first election outside a run, or raise ValueError."""
    node_class = find_algorithm(algorithm)
    if policy not in EXTREMES or declared_extreme(policy, node_class):
        ids, _ = choose_ids(policy, node_class, n, seed)
        return ids
    scenario = Scenario(algorithm=algorithm, ids=ascending(n), seed=seed, delta=0.001, horizon=60)
    return ExtremeSearch(scenario, fewest=policy == "best").run().ids
