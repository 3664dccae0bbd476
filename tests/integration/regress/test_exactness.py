"""Counts on real processes equal the theorem: every kind, every trial, and the causal depth on rings."""

import msgspec
import pytest

from bench.engines.processes.launcher_client import LauncherClient
from bench.trial.scenario import Scenario
from tests.helpers.exactness import SIZES, Tally, differences, draw_scenarios


def check_all(engine: LauncherClient, count: int, seed: int, sizes: tuple[int, ...] = SIZES) -> Tally:
    tally = Tally()
    for scenario in draw_scenarios(count, seed, sizes):
        wrong = differences(engine, scenario, tally)
        assert not wrong, f"{'; '.join(wrong)} in {msgspec.json.encode(scenario).decode()}"
    return tally


def test_counts_equal_the_theorem(engine: LauncherClient) -> None:
    tally = check_all(engine, 50, seed=1, sizes=(1, 2, 3, 5, 8))
    assert tally.trials >= 50


def test_one_message_too_many_is_seen(engine: LauncherClient) -> None:
    scenario = Scenario(algorithm="tests.helpers.nodes:Doubled", ids=(3, 1, 2), seed=1, delta=0.05, horizon=10)
    assert any(line.startswith("Election: ") for line in differences(engine, scenario, Tally()))


@pytest.mark.nightly
@pytest.mark.parametrize("seed", [2, 3, 4, 5])
def test_thousands_of_counts_equal_the_theorem(engine: LauncherClient, seed: int) -> None:
    assert check_all(engine, 2_500, seed).trials >= 2_500
