"""Define what runs trials on node processes: a launcher on this machine, or several hosts."""

from abc import ABC, abstractmethod
from collections.abc import Callable

from msgspec.structs import replace

from bench._support.host.stalls import MACHINE_OVERLOADED
from bench.engines.processes.collect.build_execution import make_execution
from bench.engines.processes.ipc.launcher_protocol import (
    Observation,
    Opened,
)
from bench.errors import DISK_FULL, BadInputError, HarnessError
from bench.trial.execution_record import Execution, StopReason
from bench.trial.failure_detector import Detector
from bench.trial.faults.parser import Fault
from bench.trial.limits import BEYOND_LIMIT
from bench.trial.resolve import is_users_code, runs_asyncio
from bench.trial.scenario import Scenario

MAX_ATTEMPTS = 3  # at a trial that something outside the suite disturbs
WITHOUT_FAULTS = (Fault("none"),)


class Testbed(ABC):
    """Runs trials on node processes, which are reused while their number stays the same."""

    n = 0  # nodes of the cluster that is open

    @abstractmethod
    def open(self, n: int) -> Opened:
        """Replace the current cluster, if any, by a new one of n nodes."""

    @abstractmethod
    def observe(self, scenario: Scenario) -> Observation:
        """Run one trial and return its observation."""

    def observe_warm(self, scenario: Scenario) -> Observation:
        """Run one trial whose times count, after a warm-up if a process is known to be cold."""
        return self.observe(scenario)

    def run(self, scenario: Scenario) -> Execution:
        """Run one trial; `observe` has the raw logs."""
        return make_execution(self.observe(scenario), scenario)


def without_faults(scenario: Scenario) -> Scenario:
    """Return the quickest election like this one. Delays cost time only on the wall clock."""
    latency = scenario.latency if scenario.virtual_clock else ""
    return replace(scenario, faults=WITHOUT_FAULTS, detector=Detector.PERFECT, latency=latency)


def choose_warm_up(scenario: Scenario) -> Scenario | None:
    """Return the unrecorded trial that cold processes run before this one, if it needs one."""
    # A program starts anew in each trial, so only its libraries can be warm. Repeating each trial
    # with a crash would double the time of a run
    has_handlers = is_users_code(scenario.algorithm) and not runs_asyncio(scenario.node_class)
    if scenario.virtual_clock and has_handlers:
        return scenario  # this also reaches the handlers of its faults, and waits for no timeout
    if scenario.plan.settled:
        return None  # its set-up is an election
    return without_faults(scenario)


def observe_undisturbed(first: Observation, again: Callable[[], Observation]) -> Observation:
    """Return a trial's observation, or that of a repetition if the `first` was disturbed.

    That is so if something outside the suite kills a node or suspends the run. A fatal error, such
    as a handler that does not return, is raised, since every other trial would have it.
    """
    observation = first
    for _ in range(MAX_ATTEMPTS - 1):
        would_recur = observation.error.startswith((MACHINE_OVERLOADED, BEYOND_LIMIT))
        if observation.stop == StopReason.KILLED and not would_recur:
            observation = again()
    if observation.stop == StopReason.FATAL:
        kind = HarnessError if observation.error.startswith(DISK_FULL) else BadInputError
        raise kind(observation.error)
    return observation
