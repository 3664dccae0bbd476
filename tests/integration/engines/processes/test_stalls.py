"""A trial during which the machine stood still is noticed, and is repeated or invalid. A pause fault is no stall."""

import os
import signal
import time
from contextlib import suppress
from unittest.mock import MagicMock

import pytest

from bench._support.host.stalls import StallMeter
from bench.engines.processes.collect.build_execution import make_execution
from bench.engines.processes.control.trial_runner import TrialRunner
from bench.engines.processes.launcher_client import LauncherClient
from bench.trial.faults.parser import parse_joined
from bench.trial.measure_row import make_row
from bench.trial.scenario import Scenario

BULLY = {"algorithm": "bully", "ids": (3, 1, 2), "seed": 1, "delta": 0.3, "horizon": 60}


def test_a_freeze_while_the_fault_waits_for_a_heartbeat_is_noticed():
    detector = "heartbeat:period=1500ms,timeout=2000ms"
    scenario = Scenario(**BULLY, faults=parse_joined("leader-crash"), detector=detector, phase=0.5)
    with LauncherClient(("bully",)) as engine:
        group = [engine.launcher, *engine.open(3).pids]
        engine.begin(scenario)
        for wait_s, number in ((0.7, signal.SIGSTOP), (1.5, signal.SIGCONT)):
            time.sleep(wait_s)
            for pid in group:
                with suppress(ProcessLookupError):
                    os.kill(pid, number)
        row, _ = make_row(make_execution(engine.receive(), scenario), scenario, "", 0, 0, "processes")
    assert row.invalid_reason == "in which this machine stood still"


def test_a_long_pause_fault_is_no_stall():
    scenario = Scenario(**BULLY, faults=parse_joined("pause:leader,for=1500ms"), detector="heartbeat")
    with LauncherClient(("bully",)) as engine:
        execution = engine.run(scenario)
    assert execution.stop != "killed"
    assert [fired.what for fired in execution.fired] == ["pause", "resume"]


@pytest.mark.parametrize(
    ("lost_s", "is_interactive", "stop"), [(3, False, "killed"), (0.5, False, "quiescent"), (3, True, "quiescent")]
)
def test_a_stall_outside_any_sleep_invalidates_the_trial(monkeypatch, lost_s, is_interactive, stop):
    clock = MagicMock(return_value=0)
    monkeypatch.setattr("bench._support.host.stalls.read_clock", clock)
    runner = TrialRunner(MagicMock(n=3, pids={}, stalls=StallMeter(), max_stall=1), Scenario(**BULLY))

    def execute(_user):
        clock.return_value += lost_s
        return "quiescent"

    runner.execute = execute
    clock.return_value = 100  # the time between two trials does not count
    assert runner.run(MagicMock() if is_interactive else None).stop == stop
