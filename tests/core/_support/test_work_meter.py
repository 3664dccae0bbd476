"""A lap has the time that a thread worked or blocked, but not the time that the machine took from it."""

import os
from types import SimpleNamespace

import pytest

from bench._support.host import work_meter

MS = 1_000_000


@pytest.fixture
def measure(monkeypatch):
    """Return the length (ms) of a lap in which the kernel's counters grow by so many ms."""
    counters = dict.fromkeys(("wall", "cpu", "sampled", "waited", "blockings"), 1)
    clocks = SimpleNamespace(
        monotonic_ns=lambda: counters["wall"] * MS,
        thread_time_ns=lambda: counters["cpu"] * MS,
        clock_gettime_ns=lambda _: counters["sampled"] * MS,
    )
    monkeypatch.setattr(work_meter, "time", clocks)
    monkeypatch.setattr(work_meter, "read_tick_ns", lambda: 4 * MS)
    monkeypatch.setattr(work_meter, "count_blockings", lambda: counters["blockings"])
    monkeypatch.setattr(work_meter.WorkMeter, "read_waited", lambda _: counters["waited"] * MS)
    meter = work_meter.WorkMeter()

    def lap(is_excused=False, **growth):
        if is_excused:
            meter.excuse()
        for name, amount in growth.items():
            counters[name] += amount
        return meter.lap() / MS

    yield lap
    if meter.statistics is not None:
        os.close(meter.statistics)


def test_the_wait_for_a_core_does_not_count(measure):
    assert measure(wall=90, cpu=30, sampled=28, waited=60) == 30
    assert measure(wall=9, cpu=3, waited=6) == 3


def test_sleep_counts_without_the_wait_for_a_core_after_it(measure):
    assert measure(wall=51, cpu=1, waited=40, blockings=1) == 11


def test_an_excuse_holds_for_one_lap(measure):
    assert measure(wall=51, cpu=1, blockings=1, is_excused=True) == 1
    assert measure(wall=51, cpu=1, blockings=1) == 51


def test_a_frozen_core_does_not_count_however_the_kernel_books_it(measure):
    assert measure(wall=100, cpu=1) == 1
    assert measure(wall=100, cpu=78) == 0
