"""Tell whether the machine stalled during a trial on real processes, as shared CI runners do."""

import threading
import time
from collections.abc import Callable
from itertools import pairwise

from bench.errors import HarnessError
from bench.trial.execution_record import Execution, StopReason
from bench.trial.scenario import Scenario

TICK = 0.01  # seconds


class StalledError(HarnessError):
    """No attempt at a trial was valid, so it says nothing about the algorithm."""

    def __init__(self, attempts: int) -> None:
        super().__init__(f"the machine stalled in all {attempts} attempts; try a quieter one")


def run_watched(run: Callable[[Scenario], Execution], scenario: Scenario) -> tuple[Execution, bool]:
    """Run a trial, and also return whether it was disturbed.

    It was if a hop or a thread of this process was late by more than delta, or if a node was killed
    from outside. The thread also notices a stall while no message is in flight.
    """
    ended = threading.Event()
    ticks = [time.monotonic()]

    def keep_ticking() -> None:
        while not ended.wait(TICK):
            ticks.append(time.monotonic())

    threading.Thread(target=keep_ticking, daemon=True).start()
    try:
        execution = run(scenario)
    finally:
        ended.set()
    gaps = [later - earlier for earlier, later in pairwise([*ticks, time.monotonic()])]
    longest = max(max(gaps) - TICK, execution.slowest_hop / 1e9)
    return execution, longest > scenario.delta or execution.stop == StopReason.KILLED
