"""Runs that earlier versions wrote open whole: one of each schema is kept here."""

import pytest

from bench import api
from bench.report.data.load import load_results
from bench.runs.storage.reader import read_events, read_kinds, read_manifest, read_rows, stored_events
from bench.trial.row import SCHEMA
from tests import ROOT
from tests.helpers.in_process import succeed
from tests.helpers.stored_runs import STORED
from tests.helpers.stored_runs import old_run as old_run

SUMMARY = """trials finished elected messages_min messages messages_max latency latency_low latency_high latency_p95
latency_p99 latency_max leaderless overlap detect elect agree quiet timeouts horizon error invalid no_leader split
violations outside_model"""  # what version 0.1 said of a cell


def test_a_run_of_an_earlier_version_opens_whole(old_run):
    assert read_manifest(old_run).schema == int(old_run.name.removeprefix("schema-"))
    rows = read_rows(old_run)
    assert [(row.trial, row.verdict, row.ids.count(",")) for row in rows] == [
        (trial, "elected", 2) for trial in range(8)
    ]
    assert {kind.trial for kind in read_kinds(old_run)} == {*range(8)}
    assert all(read_events(old_run, trial).events for trial in stored_events(old_run))
    assert "(stored:" not in succeed("replay", str(old_run), "3").stdout.replace("(stored: )", "")


@pytest.mark.parametrize("missing", [0, 3])
def test_a_run_of_an_earlier_version_is_finished_without_a_row_less(old_run, missing):
    """It is written again as today's version does. The code of the algorithms may have changed since."""
    rows, kinds = read_rows(old_run), read_kinds(old_run)
    former = (old_run / "trials.csv").read_bytes()
    lines = former.splitlines(keepends=True)
    (old_run / "trials.csv").write_bytes(b"".join(lines[: len(lines) - missing]))
    succeed("run", "--resume", "--mixed", "--no-report", "-o", str(old_run))
    now = read_rows(old_run)
    assert now[: 8 - missing] == rows[: 8 - missing]
    assert [(row.trial, row.seed, row.messages, row.leader) for row in now] == [
        (row.trial, row.seed, row.messages, row.leader) for row in rows
    ]
    assert [row.leaders for row in now] == [1 if row.schema >= 8 else None for row in now]
    assert [row.schema for row in now[8 - missing :]] == [SCHEMA] * missing
    assert read_kinds(old_run) == kinds
    assert read_manifest(old_run).schema == SCHEMA


def test_a_stored_timeline_replays():
    said = succeed("replay", str(ROOT / "tests" / "stored_runs" / "schema-7-timeline"), "4").stdout
    assert "crash:f2,at=10ms" in said
    assert "(stored:" not in said


def test_a_summary_has_every_column_that_programs_may_use():
    assert {*SUMMARY.split()} <= {*load_results(STORED[0]).summary.columns}


def test_lists_keep_their_form_in_a_spreadsheet(tmp_path):
    """`1,2` would become a number there; `1, 2` stays text, and programs that split at commas read both."""
    run = api.run(algorithms="ring", nodes=2, trials=1, faults="none", engine="simulate", out=tmp_path / "run")
    assert {*run.trials["ids"]} <= {"1,2", "2,1"}
    assert '"1, 2"' in (tmp_path / "run" / "trials.csv").read_text().replace("2, 1", "1, 2")
