"""A trial ends at its horizon: what the harness does to the nodes afterwards is in no row."""

import subprocess
import sys

import msgspec
import pytest

from bench.trial.row import Trial
from tests import ROOT
from tests.helpers.process_trials import scene

# A launcher that is slow to signal and to kill, as on a busy machine or with hundreds of nodes
SLOW_LAUNCHER = """
import sys, time, msgspec
from multiprocessing import Pipe
from bench.engines.processes.collect.build_execution import make_execution
from bench.engines.processes.control.local_nodes import LocalNodes
from bench.engines.processes.control.trial_runner import TrialRunner
from bench.trial.measure_row import make_row
from bench.trial.scenario import Scenario

class SlowNodes(LocalNodes):
    def resume(self, position):
        super().resume(position)
        self.stalls.sleep(0.5)

    def kill(self, position):
        super().kill(position)
        self.stalls.sleep(0.5)

scenario = msgspec.json.decode(sys.argv[1], type=Scenario)
pipe = Pipe()
seen = TrialRunner(SlowNodes(3, pipe[0], lasting=True), scenario).run()
row, _ = make_row(make_execution(seen, scenario), scenario, "", 0, 0, "processes")
sys.stdout.buffer.write(msgspec.json.encode(row))
"""

pytestmark = pytest.mark.timing(reason="the first election must end before the horizon, and no node may stall")


def run_to_horizon(fault):
    scenario = msgspec.structs.replace(scene("bully", fault, 3, "heartbeat"), horizon=1.5)
    command = [sys.executable, "-c", SLOW_LAUNCHER, msgspec.json.encode(scenario).decode()]
    row = msgspec.json.decode(subprocess.check_output(command, cwd=ROOT, timeout=120), type=Trial)
    assert (row.stop, row.unaccounted) == ("horizon", 0)
    return row


def test_a_paused_leader_does_not_wake_up():
    row = run_to_horizon("pause:leader,for=9s")
    assert (row.faults_fired, row.leaders, row.violations) == (1, 1, 0)


def test_no_node_suspects_those_that_are_killed_before_it():
    row = run_to_horizon("delay:1ms,at=0s,for=9s")
    assert (row.false_suspicions, row.leaders) == (0, 1)
