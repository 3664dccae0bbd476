"""The parameters with which `make bench` measures have formulas that simulated trials meet."""

from pathlib import Path
from typing import Any

import pandas as pd
import pytest

from bench import api
from bench.report.data.grouping import Variant
from bench.report.data.results import Results
from bench.report.data.theory_bounds import find_claims, predict_cells, predict_messages
from bench.report.plots.theory import mean_formula, plot_bounds_by_n
from bench.report.table.growth import describe_growth

DETECTORS = ["perfect", "heartbeat:probe=all"]


def simulate(folder: Path, algorithm: str, fault: str, **options: Any) -> Results:
    options = {"nodes": [3, 5, 8], "trials": 2} | options
    run = api.run(profile="default", engine="simulate", algorithms=algorithm, faults=fault, out=folder, **options)
    return run.textbook


def read_cases(results: Results) -> pd.DataFrame:
    (algorithm,), (fault,) = results.algorithms, results.faults
    return predict_messages(results, algorithm, fault, sorted(results.trials["n"].unique()))


def read_theorems(results: Results) -> dict[int, float]:
    return {key.n: count for key, count in predict_cells(results).items()}


@pytest.mark.parametrize("detector", DETECTORS)
@pytest.mark.parametrize("fault", ["none", "leader-crash"])
@pytest.mark.parametrize("n", [3, 4, 7])
def test_bully_meets_its_best_mean_and_worst_case(tmp_path: Path, n: int, fault: str, detector: str) -> None:
    live = n if fault == "none" else n - 1
    results = simulate(tmp_path / "run", "bully", fault, nodes=n, trials=n, initiators="spread", detector=detector)
    # Each rank has its own count. A survivor also takes the turn of the crashed leader
    messages = results.trials["messages"].drop_duplicates()
    assert len(messages) == live
    assert [*read_cases(results).loc[n]] == pytest.approx([messages.min(), messages.mean(), messages.max()])
    assert read_theorems(results) == pytest.approx({n: messages.mean()})


@pytest.mark.parametrize("detector", DETECTORS)
@pytest.mark.parametrize(("algorithm", "counts"), [("bully", [4, 16, 49]), ("lamport", [4, 21, 69])])
def test_all_survivors_notice_a_crash(tmp_path: Path, algorithm: str, counts: list[int], detector: str) -> None:
    results = simulate(tmp_path / "run", algorithm, "leader-crash", detector=detector)
    assert [*results.summary["messages"]] == [*read_cases(results)["mean"]] == counts
    conditions = results.conditions(results.faults[0])
    assert describe_growth(results.variant(algorithm), conditions, results.trials) == "n²"


@pytest.mark.parametrize(
    "options",
    [
        # Nodes notice at different times, and some still ask the crashed leader
        {"latency": "uniform:1ms:40ms"},
        {"latency": "uniform:1ms:40ms", "initiators": "one"},
        # No detector reports such a node, so it is asked
        {"dead": "1", "detector": "perfect"},
    ],
)
def test_no_formula_is_shown_that_bully_does_not_meet(tmp_path: Path, options: dict[str, str]) -> None:
    results = simulate(tmp_path / "run", "bully", "leader-crash", nodes=8, trials=20, **options)
    assert read_cases(results).empty
    assert read_theorems(results) == {}


def test_the_figure_denies_no_theorem(tmp_path: Path) -> None:
    results = simulate(tmp_path / "run", "bully,lamport,randomized,raft", "none")
    assert not [note for note in plot_bounds_by_n(results).notes if "No theorem" in note]
    formulas = [mean_formula(results.variant(name), "none") for name in ("bully", "randomized")]
    assert formulas == ["n²−1", ""], "n² is the mean for n values only"


def test_the_figure_names_settings_without_a_theorem(tmp_path: Path) -> None:
    results = simulate(tmp_path / "run", "bully,ring", "none", param=["bully.coordinator=lower"])
    assert "No theorem gives the count for these settings of Bully." in plot_bounds_by_n(results).notes


@pytest.mark.parametrize(
    ("algorithm", "parameters"),
    [
        ("lamport", ["lamport.clock=random:1000"]),
        ("lamport", ["lamport.clock=random:2"]),
        ("randomized", ["randomized.range=1000000000"]),
        ("randomized", ["randomized.range=2"]),
        ("raft", ["raft.pre_vote=on"]),
        ("raft", ["raft.pre_vote=off"]),
        ("omega", ["omega.timeout=5"]),
    ],
)
def test_one_initiator_meets_the_mean(tmp_path: Path, algorithm: str, parameters: list[str]) -> None:
    trials = 10 if algorithm in ("raft", "omega") else 300
    results = simulate(tmp_path / "run", algorithm, "none", nodes=5, trials=trials, initiators="one", param=parameters)
    messages = results.trials["messages"]
    best, mean, worst = read_cases(results).loc[5]
    assert messages.min() == best
    assert messages.max() == worst or algorithm == "randomized"
    assert messages.mean() == pytest.approx(mean, rel=1e-6, abs=3 * messages.sem())


@pytest.mark.parametrize(
    ("algorithm", "parameters"),
    [
        ("bully", "coordinator=lower,suspects=skip"),
        ("lamport", "clock=random:1000"),
        ("randomized", "range=2,redraw=all"),
        ("raft", "heartbeat=6"),
        ("raft", "behind=1,pre_vote=on"),
        ("raft", "heartbeat=20ms"),
    ],
)
def test_other_parameters_get_no_formula(algorithm: str, parameters: str) -> None:
    assert find_claims(Variant(algorithm, parameters=parameters)) is None
