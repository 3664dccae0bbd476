"""Progress is printed by the clock, also while one step takes long."""

import threading

import pytest

from bench._support.progress_clock import count_progress, progress_by_clock
from tests.helpers.waiting import wait_until


def test_a_line_comes_during_a_step(monkeypatch: pytest.MonkeyPatch, capfd: pytest.CaptureFixture[str]) -> None:
    monkeypatch.setattr("bench._support.progress_clock.PROGRESS_INTERVAL", 0.01)
    threads = set(threading.enumerate())
    with progress_by_clock():
        next(count_progress("abc", 3, "cases"))
        wait_until(lambda: " s: 1 of 3 cases\n" in capfd.readouterr().err)
    assert set(threading.enumerate()) <= threads
