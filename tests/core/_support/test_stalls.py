"""A stall is measured wherever it falls, and a planned sleep is none."""

from types import SimpleNamespace

import pytest

from bench._support.host import stalls
from bench._support.host.stalls import TICK, StallMeter, watch_stalls


@pytest.fixture
def machine(monkeypatch):
    """A clock that only sleeps advance. The machine is frozen for 3 s from `frozen_at` on."""
    machine = SimpleNamespace(now=0.0, frozen_at=float("inf"))

    def sleep(seconds):
        is_hit = machine.now <= machine.frozen_at < machine.now + seconds
        machine.now = machine.frozen_at + 3 if is_hit else machine.now + seconds

    monkeypatch.setattr(stalls, "read_clock", lambda: machine.now)
    monkeypatch.setattr(stalls, "time", SimpleNamespace(monotonic=lambda: machine.now, sleep=sleep))
    return machine


@pytest.mark.parametrize("frozen_at", [0, 0.05, 4.2, 9.99])
def test_a_stall_does_not_hide_in_a_longer_sleep(machine, frozen_at):
    machine.frozen_at = frozen_at
    assert StallMeter().sleep(10) == pytest.approx(3, abs=1.01 * TICK)


def test_a_sleep_is_no_stall(machine):
    assert StallMeter().sleep(10.05) == pytest.approx(0, abs=1e-9)
    assert machine.now == pytest.approx(10.05)


def test_a_stall_between_two_sleeps_is_kept_until_the_reset(machine):
    meter = StallMeter()
    machine.now += 3
    meter.tick()
    meter.sleep(0.01)
    assert meter.longest == 3
    meter.reset()
    assert meter.longest == 0


def test_a_watch_sees_a_stall_at_its_very_end(machine):
    with watch_stalls() as meter:
        machine.now += 3
    assert meter.longest == pytest.approx(3 - TICK)
