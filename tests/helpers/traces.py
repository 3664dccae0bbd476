"""Run single trials with their event logs."""

from typing import Any

from bench.engines.base.grid_scenario import make_grid_scenario
from bench.engines.processes.collect.build_execution import make_execution
from bench.engines.processes.collect.merge_logs import merge_events
from bench.engines.processes.launcher_client import LauncherClient
from bench.engines.simulate.recording import record
from bench.runs.options.settings import make_settings
from bench.trial.events import Log, make_log
from bench.trial.measure_row import make_row
from bench.trial.scenario import Scenario

BEATS = "heartbeat:period=20ms,timeout=120ms"


def plan_trial(algorithm: str, n: int, fault: str, detector: str = "perfect", delta: float = 0.001) -> Scenario:
    options = {"algorithms": algorithm, "nodes": str(n), "faults": fault, "detector": detector}
    return make_grid_scenario(make_settings(options, ""), algorithm, n, fault, 0, delta)


def simulated(*words: Any, **options: Any) -> Log:
    scenario = plan_trial(*words, **options)
    execution, events = record(scenario)
    return make_log(events, execution, make_row(execution, scenario, "", 0, 0, "simulate")[0], scenario)


def real(engine: LauncherClient, *words: Any, **options: Any) -> Log:
    scenario = plan_trial(*words, **{"delta": 0.05, **options})
    observation = engine.observe(scenario)
    execution = make_execution(observation, scenario)
    row, _ = make_row(execution, scenario, "", 0, 0, "processes")
    assert row.verdict == "elected"
    return make_log(merge_events(observation, scenario), execution, row, scenario)


FAULTS = (
    *(("none", "perfect"), ("leader-crash", "perfect"), ("cascade:2", "perfect"), ("crash:random=2", "perfect")),
    *(("crash-at:Coordinator,nth=2", "perfect"), ("leader-crash+loss:0.1+duplicate:0.2+reorder:0.2", "perfect")),
    *(("pause:leader,for=300ms", BEATS), ("partition:leader-alone,for=400ms", BEATS), ("rolling:every=60ms", BEATS)),
    *(("crash-recover:after=30ms", BEATS), ("leader-crash+slow:node=0,factor=20", BEATS), ("false-suspicion", BEATS)),
)
