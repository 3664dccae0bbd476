"""A fixture for integration tests that read the rows of simulated runs."""

import pytest


@pytest.fixture
def no_workers(monkeypatch: pytest.MonkeyPatch) -> None:
    """Simulate a user's algorithm in this process: to start the workers takes longer than a small run."""
    monkeypatch.setattr("bench.engines.simulate.engine.should_run_inline", lambda _: True)
    monkeypatch.setattr("bench.trial.handlers_apart.origins", {})
