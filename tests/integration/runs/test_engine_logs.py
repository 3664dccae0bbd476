"""The figures of a stored run follow from its event logs, on both engines."""

import csv
from pathlib import Path

import pytest

from tests.helpers.commands import run_command
from tests.helpers.nightly import parametrize
from tests.helpers.recomputed_rows import ONE_PAUSE, recompute

FIGURES = ("leaderless_s", "overlap_s", "latency_s", "messages")


@parametrize("engine", ["processes"], nightly=["simulate"])
def test_the_figures_of_a_run_follow_from_its_event_logs(engine: str, tmp_path: Path) -> None:
    faults = f"none,leader-crash,{ONE_PAUSE}"
    names = "chang_roberts,bully,tests.helpers.nodes:Ponders"
    options = ("-e", engine, "-a", names, "-n", "4", "-f", faults, "-t", "1", "--delta", "20ms", "--no-report")
    run_command("election-bench", "run", "--profile", "pipes", *options, "-o", str(tmp_path / "run"))
    with open(tmp_path / "run" / "trials.csv") as file:
        rows = [*csv.DictReader(file)]
    assert len(rows) == 9
    # A busy machine may prevent an election
    elected = [row for row in rows if row["verdict"] == "elected"]
    assert len(elected) >= (len(rows) if engine == "simulate" else len(rows) // 2)
    for row in elected:
        log = tmp_path / "run" / "events" / f"{row['trial']}.jsonl.gz"
        found = recompute(log.read_bytes())
        told = row | {"latency_s": float(row["elect_s"]) + float(row["agree_s"])}
        where = f"{row['algorithm']}, {row['fault']}"
        assert {name: float(told[name]) for name in FIGURES} == pytest.approx(found, abs=5e-6), where
        if engine == "processes" and "Ponders" in where:
            assert found["latency_s"] > 0.01, "the work of its nodes counts"
