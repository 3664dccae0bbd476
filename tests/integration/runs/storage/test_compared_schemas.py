"""Runs of earlier schemas are compared with later ones, without the times whose meaning changed."""

import bench
from bench.report.data.load import load_results
from bench.trial.row import SCHEMA
from tests.helpers.in_process import succeed
from tests.helpers.stored_runs import STORED
from tests.helpers.stored_runs import old_run as old_run


def test_a_run_of_an_earlier_version_can_be_compared(old_run):
    """Earlier versions measured some times in another way, but counted the same messages."""
    said = succeed("compare", str(old_run), str(STORED[-1])).stdout
    assert "exact counts by message type: 10 compared, none differs" in said


def test_older_times_of_paused_leaders_are_not_shown(tmp_path):
    """Before schema 5 a paused node counted as leading."""
    run = tmp_path / "run"
    options = {"faults": "pause:leader,for=600ms", "detector": "heartbeat", "engine": "simulate", "trials": 1}
    found = bench.run(algorithms="bully", nodes=3, out=run, **options)
    assert (found.trials["leaderless_s"] > 0).all()
    rows = (run / "trials.csv").read_text()
    assert rows.count(f"\n{SCHEMA},") == 1
    (run / "trials.csv").write_text(rows.replace(f"\n{SCHEMA},", "\n4,"))
    assert load_results(run).trials[["leaderless_s", "overlap_s"]].isna().all(axis=None)
