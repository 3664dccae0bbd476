"""On real processes: a crash at every send of the other algorithms, and the heartbeats of a large cluster."""

import pytest

from bench.engines.processes.launcher_client import LauncherClient
from tests.conftest import SILENT
from tests.core.engines.processes import test_faults as core
from tests.integration.engines.processes import test_faults as integration


@pytest.mark.parametrize("algorithm", [name for name in SILENT if name not in integration.CRASHED_AT_EVERY_SEND])
def test_a_crash_at_every_send_of_four_ends_with_one_leader(engine: LauncherClient, algorithm: str) -> None:
    integration.test_a_crash_at_every_send_of_four_ends_with_one_leader(engine, algorithm)


def test_heartbeat_traffic_of_256_nodes(engine: LauncherClient) -> None:
    core.test_heartbeat_traffic_is_2n_minus_1_a_period(engine, 256, "2s")
