"""Spare a test the workers, if it only reads the rows of simulated runs."""

import pytest


def start_no_workers(patch: pytest.MonkeyPatch) -> None:
    """Simulate in this process, also a user's handlers: to start the workers takes longer than a small run."""
    patch.setattr("bench.engines.simulate.engine.should_run_inline", lambda _: True)
    patch.setattr("bench.trial.handlers_apart.origins", {})


@pytest.fixture
def no_workers(monkeypatch: pytest.MonkeyPatch) -> None:
    start_no_workers(monkeypatch)
