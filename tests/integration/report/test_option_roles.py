"""Each option of `run` keeps trials apart, or lets them be pooled, as its role in the table says."""

import csv
import json
import shutil
import warnings
from pathlib import Path

import pytest

from bench import api
from bench.errors import BadInputError, ElectionBenchWarning
from bench.report.compare.compare import compare_runs
from bench.report.compare.paired_cells import overlay_runs
from bench.report.data.load import load_results
from bench.report.table.grids import make_axis_grid
from bench.report.table.query import Question, query
from bench.run_options import CONDITION_OPTIONS, DEFAULTS, RUN_OPTIONS, Engines, Role
from bench.runs.merge import store_joined
from bench.trial.row import OPTION_COLUMNS
from tests.helpers.nightly import parametrize
from tests.helpers.option_values import OPTION_VALUES, OTHER_VALUES

TRIALS = 3
BASE = {
    "profile": "pipes",
    "engine": "simulate",
    "algorithms": "bully",
    "nodes": 8,
    "faults": "leader-crash",
    "trials": TRIALS,
}
# Its failover takes more than a second
SLOW_RAFT = {"algorithms": "raft", "nodes": 5, "latency": "20ms", "delta": "50ms"}
VALUES = OPTION_VALUES | OTHER_VALUES


def with_role(*roles):
    # A projection is another run, in a directory of its own
    return [name for name, it in RUN_OPTIONS.items() if it.role in roles and it.value and name != "project"]


@pytest.fixture(scope="module")
def run_pair(tmp_path_factory):
    """Return a function that gives the directories of two runs which differ in one option."""
    home = tmp_path_factory.mktemp("roles")

    def run(folder, options):
        if not (home / folder).exists():
            api.run(**BASE | options, out=home / folder)
        return home / folder

    def pair(name):
        others = {}
        values = VALUES.get(name)
        if RUN_OPTIONS[name].engines is Engines.SIMULATOR:
            measured = [run(f"pipes{n}", {"engine": "processes", "nodes": n}) for n in (4, 8)]
            others = {"cores": "1", "costs": measured[0]}
            values = values or measured
        if name == "clock":
            others = {"engine": "processes", "latency": "1ms", "delta": "200ms"}
        return [run(f"{name}{at}", others | {name: value}) for at, value in enumerate(values)]

    return pair


def run_both(home, first, second, **shared):
    return [api.run(**BASE | shared | own, out=home / name).folder for name, own in (("a", first), ("b", second))]


def count_trials(*folders):
    """Return the trials of each cell, when runs are read as one."""
    with warnings.catch_warnings(action="ignore", category=ElectionBenchWarning):
        return list(api.table(load_results(*folders), "elected")["trials"])


def copy_as_older(folder: Path, copy: Path, name: str) -> Path:
    """Copy a run as a version would have stored it that had no column for an option."""
    shutil.copytree(folder, copy)
    with open(folder / "trials.csv", newline="") as source, open(copy / "trials.csv", "w", newline="") as target:
        reader = csv.DictReader(source)
        kept = [column for column in reader.fieldnames if column != OPTION_COLUMNS[name]]
        writer = csv.DictWriter(target, kept, extrasaction="ignore", lineterminator="\n")
        writer.writeheader()
        writer.writerows(reader)
    manifest = json.loads((copy / "manifest.json").read_text())
    if manifest["settings"][name] == DEFAULTS[name]:
        del manifest["settings"][name]
    (copy / "manifest.json").write_text(json.dumps(manifest))
    return copy


@parametrize("name", ["ids", "latency"], nightly=with_role(Role.CONDITION, Role.CELL))
def test_runs_that_differ_in_a_condition_are_not_pooled(name, run_pair, tmp_path):
    folders = run_pair(name)
    merged = store_joined(folders, str(tmp_path / "merged"), "")
    merged.close()
    assert count_trials(*folders) == count_trials(merged.folder) == [TRIALS, TRIALS]


@parametrize("name", ["ids", "latency"], nightly=CONDITION_OPTIONS)
def test_compare_names_the_condition_in_which_runs_differ(name, run_pair):
    first, second = run_pair(name)
    if CONDITION_OPTIONS[name].is_loose:
        word = "simulat" if name == "engine" else name
        assert word in " ".join(compare_runs(first, second).notes)
        return
    word = {"initiators": "initiator", "properties": "--property"}.get(name, f"--{name}")
    with pytest.raises(BadInputError, match=f"because .*{word}.* differs \\(.+ in {name}0, .+ in {name}1\\)"):
        compare_runs(first, second)
    with pytest.raises(BadInputError, match=f"{word}.* differs"):
        overlay_runs(load_results(second), load_results(first))


