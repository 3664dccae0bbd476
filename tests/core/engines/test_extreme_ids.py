"""`--ids best` and `worst` give the fewest and most messages of all arrangements."""

from collections.abc import Iterator
from itertools import permutations, product

import msgspec
import pytest

from algorithms import ALGORITHMS
from bench.engines.base.extreme_ids import needs_search
from bench.engines.simulate.engine import SimulateEngine
from bench.engines.simulate.run_trial import Simulate
from bench.errors import BadInputError
from bench.runs.settings import make_settings
from bench.runs.single_trial import single_trial_settings
from bench.runs.stored_settings import options_of
from bench.trial.row import make_row
from bench.trial.scenario import Scenario

ENGINE = SimulateEngine()
DECLARING = [name for name, it in ALGORITHMS.items() if it.claims.best_case or it.claims.worst_case]
ELECTIONS = list(product(("one", "all"), ("none", "leader-crash")))


def settings_of(algorithm, n, ids, fault, **options):
    given = {"algorithms": algorithm, "nodes": n, "ids": ids, "faults": fault, "engine": "simulate", **options}
    return single_trial_settings(given)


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


@pytest.mark.parametrize("algorithm", DECLARING)
def test_no_arrangement_of_four_nodes_beats_a_case(algorithm: str) -> None:
    assert list(list_wrong(algorithm, 4, {})) == []


@pytest.mark.parametrize(
    ("algorithm", "best", "worst"), [("bully", 50, 50 * 49), ("ring", 98, 98), ("chang_roberts", 2 * 49, 3 * 49 - 1)]
)
def test_one_of_fifty_nodes_notices_a_crash(algorithm: str, best: int, worst: int) -> None:
    counts = [count(plan(algorithm, 50, case, "leader-crash", initiators="one")) for case in ("best", "worst")]
    assert counts == [best, worst]


def test_a_case_brings_its_own_initiators_unless_they_are_given() -> None:
    assert count(plan("bully", 8, "best", "none")) == 7
    assert count(plan("bully", 8, "best", "leader-crash")) == 8
    assert count(plan("bully", 8, "best", "none", initiators="all")) == 63


@pytest.mark.parametrize("given", [{}, {"initiators": "all"}, {"initiators": "one"}])
def test_both_cases_are_grids_of_one_run_that_can_be_resumed(given: dict[str, str]) -> None:
    settings = make_settings({"algorithms": "bully", "nodes": "4", "ids": "best,worst", **given}, "")
    assert [grid.ids for grid in settings.grids] == ["best", "worst"]
    assert make_settings(options_of(settings), "") == settings


@pytest.mark.parametrize(("fault", "options"), [("loss:0.1", {}), ("none", {"initiators": "spread"})])
def test_trials_that_differ_by_design_have_no_single_case(fault: str, options: dict[str, str]) -> None:
    with pytest.raises(BadInputError, match=r"^--ids: there is no single best case"):
        plan("bully", 5, "best", fault, **options)
