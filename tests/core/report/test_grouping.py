"""Which trials count, which are of one cell, and who is first: small tables with the one right answer."""

from pathlib import Path
from typing import Any

import pytest

from bench.report.data.measures import LEADERLESS
from bench.report.data.results import Results
from bench.report.data.statistic import median_interval
from bench.report.table.system_cells import list_system_cells
from bench.trial.row import CLOCK_SET
from bench.trial.tolerated_failure_rate import is_tolerable_rate
from tests.helpers.fake_runs import make_trial, read
from tests.helpers.fake_system_runs import systems

KILLED = {"stop": "killed", "verdict": "unknown", "within_model": False}
GRID: dict[str, Any] = {"algorithms": ["bully"], "nodes": [8], "faults": ["none"], "trials": 2}


def cell(folder: Path, *ends: dict[str, Any], **same: Any) -> Results:
    same = {"fault": "leader-crash"} | same
    return read(folder, [make_trial(number, **same | end) for number, end in enumerate(ends)])


def test_an_election_that_fails_before_its_fault_strikes_has_failed(tmp_path: Path) -> None:
    nobody = {"verdict": "no_leader", "leader": None, "faults_fired": 0, "elect_s": None}
    results = cell(tmp_path / "r", {}, {}, nobody, {"faults_fired": 0}, KILLED)
    told = results.summary.loc["bully", "leader-crash", 8]
    assert (told["trials"], told["invalid"], told["elected"]) == (5, 2, 2)
    assert results.trials["broken"].tolist() == [False, False, True, False, False]
    assert results.left_out == "2 of 5 trials are left out: 1 whose fault found no target; 1 killed from outside"


def test_a_cell_in_which_most_trials_failed_has_no_time(tmp_path: Path) -> None:
    nobody = {"verdict": "no_leader", "within_model": False}
    told = cell(tmp_path / "r", {}, nobody).summary.loc["bully", "leader-crash", 8]
    assert (told["fails"], told["finished"]) == (False, 1)
    told = cell(tmp_path / "s", {}, nobody, nobody).summary.loc["bully", "leader-crash", 8]
    assert (told["fails"], told["finished"], told["elected"]) == (True, 0, 1)
    assert told[["messages", "latency", "leaderless"]].isna().all()


@pytest.mark.parametrize(
    ("also", "changes", "name"),
    [
        ({"dead": [0]}, {"dead": "0"}, "none · dead 0"),
        ({"ids": "worst"}, {}, "none · ids worst"),
        ({"latency": "5ms"}, {}, "none · latency 5ms"),
        ({"detector": "heartbeat"}, {"detector": "heartbeat:period=50ms,timeout=245ms"}, "none · heartbeats"),
        ({"initiators": "one"}, {"initiators": "0"}, "none · one initiator"),
        ({"topology": "torus"}, {"topology": "torus"}, "none · topology torus"),
        ({"faults": ["leader-crash"], "ids": "worst"}, {"fault": "leader-crash"}, "leader-crash"),
        ({}, {}, "none"),
    ],
)
def test_unlike_trials_never_share_a_cell(
    tmp_path: Path, also: dict[str, Any], changes: dict[str, Any], name: str
) -> None:
    rows = [make_trial(number, **(changes if number > 1 else {})) for number in range(4)]
    results = read(tmp_path / "r", rows, settings=GRID | {"also": [GRID | also]})
    assert results.trials["fault"].tolist() == ["none", "none", name, name]


def test_a_system_whose_clock_jumped_is_in_no_average(tmp_path: Path) -> None:
    rows = systems(("redis-lock", "leader-crash", 1.0, 0, 0, 1.0))
    rows[0].error, rows[0].leaderless_s = f"{CLOCK_SET} by 60.00 s", 61.0
    results = read(tmp_path / "r", rows)
    assert results.left_out.endswith(f": 1 {CLOCK_SET} by 60.00 s")
    assert [it.estimates[LEADERLESS].most for it in list_system_cells(results.systems)] == [1.002]


def test_bad_luck_excuses_few_failures() -> None:
    assert [is_tolerable_rate(*counts) for counts in ((1, 1), (4, 4), (5, 5), (40, 40), (8, 40), (20, 40))] == [
        *(True, True, False, False, True, False)
    ]


def test_the_interval_of_a_median_covers_it(tmp_path: Path) -> None:
    trials = read(tmp_path / "r", [make_trial(number, elect_s=number, agree_s=0) for number in range(20)]).trials
    assert median_interval(trials["latency_s"]) == (5, 14), "the sign test for 20 values: the 6th and the 15th"
    assert median_interval(trials["latency_s"][:5]) == (0, 4)
    assert str(median_interval(trials["latency_s"][:4])) == "(nan, nan)"
    assert median_interval(trials["delta_s"]) == (0.05, 0.05)


def test_the_summary_of_a_run_does_not_pool_the_values_of_a_parameter(tmp_path: Path) -> None:
    rows = [make_trial(0, "bully", messages=15), make_trial(1, "bully", parameters="coordinator=lower", messages=11)]
    messages = read(tmp_path / "run", rows).summary["messages"].droplevel(["fault", "n"])
    assert messages.to_dict() == {"bully": 15, "bully [coordinator=lower]": 11}