# These runs are simulated; tests/integration/runs/test_clocks.py has the clock
@parametrize("name", ["ids"], nightly=[name for name in OPTION_COLUMNS if name != "clock"])
def test_a_stored_run_without_the_column_of_a_condition_still_compares(name, run_pair, tmp_path):
    given, other = run_pair(name)
    default, _ = run_pair("seed")
    for folder in (given, default):
        older = copy_as_older(folder, tmp_path / folder.name, name)
        comparison = compare_runs(older, folder)
        assert (comparison.missing, comparison.gaps, comparison.unpaired, comparison.notes) == (0, [], 0, [])
        assert count_trials(older, folder) == [TRIALS]
    assert count_trials(tmp_path / given.name, other) == [TRIALS, TRIALS]


@parametrize("name", ["seed"], nightly=with_role(Role.SAMPLING))
def test_other_samples_of_a_cell_are_pooled_and_compared(name, run_pair):
    folders = run_pair(name)
    assert len(count_trials(*folders)) == 1
    assert compare_runs(*folders).missing == 0


@pytest.mark.nightly
@pytest.mark.parametrize("name", with_role(Role.CONTROL))
def test_an_option_that_controls_the_run_changes_no_row(name, run_pair):
    first, second = (load_results(folder).trials.drop(columns="run") for folder in run_pair(name))
    assert first.equals(second)


@pytest.mark.nightly
def test_a_horizon_that_stopped_trials_keeps_runs_apart(tmp_path):
    folders = run_both(tmp_path, {}, {"horizon": "900ms"}, **SLOW_RAFT)
    merged = load_results(*folders)
    assert merged.faults == ["leader-crash", "leader-crash · horizon 900ms"]
    assert sorted(api.table(merged, "elected")["value"]) == [0, 100]
    with pytest.raises(BadInputError, match=r"because --horizon differs \(auto in a, 900ms in b\); repeat"):
        compare_runs(*folders)


@pytest.mark.nightly
def test_two_spellings_of_a_horizon_are_one_condition(tmp_path):
    folders = run_both(tmp_path, {"horizon": "0.9s"}, {"horizon": "900ms", "seed": 2}, **SLOW_RAFT)
    assert load_results(*folders).faults == ["leader-crash"]
    assert compare_runs(*folders).missing == 0


@parametrize(
    ("shared", "own", "cells"),
    [({"ids": "ascending"}, {"initiators": "spread"}, 2)],
    nightly=[
        ({"ids": "ascending"}, {"initiators": "0", "seed": 2}, 1),
        ({"ids": "random"}, {"initiators": "spread", "seed": 2}, 1),
        ({"faults": "leader-crash", "detector": "heartbeat"}, {"initiators": "3", "seed": 2}, 2),
    ],
)
def test_a_single_initiator_is_pooled_with_one_only_if_it_makes_no_difference(shared, own, cells, tmp_path):
    folders = run_both(tmp_path, {}, own, **{"faults": "none", "initiators": "one"} | shared)
    assert count_trials(*folders) == [2 * TRIALS // cells] * cells


@pytest.mark.nightly
@pytest.mark.parametrize(("detector", "cells"), [("heartbeat", 2), ("perfect", 1)])
def test_naming_the_default_graph_is_a_condition_if_heartbeats_then_take_its_paths(detector, cells, tmp_path):
    folders = run_both(tmp_path, {}, {"topology": "grid", "seed": 2}, algorithms="flood_max", detector=detector)
    assert count_trials(*folders) == [2 * TRIALS // cells] * cells


@pytest.mark.nightly
def test_a_cell_keeps_the_simulations_that_another_has_by_chance(tmp_path):
    # Among three nodes, one in six random arrangements is descending
    folders = run_both(tmp_path, {}, {"ids": "descending"}, nodes=3, trials=30)
    assert count_trials(*folders) == [30, 30]


@parametrize(
    ("x", "option", "values", "head"),
    [("latency", "latency", ("2ms", "5ms"), "default")],
    nightly=[
        ("horizon", "horizon", ("8ms", "5s"), "auto"),
        ("delta", "delta", ("2ms", "5ms"), "auto"),
        ("heartbeat", "param", ("raft.heartbeat=1", "raft.heartbeat=2"), "default"),
    ],
)
def test_a_default_is_not_shown_under_values_that_it_never_ran_with(x, option, values, head, tmp_path):
    raft = BASE | {"algorithms": "raft", "nodes": 3}
    folders = [api.run(**raft | {option: it}, out=tmp_path / str(at)).folder for at, it in enumerate((*values, None))]
    table = query(load_results(*folders), Question("elected", x, "median", {}))
    grid = make_axis_grid(table, table.panels[0])
    assert grid.columns[-1].head == head
    filled = {label: [bool(entry.text) for entry in entries] for label, entries in grid.rows}
    assert filled == {"Raft": [True, True, False], f"Raft ({head})": [False, False, True]}
