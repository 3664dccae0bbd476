"""Endurance: thousands of elections under random faults, on both engines.

With `ENDURANCE=10` in the environment, there are ten times as many.
"""

import os

import pytest

from bench.engines.processes.launcher_client import LauncherClient
from bench.engines.simulate.run_trial import Simulate
from tests.conftest import SILENT
from tests.integration.engines.test_endurance import QUORUM, TERMS, endure, endure_hostility, endure_storms

SCALE = int(os.environ.get("ENDURANCE", "1"))


def test_many_elections_on_real_processes() -> None:
    with LauncherClient(SILENT) as engine:
        print(endure(engine, 320 * SCALE, 32 * SCALE, 1))


def test_many_elections_in_virtual_time() -> None:
    print(endure(Simulate(), 4_000 * SCALE, 1_200 * SCALE, 2))


@pytest.mark.parametrize("piece", range(SCALE))
def test_never_two_leaders_of_one_term_in_many_simulations(piece: int) -> None:
    print(endure_hostility(Simulate(), 3_500, 100 + piece))


@pytest.mark.parametrize("piece", range(SCALE))
def test_never_two_leaders_of_one_term_on_real_processes(piece: int) -> None:
    with LauncherClient(QUORUM) as engine:
        print(endure_hostility(engine, 176, 100 + piece))


def test_many_storms_in_virtual_time() -> None:
    print(endure_storms(Simulate(), 1_500 * SCALE, 4, 0.001))


@pytest.mark.parametrize("seed", range(5, 5 + SCALE))
def test_many_storms_on_real_processes(seed: int) -> None:
    with LauncherClient(TERMS) as engine:
        print(endure_storms(engine, 200, seed, 0.005))
