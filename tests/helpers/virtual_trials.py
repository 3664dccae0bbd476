"""Plan trials on the virtual clock, and run them on real processes and in the simulator."""

import os
import subprocess
import sys
from contextlib import ExitStack, contextmanager

from bench.engines.processes.collect.build_execution import read_observation
from bench.runs.engine_registry import get_engine
from bench.runs.options.settings import choose_settings
from bench.runs.plan.trial_numbering import Schedule
from bench.tools.studies.virtual_clock import BUSY_PROGRAM
from bench.trial.measure_row import make_row

STEP_NS = 50  # in place of the CPU time
USUAL = {"nodes": 5, "faults": "none", "trials": 1, "latency": "20ms", "delta": "50ms", "clock": "virtual"}


@contextmanager
def crowded_core(busy_programs=0):
    """Let all processes that begin meanwhile share one core."""
    cores = os.sched_getaffinity(0)
    os.sched_setaffinity(0, [min(cores)])
    with ExitStack() as stack:
        stack.callback(os.sched_setaffinity, 0, cores)
        for _ in range(busy_programs):
            program = stack.enter_context(subprocess.Popen([sys.executable, "-c", BUSY_PROGRAM]))
            stack.callback(program.kill)
        yield


def plan(algorithms, **options):
    settings = choose_settings(USUAL | {"algorithms": algorithms} | options, "pipes")
    return [planned.scenario for planned in Schedule(settings, {})]


def describe(scenario, execution, events):
    """Return the row of a trial, and its events, with times since counting began."""
    row, _ = make_row(execution, scenario, "", 0, 0, "")
    events = list(events)
    for event in events:
        event.time -= execution.counted_from
    return row, events


def run_real(launcher, scenario):
    return describe(scenario, *read_observation(launcher.observe(scenario), scenario))


def run_simulated(scenario):
    return describe(scenario, *get_engine("simulate").play(scenario))
