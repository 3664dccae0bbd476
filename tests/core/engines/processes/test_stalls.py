"""A trial during which the machine stood still is repeated or invalid, at whatever moment that was."""

from unittest.mock import MagicMock

import pytest

from bench._support.host.stalls import StallMeter
from bench.engines.processes.control.trial_runner import TrialRunner
from bench.trial.scenario import Scenario

BULLY = {"algorithm": "bully", "ids": (3, 1, 2), "seed": 1, "delta": 0.3, "horizon": 60}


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
