"""The trials of a run: their order, and a run in which none is possible does not begin."""

from pathlib import Path

import pytest

from bench.api import run
from bench.engines.base.interface import Settings
from bench.errors import BadInputError
from bench.runs.options.settings import choose_settings
from bench.runs.plan.trial_numbering import Schedule


def test_a_run_of_which_nothing_can_run_is_bad_input(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("bench.services.catalogue.missing_dependencies", lambda adapter: {"redis": "pip install redis"})
    monkeypatch.chdir(tmp_path)
    with pytest.raises(BadInputError, match="nothing can run here: redis-lock: redis not installed; pip install redis"):
        run(algorithms="redis-lock", out="out")
    assert list(tmp_path.iterdir()) == []
    assert choose_settings({"algorithms": "redis-lock,bully"}, "").names == ("bully", "redis-lock")


def test_trials_are_interleaved_over_algorithms() -> None:
    settings = Settings(algorithms=("ring", "bully"), nodes=(2,), faults=("none",), trials=3)
    order = [planned.scenario.algorithm for planned in Schedule(settings, {})]
    assert order == ["ring", "bully"] * 3
