"""`--ids best` and `worst` where a search finds them, and in the report of a run."""

from itertools import product
from pathlib import Path

import pytest

from algorithms import ALGORITHMS
from bench import api
from bench.oracle.theorem_check import variants
from bench.report.table.warnings import describe_searches
from bench.report.text.text_blocks import Grid, list_blocks
from tests.helpers.extreme_ids import DECLARING, count, list_wrong, plan
from tests.helpers.nightly import parametrize


@parametrize(
    ("algorithm", "fault", "options"),
    [("bully", "none", {"dead": "0"}), ("lamport", "leader-crash", {"param": "lamport.clock=random:9"})],
    nightly=[
        ("bully", "leader-crash", {"detector": "heartbeat"}),
        ("raft", "leader-crash", {}),
        ("afek_gafni", "none", {"initiators": "all", "latency": "1ms"}),
    ],
)
def test_an_undeclared_case_is_searched(algorithm: str, fault: str, options: dict[str, str]) -> None:
    best, usual, worst = (count(plan(algorithm, 4, ids, fault, **options)) for ids in ("best", "random", "worst"))
    assert best <= usual <= worst


def test_a_run_says_whose_worst_case_was_searched(tmp_path: Path) -> None:
    options = {"nodes": 4, "faults": "none", "ids": "worst", "engine": "simulate", "trials": 20}
    results = api.run(
        profile="pipes", algorithms="chang_roberts,hirschberg_sinclair,raft", out=tmp_path / "run", **options
    )
    searched, chance = describe_searches(results)
    assert searched.startswith("Hirschberg–Sinclair, Raft: the worst ids found")
    assert chance.startswith("Raft: chance also decides the messages, so this is no worst case")


@parametrize("ids", ["worst"], nightly=["best"])
def test_searched_trials_share_their_ids_but_not_their_luck(tmp_path: Path, ids: str) -> None:
    options = {"algorithms": "raft", "nodes": 4, "faults": "leader-crash", "engine": "simulate", "trials": 20}
    results = api.run(profile="pipes", ids=ids, out=tmp_path / "run", **options)
    assert results.trials[["ids", "seed", "failover_s"]].nunique().tolist() == [1, 20, 20]


def test_a_run_of_both_cases_tabulates_each_by_size(tmp_path: Path) -> None:
    results = api.run(
        profile="pipes",
        algorithms="bully",
        nodes=[5, 10],
        faults="leader-crash",
        initiators="one",
        ids=["best", "worst"],
        engine="simulate",
        trials=1,
        out=tmp_path / "run",
    )
    (grid,) = (it for it in list_blocks(results) if isinstance(it, Grid) and it.title.startswith("Mean messages"))
    assert [[entry.text for entry in entries] for _, entries in grid.rows] == [["5", "10", "n"], ["20", "90", "n²"]]


@pytest.mark.nightly
@pytest.mark.parametrize("algorithm", DECLARING)
def test_no_arrangement_of_up_to_six_nodes_beats_a_case_in_any_variant(algorithm: str) -> None:
    cases = product(range(3, 7), variants(ALGORITHMS[algorithm]))
    assert [wrong for n, parameters in cases for wrong in list_wrong(algorithm, n, parameters)] == []
