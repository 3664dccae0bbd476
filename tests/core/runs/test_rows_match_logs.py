"""A second opinion: the figures of a stored run follow from its event logs, by code that shares nothing with the suite."""

import pytest

from bench.engines.base.interface import Settings
from bench.engines.simulate.engine import SimulateEngine
from bench.trial.events import encode_events
from bench.trial.execution_record import Monitor
from tests.helpers.recomputed_rows import ONE_PAUSE, recompute


def test_it_sees_a_leader_that_leads_while_it_is_stopped(monkeypatch: pytest.MonkeyPatch) -> None:
    settings = Settings(algorithms=("bully",), nodes=(4,), faults=(ONE_PAUSE,), detector="heartbeat", delta="20ms")

    def compare() -> tuple[float, float]:
        row, log = SimulateEngine().record(settings)
        return row.leaderless_s, recompute(encode_events(log))["leaderless_s"]

    told, found = compare()
    assert told == pytest.approx(found, abs=1e-6) != 0
    monkeypatch.setattr(Monitor, "pause", lambda *_: None)
    told, found = compare()
    assert told == 0 < found
