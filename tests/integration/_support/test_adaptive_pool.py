"""A pool of mostly idle workers keeps to its limits, and reports a worker that could not be closed."""

from unittest.mock import Mock

import pytest

from bench._support.host import adaptive_pool
from bench._support.host.adaptive_pool import AdaptivePool, run_concurrently


def test_every_worker_is_closed_and_then_the_error_is_raised() -> None:
    workers = [Mock(close=Mock(side_effect=OSError("still running"))), Mock()]
    pool = AdaptivePool([0, 1], workers.__getitem__)
    pool.open()
    pool.open()
    with pytest.raises(OSError, match="still running"):
        pool.close()
    assert [worker.close.call_count for worker in workers] == [1, 1]


def test_no_worker_starts_beside_a_task_that_tolerates_none(monkeypatch) -> None:
    running = []

    def wait(pipes, _timeout):
        """Finish a task at every third call, so that the pool could start others meanwhile."""
        running.append(len(pipes))
        return pipes[:1] if len(running) % 3 == 0 else []

    monkeypatch.setattr(adaptive_pool, "wait", wait)
    monkeypatch.setattr(adaptive_pool, "WORKER_START_INTERVAL_S", 0)
    limits = [1, 9, 9, 9]  # each task is its own limit
    finished = [*run_concurrently(limits, lambda _: Mock(), least=9, idle=0, most=float)]
    assert (len(finished), running[:3], max(running)) == (4, [1, 1, 1], 3)
