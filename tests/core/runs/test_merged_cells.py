"""Each cell of a merge has all distinct trials of the runs that it pools, whatever their schemas and seeds."""

import random
import shutil
from collections import defaultdict

import msgspec
import pytest

from bench.engines.base.interface import Settings
from bench.report.data.load import load_results
from bench.runs.merge import store_joined
from bench.trial.row import SCHEMA
from tests.helpers.fake_runs import make_trial, write_run
from tests.helpers.stored_runs import STORED, copy_as_unedited, repeat_run
from tests.helpers.written_runs import FAILED, SIMULATED

pytestmark = pytest.mark.filterwarnings("ignore:left out")

BLAMED = FAILED | {"within_model": True}
# For each algorithm of `simulate`, the schemas of its corrections, and the seeds whose trials they concern
CONCERNED = {
    "bully": {},
    "flood_max": {9: {2, 5}, 10: {4}},
    "lamport": {10: {4}},
    "paxos": {10: set(range(8))},
    "ring": {10: {4}},
}


def simulate(seed):
    """Return a trial of each cell. A seed gives the same rows in every schema."""
    ending = BLAMED if seed == 4 else {}
    cells = {
        "bully": {},
        "flood_max": {"topology": "star", "dead": "1", "fault": "crash:0", "disconnected": seed in (2, 5), **ending},
        "lamport": {"dead": "1", **ending},
        "paxos": {"fault": "leader-crash"},
        "ring": {"dead": "1", "fault": f"cut:leader-f{1 + seed % 3},for=1s", "cut_shape": "leader-f1", **ending},
    }
    return [make_trial(0, name, seed=seed, **SIMULATED, **columns) for name, columns in cells.items()]


def store(folder, schema_by_seed):
    rows = [msgspec.structs.replace(row, schema=it) for seed, it in schema_by_seed.items() for row in simulate(seed)]
    for number, row in enumerate(rows):
        row.trial = number
    settings = Settings(algorithms=("bully",), nodes=(8,), faults=("none",), trials=len(rows), engine="simulate")
    return write_run(folder, rows, settings=msgspec.to_builtins(settings))


def draw_run(rng):
    """Return the schema of each seed of a run, which a later release may have resumed."""
    seeds = rng.choice([range(4), range(3, 8), range(8)])
    begun = rng.randint(8, SCHEMA)
    resumed = rng.choice([begun, begun, SCHEMA])
    return {seed: begun if seed < 3 else resumed for seed in seeds}


def expect_cells(runs):
    trials = {trial for run in runs for trial in run.items()}
    cells = defaultdict(set)
    for name, corrections in CONCERNED.items():
        dividing = [since for since, seeds in corrections.items() if any(s in seeds and it < since for s, it in trials)]
        for seed, schema in trials:
            cells[name, sum(schema >= since for since in dividing)].add(seed)
    return sorted((name, sorted(seeds)) for (name, _), seeds in cells.items())


def read_cells(*folders):
    cells = load_results(*folders).trials.groupby(["algorithm", "fault"])["seed"]
    return sorted((name, sorted(seeds)) for (name, _), seeds in cells)


def merge(folder, *parts):
    store_joined(parts, str(folder), "").close()
    return folder


@pytest.mark.parametrize("seed", range(8))
def test_each_cell_has_all_distinct_trials_of_the_runs_that_it_pools(tmp_path, seed):
    rng = random.Random(seed)
    runs = [draw_run(rng) for _ in range(rng.randint(2, 4))]
    folders = [store(tmp_path / f"run{number}", run) for number, run in enumerate(runs)]
    folders.append(shutil.copytree(rng.choice(folders), tmp_path / "copy"))
    folders.append(merge(tmp_path / "earlier", *rng.sample(folders, 2)))
    rng.shuffle(folders)
    merged = merge(tmp_path / "merged", *folders)
    assert read_cells(merged) == expect_cells(runs)
    assert read_cells(rng.choice(folders), merged) == expect_cells(runs)


def test_a_concerned_trial_of_one_older_run_sets_the_other_apart_too(tmp_path):
    runs = {"a": dict.fromkeys([0, 1], 9), "b": dict.fromkeys([3, 4], 9), "new": dict.fromkeys([0, 1, 3], 10)}
    cells = read_cells(*(store(tmp_path / name, run) for name, run in runs.items()))
    assert [seeds for name, seeds in cells if name == "lamport"] == [[0, 1, 3], [0, 1, 3, 4]]
    assert [seeds for name, seeds in cells if name == "bully"] == [[0, 1, 3, 4]]


def test_the_stored_runs_of_all_schemas_merge_into_whole_cells(tmp_path):
    # Since schema 11, their command has other conditions unless it names `pipes`
    older = STORED[:10]
    folders = [copy_as_unedited(stored, tmp_path / stored.name) for stored in older]
    folders.append(repeat_run(older[-1], tmp_path / "today"))
    cells = read_cells(merge(tmp_path / "merged", *folders))
    # Before schema 7, rows lack columns of today's, and so count as further trials: all of a cell, or none
    assert [(name, sorted(set(seeds))) for name, seeds in cells] == read_cells(folders[-1])
    assert all(len({*map(seeds.count, seeds)}) == 1 for _, seeds in cells)
    assert read_cells(*folders[6:]) == read_cells(folders[-1])
