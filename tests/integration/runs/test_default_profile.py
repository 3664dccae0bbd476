"""The grids of the default profile do not overlap."""

from msgspec.structs import replace

from bench.runs.options.settings import choose_settings
from bench.runs.plan.trial_numbering import Schedule


def test_no_trial_runs_twice():
    schedule = Schedule(choose_settings({}, "default"), {})
    trials = [(it.engine, replace(it.scenario, horizon=0)) for it in schedule]
    assert len({repr(trial) for trial in trials}) == len(trials)
