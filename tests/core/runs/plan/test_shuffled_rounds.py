"""Trials on real processes run in rounds, each in a shuffled order that the seed determines."""

from collections import Counter
from itertools import groupby, pairwise
from pathlib import Path

import pytest

from bench.runs.options.settings import make_settings
from bench.runs.plan.shuffled_rounds import ROUNDS, round_of, shuffle
from bench.runs.plan.trial_numbering import Schedule
from bench.runs.storage.reader import read_manifest, read_rows
from tests.helpers.commands import bench


def plan(trials: int) -> Schedule:
    options = {"algorithms": "bully,ring,lamport", "nodes": "4,8,16", "trials": str(trials)}
    return Schedule(make_settings(options, ""), {})


@pytest.mark.parametrize(("trials", "sizes"), [(30, [5] * 6), (5, [1] * 5), (8, [2, 1, 1, 2, 1, 1])])
def test_every_cell_is_spread_evenly_over_the_rounds(trials: int, sizes: list[int]) -> None:
    schedule = plan(trials)
    counts = Counter((schedule.cell_of(it), round_of(schedule, it)) for it in schedule.numbers)
    for cell in schedule.list_cells():
        assert [counts[cell, it] for it in range(len(sizes))] == sizes


def test_each_extension_of_a_run_is_another_round() -> None:
    schedule = plan(5)
    assert [round_of(schedule, again * schedule.total) for again in range(3)] == [0, 5, 6]


def test_the_order_is_a_permutation_that_the_seed_determines() -> None:
    schedule = plan(30)
    order = shuffle(schedule, 1).numbers
    assert sorted(order) == list(schedule.numbers)
    assert order == shuffle(schedule, 1).numbers != shuffle(schedule, 2).numbers
    rounds = [round_of(schedule, it) for it in order]
    assert rounds == sorted(rounds)


def test_no_algorithm_always_follows_the_same_one_and_a_round_forks_each_size_once() -> None:
    schedule = shuffle(plan(30), 1)
    names = [it.scenario.algorithm for it in schedule]
    assert len(set(pairwise(names))) == 9
    visits = groupby(schedule, lambda it: (round_of(schedule, it.trial), it.scenario.n))
    assert len(list(visits)) == 3 * ROUNDS


def test_a_run_stores_its_rounds_and_the_seed_of_its_order(tmp_path: Path) -> None:
    grid = ("-a", "ring", "-n", "3", "-f", "none", "-t", "12", "-s", "7", "--delta", "50ms")
    bench("run", "--profile", "pipes", *grid, "--no-report", "-o", str(tmp_path / "run"))
    assert [row.round for row in read_rows(tmp_path / "run")] == sorted([*range(6)] * 2)
    assert read_manifest(tmp_path / "run").order == {"seed": 7, "rounds": 6}
