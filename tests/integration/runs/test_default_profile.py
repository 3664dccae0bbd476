"""The grids of the default profile do not overlap, and have enough trials for the report's first line."""

import pytest
from msgspec.structs import replace

from bench import api
from bench.runs.options.settings import choose_settings
from bench.runs.plan.trial_numbering import Schedule


@pytest.mark.nightly
def test_no_trial_runs_twice():
    schedule = Schedule(choose_settings({}, "default"), {})
    trials = [(it.engine, replace(it.scenario, horizon=0)) for it in schedule]
    assert len({repr(trial) for trial in trials}) == len(trials)


@pytest.mark.nightly
@pytest.mark.usefixtures("no_figures")
def test_chang_roberts_lands_near_its_theorem_with_each_seed(tmp_path):
    grids = [it for it in choose_settings({}, "default").grids if "chang_roberts" in it.algorithms]
    trials = max(it.trials for it in grids if 64 in it.nodes and it.initiators == "all")
    options = {"algorithms": "chang_roberts", "nodes": 64, "faults": "none", "engine": "simulate", "trials": trials}
    theorem = 64 + 64 * sum(1 / k for k in range(1, 65))
    for seed in range(1, 6):
        run = api.run(profile="default", **options, seed=seed, out=tmp_path / str(seed))
        assert run.trials["messages"].mean() == pytest.approx(theorem, rel=0.05)
