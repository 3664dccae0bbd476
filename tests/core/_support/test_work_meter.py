"""A lap has the time that a thread worked or blocked, but not the time that the machine took from it."""

import os
from types import SimpleNamespace

import pytest

from bench._support.host import work_meter
from bench._support.host.core_waits import CoreWaits
from bench._support.host.helper_hooks import HelperLog
from bench.engines.processes.ipc import shared_memory as shm
from bench.engines.processes.node.clocks import MeterWords

MS = 1_000_000


@pytest.fixture
def words():
    return [0] * shm.BLOCK_WORDS


@pytest.fixture
def meter(monkeypatch, words):
    """Return a meter whose `counters` stand in for those of the kernel, in ms."""
    counters = dict.fromkeys(("wall", "cpu", "threads", "children", "sampled", "waited", "blockings"), 1)
    clocks = SimpleNamespace(
        monotonic_ns=lambda: counters["wall"] * MS,
        thread_time_ns=lambda: counters["cpu"] * MS,
        process_time_ns=lambda: (counters["cpu"] + counters["threads"]) * MS,
        clock_gettime_ns=lambda _: counters["sampled"] * MS,
    )
    monkeypatch.setattr(work_meter, "time", clocks)
    monkeypatch.setattr(work_meter, "read_tick_ns", lambda: 4 * MS)
    monkeypatch.setattr(work_meter, "can_measure_blocking", lambda: True)
    monkeypatch.setattr(work_meter, "count_blockings", lambda: counters["blockings"])
    monkeypatch.setattr(work_meter, "read_children_ns", lambda: counters["children"] * MS)
    monkeypatch.setattr(work_meter.WorkMeter, "read_waited", lambda _: counters["waited"] * MS)
    monkeypatch.setattr(work_meter, "HELPERS", HelperLog())
    monkeypatch.setattr(HelperLog, "read_helpers", lambda log: dict(log.ended))
    meter = work_meter.WorkMeter(MeterWords(words))
    meter.counters = counters
    yield meter
    if meter.statistics is not None:
        os.close(meter.statistics)


@pytest.fixture
def measure(meter, words):
    """Return the length (ms) of a lap in which the kernel's counters grow by so many ms."""

    def lap(is_excused=False, slept=0, asleep=0, seen=(0, 0), **growth):
        if is_excused:
            meter.excuse()
        cpu, waited = seen  # of a helper whose statistics are known
        work_meter.HELPERS.ended[1] = CoreWaits(waited * MS, 1, cpu * MS)
        work_meter.HELPERS.slept_ns += slept * MS
        words[shm.ASLEEP] += asleep * MS
        for name, amount in growth.items():
            meter.counters[name] += amount
        return meter.lap() / MS

    return lap


def test_the_wait_for_a_core_does_not_count(measure):
    assert measure(wall=90, cpu=30, sampled=28, waited=60) == 30
    assert measure(wall=9, cpu=3, waited=6) == 3


def test_sleep_counts_without_the_wait_for_a_core_after_it(measure):
    assert measure(wall=51, cpu=1, waited=40, blockings=1) == 11


def test_an_excuse_holds_for_one_lap(measure):
    assert measure(wall=51, cpu=1, blockings=1, is_excused=True) == 1
    assert measure(wall=51, cpu=1, blockings=1) == 51


@pytest.mark.parametrize("helper", ["threads", "children"])
def test_a_helper_costs_its_cpu_time_and_not_its_wait_for_a_core(measure, helper):
    assert measure(wall=500, cpu=1, blockings=1, **{helper: 10}) == 11
    assert measure(wall=500, cpu=1, blockings=2, slept=30, **{helper: 10}) == 41
    assert measure(wall=31, cpu=1, blockings=1, slept=30, **{helper: 10}) == 31  # it worked during the sleep
    assert measure(wall=21, cpu=1, blockings=1) == 21


def test_all_other_blocking_counts_if_the_waits_of_the_helpers_are_known(measure):
    assert measure(wall=101, cpu=1, threads=10, seen=(10, 40), blockings=1) == 61
    assert measure(wall=101, cpu=1, threads=10, seen=(10, 400), slept=30, blockings=1) == 41
    assert measure(wall=101, cpu=1, children=10, seen=(2, 40), blockings=1) == 11


def test_beside_an_unseen_helper_the_sampled_sleep_counts_and_is_noted(measure, words):
    assert measure(wall=500, cpu=1, children=10, slept=30, asleep=28, blockings=1) == 41
    assert measure(wall=500, cpu=1, threads=10, seen=(10, 900), asleep=200, blockings=1) == 211
    assert not words[shm.UNATTRIBUTED]
    assert measure(wall=500, cpu=1, children=10, slept=30, asleep=200, blockings=1) == 211
    assert measure(wall=500, cpu=1, children=10, blockings=1) == 11
    assert words[shm.UNATTRIBUTED] == 170 * MS


def test_where_sleep_cannot_be_told_from_a_wait_only_cpu_time_counts(meter, measure):
    meter.counts_blocking = False
    assert measure(wall=51, cpu=1, threads=2, blockings=1, slept=30) == 3


def test_work_that_no_timer_interrupt_saw_counts_and_is_a_suspected_freeze(measure, words):
    assert measure(wall=100, cpu=1) == 1
    assert measure(wall=100, cpu=78, sampled=76) == 78
    assert not words[shm.FREEZES]
    assert measure(wall=100, cpu=78) == 78
    assert words[shm.FREEZES] == 1


def test_the_catalogue_pays_only_its_cpu_time_and_also_notes_a_freeze(meter, words):
    lean = work_meter.CpuMeter(MeterWords(words))
    meter.counters |= {"wall": 90, "cpu": 31, "sampled": 29, "blockings": 2}
    assert (lean.lap(), words[shm.FREEZES]) == (30 * MS, 0)
    meter.counters["cpu"] += 20
    assert (lean.lap(), words[shm.FREEZES]) == (20 * MS, 1)
