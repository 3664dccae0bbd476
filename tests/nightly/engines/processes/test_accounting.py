"""Every message is accounted for in hundreds of trials with random kills."""

from bench.engines.processes.launcher_client import LauncherClient
from tests.integration.engines.processes.test_accounting import kill_at_random


def test_500_kills_at_random_moments(engine: LauncherClient) -> None:
    assert kill_at_random(engine, 500, seed=4) > 50
