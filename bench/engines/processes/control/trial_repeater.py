"""Run a trial again if the machine, and not the algorithm, would decide its times.

Neither rule looks at how a trial ended, so neither favours any outcome.
"""

from bench.engines.processes.control.local_nodes import LocalNodes
from bench.engines.processes.control.overload import OverloadDetector
from bench.engines.processes.control.trial_runner import TrialRunner
from bench.engines.processes.ipc import shared_memory as shm
from bench.engines.processes.ipc.launcher_protocol import Observation, Observe
from bench.trial.execution_record import COMPLETE, StopReason
from bench.trial.resolve import is_users_code
from bench.trial.scenario import Scenario

ANY_ELECTION = ("", "")


def name_code(scenario: Scenario) -> tuple[str, str]:
    """Return what a process must have run, to be warm for a trial.

    A user's handler may do much on its first use, such as an import. The catalogue only touches the
    memory pages that any election does.
    """
    is_own = is_users_code(scenario.algorithm)
    return (scenario.algorithm, scenario.fault) if is_own else ANY_ELECTION


class TrialRepeater:
    """Runs the trials of one cluster, with their warm-ups and repetitions.

    Attributes:
        has_run: the code that each process has run, by its pid.
        futile: code whose warm-up did not complete, and so left no process to keep.
    """

    def __init__(self, nodes: LocalNodes) -> None:
        self.nodes = nodes
        self.has_run: dict[int, set[tuple[str, str]]] = {}
        self.futile: set[tuple[str, str]] = set()

    def observe(self, request: Observe) -> Observation:
        """Return the observation of a trial on warm processes. A freeze repeats it once."""
        self.nodes.retire_grown()
        for position in self.nodes.pids.keys() & request.renewed:
            self.nodes.kill(position)
        if request.warm_up is not None and self.needs(request.warm_up):
            stop = self.run(request.warm_up).stop
            if stop not in COMPLETE and stop != StopReason.KILLED:
                self.futile.add(name_code(request.warm_up))
        seen = self.run(request.scenario)
        if any(node.after[shm.FREEZES] for node in seen.nodes):
            return self.run(request.scenario)
        return seen

    def needs(self, warm_up: Scenario) -> bool:
        """Return whether some node of a warm-up has a process that is cold for it, or none."""
        code = name_code(warm_up)
        pids = [self.nodes.pids.get(position, 0) for position in warm_up.live]
        is_warm = all(code in self.has_run.get(pid, ()) for pid in pids)
        return not is_warm and code not in self.futile

    def run(self, scenario: Scenario) -> Observation:
        runner = TrialRunner(self.nodes, scenario)
        if not scenario.virtual_clock:
            runner.quiescence.overload = OverloadDetector(self.nodes, scenario)
        seen = runner.run()
        ran = {ANY_ELECTION, name_code(scenario)}
        self.has_run = {pid: self.has_run.get(pid, set()) | ran for pid in self.nodes.pids.values()}
        return seen
