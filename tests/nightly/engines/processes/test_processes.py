"""A trial that fills the logs of its nodes."""

from bench.engines.processes.launcher_client import LauncherClient
from tests.core.engines.processes.test_processes import run


def test_a_log_that_overflows_says_so(engine: LauncherClient) -> None:
    row = run(engine, "tests.helpers.nodes:Pours", 2, horizon=20)
    assert (row.stop, row.log_lost > 0) == ("quiescent", True)
