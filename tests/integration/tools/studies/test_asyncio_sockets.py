"""The study of asyncio programs on real sockets."""

import sys

import numpy as np
import pandas as pd
import pytest

from bench.tools.studies import asyncio_sockets
from bench.tools.studies.loopback import DELAY_S, Event, measure
from tests.helpers.asyncio_programs import BALLOT, VOTE


def test_failover_ends_with_the_first_successor_and_downtime_with_its_majority():
    events = [
        Event(9.0, "b", True, "a"),  # before the fault
        Event(10.3, "b", False, None),
        Event(10.3, "b", True, "a"),
        Event(10.3, "b", True, "c"),
        Event(10.4, "b", False, "b"),
        Event(10.5, "c", False, "b"),
        Event(10.6, "d", False, "b"),
        Event(10.9, "e", False, "b"),
    ]
    assert measure(events, "a", 10.0) == pytest.approx((0.4, 0.6, 2, 1))


def test_a_difference_is_that_of_the_suite_from_the_sockets():
    suite, real = pd.Series([11] * 9), pd.Series([10] * 9)
    assert asyncio_sockets.format_difference(suite, real, np.mean) == "+10% (+10% to +10%)"


@pytest.mark.skipif(sys.platform != "linux", reason="only Linux has all of 127.0.0.0/8")
@pytest.mark.timing(reason="real sockets on the wall clock")
@pytest.mark.parametrize(("algorithm", "hops"), [(BALLOT, 1), (VOTE, 3)])
def test_a_heartbeat_on_sockets_takes_its_hops(algorithm, hops):
    (trial,) = asyncio_sockets.run_clusters(algorithm, range(1))
    assert trial["downtime_s"] - trial["failover_s"] >= hops * DELAY_S
    assert trial["messages"] > trial["to_stopped"] > 0
