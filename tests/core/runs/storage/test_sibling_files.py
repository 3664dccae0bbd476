"""Neighbours of a run: whatever lies beside it in `results`, a command works."""

import os
from pathlib import Path

import msgspec
import pytest

from bench._support.host.info import cpu_name
from bench.commands import run as outcome
from bench.runs.plan.duration_estimate import read_pace
from bench.trial.row import SystemTrial
from tests.helpers.fake_runs import write_run

FOREIGN = {
    "a run that was stopped at once": b'{"schema": 4, "machine": {}, "settings": {}}',
    "another tool's": b'{"name": "web", "icons": []}',
    "a list": b"[1, 2]",
    "a text": b'{"machine": "old", "pace": 3}',
    "half": b'{"schema": 4, "mach',
    "nothing": b"",
    "noise": bytes(range(256)),
    "no time": msgspec.json.encode({"machine": {"cpu": cpu_name()}, "pace": {"simulate": 0}}),
    "an absurd time": msgspec.json.encode({"machine": {"cpu": cpu_name()}, "pace": {"simulate": 1e300}}),
}


def test_a_foreign_or_damaged_manifest_beside_a_run_is_passed_over(tmp_path: Path) -> None:
    for name, data in FOREIGN.items():
        (tmp_path / name).mkdir()
        (tmp_path / name / "manifest.json").write_bytes(data)
    (tmp_path / "a folder" / "manifest.json").mkdir(parents=True)
    for name in ("a pipe", "a link to nothing"):
        (tmp_path / name).mkdir()
    os.mkfifo(tmp_path / "a pipe" / "manifest.json")  # to read it would wait forever
    (tmp_path / "a link to nothing" / "manifest.json").symlink_to("nowhere")
    assert read_pace("simulate", tmp_path) == 1.0
    (tmp_path / "good").mkdir()
    good = {"machine": {"cpu": cpu_name()}, "pace": {"simulate": 2.5}}
    (tmp_path / "good" / "manifest.json").write_bytes(msgspec.json.encode(good))
    assert read_pace("simulate", tmp_path) == 2.5


def test_a_trial_of_a_real_system_can_be_replayed(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    row = SystemTrial(
        run="run", trial=0, engine="systems", algorithm="etcd", n=3, fault="none", seed=1, rep=0, verdict="elected",
        stop="settled", violations=0, faults_planned=0, faults_fired=0, leaderless_s=0.25, overlap_s=0, outage_s=1.5,
    )  # fmt: skip
    monkeypatch.setattr(outcome, "repeat_with_log", lambda folder, trial, named, wants_log: (row, None, None))
    assert outcome.replay_and_show(write_run(tmp_path / "run", []), 0, "", as_json=False) == 0
    said = capsys.readouterr().out
    assert said.startswith("etcd, n=3, none, seed 1\n")
    assert "messages" not in said
    assert "outage_s           1.5\n" in said
