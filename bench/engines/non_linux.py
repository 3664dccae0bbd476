"""Stand in for the engines with real processes where they cannot run, and suggest alternatives."""

from collections.abc import Iterable, Sequence
from typing import NoReturn

from bench._support.host.platforms import NEEDS_FORK
from bench.engines.algorithm_engine import AlgorithmEngine
from bench.engines.base.interface import Settings
from bench.engines.base.options import Options
from bench.errors import BadInputError
from bench.run_options import Engines, list_options
from bench.trial.events import Event
from bench.trial.execution_record import Execution
from bench.trial.faults.parser import Faults
from bench.trial.scenario import Scenario


class UnsupportedProcessesEngine(AlgorithmEngine):
    """The `processes` engine on a platform that cannot run it."""

    name = "processes"
    about = "one real process for each node; only on Linux, macOS and WSL"
    reason = f"{NEEDS_FORK}; run and trace can use -e simulate"
    options = AlgorithmEngine.options | list_options(Engines.PROCESSES)  # of its stored runs

    def refuse(self) -> NoReturn:
        raise BadInputError(self.reason)

    def make_grids(self, options: Options, plans: Sequence[Faults], profile: str) -> list[Settings]:
        self.refuse()

    def play(self, scenario: Scenario) -> tuple[Execution, Iterable[Event]]:
        self.refuse()


class UnsupportedHostsEngine(UnsupportedProcessesEngine):
    """The `hosts` engine on a platform that cannot control it."""

    name = "hosts"
    about = "one real process for each node, on several machines; only on Linux"
    reason = "--engine: real hosts need Linux; run the command on one of them"
    spans_hosts = True
    options = AlgorithmEngine.options
