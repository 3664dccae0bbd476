"""Progress is printed by the clock, also while one step takes long."""

import threading

import pytest

from bench._support.progress_clock import count_progress, progress_by_clock
from tests.helpers.gate import SmallGate
from tests.helpers.waiting import wait_until


def test_a_line_comes_during_a_step(monkeypatch: pytest.MonkeyPatch, capfd: pytest.CaptureFixture[str]) -> None:
    monkeypatch.setattr("bench._support.progress_clock.PROGRESS_INTERVAL", 0.01)
    threads = set(threading.enumerate())
    with progress_by_clock():
        next(count_progress("abc", 3, "cases"))
        wait_until(lambda: " s: 1 of 3 cases\n" in capfd.readouterr().err)
    assert set(threading.enumerate()) <= threads


def test_no_count_of_the_gate_starts_again_under_the_same_name(tmp_path, monkeypatch, capsys):
    regress = SmallGate(tmp_path, monkeypatch, capsys, ["under none n=3"])
    regress(update=True)
    notes = []
    monkeypatch.setattr("bench._support.progress_clock.note_progress", notes.append)
    # The gate stops a storm, so the update measures that case again
    bid = "self.send(NEXT, Token(self.id))"
    regress(bid, f"{bid}; [self.send(NEXT, Token(0)) for _ in range(99)]", update=True, because="so")
    phases = [note.split(" ", 3)[3] for note in notes if note.startswith("0 of ")]
    assert len(set(phases)) == len(phases) > 1
