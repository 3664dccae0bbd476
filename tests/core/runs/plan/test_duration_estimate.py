"""The estimate of a sweep whose large cells there is no time to simulate."""

from itertools import count
from types import SimpleNamespace

import pytest

from bench.runs.options.settings import choose_settings
from bench.runs.plan import duration_estimate
from bench.runs.plan.trial_numbering import Schedule


@pytest.mark.parametrize(("exponent", "largest"), [(0, 1), (1, 100), (2, 10_000), (3, 8_000 * 25)])
def test_a_size_beyond_the_budget_continues_the_growth_of_the_smaller_ones(exponent, largest, monkeypatch):
    options = {"algorithms": "bully", "nodes": "10,20,100", "faults": "none", "trials": "1"}
    planned = Schedule(choose_settings(options, "default"), {})
    engine = SimpleNamespace(repeatable=False, estimate_seconds=lambda scenario: 1e-6 * scenario.n**exponent)
    monkeypatch.setattr(duration_estimate, "get_engine", lambda _: engine)
    step = 0.4 * duration_estimate.ESTIMATE_BUDGET  # so that it suffices for two simulations
    monkeypatch.setattr(duration_estimate, "time", SimpleNamespace(monotonic=count(0, step).__next__))
    assert duration_estimate.Estimate(planned).expected_seconds(planned[2]) == pytest.approx(1e-6 * largest)
