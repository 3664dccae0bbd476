"""Counts on real processes equal the theorem: every kind, every trial, and the causal depth on rings."""

import msgspec
import pytest

from bench.engines.processes.launcher_client import LauncherClient
from bench.trial.scenario import Scenario
from tests.helpers.exactness import Tally, differences, draw_scenarios


def check_all(engine: LauncherClient, count: int, seed: int) -> Tally:
    tally = Tally()
    for scenario in draw_scenarios(count, seed):
        wrong = differences(engine, scenario, tally)
        assert not wrong, f"{'; '.join(wrong)} in {msgspec.json.encode(scenario).decode()}"
    return tally


@pytest.mark.costly
def test_counts_equal_the_theorem(engine: LauncherClient) -> None:
    tally = check_all(engine, 50, seed=1)
    assert tally.trials >= 50


@pytest.mark.slow
def test_ten_thousand_counts_equal_the_theorem(engine: LauncherClient, capsys: pytest.CaptureFixture[str]) -> None:
    tally = check_all(engine, 10_000, seed=2)
    with capsys.disabled():
        print(f"\n{tally.trials} trials, {tally.outside} outside the model and run again")
    assert tally.trials >= 10_000


def test_one_message_too_many_is_seen(engine: LauncherClient) -> None:
    scenario = Scenario(algorithm="tests.helpers.nodes:Doubled", ids=(3, 1, 2), seed=1, delta=0.05, horizon=10)
    assert any(line.startswith("Election: ") for line in differences(engine, scenario, Tally()))
