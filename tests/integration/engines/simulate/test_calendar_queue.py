"""Slices hand out the events of a plain heap, for further seeds."""

import pytest

from tests.core.engines.simulate import test_calendar_queue as sample


@pytest.mark.parametrize("seed", range(15, 60))
def test_events_come_in_the_order_of_a_heap(seed):
    sample.test_events_come_in_the_order_of_a_heap(seed)
