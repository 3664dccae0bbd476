"""Which formulas and lower bounds a run is compared with."""

import pytest

from bench.report.data.theory_bounds import LOWER_BOUNDS, lower_bounds, predict, predict_messages
from tests.helpers.fake_runs import HEARTBEAT
from tests.helpers.written_runs import plain, run_of, trials


@pytest.mark.parametrize(
    ("election", "rows"),
    [
        # 3n − 1, n·Hₙ + n and n(n + 1)/2 + n; after a crash for one node less
        (("chang_roberts", "none", "all"), {2: [5, 5, 5], 3: [8, 8.5, 9]}),
        (("chang_roberts", "leader-crash", "all"), {3: [5, 5, 5]}),
        (("chang_roberts", "none", "one"), {2: [4, 4.5, 5], 3: [6, 7, 8]}),
        (("bully", "leader-crash", "all"), {3: [6, 6, 6]}),  # it also asks and tells the dead node
        (("chang_roberts", "none", "some"), {}),
        (("chang_roberts", "churn", "all"), {}),
        (("mine.py:Mine", "none", "all"), {}),
    ],
)
def test_the_best_mean_and_worst_case(election, rows) -> None:
    predicted = predict(*election, nodes=[1, 2, 3])
    assert [*predicted] == ["best", "mean", "worst"]
    assert plain(predicted.T) == rows


def test_the_lower_bounds_for_three_nodes() -> None:
    assert [bound.value(3) for bound in LOWER_BOUNDS.values()] == pytest.approx([2, 5.5, 2.75])


def test_a_formula_applies_only_to_the_elections_that_it_is_about(tmp_path) -> None:
    run = run_of(
        tmp_path / "run",
        trials("bully", parameters=["victory=immediate,suspects=ask", "victory=wait"]),
        trials("chang_roberts", n=[2, 8], initiators=["0,1", "0"]),
        trials("ring", dead="0"),
        trials("lamport", detector=HEARTBEAT),
        trials("franklin", initiators=["0,1", "0,1,2,3,4,5,6,7"]),
    ).textbook
    cells = run.trials[["algorithm", "fault"]].drop_duplicates().itertuples(index=False)
    worst = {cell: predict_messages(run, *cell, [3])["worst"] for cell in cells}
    assert {cell: counts[3] for cell, counts in worst.items() if len(counts)} == {
        ("bully [victory=immediate,suspects=ask]", "none"): 8,
        ("chang_roberts", "none"): 5 + 4,
        ("chang_roberts", "none · one initiator"): 8,
    }


def test_a_lower_bound_holds_for_algorithms_that_know_too_little(tmp_path) -> None:
    names = ["bully", "sublinear", "chang_roberts", "franklin", "itai_rodeh", "mine.py:Mine"]
    run = run_of(
        tmp_path / "run",
        trials(names),
        trials("chang_roberts", fault="churn"),
        trials("chang_roberts", fault="leader-crash", initiators="0,1"),
    )
    everyone, one_way, both_ways = LOWER_BOUNDS.values()
    assert [lower_bounds(run, "none", [name]) for name in names] == [
        [],
        [],
        [everyone, one_way],
        [everyone, both_ways],
        [everyone],
        [everyone],
    ]
    assert [lower_bounds(run, fault, names) for fault in ("churn", "leader-crash")] == [[], [everyone]]
