"""Spare the runs of these tests the work that only a real run needs."""

from collections.abc import Iterator
from functools import cache

import pytest

from bench._support.host import node_capacity
from bench.engines.simulate import engine
from bench.engines.simulate.engine import should_run_inline
from bench.trial import handlers_apart
from bench.trial.loader.origin import origins
from tests.helpers.quick_runs import start_no_workers


@pytest.fixture(scope="package", autouse=True)
def no_workers() -> Iterator[None]:
    """Start no worker for a simulation or for a user's handlers: that took longer than most runs.

    Commands in a process of their own, and most tests of `tests/integration`, have their workers.
    """
    with pytest.MonkeyPatch.context() as patch:
        start_no_workers(patch)
        yield


@pytest.fixture(scope="package", autouse=True)
def same_limits() -> Iterator[None]:
    """Read the machine's limits once, and not for each size of each grid."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(node_capacity, "read_limits", cache(node_capacity.read_limits))
        yield


@pytest.fixture
def with_workers(monkeypatch: pytest.MonkeyPatch) -> None:
    """Start workers as a user's run does, for tests of what has to reach them."""
    monkeypatch.setattr(engine, "should_run_inline", should_run_inline)
    monkeypatch.setattr(handlers_apart, "origins", origins)
