"""Stored runs hold checksums of the files in algorithms/, and still replay after those are edited."""

import json
from pathlib import Path

import pytest

from bench.runs.single_trial import rerun_trial
from bench.runs.storage.reader import read_rows
from bench.trial.loader.checksums import hash_sources
from tests import ROOT
from tests.helpers.stored_runs import STORED

BULLY_EDITED = 6  # the stored runs of all earlier schemas have another bully.py
RUNS = [
    *STORED,
    ROOT / "results/reference",
    ROOT / "tests/stored_runs/classics",
]


@pytest.mark.parametrize("run", RUNS, ids=lambda run: run.name)
def test_a_stored_run_replays_although_its_sources_have_changed(run: Path) -> None:
    stored = next(row for row in read_rows(run) if row.algorithm == "bully")
    checksums = json.loads((run / "manifest.json").read_text()).get("sources", {})
    if "bully" in checksums and run.name.startswith("schema") and stored.schema < BULLY_EDITED:
        assert checksums["bully"] != hash_sources("bully"), "the run predates an edit"
    again, _ = rerun_trial(run, stored.trial, "")
    assert (again.seed, again.messages, again.leader) == (stored.seed, stored.messages, stored.leader)
