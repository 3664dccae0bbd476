"""Rerun cases that passed in simulation on real processes, which must count the same."""

import time
from collections import Counter
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from queue import SimpleQueue

from msgspec.structs import replace

from bench._support.progress_clock import count_progress
from bench.engines.processes.launcher_client import LauncherClient
from bench.oracle.stalls import StalledError, run_watched
from bench.oracle.theorem_check import check_trial, delta_of
from bench.regress.case_result import CaseResult
from bench.regress.exact_cases import count_by_kind
from bench.regress.judge import judge_case
from bench.regress.measurements import ExactMeasurement
from bench.trial.scenario import Scenario

PROCESS_HORIZON = 10.0  # seconds: a healthy trial takes a tenth of it
PROCESS_ATTEMPTS = 5  # for a case without a theorem
# Many trials wait for a timeout. On two cores, this many engines take a third of the time of one
PARALLEL_ENGINES = 4
MAX_FAILING_SECONDS = 10.0  # spent in failing trials; after that, cases run only in simulation


def run_on_processes(
    algorithms: tuple[str, ...],
    passed: Sequence[tuple[Scenario, CaseResult]],
) -> Iterator[CaseResult]:
    """Run the cases that passed in simulation on real processes.

    Stop once failing trials have taken `MAX_FAILING_SECONDS` in total.
    """
    engines = EnginePool()
    with ExitStack() as stack:
        for _ in range(min(len(passed), PARALLEL_ENGINES)):
            engines.free.put(stack.enter_context(LauncherClient(algorithms)))
        pool = ThreadPoolExecutor(PARALLEL_ENGINES)
        stack.callback(pool.shutdown, cancel_futures=True)
        # Cases of the same size reuse a cluster
        by_size = sorted(passed, key=lambda case: case[0].n)
        done = pool.map(engines.check, by_size)
        yield from count_progress(done, len(passed), "cases on real processes")
    if engines.failing >= MAX_FAILING_SECONDS:
        wrong = f"trials failed for {MAX_FAILING_SECONDS:.0f} s; the rest ran in simulation alone"
        yield judge_case(ExactMeasurement(name="real processes", messages=None, wrong=[wrong]))


class EnginePool:
    """Engines that run cases in parallel, each from its own thread."""

    def __init__(self) -> None:
        self.free = SimpleQueue[LauncherClient]()
        self.failing = 0.0  # seconds spent in failing trials

    def check(self, case: tuple[Scenario, CaseResult]) -> CaseResult:
        """Run a case on a free engine, unless too many have failed."""
        scenario, result = case
        measured = result.measured
        assert isinstance(measured, ExactMeasurement)
        processes = self.free.get()
        began = time.monotonic()
        try:
            if self.failing < MAX_FAILING_SECONDS:
                wrongs = find_differences(processes, scenario, measured.counts)
                measured = replace(measured, wrong=[f"on real processes: {it}" for it in wrongs])
                if wrongs:
                    self.failing += time.monotonic() - began
        except StalledError as error:
            measured = replace(measured, stall=str(error))
        finally:
            self.free.put(processes)
        return judge_case(measured)


def find_differences(
    processes: LauncherClient, scenario: Scenario, counts: Counter[str]
) -> list[str]:
    """Describe how real processes deviate from `counts`, or else from the theorem."""
    scenario = replace(scenario, horizon=PROCESS_HORIZON)
    if counts:
        return repeat_on_processes(processes, scenario, counts)
    delta = delta_of(scenario.algorithm, processes.name)
    return check_trial(processes, replace(scenario, delta=delta)).wrong


def repeat_on_processes(
    processes: LauncherClient,
    scenario: Scenario,
    counts: Counter[str],
) -> list[str]:
    """Describe how a trial on real processes deviates from `counts`.

    On a busy machine it may deviate once, so only a deviation in every attempt is reported.

    Raises:
        StalledError: if the machine stalled in all of them.
    """
    wrong = list[str]()
    for _ in range(PROCESS_ATTEMPTS):
        execution, has_stalled = run_watched(processes.run, scenario)
        seen = count_by_kind(execution)
        if seen == counts:
            return []
        if not has_stalled:
            changed = [kind for kind in counts | seen if seen[kind] != counts[kind]]
            wrong = [f"{kind}: {seen[kind]} sent, {counts[kind]} in simulation" for kind in changed]
    if not wrong:
        raise StalledError(PROCESS_ATTEMPTS)
    return wrong
