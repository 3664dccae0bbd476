"""Stand in for a busy machine, without loading this one."""

import time

import pytest

from bench._support.host import stopwatch
from bench._support.host.core_waits import CoreWaits


def starve(monkeypatch: pytest.MonkeyPatch) -> None:
    """Let each stopwatch of this process find that all threads wait for a core all the time."""
    monkeypatch.setattr(stopwatch, "SAMPLE_EVERY", 0)
    monkeypatch.setattr(stopwatch, "list_threads", lambda pid: [pid])
    monkeypatch.setattr(stopwatch, "read_core_waits", lambda _: CoreWaits(2 * time.monotonic_ns()))
    # The time until the first sample would count
    start = stopwatch.Stopwatch.__init__

    def start_with_sample(self: stopwatch.Stopwatch, pid: int) -> None:
        start(self, pid)
        self.waits = {pid: 2 * time.monotonic_ns()}

    monkeypatch.setattr(stopwatch.Stopwatch, "__init__", start_with_sample)
