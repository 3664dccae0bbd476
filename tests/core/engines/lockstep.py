"""An engine of a user's own, in one file: a simulation in which every hop takes exactly as long as it may."""

from collections.abc import Iterable

import msgspec

from bench.engines.algorithm_engine import AlgorithmEngine
from bench.engines.simulate.recording import record
from bench.trial.events import Event
from bench.trial.execution_record import Execution
from bench.trial.scenario import Scenario


class Lockstep(AlgorithmEngine):
    name = "lockstep"
    about = "all messages travel in rounds"

    def play(self, scenario: Scenario) -> tuple[Execution, Iterable[Event]]:
        return record(msgspec.structs.replace(scenario, latency=f"{scenario.delta * 1e3:g}ms"))
