"""A fixture that lets the tests of the gate share their trials."""

from pathlib import Path

import pytest
from msgspec.structs import replace

from bench.regress.sampled import samples
from bench.regress.sampled.samples import count_once

SIMULATED = {}  # counts by source, case and repetition


def count_shared(case, rep):
    key = Path("mine.py").read_text(), replace(case, algorithm=""), rep
    if key not in SIMULATED:
        SIMULATED[key] = count_once(case, rep)
    return SIMULATED[key].copy()


@pytest.fixture
def shared_trials(monkeypatch):
    """Simulate a trial of `mine.py` only once, however many gates and tests have the same source."""
    monkeypatch.setattr(samples, "count_once", count_shared)
