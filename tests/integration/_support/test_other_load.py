"""The load of other programs leaves out what this process and its children use."""

import os
from collections import namedtuple

import psutil
import pytest

from bench._support.host.other_load import OtherLoad

CpuTimes = namedtuple("CpuTimes", "user system idle steal guest")


def test_own_cpu_time_does_not_count_and_stolen_time_does(monkeypatch: pytest.MonkeyPatch) -> None:
    machine = iter([CpuTimes(0, 0, 0, 0, 0), CpuTimes(user=9, system=2, idle=8, steal=1, guest=3)])
    own = iter([os.times_result((0, 0, 0, 0, 0)), os.times_result((1, 1, 4, 1, 0))])
    monkeypatch.setattr(psutil, "cpu_times", lambda: next(machine))
    monkeypatch.setattr(os, "times", lambda: next(own))
    load = OtherLoad()
    load.began -= 10
    assert load.read() == pytest.approx(0.5, abs=0.1)
