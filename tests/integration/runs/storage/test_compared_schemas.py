"""Runs of earlier schemas are compared with later ones, without the times whose meaning changed."""

import pytest

from bench import api
from bench.report.data.load import load_results
from bench.runs.storage.reader import read_rows
from bench.trial.row import SCHEMA
from tests.helpers.in_process import invoke
from tests.helpers.nightly import parametrize
from tests.helpers.stored_runs import STORED, WITHOUT_LEADERS, repeat_run


@parametrize("stored", STORED[:1], nightly=STORED, ids=lambda folder: folder.name)
def test_a_run_of_an_earlier_version_can_be_compared(stored, tmp_path):
    """Earlier versions measured some times in another way, but counted the same messages."""
    said = invoke("compare", str(stored), str(repeat_run(stored, tmp_path / "today"))).stdout
    assert "exact counts by message type: 10 compared, none differs" in said


def test_older_times_of_paused_leaders_are_not_shown(tmp_path):
    """Before schema 5 a paused node counted as leading."""
    run = tmp_path / "run"
    options = {"faults": "pause:leader,for=600ms", "detector": "heartbeat", "engine": "simulate", "trials": 1}
    found = api.run(profile="pipes", algorithms="bully", nodes=3, out=run, **options)
    assert (found.trials["leaderless_s"] > 0).all()
    rows = (run / "trials.csv").read_text()
    assert rows.count(f"\n{SCHEMA},") == 1
    (run / "trials.csv").write_text(rows.replace(f"\n{SCHEMA},", "\n4,"))
    assert load_results(run).trials[["leaderless_s", "overlap_s"]].isna().all(axis=None)


@pytest.mark.nightly
@pytest.mark.parametrize("older", WITHOUT_LEADERS, ids=lambda folder: folder.name)
def test_counting_the_leaders_and_brief_overlaps_is_no_change(tmp_path, older):
    newer = repeat_run(older, tmp_path / "newer")
    pairs = zip(read_rows(older), read_rows(newer), strict=True)
    assert any(new.leaders > 1 or new.cut_outcome != old.cut_outcome for old, new in pairs)
    before, after = (load_results(run).trials[["outcome", "cut_outcome"]] for run in (older, newer))
    assert before.equals(after)
    said = invoke("compare", str(older), str(newer)).stdout
    assert "safety and liveness" in said
    # A correction has moved the end of a first election under loss a little
    said = said.replace("latency, ms: 1 compared, 1 not significant", "")
    assert said.count(" compared, ") == said.count(" compared, none differs")
