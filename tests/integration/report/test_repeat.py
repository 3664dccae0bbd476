"""The report of a run from Python says how to repeat it, and never names what would be another run."""

from pathlib import Path

import pytest

from algorithms import ALGORITHMS
from bench import api
from bench.report.narrative.run_metadata import format_repeat
from bench.runs.storage.python_call import UNKNOWN_CALL, format_call
from tests import ROOT

USUAL = {"engine": "simulate", "faults": "none", "trials": 2, "seed": 7, "out": "study"}
COLUMNS = ["algorithm", "n", "seed", "ids", "messages"]


@pytest.fixture(autouse=True)
def in_project(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    (tmp_path / "mine.py").write_bytes((ROOT / "bench/docs/programs/myring.py").read_bytes())


def read_latest() -> list:
    assert Path("results/latest").resolve().name != "study"
    return api.read().trials[COLUMNS].to_numpy().tolist()


def test_the_call_repeats_the_run() -> None:
    results = api.run(algorithms=[Path("mine.py"), ALGORITHMS["bully"]], nodes=range(3, 5), **USUAL)
    exec(format_repeat(results), {})
    assert read_latest() == results.trials[COLUMNS].to_numpy().tolist()


def test_any_literal_is_written_and_no_other_object() -> None:
    assert format_call({"new": {"a": [1, "it's"]}, "unset": None}).endswith("""eb.run(new={'a': [1, "it's"]})""")
    assert format_call({"new": {"a": object()}}) == UNKNOWN_CALL
