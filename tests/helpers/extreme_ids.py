"""Hold `--ids best` and `worst` against all arrangements."""

from collections.abc import Iterator
from itertools import permutations, product

import msgspec

from algorithms import ALGORITHMS
from bench.engines.base.extreme_ids import needs_search
from bench.engines.simulate.engine import SimulateEngine
from bench.engines.simulate.run_trial import Simulate
from bench.runs.single_trial import bare_trial_settings
from bench.trial.measure_row import make_row
from bench.trial.scenario import Scenario

ENGINE = SimulateEngine()
DECLARING = [name for name, it in ALGORITHMS.items() if it.claims.best_case or it.claims.worst_case]
ELECTIONS = list(product(("one", "all"), ("none", "leader-crash")))


def settings_of(algorithm, n, ids, fault, **options):
    given = {"algorithms": algorithm, "nodes": n, "ids": ids, "faults": fault, "engine": "simulate", **options}
    return bare_trial_settings(given)


def plan(*cell, **options) -> Scenario:
    return ENGINE.make_only_scenario(settings_of(*cell, **options), {})


def count(scenario: Scenario) -> int:
    row, _ = make_row(Simulate().run(scenario), scenario, "", 0, 0, "simulate")
    assert row.verdict == "elected"
    return row.messages


def list_wrong(algorithm: str, n: int, parameters: dict[str, str]) -> Iterator[str]:
    """Yield the declared cases that some arrangement beats in the simulator."""
    param = ",".join(f"{algorithm}.{name}={text}" for name, text in parameters.items())
    for initiators, fault in ELECTIONS:
        options = {"initiators": initiators, "param": param}
        counts = list[int]()
        for case, extreme in (("best", min), ("worst", max)):
            settings = settings_of(algorithm, n, case, fault, **options)
            if needs_search(settings, algorithm, n, fault):
                continue
            chosen = count(ENGINE.make_only_scenario(settings, {}))
            base = plan(algorithm, n, "ascending", fault, **options)
            counts = counts or [count(msgspec.structs.replace(base, ids=ids)) for ids in permutations(base.ids)]
            if chosen != extreme(counts):
                yield f"{case}, {initiators}, {fault}, n={n} {param}: {chosen}, not {extreme(counts)}"
