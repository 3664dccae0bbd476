"""Runs store, print and merge each winner's value of a property."""

import csv
import json

import election_bench as eb

from bench.runs.merge import store_joined
from tests.helpers.commands import bench
from tests.helpers.nightly import parametrize
from tests.helpers.property_runs import FITTEST, INFORMED, ON_RING, run


@parametrize("engine", ["processes"], nightly=["simulate"])
def test_each_winner_is_scored_by_its_value_also_in_a_rerun(tmp_path, engine):
    algorithms = [FITTEST, INFORMED, ON_RING, "bully"]
    results = run(tmp_path / "run", engine=engine, algorithms=algorithms, faults="none,leader-crash", delta="200ms")
    assert results.list_property_columns() == ["leader_battery"]
    assert list(results.trials.leader_battery) == [90, 90, 90, 50, 50, 50, 50, 90]
    with (tmp_path / "run" / "trials.csv").open() as file:
        assert [row["leader_battery"] for row in csv.DictReader(file)][:4] == ["90.0", "90.0", "90.0", "50.0"]


def test_built_ins_are_scored_by_a_property_that_nothing_declares(tmp_path):
    results = run(tmp_path / "run", algorithms="bully", properties={"battery": [20, 90, 50], "CPU": -1.5})
    assert results.trials[["leader_battery", "leader_cpu"]].to_numpy().tolist() == [[50, -1.5]]
    assert eb.table(results, "leader_battery")["value"].tolist() == [50]


def test_merged_runs_keep_different_values_apart(tmp_path):
    values = ["battery=20/90/50", "battery=90/20/50", "speed=3", ""]
    folders = [run(tmp_path / str(it), algorithms="bully", properties=text).folder for it, text in enumerate(values)]
    store_joined(folders, str(tmp_path / "all"), "").close()
    for results in (eb.read(*folders), eb.read(tmp_path / "all")):
        assert results.trials.fault.nunique() == 4
        assert results.trials[["leader_battery", "leader_speed"]].fillna(0).to_numpy().tolist() == [
            [50, 0],
            [50, 0],
            [0, 3],
            [0, 0],
        ]


def test_the_command_prints_and_resumes_the_column(tmp_path):
    words = ["run", "-a", "bully", "-n", "3", "-f", "none", "-t", "2", "-e", "simulate", "--no-report", "-o", "run"]
    printed = bench(*words, "--property", "a=7", "--property", "b=8", "--json", cwd=tmp_path).stdout
    assert [(row["leader_a"], row["leader_b"]) for row in map(json.loads, printed.splitlines())] == [(7, 8)] * 2
    table = tmp_path / "run" / "trials.csv"
    whole = table.read_text()
    table.write_text("".join(whole.splitlines(keepends=True)[:-1]))
    bench("run", "--resume", "--no-report", "-o", "run", cwd=tmp_path)
    assert table.read_text() == whole
