"""`--ids best` and `worst` give the fewest and most messages of all arrangements."""

import pytest

from bench.errors import BadInputError
from bench.runs.options.settings import make_settings
from bench.runs.options.stored_settings import options_of
from tests.helpers.extreme_ids import DECLARING, count, list_wrong, plan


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
