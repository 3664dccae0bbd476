"""Every message is accounted for, even if nodes are killed at random moments."""

import random

import msgspec
import pytest

from bench.engines.processes.launcher_client import LauncherClient
from bench.trial.faults.parser import parse_fault
from bench.trial.measure_row import make_row
from bench.trial.scenario import Scenario
from tests.conftest import SILENT


def kill_at_random(engine: LauncherClient, count: int, seed: int) -> int:
    """Run `count` trials with kills during the election; returns how many of them lost messages."""
    rng, losing = random.Random(seed), 0
    for trial in range(count):
        n = rng.choice([2, 3, 5, 8, 16])
        ids = rng.sample(range(1, 100), n)
        moment = rng.choice(["100us", "300us", "1ms", "3ms"])
        scenario = Scenario(
            algorithm=SILENT[trial % len(SILENT)],
            ids=tuple(ids),
            seed=trial,
            delta=0.05,
            horizon=10,
            initiators=rng.choice(["all", "one", "random:2"]),
            faults=(parse_fault(f"crash:random={rng.choice([1, 1, 2])},within={moment}"),),
        )
        row, _ = make_row(engine.run(scenario), scenario, "test", trial, 0, engine.name)
        where = msgspec.json.encode(scenario).decode()
        assert row.unaccounted == 0, where
        assert row.in_flight == 0, where
        assert row.stop == "quiescent", where
        is_apart = scenario.node_class.model.is_on_graph and not row.within_model  # then each part elects
        assert row.violations == 0 or is_apart, where
        assert row.verdict == "elected" or not row.within_model, where  # too many nodes are down for a majority
        assert row.faults_fired == row.faults_planned >= 1, where
        losing += row.lost > 0
    return losing


def test_kills_at_random_moments(engine: LauncherClient) -> None:
    assert kill_at_random(engine, 30, seed=3) > 0


@pytest.mark.nightly
def test_500_kills_at_random_moments(engine: LauncherClient) -> None:
    assert kill_at_random(engine, 500, seed=4) > 50
