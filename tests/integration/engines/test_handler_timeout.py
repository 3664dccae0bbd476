"""A handler that never returns: each way to run it ends, and says which node, which message and which line."""

import inspect
import re
import signal
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import msgspec
import pytest

from bench.engines.processes.launcher_client import LauncherClient
from bench.engines.simulate.recording import record
from bench.engines.simulate.run_trial import Simulate
from bench.errors import BadInputError
from bench.trial.guards import handler_timeout
from bench.trial.scenario import Scenario
from bench.verify.explorer.enumerate_moves import StateSpace
from bench.verify.explorer.model.states import Scope
from bench.verify.explorer.search import explore
from tests.faulty_algorithms.verdicts import Roll
from tests.helpers.asyncio_programs import simulate, write_program
from tests.helpers.nodes import Hangs
from tests.helpers.starving import starve

NAME = "tests.helpers.nodes:Hangs"
SCENARIO = Scenario(algorithm=NAME, ids=(1, 2, 3), seed=1, delta=0.05, horizon=20)
LINE = inspect.getsourcelines(Hangs.on_ping)[1] + 2
SAYS = re.compile(rf"{NAME}: node (\d) has been handling Ping from node (?!\1)\d for 5 s \(nodes.py, line {LINE}\)")


def search(scenario: Scenario) -> None:
    explore(StateSpace(scenario, Scope(crashes=0)), 100)


def run_in_thread(scenario: Scenario) -> None:
    """As in a notebook's server, or in a worker of a cluster."""
    with ThreadPoolExecutor(1) as pool:
        pool.submit(Simulate().run, scenario).result()


def hurry(monkeypatch: pytest.MonkeyPatch) -> None:
    """Let a handler time out after a moment."""
    monkeypatch.setattr(handler_timeout, "LOOK_EVERY", 0.02)
    monkeypatch.setattr(handler_timeout, "LOOKS", 3)
    monkeypatch.setattr(handler_timeout, "_watches", {})
    signal.setitimer(signal.ITIMER_REAL, 0)


@pytest.mark.parametrize("run", [Simulate().run, record, search, run_in_thread])
def test_a_handler_that_never_returns_is_named(run: object, monkeypatch: pytest.MonkeyPatch) -> None:
    hurry(monkeypatch)
    with pytest.raises(BadInputError) as caught:
        run(SCENARIO)
    assert SAYS.fullmatch(str(caught.value).replace("for 0 s", "for 5 s"))


def test_an_asyncio_program_that_never_waits_is_stopped_with_its_line(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    program = write_program(tmp_path, "async def main(self):\n    while True: sum(range(100))")
    hurry(monkeypatch)
    with pytest.raises(BadInputError, match=r"on_start for \d s \(probe\d+\.py, line 22\)"):
        simulate(program)


@pytest.mark.parametrize("run", [Simulate().run, search])
def test_a_handler_that_catches_everything_is_interrupted(run: object, monkeypatch: pytest.MonkeyPatch) -> None:
    hurry(monkeypatch)
    with pytest.raises(BadInputError, match="has been handling Ping from node"):
        run(msgspec.structs.replace(SCENARIO, algorithm="tests.helpers.nodes:Clings"))


class Slow:
    """A value that takes long to copy."""

    def __deepcopy__(self, memo: object) -> "Slow":
        time.sleep(0.3)
        return self


class Heavy(Roll):
    """Its handlers are quick."""

    def init(self) -> None:
        super().init()
        self.table = Slow()


def test_only_handlers_time_out(monkeypatch: pytest.MonkeyPatch) -> None:
    """A search copies nodes, and that may take longer than a handler may."""
    hurry(monkeypatch)
    search(msgspec.structs.replace(SCENARIO, algorithm=f"{__name__}:Heavy"))


class Dawdles(Roll):
    """One of its handlers takes far longer than `hurry` allows."""

    def on_start(self) -> None:
        if self.id == 1:
            time.sleep(1)
        super().on_start()


@pytest.mark.parametrize("run", [Simulate().run, search, run_in_thread])
def test_the_wait_for_a_core_does_not_count(run: object, monkeypatch: pytest.MonkeyPatch) -> None:
    hurry(monkeypatch)
    starve(monkeypatch)
    run(msgspec.structs.replace(SCENARIO, algorithm=f"{__name__}:Dawdles", ids=(1, 2)))


def test_real_processes_name_it_too(engine: LauncherClient) -> None:
    with pytest.raises(BadInputError, match=SAYS.pattern):
        engine.run(SCENARIO)
