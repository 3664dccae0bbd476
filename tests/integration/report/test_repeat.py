"""The report of a run from Python says how to repeat it, and never names what would be another run."""

import shlex
from importlib import import_module
from pathlib import Path

import numpy as np
import pytest

from algorithms import ALGORITHMS
from bench import api
from bench.report.narrative.run_metadata import format_repeat
from bench.runs.storage.python_call import UNKNOWN_CALL, format_call
from tests import ROOT
from tests.helpers.commands import bench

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


@pytest.mark.nightly
def test_a_replay_repeats_what_no_call_can_name(tmp_path: Path) -> None:
    results = api.run(algorithms="mine.py", nodes=np.array([3, 4]), **USUAL)
    words = shlex.split(format_repeat(results))
    bench(*words[words.index("replay") :], cwd=tmp_path)
    assert read_latest() == results.trials[COLUMNS].to_numpy().tolist()


@pytest.mark.nightly
def test_a_time_budget_is_part_of_the_call_and_cannot_be_replayed() -> None:
    options = USUAL | {"algorithms": "ring", "trials": 10**5, "for_": "1ms"}
    assert "for_='1ms'" in format_repeat(api.run(nodes=3, **options))
    assert format_repeat(api.run(nodes=np.array([3]), **options | {"out": "other"})) is None


@pytest.mark.nightly
def test_nothing_repeats_a_class_whose_constant_the_caller_has_changed(monkeypatch: pytest.MonkeyPatch) -> None:
    Path("tuned.py").write_text(
        Path("mine.py").read_text().replace("    messages = ", "    copies = 1\n    messages = ")
    )
    monkeypatch.syspath_prepend(Path.cwd())
    node_class = import_module("tuned").MyRing
    node_class.copies = 2
    assert format_repeat(api.run(algorithms=node_class, nodes=3, **USUAL)) is None
