"""A pool of mostly idle workers reports a worker that could not be closed."""

from unittest.mock import Mock

import pytest

from bench._support.host.adaptive_pool import AdaptivePool


def test_every_worker_is_closed_and_then_the_error_is_raised() -> None:
    workers = [Mock(close=Mock(side_effect=OSError("still running"))), Mock()]
    pool = AdaptivePool([0, 1], workers.__getitem__)
    pool.open()
    pool.open()
    with pytest.raises(OSError, match="still running"):
        pool.close()
    assert [worker.close.call_count for worker in workers] == [1, 1]
