"""Which trials of two runs must send the same messages."""

from dataclasses import replace

import pytest

from bench.report.compare.paired_trials import pair_trials, predict_counts
from bench.report.data.arranged_elections import ArrangedElection
from tests.helpers.fake_runs import HEARTBEAT
from tests.helpers.written_runs import FAILED, SIMULATED, run_of, trials

THREE = ArrangedElection("bully", "", "complete", "1,2,3", "0,1,2", dead="", crashed="", seed=0)


@pytest.mark.parametrize(
    ("changes", "counts"),
    [
        ({}, {"Election": 3, "Ok": 3, "Coordinator": 2}),
        ({"initiators": "1"}, {"Election": 1, "Ok": 1, "Coordinator": 2}),
        ({"initiators": "0,1", "dead": "2"}, {"Election": 3, "Ok": 1, "Coordinator": 2}),
        (
            {"initiators": "0,1", "crashed": "2", "parameters": "coordinator=lower,suspects=skip"},
            {"Election": 1, "Ok": 1, "Coordinator": 1},
        ),
        ({"algorithm": "chang_roberts", "ids": "3,2,1"}, {"Election": 3 + 2 + 1, "Leader": 3}),
        ({"algorithm": "randomized", "seed": 7}, "seed 7"),
        ({"algorithm": "raft"}, ""),
        ({"parameters": "gone=1"}, ""),
    ],
)
def test_the_counts_that_a_theorem_fixes(changes, counts) -> None:
    assert predict_counts(THREE._replace(**changes)) == str(counts)


def list_pairs(before, after) -> list[tuple[int, int, bool]]:
    return list(pair_trials(before, after)[["trial_a", "trial_b", "exact"]].itertuples(index=False, name=None))


def test_on_real_processes_only_trials_under_a_theorem_are_paired(tmp_path) -> None:
    run = run_of(
        tmp_path / "run",
        trials("bully", max_hop_s=[0.05, 0.06], seed=[1, 2]),  # δ is 0.05
        trials("chang_roberts", max_hop_s=0.06),  # it has no timeouts
        trials("bully", fault="leader-crash", fault_log="leader-crash: crash 7 (leader) after 0s"),
        trials("bully", fault="loss:0.1"),
        trials("bully", detector=HEARTBEAT),
        trials("bully", within_model=False, seed=3),
        trials("bully", **FAILED, seed=4),
        trials(["raft", "omega", "mine.py:Mine"]),
    )
    assert list_pairs(run, run) == [(0, 0, True), (2, 2, True), (3, 3, True)]


def test_trials_are_paired_by_seed_and_in_turn(tmp_path) -> None:
    before = run_of(tmp_path / "a", trials(seed=[1, 2, 2, 3]))
    after = run_of(tmp_path / "b", trials(seed=[2, 1, 2, 4]))
    assert list_pairs(before, after) == [(0, 1, True), (1, 0, True), (2, 2, True)]


def test_without_a_common_seed_trials_with_equal_theorems_are_paired(tmp_path) -> None:
    def run(name, seed, *starts):
        bully = trials("bully", seed=seed, initiators=list(starts))
        return run_of(tmp_path / name, bully, trials("randomized", seed=seed), trials("raft", seed=seed, **SIMULATED))

    assert list_pairs(run("a", 1, "7", "6"), run("b", 2, "6", "5")) == [(1, 0, True)]


def test_the_same_simulation_is_paired_whatever_decides_its_counts(tmp_path) -> None:
    settings = {"algorithms": ["bully"], "nodes": [8]}
    rows = trials(fault=["none", "loss:0.1", "loss:0.1"], verdict=["elected", "elected", "split"], **SIMULATED)
    run = run_of(tmp_path / "run", rows, settings=settings)
    assert list_pairs(run, run) == [(0, 0, True), (1, 1, False)]
    others = [replace(run, trials=run.trials.assign(wall_s=1.0))]
    for change in ({"latency": "5ms"}, {"delta": "1ms"}, {"initiators": "one"}):
        others.append(replace(run, manifest={"settings": settings | change}))
    assert [list_pairs(run, other) for other in others] == [[(0, 0, True)]] * 4
