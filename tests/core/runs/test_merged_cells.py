"""Each cell of a merge has all distinct trials of the runs that it pools, whatever their schemas and seeds."""

import random
import shutil
from collections import defaultdict

import msgspec
import pytest

from bench.engines.base.interface import Settings
from bench.report.data.load import load_results
from bench.runs.merge import store_joined
from bench.trial.corrections import CORRECTIONS, Correction
from bench.trial.row import SCHEMA
from tests.helpers.fake_runs import make_trial, write_run
from tests.helpers.stored_runs import STORED, repeat_run
from tests.helpers.written_runs import SIMULATED

pytestmark = pytest.mark.filterwarnings("ignore:left out")

# For each algorithm of `simulate`, the seeds whose trials the planted correction applies to
CONCERNED = {"bully": set(), "paxos": set(range(8)), "ring": {2, 5}}


@pytest.fixture(autouse=True)
def planted_correction(monkeypatch):
    """Plant a correction that picks some trials by a column which does not set their cell apart."""
    planted = Correction("planted", lambda it: it.algorithm == "paxos" or "leader-f3" in it.fault)
    corrections = [*(it for it in CORRECTIONS if it.since < SCHEMA), planted]
    for module in ("bench.runs.repeated_trials", "bench.report.data.corrected_trials"):
        monkeypatch.setattr(f"{module}.CORRECTIONS", corrections)


def simulate(seed):
    """Return a trial of each cell. A seed gives the same rows in every schema."""
    cells = {
        "bully": {},
        "paxos": {"fault": "leader-crash"},
        "ring": {"dead": "1", "fault": f"cut:leader-f{1 + seed % 3},for=1s", "cut_shape": "leader-f1"},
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
    begun = rng.randint(SCHEMA - 3, SCHEMA)
    resumed = rng.choice([begun, begun, SCHEMA])
    return {seed: begun if seed < 3 else resumed for seed in seeds}


def expect_cells(runs):
    trials = {trial for run in runs for trial in run.items()}
    cells = defaultdict(set)
    for name, concerned in CONCERNED.items():
        dividing = list(range(SCHEMA))
        if any(seed in concerned and schema < SCHEMA for seed, schema in trials):
            dividing.append(SCHEMA)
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
    last = SCHEMA - 1
    runs = {"a": dict.fromkeys([0, 1], last), "b": dict.fromkeys([2, 3], last), "new": dict.fromkeys([0, 1, 3], SCHEMA)}
    cells = read_cells(*(store(tmp_path / name, run) for name, run in runs.items()))
    assert [seeds for name, seeds in cells if name == "ring"] == [[0, 1, 2, 3], [0, 1, 3]]
    assert [seeds for name, seeds in cells if name == "bully"] == [[0, 1, 2, 3]]


def test_the_stored_runs_of_long_past_schemas_merge_into_cells_of_their_own(tmp_path):
    older = STORED[: SCHEMA - 2]
    today = repeat_run(older[-1], tmp_path / "today")
    cells = read_cells(merge(tmp_path / "merged", *older, today))
    assert cells == sorted((len(older) + 1) * read_cells(today))
