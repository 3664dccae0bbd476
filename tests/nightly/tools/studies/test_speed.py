"""The rows of the table of speed that start many real processes."""

import os
import signal

import pytest

from bench.commands.calibrate import measure_overhead as speed
from bench.commands.calibrate import reference_programs as peers
from bench.commands.calibrate.measure_overhead import measure_row
from bench.engines.processes.launcher_client import LauncherClient
from bench.engines.processes.measure_hop_bound import BURST
from tests.tools.studies import perf
from tests.tools.studies.perf import ROWS


def test_bare_forks_and_a_naive_ring_run() -> None:
    assert 0 < peers.measure_python("fork_bare", 8)[0] < 5
    assert 0 < peers.measure_python("circulate_naively", 8, 20)[0] < 0.1
    assert 0 < peers.measure_python("circulate_bytes", 8, 20)[0] < 0.1


def test_quick_rows_are_measured_on_real_processes(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(speed, "RING_SIZE", 8)
    monkeypatch.setattr(perf, "RING_SIZE", 8)
    for name in ("naive", "logging", "trials"):
        line = measure_row(ROWS[name]._replace(repetitions=1))
        assert line["ours"]
        assert line["met"]


def test_memory_is_measured_on_the_nodes_that_replaced_killed_ones(monkeypatch):
    with LauncherClient((BURST,)) as engine:
        time_burst = speed.time_burst

        def kill_a_node_first(*arguments):
            os.kill(engine.opened.pids[0], signal.SIGKILL)
            return time_burst(*arguments)

        monkeypatch.setattr(speed, "time_burst", kill_a_node_first)
        assert float(speed.measure_memory(engine)["ours"].removesuffix(" MB")) > 0
