"""Test that intervals over rounds hold between runs, and the study that measures this."""

from itertools import product
from pathlib import Path

import numpy as np
import pytest

from bench.errors import BadInputError
from bench.tools.studies import coverage
from bench.trial.row import Trial
from tests.helpers.fake_runs import make_trial, read, write_run


def drifting_trials(seed: int, slowdown: float = 1.0) -> list[Trial]:
    """List 60 cells of six rounds of five trials, on a machine whose speed differs from round to round."""
    rng = np.random.default_rng(seed)
    rows: list[Trial] = []
    for n, number in product(range(2, 62), range(6)):
        speed = rng.lognormal(sigma=0.2)
        for noise in rng.lognormal(sigma=0.05, size=5):
            latency = float(0.01 * slowdown * speed * noise)
            rows.append(make_trial(len(rows), n=n, round=number, elect_s=latency, agree_s=0.0))
    return rows


def test_the_interval_of_a_latency_in_whole_hops_covers_its_median(tmp_path: Path) -> None:
    """Six of ten elections take one hop of 20 ms, and the others two or three."""
    hops = np.random.default_rng(1).choice([1, 2, 3], p=[0.6, 0.3, 0.1], size=(100, 6))
    cells = [(n, k, float(hops[n - 2, k])) for n, k in product(range(2, 102), range(6))]
    rows = [make_trial(at, n=n, round=k, elect_s=0.02 * it, agree_s=0.0) for at, (n, k, it) in enumerate(cells)]
    summary = read(tmp_path / "r", rows).summary
    assert summary["latency_low"].min() == 0.02
    assert (summary["latency_low"] == 0.02).mean() >= 0.95


def test_intervals_over_rounds_cover_the_median_where_those_over_trials_do_not(tmp_path: Path) -> None:
    run = read(tmp_path / "r", drifting_trials(1))
    over_rounds, over_trials = (coverage.list_intervals(run, over_rounds=it) for it in (True, False))
    assert len(over_rounds) == 60
    assert over_trials.eval("low <= 0.01 <= high").mean() < 0.8 < 0.9 <= over_rounds.eval("low <= 0.01 <= high").mean()


def test_the_study_fails_if_a_run_is_slower_throughout(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    first = write_run(tmp_path / "first", drifting_trials(1)[:300])
    slower = write_run(tmp_path / "slower", drifting_trials(1, slowdown=3)[:300])
    assert coverage.main([first, first]) == 0
    assert "10/10 (100%)" in capsys.readouterr().out
    assert coverage.main([first, slower]) == 1
    assert "0/10 (0%)" in capsys.readouterr().out
    with pytest.raises(BadInputError, match="at least two"):
        coverage.main([first])
