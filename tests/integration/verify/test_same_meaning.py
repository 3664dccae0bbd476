"""Values in messages and arguments of effects mean the same on processes, in simulation and in a search."""

from collections.abc import Iterator
from pathlib import Path

import pytest

from bench.engines.processes.launcher_client import LauncherClient
from bench.engines.simulate.run_trial import Simulate
from bench.errors import AlgorithmError
from bench.oracle.theorem_check import Runner, measure_trial
from bench.trial.scenario import Scenario
from bench.verify.explorer.enumerate_moves import StateSpace
from bench.verify.explorer.model.states import Scope
from bench.verify.explorer.search import explore
from bench.verify.main import run_verify
from bench.verify.options import VerifyOptions

QUIRKY = "tests.faulty_algorithms.identity_bugs:Quirky"
RING = "tests.faulty_algorithms.identity_bugs:RingWithIs"


@pytest.fixture(scope="module")
def processes() -> Iterator[LauncherClient]:
    with LauncherClient((RING, QUIRKY)) as engine:
        yield engine


def run(engine: Runner, scenario: Scenario) -> str:
    """Return the error of a trial, or else its verdict."""
    try:
        row, _ = measure_trial(engine.run(scenario), scenario, engine.name)
    except AlgorithmError as error:
        return str(error)
    return row.error or row.verdict


def search(scenario: Scenario) -> str:
    """Return the violation that a search finds, in the words of a trial's verdict if there are any."""
    violation = explore(StateSpace(scenario, Scope(crashes=0)), 10_000).violation or "elected"
    return "no_leader" if violation.startswith("nothing more happens") else violation


@pytest.mark.parametrize(
    ("algorithm", "quirk", "ids", "expected"),
    [
        (RING, None, (256, 100, 200), "elected"),
        (RING, None, (257, 100, 200), "no_leader"),
        (QUIRKY, "none", (300, 400), "elected"),
        (QUIRKY, "text_is", (1, 2), "no_leader"),
        (QUIRKY, "float_is", (1, 2), "no_leader"),
        (QUIRKY, "port_is", (1, 2), "elected"),
        (QUIRKY, "port_is", (300, 400), "no_leader"),
        (QUIRKY, "negative_delay", (1, 2), "elected"),
        (QUIRKY, "huge_delay", (1, 2), "elected"),
        (QUIRKY, "infinite_delay", (1, 2), "must be a finite number"),
        (QUIRKY, "text_delay", (1, 2), "must be a finite number"),
        (QUIRKY, "timer_number", (1, 2), "must be a string"),
        (QUIRKY, "float_leader", (1, 2), "must be integers"),
        (QUIRKY, "no_leader", (1, 2), "must be integers"),
        (QUIRKY, "negative_term", (1, 2), "a term must be"),
        (QUIRKY, "huge_term", (1, 2), "a term must be"),
        (QUIRKY, "undeclared_record", (1, 2), "record = Hello"),
    ],
)
def test_all_three_engines_agree(
    processes: LauncherClient, algorithm: str, quirk: str | None, ids: tuple[int, ...], expected: str
) -> None:
    parameters = {"quirk": quirk} if quirk else {}
    scenario = Scenario(algorithm=algorithm, parameters=parameters, ids=ids, seed=1, delta=0.5, horizon=60)
    outcomes = [run(processes, scenario), run(Simulate(), scenario), search(scenario)]
    assert all(expected in outcome for outcome in outcomes), outcomes


def test_verify_tries_large_ids_by_itself(tmp_path: Path) -> None:
    said: list[str] = []
    assert run_verify(VerifyOptions(algorithms=(RING,), nodes=(3,), crashes=0, out=tmp_path), said.append) == 1
    assert "ids 5040," in said[0]
