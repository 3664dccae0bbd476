"""Write down a small run column by column, so that its aggregates can be worked out on paper."""

from collections.abc import Sequence
from pathlib import Path
from typing import Any

import pandas as pd

from bench.report.data.results import Results
from bench.trial.row import SystemTrial, Trial
from tests.helpers.fake_runs import make_trial, read

# How a trial can end other than with a leader
FAILED = {"verdict": "no_leader", "stop": "horizon", "within_model": False}
KILLED = {"verdict": "unknown", "stop": "killed", "within_model": False}
SIMULATED = {"engine": "simulate", "wall_s": None, "cpu_s": None}


def spread(count: int, columns: dict[str, Any]) -> list[dict[str, Any]]:
    """A list has a value for each trial, and any other value is that of all. Without a list there are `count`."""
    lists = {name: values for name, values in columns.items() if isinstance(values, list)}
    if not lists:
        return [columns] * count
    return [columns | dict(zip(lists, row, strict=True)) for row in zip(*lists.values(), strict=True)]


def trials(algorithm: str | list[str] = "bully", count: int = 1, **columns: Any) -> list[Trial]:
    """Elections of eight nodes without a fault, whose latency is `elect_s`."""
    usual = {"algorithm": algorithm, "elect_s": 1.0, "agree_s": 0.0, "leaderless_s": 0.0}
    return [make_trial(0, **row) for row in spread(count, usual | columns)]


def served(downtime_s: float | list[float]) -> dict[str, Any]:
    """The columns of trials that end with a leader after some downtime."""
    return {"downtime_s": downtime_s, "observed_s": 10.0, "serves_at_end": True}


def system_trials(algorithm: str | list[str] = "etcd", count: int = 1, **columns: Any) -> list[SystemTrial]:
    """Leader crashes of a real system with three nodes."""
    usual = {"run": "r", "trial": 0, "engine": "systems", "algorithm": algorithm, "n": 3, "fault": "leader-crash"}
    usual |= {"seed": 1, "rep": 0, "verdict": "elected", "stop": "settled", "violations": 0, "wall_s": 10.0}
    usual |= {"faults_planned": 1, "faults_fired": 1, "leaderless_s": 1.0, "overlap_s": 0.0, "leaders": 1}
    return [SystemTrial(**row) for row in spread(count, usual | columns)]


def run_of(folder: Path, *groups: Sequence[Trial | SystemTrial], **manifest: Any) -> Results:
    """Number the trials, store them, and load the run."""
    rows = [row for group in groups for row in group]
    for number, row in enumerate(rows):
        row.trial = number
    return read(folder, rows, **manifest)


def plain(value: Any) -> Any:
    """A value for `==`: floats have nine digits, NaN is None, and a frame is a dict of columns."""
    if isinstance(value, pd.DataFrame):
        return {name: plain(column) for name, column in value.items()}
    if isinstance(value, dict):
        return {key: plain(one) for key, one in value.items()}
    if isinstance(value, pd.Series | pd.Index | list):
        return [plain(one) for one in value]
    if isinstance(value, tuple):
        return tuple(plain(one) for one in value)
    if pd.isna(value):
        return None
    return float(f"{value:.9g}") if isinstance(value, float) else value
