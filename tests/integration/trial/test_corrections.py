"""A merge, `compare`, resume and replay obey each correction."""

import msgspec
import pytest

from bench.engines.base.interface import Settings
from bench.report.compare.compare import compare_runs
from bench.report.data.load import load_results
from bench.trial.corrections import LATEST, Correction, read_trial
from bench.trial.row import SCHEMA
from tests.helpers.fake_runs import write_run
from tests.helpers.written_runs import trials

# Each correction is tested with the first of these that it applies to
EXAMPLES = [
    *trials(fault="pause:leader,for=1s"),
    *trials(algorithm="mine.py:Mine"),
]
PLANTED = Correction("pauses are planted", lambda it: it.spec.pauses)


def store(folder, row, schema):
    row = msgspec.structs.replace(row, schema=schema, seed=sum(folder.name.encode()))
    settings = Settings(algorithms=(row.algorithm,), nodes=(row.n,), faults=(row.fault,), trials=1)
    return write_run(folder, [row], settings=msgspec.to_builtins(settings))


def judge(*runs):
    """Return whether a merge keeps two runs apart, and whether `compare` blames the suite."""
    is_apart = load_results(*runs).trials["fault"].nunique() == 2
    return is_apart, any("the suite itself" in note for note in compare_runs(*runs).notes)


@pytest.mark.parametrize("correction", [PLANTED, *LATEST], ids=lambda it: it.reason)
def test_older_trials_stay_apart_and_blame_no_algorithm(correction, tmp_path, monkeypatch):
    # No other one may stand in for it
    monkeypatch.setattr("bench.report.data.corrected_trials.CORRECTIONS", [correction])
    examples = [row for row in EXAMPLES if correction.applies(read_trial(row))]
    assert examples, "add a trial that this correction applies to"
    new = store(tmp_path / "new", examples[0], SCHEMA)
    assert judge(store(tmp_path / "old", examples[0], SCHEMA - 1), new) == (True, True)
    assert judge(store(tmp_path / "again", examples[0], SCHEMA), new) == (False, False)


def test_older_sizes_are_named_as_such_beside_newer_ones(tmp_path):
    (row,) = trials(algorithm="mine.py:Mine")[:1]
    larger = msgspec.structs.replace(row, n=row.n + 1)
    merged = load_results(store(tmp_path / "old", row, SCHEMA - 1), store(tmp_path / "new", larger, SCHEMA))
    assert ["before schema" in it for it in merged.trials.sort_values("n")["fault"]] == [True, False]
