"""Real processes that stand still: a freeze of the machine is noticed, and a pause fault is none."""

import os
import signal
import time
from contextlib import suppress

from bench.engines.processes.collect.build_execution import make_execution
from bench.engines.processes.launcher_client import LauncherClient
from bench.trial.faults.parser import parse_joined
from bench.trial.row import make_row
from bench.trial.scenario import Scenario
from tests.core.engines.processes.test_stalls import BULLY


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
