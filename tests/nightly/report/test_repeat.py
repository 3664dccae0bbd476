"""A run that no call from Python can name is repeated by a replay, or not at all."""

import shlex
from importlib import import_module
from pathlib import Path

import numpy as np
import pytest

from bench import api
from bench.report.narrative.run_metadata import format_repeat
from tests.helpers.commands import bench
from tests.integration.report.test_repeat import COLUMNS, USUAL, read_latest
from tests.integration.report.test_repeat import in_project as in_project


def test_a_replay_repeats_what_no_call_can_name(tmp_path: Path) -> None:
    results = api.run(algorithms="mine.py", nodes=np.array([3, 4]), **USUAL)
    words = shlex.split(format_repeat(results))
    bench(*words[words.index("replay") :], cwd=tmp_path)
    assert read_latest() == results.trials[COLUMNS].to_numpy().tolist()


def test_a_time_budget_is_part_of_the_call_and_cannot_be_replayed() -> None:
    options = USUAL | {"algorithms": "ring", "trials": 10**5, "for_": "1ms"}
    assert "for_='1ms'" in format_repeat(api.run(nodes=3, **options))
    assert format_repeat(api.run(nodes=np.array([3]), **options | {"out": "other"})) is None


def test_nothing_repeats_a_class_whose_constant_the_caller_has_changed(monkeypatch: pytest.MonkeyPatch) -> None:
    Path("tuned.py").write_text(
        Path("mine.py").read_text().replace("    messages = ", "    copies = 1\n    messages = ")
    )
    monkeypatch.syspath_prepend(Path.cwd())
    node_class = import_module("tuned").MyRing
    node_class.copies = 2
    assert format_repeat(api.run(algorithms=node_class, nodes=3, **USUAL)) is None
